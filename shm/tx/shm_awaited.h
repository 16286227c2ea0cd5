/* shm_awaited.h - checks whether another process sleeps on a lock that the caller holds.
 *
 * A process that drops a lock and takes it again at once is faster than one that has to wake for it. So
 * a loop of many short transactions on one shard asks this before each drop, and sleeps a moment if
 * so. The kernel and the C library keep the mark in the mutex's word (futex(2)).
 *
 * Process: all. Locks: the caller has this one. Crash: nothing changes.
 */
#ifndef KVSTASH_SHM_AWAITED_H
#define KVSTASH_SHM_AWAITED_H

#include "shm/tx/shm_lock.h"

static inline bool
shm_lock_is_awaited(const struct shm_region *r, unsigned id)
{
    const pthread_mutex_t *m = &shm_lock_at(r, id)->mutex;
    return *(const volatile unsigned *)&m->__data.__lock & FUTEX_WAITERS;
}

#endif
