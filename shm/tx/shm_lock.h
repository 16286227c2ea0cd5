/* shm_lock.h - the one place where locks of the region are taken, and where a dead holder is noticed.
 *
 * Lock ids: shards 0 .. nshards-1, then registries; the id is the rank: a process waits for ids in ascending order only.
 * It may take a free shard out of rank (shm_tx_try_enter).
 *
 *   rank                        lock                     protects
 *   0 .. nshards-1              shard                    the shard's T structures
 *   nshards + SHM_REG_CHANNELS  registry CHANNELS        the common shard: who listens to which channel
 *   nshards + SHM_REG_CONFIG    registry CONFIG          the shared configuration
 *   nshards + SHM_REG_SLOWLOG   registry SLOWLOG         the slow log
 *   nshards + SHM_REG_LATENCY   registry LATENCY         latency events
 *   nshards + SHM_REG_MONITOR   registry MONITOR         the order of MONITOR's feed
 *   nshards + SHM_REG_CLIENTS   registry CLIENTS         pause, kill rounds
 *   nshards + SHM_REG_ACL_LOG   registry ACL_LOG         what users were refused
 *   nshards + SHM_REG_STREAM    registry STREAM          what workers borrow for replication (replica/loans.h)
 *   nshards + SHM_REG_MAIL      registries MAIL          the sending side of mailboxes, some of them each; the last, taken by the commit
 *   beside these                journal's recover lock   the finishing of a dead process's journal
 *                               slot's life lock         held for life by the slot's owner
 *
 * A recover lock may be taken while any of the others is held (by who found the dead), and nothing else is taken under it.
 */
#ifndef KVSTASH_SHM_LOCK_H
#define KVSTASH_SHM_LOCK_H

#include "shm/tx/shm_robust.h"
#include "shm/shm_region.h"

enum shm_registry {
    SHM_REG_CHANNELS = 0, /* shm_region_common: it has blocks like a shard */
    SHM_REG_CONFIG,
    SHM_REG_SLOWLOG,
    SHM_REG_LATENCY,
    SHM_REG_MONITOR,
    SHM_REG_CLIENTS,
    SHM_REG_ACL_LOG,
    SHM_REG_STREAM,
    SHM_REG_MAIL, /* all that are left; whoever holds any of the others can still send */
};
#define SHM_MAIL_LOCKS (SHM_REGISTRIES - SHM_REG_MAIL)

static inline struct shm_lock_sh *
shm_lock_at(const struct shm_region *r, unsigned id)
{
    xassert(id < r->nshards + SHM_REGISTRIES);
    return &r->locks[id];
}

/* Takes a lock that nobody has, which is how nearly all are taken. False: call one of the next two. */
static inline bool
shm_lock_take_free(struct shm_lock_sh *l)
{
    return __builtin_expect(shm_robust_take(&l->mutex), 1);
}

/* Takes a lock for slot `slot`, waiting as long as its holder lives; a dead holder's journal is finished first, so the
 * caller finds the lock's data whole and its sequence even. Returns how many times it waited or recovered. */
unsigned shm_lock_take(struct shm_region *r, unsigned slot, unsigned id);
/* The same, but waits at most patience_us for a living holder: SHM_LOCK_BUSY if it still holds the lock then, which was not
 * taken. SHM_LOCK_PATIENT waits as long as it takes. */
#define SHM_LOCK_BUSY UINT32_MAX
#define SHM_LOCK_PATIENT UINT32_MAX
unsigned shm_lock_take_within(struct shm_region *r, unsigned slot, unsigned id, uint32_t patience_us);
void shm_lock_drop(struct shm_region *r, unsigned id);
/* The same for a robust mutex with no data to repair (recover locks). While it waits it raises *progress (NULL: none), so
 * that the watchdog blames the holder and not who waits. */
void shm_lock_take_plain(pthread_mutex_t *m, _Atomic uint64_t *progress);
/* Marks the locks that a dead thread still seems to hold, its life lock included, as ownerless, where the kernel missed
 * them (a damaged robust list, or one too long to walk). Returns how many. */
unsigned shm_lock_sweep_dead(struct shm_region *r, uint32_t tid);

#endif
