/* stream_removal.h - removing entries of a stream with regard to the groups that have them pending.
 *
 *     KEEPREF   the entry goes, and groups keep its id among their pending ones, as with XDEL
 *     DELREF    the id goes from all groups too
 *     ACKED     the entry goes only if every group has read and acknowledged it
 *
 * The log and followers get XTRIM, XDEL and XACK of what was removed, which every server since 5.0
 * knows.
 *
 * Process: workers, loaders. Locks: the key's shard, in a transaction. Crash: changes are the
 * transaction's. Fails: false or -1 with tx->want; the command returns at once.
 */
#ifndef KVSTASH_COMMAND_STREAM_REMOVAL_H
#define KVSTASH_COMMAND_STREAM_REMOVAL_H

#include "types/stream/cmd_stream_args.h"

struct stream_removal {
    struct cmd *c;
    struct stream_key *key;
    enum stream_references references;
    struct buf ids; /* struct rdb_id of each entry that has gone, for the log */
    uint64_t gone;
    uint64_t acked; /* pending ids that were removed from groups */
};

void stream_removal_begin(struct stream_removal *r, struct cmd *c, struct stream_key *key,
    enum stream_references references);
/* What became of an entry; the values are those of the replies to XDELEX. */
enum stream_removed {
    STREAM_REMOVED = 1,
    STREAM_NOT_THERE = -1,
    STREAM_NEEDED = 2,
    STREAM_REMOVAL_FAILED = -2,
};
enum stream_removed stream_remove(struct stream_removal *r, struct rdb_id id);
/* Takes the id from what the group has pending: 1, 0 if it is not there, -1. */
int stream_acknowledge(
    struct stream_removal *r, const struct type_stream_group *g, struct rdb_id id);
/* As type_stream_trim: whole nodes as far as no group holds anything there, then entry by entry. Entries that a group still needs stay, and those behind them may go;
 * behind STREAM_NEEDED_MOST of them it ends, so that a stream which nobody reads delays nobody. */
#define STREAM_NEEDED_MOST 1000u
bool stream_removal_trim(struct stream_removal *r, const struct type_stream_trim *how);
/* Tells the log, stores the stream's facts, and tells the event if entries have gone. */
bool stream_removal_end(struct stream_removal *r, const char *event);

#endif
