/* shm_robust.h - the common way through a robust mutex of the C library, without its calls.
 *
 * To take a lock that nobody holds and to drop one that nobody waits for is a tenth of what a small write costs, and most of that are the
 * library's choices between kinds of mutexes. Here are its steps for the one kind that the region has: the word goes from 0 to the
 * thread's id and back, and the mutex is meanwhile on the thread's robust list, or named there as pending, so that the kernel finds it if
 * the thread dies at any instruction. Everything else (waiting, a dead holder) is the library's: both work on the same mutex, in any order.
 *
 *   head.list -> newest mutex's link -> ... -> head.list      and in front of each link the way back
 *
 * Process: all. Locks: these. Crash: the kernel marks what is on the list or pending. Source: the kernel's robust-futex-ABI; where a mutex has
 * its word and its link is part of the library's ABI, and each thread sees to it before it relies on it.
 */
#ifndef KVSTASH_SHM_ROBUST_H
#define KVSTASH_SHM_ROBUST_H

#include <linux/futex.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "shm/shm_crash.h"

struct shm_robust_thread {
    int tid;        /* 0: not known yet */
    bool unknown;   /* this library does it in another way: it is left to it */
    struct robust_list_head *head;
};
/* Not to be used by a pointer: gcc's sanitizer would look whether that is NULL, by processor flags which the linker's form of the address does
 * not set, and report it now and then. */
extern _Thread_local struct shm_robust_thread shm_robust_thread;

/* Behind a thread's start and behind a fork. False: the library is to be called instead. */
bool shm_robust_begin(void);
/* Wakes one of those who wait for the mutex. */
void shm_robust_wake(pthread_mutex_t *m);

static inline struct robust_list *
shm_robust_link(pthread_mutex_t *m)
{
    return (struct robust_list *)(void *)&m->__data.__list.__next;
}
static inline struct robust_list **
shm_robust_back(struct robust_list *link)
{
    return (struct robust_list **)(void *)link - 1;
}

/* The kernel reads these when the thread is dead: each store must be done before the next, for which the compiler's order is enough. */
static inline void
shm_robust_store(struct robust_list **p, struct robust_list *v)
{
    atomic_signal_fence(memory_order_seq_cst);
    *(struct robust_list *volatile *)p = v;
    atomic_signal_fence(memory_order_seq_cst);
    SHM_POINT();
}

/* Takes the mutex if nobody has it, or had it and died. False: ask the library. */
static inline bool
shm_robust_take(pthread_mutex_t *m)
{
    if (__builtin_expect(shm_robust_thread.tid == 0, 0) && !shm_robust_begin())
        return false;
    struct robust_list_head *head = shm_robust_thread.head;
    struct robust_list *link = shm_robust_link(m);
    int free = 0;
    shm_robust_store(&head->list_op_pending, link);
    bool taken = atomic_compare_exchange_strong((_Atomic int *)&m->__data.__lock, &free, shm_robust_thread.tid);
    SHM_POINT();
    if (__builtin_expect(taken, 1)) {
        link->next = head->list.next;
        *shm_robust_back(link) = &head->list;
        *shm_robust_back(link->next) = link;
        shm_robust_store(&head->list.next, link);
    }
    shm_robust_store(&head->list_op_pending, NULL);
    return taken;
}

/* Drops a mutex that this thread holds, however it was taken. False: the library has to. */
static inline bool
shm_robust_drop(pthread_mutex_t *m)
{
    if (__builtin_expect(shm_robust_thread.tid == 0, 0) && !shm_robust_begin())
        return false;
    struct robust_list_head *head = shm_robust_thread.head;
    struct robust_list *link = shm_robust_link(m), *before = *shm_robust_back(link);
    shm_robust_store(&head->list_op_pending, link);
    *shm_robust_back(link->next) = before;
    shm_robust_store(&before->next, link->next);
    int was = atomic_exchange((_Atomic int *)&m->__data.__lock, 0);
    SHM_POINT();
    if (__builtin_expect(was != shm_robust_thread.tid, 0))
        shm_robust_wake(m); /* while it is pending: if this thread dies first, the kernel wakes somebody */
    shm_robust_store(&head->list_op_pending, NULL);
    return true;
}

#endif
