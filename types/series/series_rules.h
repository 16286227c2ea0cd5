/* series_rules.h - changes the samples of a series, and lets its rules of compaction follow.
 *
 * A rule adds each new sample to its open bucket, and writes the bucket into its destination when
 * a later one begins. A late sample, a second one of the same time and a deletion make the buckets
 * that they concern anew from the source. Nothing here depends on the clock or on where frames
 * end, so the log has only the command, and a replica comes to the same values.
 *
 * Process: all that run writing commands. Locks: the source's shard; a destination's is asked for
 * when it is needed (series_links.h). Crash: all changes are in one transaction.
 */
#ifndef KVSTASH_TYPES_SERIES_RULES_H
#define KVSTASH_TYPES_SERIES_RULES_H

#include "types/series/series_key.h"

/* As series_put and series_remove. They call keyspace_changed for the destinations; the caller does
 * so for the key. False: series_failed. */
bool series_rules_put(struct cmd *c, struct series_key *key, struct sample sample);
bool series_rules_remove(
    struct cmd *c, struct series_key *key, int64_t from, int64_t to, uint64_t *removed);

#endif
