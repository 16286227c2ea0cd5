/* move_series.h - asks a side for what the DUMP of a time series does not show.
 *
 * DUMP has no rules. Nor can it show that samples are equal: each product cuts them into other
 * chunks, and Redis keeps some beyond their retention.
 *
 * Process: kvstash-cli. Memory: one page of samples. Fails: false, with the fault.
 */
#ifndef KVSTASH_CLI_MOVE_SERIES_H
#define KVSTASH_CLI_MOVE_SERIES_H

#include "cli/transfer/key_set.h"
#include "cli/move/move_side.h"

/* Is the series the source or the destination of a rule? For a cluster. *has_rule is also true if the
 * shard refuses TS.INFO. */
bool move_series_ask_rules(
    struct move_side *s, unsigned shard, const struct set_key *key, bool *has_rule);
/* Compares the samples. Values may differ after 12 digits, because products print and round them
 * differently. *are_same is also false if a side refuses TS.RANGE. */
bool move_series_compare(struct move_side *from, unsigned from_shard, struct move_side *to,
    unsigned to_shard, const struct set_key *key, bool *are_same);

#endif
