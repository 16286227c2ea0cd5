/* shm_headroom.h - decides which transactions may take the last spans of a region.
 *
 * Clients stop early, so that a full server can still delete, save, replicate and index, and so
 * that its data fit a loader or a replica, whose layout differs. The headroom is a sixteenth of the
 * region on top of the reserve (shm_span.h). Each rank leaves some spans free, its floor:
 *
 *     reserve + headroom        a client's write
 *     reserve + headroom / 2    a write that has evicted keys, or whose room a snapshot occupies
 *     reserve + headroom / 4    search indexes of a primary; data that leave a shrinking region
 *     reserve + headroom / 8    commands that enlarge keys, such as EXPIRE (room_command.h)
 *     reserve                   the replication stream (shm_stream.h)
 *     reserve / 2               a replica's data and indexes; commands that only delete or change.
 *                               With many shards it is more than a snapshot needs to begin
 *     a little less             the index of keys or members (shm_table.h), in any command
 *     0                         loaders, housekeeper, persister; journals and a snapshot's lists
 *
 * runtime/memory/room.h refills the headroom.
 *
 * Process: all. Locks: none; free spans are counted by hints, so a floor may be missed by a few.
 */
#ifndef KVSTASH_SHM_HEADROOM_H
#define KVSTASH_SHM_HEADROOM_H

#include "shm/tx/shm_tx.h"

enum shm_rank { SHM_RANK_CLIENT, SHM_RANK_BORROWER, SHM_RANK_INDEX, SHM_RANK_SERVER };

/* Sets the rank of this process, which starts as a client, and returns the previous one. It also
 * applies to values that the process builds apart from its transaction (shm_apart.h). */
enum shm_rank shm_headroom_set_rank(enum shm_rank rank);

/* The spans that the region may have, and the headroom among them. */
uint64_t shm_headroom_region_spans(const struct shm_region *r);
uint64_t shm_headroom_spans(const struct shm_region *r);
/* The master sets how many extents the region should have. While it has more, clients leave these
 * free too. Otherwise they would refill a region that cannot return its last extent. */
void shm_headroom_limit_clients(struct shm_region *r, uint64_t extents);
/* The spans that clients may fill in a region of so many extents. */
uint64_t shm_headroom_client_spans(const struct shm_region *r, uint64_t extents);
/* The spans that a rank leaves free. */
uint64_t shm_headroom_floor(const struct shm_region *r, enum shm_rank rank);
/* Are more spans free than that? */
bool shm_headroom_admits(const struct shm_region *r, enum shm_rank rank);

/* Files hold no search indexes, so after a load clients also leave the room that these will need.
 * The load promises as much as all data take; the indexer corrects that, and ends it with 0. */
void shm_headroom_promise(struct shm_region *r, uint64_t bytes);
/* In spans. */
uint64_t shm_headroom_promised(const struct shm_region *r);

/* May the transaction claim a span of this class (shm_class.h)? */
bool shm_headroom_may_claim(const struct shm_tx *tx, unsigned class);

#endif
