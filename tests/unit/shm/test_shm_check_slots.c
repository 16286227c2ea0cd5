/* test_shm_check_slots.c - the online check tells leaked spans from those of slow or dead owners.
 *
 * A child owns a slot. It stops or dies at each crash point of work that needs no shard's lock.
 */
#include <criterion/criterion.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fixture.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_crash.h"
#include "shm/shm_mail.h"
#include "shm/shm_proc.h"

#define OWNER 1u
#define PAUSE_TICKS 50 /* of the check's progress, which rises once for each sleep */

static struct fixture f;
static struct shm_check_result result;
static _Atomic uint64_t ticks;

static void
open_region(void)
{
    fixture_open(&f, 24);
}

static void
close_region(void)
{
    fixture_close(&f);
}

TestSuite(check_slots, .init = open_region, .fini = close_region);

static bool
check_online(void)
{
    f.region.progress = &ticks;
    return shm_check_region_online(&f.region, type_value_check, &result);
}

static uint64_t
claim(void)
{
    uint64_t word, rover = 0;
    uint64_t span = shm_span_claim(&f.region, OWNER, SHM_CLASS_WHOLE, &rover, &word);
    xassert(span != UINT64_MAX);
    return span;
}

static void
take_slot(void)
{
    bool taken = shm_proc_take(&f.region, OWNER, SHM_PROC_TOOL);
    xassert(taken);
    shm_mail_open(&f.region, OWNER);
}

Test(check_slots, finds_all_leaks_of_a_live_owner_and_waits_once)
{
    take_slot();
    claim();
    cr_assert_not(check_online());
    cr_assert(strstr(result.first, "is claimed by slot 1"), "%s", result.first);
    uint64_t for_one = atomic_exchange(&ticks, 0);
    for (int i = 1; i < 100; i++)
        claim();
    cr_assert_not(check_online());
    cr_assert_eq(result.faults, 100);
    cr_assert_lt(atomic_load(&ticks), 2 * for_one);
    shm_proc_leave(&f.region, OWNER);
}

Test(check_slots, finds_a_leak_in_a_slot_that_gets_no_successor)
{
    take_slot();
    claim();
    shm_proc_leave(&f.region, OWNER);
    cr_assert_not(check_online());
}

Test(check_slots, only_the_online_check_counts_on_a_successor)
{
    claim();
    shm_proc_fill(&f.region, OWNER, false);
    cr_assert(check_online(), "%s", result.first);
    cr_assert_not(shm_check_region(&f.region, type_value_check, &result));
}

#ifdef KVSTASH_CRASH_POINTS
/* The child's work. It stops at the crash point with this number. */
typedef void work_fn(uint64_t point);

static atomic_bool checked;

/* As a worker does for the records of its clients. */
static void
add_own_span(uint64_t point)
{
    shm_crash_arm_stop(point);
    shm_off off = shm_span_off(&f.region, claim());
    memset(shm_at(&f.region, off), 0, sizeof(struct shm_own_span_sh));
    atomic_store(&f.region.slots[OWNER].own_spans, off);
}

static void
send_and_take_long_mail(uint64_t point)
{
    static const char bytes[SHM_SPAN_BYTES];
    struct shm_tx tx;
    struct shm_letter letter;
    struct shm_mail_address to = shm_mail_address(&f.region, OWNER);
    bool ok = shm_tx_open(&tx, &f.region, OWNER) && shm_tx_begin(&tx);
    xassert(ok);
    shm_crash_arm_stop(point);
    shm_mail_send(&tx, &to, 1, 1, SHM_MAIL_PARK, bytes, sizeof bytes);
    ok = shm_tx_commit(&tx) && shm_mail_next(&f.region, OWNER, &letter);
    xassert(ok);
    shm_mail_take(&f.region, OWNER, &letter);
}

/* Returns the stopped child, or 0 if the work has fewer points. */
static pid_t
stop_at(work_fn *work, uint64_t point)
{
    int status;
    pid_t pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        take_slot();
        work(point);
        shm_crash_arm(0);
        shm_proc_leave(&f.region, OWNER);
        _exit(0);
    }
    cr_assert_eq(waitpid(pid, &status, WUNTRACED), pid);
    cr_assert(WIFSTOPPED(status) || (status == 0 && point > 1));
    return WIFSTOPPED(status) ? pid : 0;
}

static void *
resume_later(void *pid)
{
    while (atomic_load(&ticks) < PAUSE_TICKS && !atomic_load(&checked))
        usleep(1000);
    kill(*(pid_t *)pid, SIGCONT);
    return NULL;
}

static void
pause_at_each_point(work_fn *work)
{
    pid_t pid;
    unsigned waits = 0;
    for (uint64_t point = 1; (pid = stop_at(work, point)) != 0; point++) {
        pthread_t thread;
        int status;
        atomic_store(&ticks, 0);
        atomic_store(&checked, false);
        cr_assert_eq(pthread_create(&thread, NULL, resume_later, &pid), 0);
        bool ok = check_online();
        atomic_store(&checked, true);
        pthread_join(thread, NULL);
        cr_assert(waitpid(pid, &status, 0) == pid && status == 0);
        cr_assert(ok, "point %lu: %s", (unsigned long)point, result.first);
        waits += atomic_load(&ticks) >= PAUSE_TICKS;
    }
    cr_assert_gt(waits, 0);
}

static void
die_at_each_point(work_fn *work)
{
    pid_t pid;
    for (uint64_t point = 1; (pid = stop_at(work, point)) != 0; point++) {
        kill(pid, SIGKILL);
        cr_assert_eq(waitpid(pid, NULL, 0), pid);
        cr_assert(check_online(), "point %lu: %s", (unsigned long)point, result.first);
        take_slot();
        fixture_check(&f);
        shm_proc_leave(&f.region, OWNER);
    }
}

Test(check_slots, waits_for_a_slow_owner)
{
    pause_at_each_point(add_own_span);
    pause_at_each_point(send_and_take_long_mail);
}

Test(check_slots, leaves_the_spans_of_a_dead_owner_to_its_successor)
{
    die_at_each_point(add_own_span);
    die_at_each_point(send_and_take_long_mail);
}
#else
Test(check_slots, needs_crash_points)
{
    cr_skip_test("built without --enable-crash-points: no point to die at");
}
#endif
