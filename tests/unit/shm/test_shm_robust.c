/* test_shm_robust.c - robust mutexes that are taken and dropped here and by the C library in any mixture; waiters, children, deaths. */
#include "shm/tx/shm_robust.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "shm/shm_region.h"

#define MUTEXES 4

/* Mutexes that children share. */
static pthread_mutex_t *
make_mutexes(void)
{
    pthread_mutex_t *m = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    cr_assert(m != MAP_FAILED);
    for (unsigned i = 0; i < MUTEXES; i++)
        shm_region_init_mutex(&m[i]);
    return m;
}

static struct robust_list_head *
own_list(void)
{
    struct robust_list_head *head;
    size_t size;
    cr_assert(syscall(SYS_get_robust_list, 0, &head, &size) == 0);
    return head;
}

/* Runs work in a child; its wait status. */
static int
in_child(void (*work)(pthread_mutex_t *m), pthread_mutex_t *m)
{
    int status;
    pid_t pid = fork();
    cr_assert(pid >= 0);
    if (pid == 0) {
        work(m);
        _exit(0);
    }
    cr_assert(waitpid(pid, &status, 0) == pid);
    return status;
}

/* Each mutex taken by either, dropped by either, in several orders. */
Test(robust, every_mixture_leaves_the_list_as_it_was)
{
    pthread_mutex_t *m = make_mutexes();
    struct robust_list *first = own_list()->list.next;
    for (unsigned how = 0; how < 1u << 2 * MUTEXES; how++) {
        for (unsigned turn = 0; turn < MUTEXES; turn++) {
            for (unsigned i = 0; i < MUTEXES; i++)
                cr_assert(how >> i & 1 ? shm_robust_take(&m[i]) : pthread_mutex_trylock(&m[i]) == 0);
            cr_assert(!shm_robust_take(&m[turn]) && own_list()->list.next == shm_robust_link(&m[MUTEXES - 1]));
            for (unsigned i = 0; i < MUTEXES; i++) {
                unsigned k = (i * 3 + turn) % MUTEXES;
                cr_assert(how >> MUTEXES >> k & 1 ? shm_robust_drop(&m[k]) : pthread_mutex_unlock(&m[k]) == 0);
            }
            cr_assert(own_list()->list.next == first && own_list()->list_op_pending == NULL, "mixture %u", how);
        }
    }
}

static void
take_and_die(pthread_mutex_t *m)
{
    for (unsigned i = 0; i < MUTEXES; i++)
        if (!shm_robust_take(&m[i]))
            _exit(1);
    shm_robust_drop(&m[1]);
    raise(SIGKILL);
}

Test(robust, the_kernel_marks_what_a_dead_child_held)
{
    pthread_mutex_t *m = make_mutexes();
    cr_assert(shm_robust_take(&m[0]) && shm_robust_drop(&m[0])); /* the parent's id is known, and not the child's */
    cr_assert(WIFSIGNALED(in_child(take_and_die, m)));
    for (unsigned i = 0; i < MUTEXES; i++) {
        cr_assert_eq(shm_robust_take(&m[i]), i == 1, "a dead holder is the library's to tell");
        if (i == 1)
            continue;
        cr_assert(pthread_mutex_trylock(&m[i]) == EOWNERDEAD && pthread_mutex_consistent(&m[i]) == 0);
        cr_assert(shm_robust_drop(&m[i]) && shm_robust_take(&m[i]));
    }
}

static void
wait_for_it(pthread_mutex_t *m)
{
    if (pthread_mutex_lock(&m[0]) != 0 || !shm_robust_drop(&m[0]))
        _exit(1);
}

static void *
drop_when_awaited(void *arg)
{
    pthread_mutex_t *m = arg;
    cr_assert(shm_robust_take(&m[0]));
    atomic_store((_Atomic int *)&m[1].__data.__lock, 0); /* the child may come */
    while (!(*(volatile int *)&m[0].__data.__lock & FUTEX_WAITERS))
        usleep(100);
    cr_assert(shm_robust_drop(&m[0]));
    return NULL;
}

Test(robust, who_waits_is_woken, .timeout = 600)
{
    pthread_mutex_t *m = make_mutexes();
    pthread_t thread;
    atomic_store((_Atomic int *)&m[1].__data.__lock, 1);
    cr_assert(pthread_create(&thread, NULL, drop_when_awaited, m) == 0);
    while (*(volatile int *)&m[1].__data.__lock)
        usleep(100);
    cr_assert_eq(in_child(wait_for_it, m), 0);
    pthread_join(thread, NULL);
}

#ifdef KVSTASH_CRASH_POINTS
static uint64_t die_at;

static void
take_and_drop(pthread_mutex_t *m)
{
    shm_crash_arm(die_at);
    if (!shm_robust_take(&m[0]) || !shm_robust_take(&m[1]) || !shm_robust_drop(&m[0]) || !shm_robust_drop(&m[1]))
        _exit(1);
    shm_crash_arm(0);
}

/* Whatever the last store was, the next one gets the mutexes, and sees that somebody died if a word has his id. */
Test(robust, a_death_at_every_store)
{
    int status = 1;
    for (die_at = 1; status != 0; die_at++) {
        pthread_mutex_t *m = make_mutexes();
        status = in_child(take_and_drop, m);
        cr_assert(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL), "%d", status);
        for (unsigned i = 0; i < 2; i++) {
            int rc = pthread_mutex_trylock(&m[i]);
            cr_assert(rc == 0 || rc == EOWNERDEAD, "mutex %u, death at point %lu: %d", i, (unsigned long)die_at, rc);
            cr_assert((rc == 0 || pthread_mutex_consistent(&m[i]) == 0) && pthread_mutex_unlock(&m[i]) == 0);
        }
        munmap(m, 4096);
    }
    cr_assert(die_at > 2 * 2 * 4, "a take and a drop have four points each");
}
#endif
