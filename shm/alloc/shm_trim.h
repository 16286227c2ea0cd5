/* shm_trim.h - spans with few blocks in use give their last pages back to the system.
 *
 * Each shard has a span for each block size that it uses. A few thousand values of many sizes
 * therefore take a span each: 2 MB of data lie in 50 MB. When a small server rests, the housekeeper
 * trims such spans. A trimmed span has fewer blocks than its class (`blocks` in its metadata), so
 * the allocator never touches its tail and needs no check of its own. A round has three passes:
 *
 *   survey   adds up what is trimmed and what could be, and decides what the round does
 *   resize   changes `blocks`, in one transaction for each span; then raises the epoch
 *   punch    when all readers have passed that epoch: frees the pages after the last blocks
 *
 * A trimmed span gets its pages and blocks back when it is full, or when the server is no longer
 * small. One that falls empty goes into quarantine, from where only the housekeeper takes it. So no
 * other process can claim a span while the housekeeper punches its tail without a lock.
 *
 * Process: housekeeper. Locks: one shard at a time. Crash: pages come before a span grows, and go
 * after it has shrunk; a successor punches all tails again. Fails: the next round tries again.
 */
#ifndef KVSTASH_SHM_TRIM_H
#define KVSTASH_SHM_TRIM_H

#include "shm/tx/shm_tx.h"

enum shm_trim_pass { SHM_TRIM_SURVEY, SHM_TRIM_RESIZE, SHM_TRIM_PUNCH };

/* The caller zeroes it first. */
struct shm_trim {
    enum shm_trim_pass pass;
    uint64_t next;       /* the span at which the pass continues */
    bool has_surveyed;   /* this process has seen all spans once */
    bool shrinks;        /* this round trims spans */
    bool restores;       /* this round makes all spans whole */
    bool punches;        /* this round ends with the punch pass */
    uint64_t epoch;      /* all readers must have passed it before the punch */
    int64_t surveyed_ns; /* when the last round began */
};

/* Does a bounded piece of a round; rounds begin a second apart. `rests`: the data do not grow now.
 * tx is not active. True: the round is not over, call again soon. */
bool shm_trim_step(struct shm_trim *t, struct shm_tx *tx, bool rests, int64_t now_ns);

#endif
