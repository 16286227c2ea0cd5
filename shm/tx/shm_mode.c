/* shm_mode.c - see shm_mode.h. */
#include "shm/tx/shm_mode.h"

#include "shm/shm_crash.h"
#include "shm/tx/shm_lock.h"

void
shm_mode_start_as_replica(const struct shm_region *r)
{
    atomic_fetch_and(&r->header->mode, ~SHM_MODE_ROLE_MASK);
    atomic_fetch_or(&r->header->mode, (uint64_t)SHM_ROLE_REPLICA << SHM_MODE_ROLE_SHIFT);
}

void
shm_mode_set_role(struct shm_region *r, unsigned slot, enum shm_role role)
{
    uint64_t now = atomic_load(&r->header->mode), next;
    do
        next = (now & ~SHM_MODE_ROLE_MASK) | (uint64_t)role << SHM_MODE_ROLE_SHIFT;
    while (!atomic_compare_exchange_weak(&r->header->mode, &now, next));
    SHM_POINT();
    /* Taking each lock waits for the transactions of the old role. Do that even if the role was set
     * already, because a predecessor may have died here. */
    for (unsigned id = 0; id < r->nshards; id++) {
        shm_lock_take(r, slot, id);
        shm_lock_drop(r, id);
    }
}
