/* shm_mode.h - stores the server's role in the region's mode word. A transaction commits only in
 * the role in which it began.
 *
 * Process: any reads; the replicator changes it. Locks: each shard's, one after the other, for the
 * change. Crash: a successor does it again.
 */
#ifndef KVSTASH_SHM_SHM_MODE_H
#define KVSTASH_SHM_SHM_MODE_H

#include "shm/shm_region.h"

#define SHM_MODE_ROLE_SHIFT 24
#define SHM_MODE_ROLE_MASK (0xFFull << SHM_MODE_ROLE_SHIFT)

enum shm_role { SHM_ROLE_PRIMARY = 0, SHM_ROLE_REPLICA = 1 };

/* The role that a mode word names, and the present role. */
static inline enum shm_role
shm_mode_role_of(uint64_t mode)
{
    return (enum shm_role)((mode & SHM_MODE_ROLE_MASK) >> SHM_MODE_ROLE_SHIFT);
}
static inline enum shm_role
shm_mode_role(const struct shm_region *r)
{
    return shm_mode_role_of(atomic_load_explicit(&r->header->mode, memory_order_acquire));
}

/* Starts the server as a replica. The master calls it before there are other processes. */
void shm_mode_start_as_replica(const struct shm_region *r);
/* Changes the role. When this returns, no transaction that began in another role can commit. The
 * caller holds no lock; `slot` is its own. */
void shm_mode_set_role(struct shm_region *r, unsigned slot, enum shm_role role);

#endif
