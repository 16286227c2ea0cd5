/* series_compaction.h - creates a series with the rules and destinations of ts-compaction-policy.
 *
 * Destinations have the names and labels that RedisTimeSeries gives them: KEY_AVG_60000. In a
 * cluster that is {KEY}_AVG_60000 if the key has no hash tag, so that both are in one slot. A rule
 * is left out if its destination exists, or would still be in another slot.
 *
 * The log gets TS.CREATE and TS.CREATERULE, so the setting of a replica or of a later start does
 * not matter. Redis logs only the sample, and relies on its reader's setting.
 *
 * Process: all that run writing commands. Locks: the key's shard; asks for those of the
 * destinations (series_links.h). Crash: all changes are in one transaction.
 */
#ifndef KVSTASH_TYPES_SERIES_COMPACTION_H
#define KVSTASH_TYPES_SERIES_COMPACTION_H

#include "types/series/series_key.h"

/* Is there a policy, and does it count for a series that this command creates for a sample? */
bool series_compaction_applies(const struct cmd *c);
/* Gives the absent key->ref a series, and logs all that it creates. The caller calls
 * keyspace_changed for the key. False: an error was replied before any change, or series_failed. */
bool series_compaction_create(struct cmd *c, struct series_key *key,
    const struct series_settings *settings, struct series_text labels);

#endif
