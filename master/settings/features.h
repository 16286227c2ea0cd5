/* features.h - kvstash --features: prints this binary's commands and types, from the server's own
 * tables.
 *
 * kvstash-cli check --server reads it (cli/check/check_target.h).
 *
 * Process: master, before it starts anything. Locks: none.
 */
#ifndef KVSTASH_MASTER_FEATURES_H
#define KVSTASH_MASTER_FEATURES_H

/* Prints lines to standard output: "command get" and "command config|get" as INFO commandstats names
 * them, and "type zset" as TYPE does. */
void features_print(void);

#endif
