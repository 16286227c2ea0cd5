/* move_batch.h - collects writes for the primaries of the target, and commits them with a record.
 *
 * For each primary the batch is one transaction, which includes the record. kv-stash lets it span
 * slots, and undoes all of it if a command fails. Redis keeps the other commands then, so the tool
 * takes the positions out of the record.
 *
 * A Redis Cluster has no transactions across slots. There the tool stores a record without positions,
 * sends the writes, and stores the real record once all have succeeded. A transaction of the source
 * stays one as far as its keys share a slot.
 *
 * Process: kvstash-cli. Fails: false, with the side's fault; the batch is then of no further use.
 */
#ifndef KVSTASH_CLI_MOVE_BATCH_H
#define KVSTASH_CLI_MOVE_BATCH_H

#include "cli/move/move_side.h"

#define MOVE_NO_SLOT UINT16_MAX /* of a command without keys */

struct move_batch {
    struct move_side *to;
    struct batch_shard *shard; /* one for each primary */
    size_t bytes, commands;    /* that have been added since the last commit */
    bool in_transaction;       /* the next commands belong together */
};

/* Close it in either case. */
bool move_batch_open(struct move_batch *b, struct move_side *to);
void move_batch_close(struct move_batch *b);

/* The commands between true and false are a transaction of the source. */
void move_batch_set_transaction(struct move_batch *b, bool on);
void move_batch_add(struct move_batch *b, unsigned shard, unsigned slot, uint64_t db, int argc,
    const struct resp_arg *argv);
/* Adds the deletion of all libraries. `record` takes the place of the one that Redis deletes too. */
void move_batch_flush_libraries(
    struct move_batch *b, unsigned shard, const struct move_record *record);

/* Returns the record for this shard; it is valid until the next call. */
typedef const struct move_record *move_batch_record_fn(void *arg, unsigned shard);
/* Sends the batch, and waits for all replies. A shard without writes gets its record only with
 * `to_all`. */
bool move_batch_commit(
    struct move_batch *b, move_batch_record_fn *record_of, void *arg, bool to_all);

#endif
