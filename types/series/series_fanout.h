/* series_fanout.h - the series that pass a command's filters, from all shards of a cluster.
 *
 * A shard sends each series' name and labels, and its newest sample or the rows of the range. The
 * coordinator applies the user's rights, and groups (runtime/exec/fanout.h).
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_TYPES_SERIES_FANOUT_H
#define KVSTASH_TYPES_SERIES_FANOUT_H

#include "types/series/series_matches.h"
#include "types/series/series_rows.h"

/* Must the command ask other nodes? */
bool series_fanout_coordinates(const struct cmd *c);
/* As series_matches_find. Texts and rows point into the parts, which last until fanout_end. */
bool series_fanout_gather(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    struct series_matches *matches);
/* Replaces the rows by those of a gathered match. False: series_failed. */
bool series_fanout_rows(struct cmd *c, const struct series_query *q, const struct series_match *m,
    struct series_rows *rows);
/* Writes this node's matches as the command's part. */
void series_fanout_pack(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    const struct series_matches *matches);

#endif
