/* room_command.h - decides whether a command that found the region full runs again, waits, or is
 * refused.
 *
 * The command, a client's or the primary's, has been undone. It then tries these steps in order:
 *
 * 1. It frees what was deleted, and takes back the empty spans that shards keep.
 * 2. If the policy allows eviction, it runs again at once, and may borrow from the headroom
 *    (shm_headroom.h). It evicts about its own size if earlier commands have borrowed. A command
 *    whose room is occupied by a snapshot's old versions may borrow, too.
 * 3. It deletes expired keys.
 * 4. It asks (room.h), and waits for the housekeeper, for a snapshot, or for replicas. The
 *    housekeeper evicts for it only if that can make enough room (evict_survey.h). During a
 *    restore it also waits for the log of this process's long records.
 *
 * It is refused when none of these can help, and after WAIT_REGION_LIMIT_MS at the latest. With
 * cold-compression it may wait for the cooler before step 2 (cold.h), and in a cache for a log that
 * lags behind this process's long records. That time comes on top. The primary's command waits
 * until the replica's snapshot has ended.
 *
 * Process: workers, replicator. Locks: none is held; takes one shard at a time. Crash: see evict.h.
 */
#ifndef KVSTASH_MEMORY_ROOM_COMMAND_H
#define KVSTASH_MEMORY_ROOM_COMMAND_H

#include "runtime/call/cmd.h"
#include "shm/alloc/shm_headroom.h"

enum room_answer {
    ROOM_REFUSE,
    ROOM_LATER, /* run it again in a while */
    ROOM_NOW,   /* run it again at once */
};

/* Overwrites c->tx->want. A command gets ROOM_NOW a bounded number of times in a row. With
 * ROOM_LATER, exec_state.wait names the wait. */
enum room_answer room_command_ask(struct cmd *c);
/* The rank that the run after ROOM_NOW may have; SHM_RANK_CLIENT: it may not borrow. */
enum shm_rank room_command_rank(struct engine *e);
/* Call it when a command that has asked (s->short_ns != 0) has its reply. */
void room_command_end(struct engine *e, struct session *s);
/* A command without CMD_DENYOOM calls this before it enlarges the data. Once the data fill seven
 * eighths of the headroom, it clears tx->urgent, so the command gets no further span. A load lays
 * the same data out differently, and needs the last eighth for that. */
void room_command_limit_growth(struct cmd *c);
/* The rest of the command only moves data, and gets tx->urgent back as it was before that call. Half
 * of the last eighth stays free, because later growth fills the spans that a move has begun. */
void room_command_end_growth(struct cmd *c, bool was_urgent);

#endif
