/* reserve.h - keeps all memory of the server within the limit of its machine or control group.
 *
 * The master leaves a reserve beside the region (master/start/budget.h). No feature has a fixed
 * part of it. Instead the server measures what it really takes, and all features of variable size
 * share the rest, the spare bytes. So a feature that is off costs nothing, and a full server can
 * switch it on.
 *
 *     log rings             give back pages as they go, if whole rings would not fit
 *     the log's buffer      takes an eighth of the spare bytes
 *     a replica's input     is read ahead into an eighth of them
 *     a new dictionary      is trained only if they suffice
 *     a script              takes all of them
 *     spans for new data    are committed ahead only well above the cushion
 *     unused buffers        are freed below the cushion
 *     a client's buffer     grows beyond the cushion only into them
 *     clients               the largest are closed when nothing is spare
 *     CONFIG SET            is refused if a feature's least size is not spare
 *
 * Process: the housekeeper measures at each turn, workers as their traffic demands; all may ask.
 * Locks: none. Crash: the next measurement replaces the last.
 */
#ifndef KVSTASH_MEMORY_RESERVE_H
#define KVSTASH_MEMORY_RESERVE_H

#include "runtime/server/control.h"
#include "runtime/server/usage.h"

#define RESERVE_UNLIMITED (INT64_MAX / 4)

/* The spare bytes as last measured; negative if the server has too much. */
static inline int64_t
reserve_spare(const struct control_sh *c)
{
    return atomic_load_explicit(&c->budget.limit, memory_order_relaxed) == 0
        ? RESERVE_UNLIMITED
        : atomic_load_explicit(&c->budget.spare, memory_order_relaxed);
}

/* Bytes that the kernel may charge and the server cannot measure: its own structures, sockets, pages
 * on their way to the disk. */
uint64_t reserve_margin(const struct control_sh *c);
/* Spare bytes that are kept for what clients do between two measurements. */
int64_t reserve_cushion(const struct control_sh *c);
/* Is so little spare that the persister should give back what it has freed? */
bool reserve_is_tight(const struct control_sh *c);
/* Is so little spare that workers should free what they keep for the next large value? */
bool reserve_is_short(const struct control_sh *c);
/* The spare bytes at this usage. */
int64_t reserve_spare_at(const struct control_sh *c, const struct usage_memory *m);
/* Sums what the processes have published, and publishes and returns the spare bytes. */
int64_t reserve_measure(const struct engine *e);
/* The bytes that a buffer on the way to the disk may always have: 4 MB, less in a small reserve. */
uint64_t reserve_buffer_bytes(const struct control_sh *c);
/* The most bytes for something that has `own` now and may take 1/part of the rest; at least as many
 * as reserve_buffer_bytes. */
uint64_t reserve_share(const struct control_sh *c, uint64_t own, unsigned part);
/* Claims `bytes` of memory that this process is about to fill. True: they are spare, with `left`
 * more, and count as its own until it publishes its memory again. Makes system calls. */
bool reserve_claim(struct engine *e, uint64_t bytes, int64_t left);
/* Is enough memory spare for a change of the parameters to `wish`? If not, *id is a parameter that
 * needs memory, and `why` gives the sizes. */
bool reserve_admits(
    struct engine *e, const struct config_sh *wish, int *id, char why[PARAM_ERROR_MAX]);

#endif
