/* shm_robust.c - what a thread must know of the C library's robust mutexes (see shm_robust.h). */
#include "shm/tx/shm_robust.h"

#include <stddef.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/xassert.h"
#include "shm/shm_region.h"

_Thread_local struct shm_robust_thread shm_robust_thread;

/* A child's thread has its parent's memory, and another id. */
static void
forget(void)
{
    shm_robust_thread = (struct shm_robust_thread){0};
}

static void
forget_in_children(void)
{
    xassert(pthread_atfork(NULL, NULL, forget) == 0);
}

/* Does the library take a mutex as shm_robust_take does? */
static bool
is_known(struct robust_list_head *head, int tid)
{
    pthread_mutex_t m;
    struct robust_list *link = shm_robust_link(&m), *first = head->list.next;
    shm_region_init_mutex(&m);
    xassert(pthread_mutex_lock(&m) == 0);
    bool known = head->futex_offset == (char *)&m.__data.__lock - (char *)link && m.__data.__lock == tid && head->list.next == link &&
        link->next == first && *shm_robust_back(link) == &head->list && *shm_robust_back(first) == link;
    xassert(pthread_mutex_unlock(&m) == 0);
    pthread_mutex_destroy(&m);
    return known && head->list.next == first && *shm_robust_back(first) == &head->list;
}

bool
shm_robust_begin(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct robust_list_head *head = NULL;
    size_t size;
    if (shm_robust_thread.unknown)
        return false;
    pthread_once(&once, forget_in_children);
    int tid = (int)gettid();
    bool known = syscall(SYS_get_robust_list, 0, &head, &size) == 0 && size == sizeof *head && is_known(head, tid);
    shm_robust_thread = (struct shm_robust_thread){.tid = known ? tid : 0, .unknown = !known, .head = head};
    return known;
}

void
shm_robust_wake(pthread_mutex_t *m)
{
    syscall(SYS_futex, &m->__data.__lock, FUTEX_WAKE, 1, NULL, NULL, 0);
}
