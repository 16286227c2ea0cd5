/* expire_rest.h - how long the sweep (expire.h) may leave a shard alone. Writers need that too. */
#ifndef KVSTASH_EXPIRE_REST_H
#define KVSTASH_EXPIRE_REST_H

#define EXPIRE_REST_MAX_MS 2000 /* a shard's longest rest after a pass */

#endif
