/* version.h - the version of redis-sentinel whose commands and replies the sentinel has. */
#ifndef KVSTASH_SENTINEL_VERSION_H
#define KVSTASH_SENTINEL_VERSION_H

#define REDIS_VERSION "7.0.15"

#endif
