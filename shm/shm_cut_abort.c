/* shm_cut_abort.c - see shm_cut_abort.h. */
#include "shm/shm_cut_abort.h"

/* Only damage puts the word above the epoch. If it stayed there, no snapshot could be aborted, and
 * one that a wipe has interrupted would count as complete. */
static bool
is_ahead(const struct shm_region *r, uint64_t broken)
{
    return broken > atomic_load(&r->header->snapshot_epoch);
}

void
shm_cut_abort(struct shm_region *r, uint64_t epoch)
{
    uint64_t broken = atomic_load(&r->header->cut_broken);
    while ((broken < epoch || is_ahead(r, broken)) &&
        !atomic_compare_exchange_weak(&r->header->cut_broken, &broken, epoch))
        ; /* it only rises: a late call with an older epoch must not revive the next snapshot */
}

void
shm_cut_abort_any(struct shm_region *r)
{
    shm_cut_abort(r, atomic_load(&r->header->snapshot_epoch));
}

/* Keeps have only the lower half of their epoch. */
bool
shm_cut_is_broken(const struct shm_region *r, uint64_t epoch)
{
    return (uint32_t)atomic_load_explicit(&r->header->cut_broken, memory_order_relaxed) ==
        (uint32_t)epoch;
}
