/* children.c - fork, reap, watch, end (see children.h).
 *
 * A child that was UP and died is replaced at once, up to a few deaths a second for each slot; one that never got there is
 * replaced after a delay that doubles. So an accident costs nobody time, and a fault at the start does not burn the machine.
 * A dead child's lock words are swept while it is still a zombie: until then no other thread can get its id. One that is killed
 * may hang in the kernel for seconds: that is logged once when it is killed and once when it is gone, and another is forked for it.
 */
#include "master/supervise/children.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/log/log.h"
#include "lib/base/test_record.h"
#include "master/handover.h"
#include "runtime/connections/descriptors.h"
#include "runtime/server/control.h"
#include "runtime/server/loading.h"
#include "runtime/server/doze.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_span.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_proc.h"

#define MS 1000000LL
#define BACKOFF_MIN_NS (100 * MS)
#define BACKOFF_MAX_NS (5000 * MS)
#define DEATHS_A_SECOND 5      /* of each slot, answered at once */
#define STANDBY_SLEEP_MS 500
#define FILTERED_MAX 8u        /* deaths, with growing pauses: about a minute */
#define LAST_PERSISTERS 3u     /* successors that one shutdown may start */
#define ORPHAN_MAX_MS 60000
#define KILLED_MS 5000         /* who hangs in the kernel for longer does nothing any more */
#define ORPHAN_MS 1000         /* a slot without an heir for so long: the standbys are stopped or stuck */

/* ---- kinds of processes ------------------------------------------------------------------------------------------------- */

static process_main_fn *const entries[SHM_PROC_KINDS] = {
#define PROCESS(KIND, name, ...) [SHM_PROC_##KIND] = name##_main,
#include "shm/tbl_processes.h"
};

/* If all of these run, the first indexer takes the slot of a loader (start_data.c) or of a spare worker (resize_workers_max).
 * The cooler takes one that is left. */
enum {
    OTHERS = 0
#define PROCESS(KIND, name, number, most, count, duties) + (number == SHM_PROC_WORKER || number >= SHM_PROC_INDEXER ? 0 : most)
#include "shm/tbl_processes.h"
};
_Static_assert(OTHERS <= CHILDREN_OTHERS && OTHERS - LOADING_PARTS_MAX <= CHILDREN_LASTING, "there is a slot for each process");

void
children_count(struct heritage *h, const struct config_sh *c)
{
#define ONE 1
#define NUMBER(parameter) (unsigned)config_value(c, PARAM_##parameter)
#define IF(parameter) (config_value(c, PARAM_##parameter) != 0) /* a text's number is its length */
#define LOADING 0
#define PROCESS(KIND, name, number, most, count_of, duties) h->count[SHM_PROC_##KIND] = count_of;
#include "shm/tbl_processes.h"
}

/* ---- the child's life --------------------------------------------------------------------------------------------------- */

/* Becomes what the slot is for; returns if somebody else was faster. */
static void
fill_slot(const struct heritage *h, unsigned slot)
{
    enum shm_proc_kind kind = heritage_kind(h, slot);
    process_title(h, shm_proc_kind_name(kind), kind == SHM_PROC_WORKER ? (int)slot : -1);
    entries[kind](h, slot);
}

static _Noreturn void
child_main(const struct heritage *h)
{
    process_begin(h);
    for (;;) {
        process_title(h, "standby", -1);
        int slot = shm_proc_wait_death(h->region, heritage_slots(h), STANDBY_SLEEP_MS);
        /* The master is killing everybody. A successor would take the saved clients into private memory, and die with them. */
        if (atomic_load(&h->report->step_asked) == QUIESCE_SAVE)
            _exit(0);
        if (slot >= 0)
            fill_slot(h, (unsigned)slot);
        if (process_orders(h) != PROCESS_GO_ON)
            _exit(0);
    }
}

/* A standby could take a dead worker's slot instead, and serve clients again. */
static _Noreturn void
last_persister_main(const struct heritage *h)
{
    process_begin(h);
    fill_slot(h, heritage_first(h, SHM_PROC_PERSISTER));
    _exit(0);
}

/* ---- fork ------------------------------------------------------------------------------------------------------------------ */

bool
children_init(struct children *c, struct heritage *h)
{
    memset(c, 0, sizeof *c);
    c->heritage = h;
    c->wanted = heritage_slots(h) + 1;
    c->backoff_ns = BACKOFF_MIN_NS;
    c->orphan_ms = ORPHAN_MS;
    watchdog_init(&c->watch, h, heritage_slots(h));
    deaths_init(&c->dead, h);
    h->since_ms = clock_wall_ms();
    c->report = mmap(NULL, CHILDREN_MAX * sizeof *c->report, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return c->report != MAP_FAILED;
}

static unsigned
count(const struct children *c)
{
    unsigned n = 0;
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        n += c->child[i].pid != 0;
    return n;
}

/* Those that were killed may hang on for a while: others are to be there meanwhile. */
static unsigned
count_well(const struct children *c)
{
    unsigned n = 0;
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        n += c->child[i].pid != 0 && c->child[i].killed_ns == 0;
    return n;
}

/* False: the system has no process or descriptor for it now. The child calls `run`, which never returns. */
static bool
spawn(struct children *c, unsigned place, void (*run)(const struct heritage *h))
{
    int channel[2];
    if (pipe2(channel, O_CLOEXEC) != 0)
        return false;
    fcntl(channel[0], F_SETFL, O_NONBLOCK);
    memset(&c->report[place], 0, sizeof c->report[place]);
    atomic_store(&c->report[place].step_asked, c->step);
    c->forks++;
    bool shared = descriptors_are_shared();
    pid_t pid = descriptors_fork();
    if (pid == 0) {
        for (unsigned i = 0; i < CHILDREN_MAX && !shared; i++)
            if (c->child[i].pid)
                close(c->child[i].orders);
        if (!shared) {
            close(channel[1]);
            handover_close_in_child();
        }
        c->heritage->orders = channel[0];
        c->heritage->report = &c->report[place];
        run(c->heritage);
    }
    if (!shared || pid < 0)
        close(channel[0]);
    if (pid < 0) {
        close(channel[1]);
        return false;
    }
    c->child[place] = (struct child){.pid = pid, .orders = channel[1], .taken = shared ? channel[0] : -1};
    return true;
}

void
children_keep(struct children *c)
{
    unsigned have = count_well(c), wanted = c->wanted - c->vacant;
    if (have >= wanted)
        fallback_end(FALLBACK_PROCESSES);
    if (have >= wanted || clock_ns() < c->not_before_ns)
        return;
    for (unsigned i = 0; i < CHILDREN_MAX && have < wanted; i++) {
        if (c->child[i].pid)
            continue;
        handover_hold_alarm(true);
        bool started = spawn(c, i, child_main);
        handover_hold_alarm(false);
        c->fork_errno = started ? 0 : errno;
        if (!started) {
            fallback_use(FALLBACK_PROCESSES, "%s", strerror(errno));
            log_warning("cannot start a process: %s; trying again: " CHILDREN_FORK_REMEDY, strerror(errno));
            c->not_before_ns = clock_ns() + BACKOFF_MAX_NS;
            return;
        }
        if (c->watch.orphan_ns != 0) /* the new standby gets its full time to take a slot */
            c->watch.orphan_ns = clock_ns();
        have++;
    }
}

/* ---- reap ------------------------------------------------------------------------------------------------------------------- */

/* When may the next fork be, after a death? */
static void
back_off(struct children *c, bool served)
{
    int64_t now = clock_ns();
    if (now - c->window_ns > 1000 * MS) {
        c->window_ns = now;
        c->deaths = 0;
    }
    c->deaths++;
    if (served) {
        c->backoff_ns = BACKOFF_MIN_NS;
        if (c->deaths > DEATHS_A_SECOND * c->wanted)
            c->not_before_ns = c->window_ns + 1000 * MS;
        return;
    }
    c->not_before_ns = now + c->backoff_ns;
    c->backoff_ns = c->backoff_ns * 2 < BACKOFF_MAX_NS ? c->backoff_ns * 2 : BACKOFF_MAX_NS;
}

/* The slot whose last owner's id this is; -1: none (a standby's death, or an heir was faster). */
static int
slot_of(const struct children *c, pid_t pid)
{
    for (unsigned s = 0; s < heritage_slots(c->heritage); s++)
        if (atomic_load(&c->heritage->region->slots[s].pid) == (uint32_t)pid)
            return (int)s;
    return -1;
}

const char *
children_hopeless(const struct children *c)
{
    return c->filtered < FILTERED_MAX ? NULL : "a system call filter keeps killing the server's processes (signal SIGSYS): allow the blocked call, or "
        "make the filter return an error (systemd: SystemCallErrorNumber=EPERM)";
}

static void
record_crash(const struct children *c, unsigned i, const char *cause)
{
    char who[DEATHS_WHO];
    deaths_describe_child(c->heritage, &c->report[i], who);
    test_record_crash(c->child[i].pid, who, cause);
}

/* A child has died while the server serves. */
static void
note_death(struct children *c, unsigned i, const siginfo_t *info)
{
    const bool by_signal = info->si_code != CLD_EXITED, served = atomic_load(&c->report[i].served) != 0;
    const bool filtered = by_signal && info->si_status == SIGSYS;
    c->unserved += !served && c->child[i].killed_ns == 0;
    c->filtered = filtered ? c->filtered + 1 : 0;
    back_off(c, served && !filtered);
}

enum reaping {
    REAP_SERVING,
    REAP_ENDING,  /* the master kills children and orders them to exit, so only a crash is news */
    REAP_SILENTLY /* the same in a signal's handler, where the log could hang */
};

static bool
is_logged(const struct report *r, const siginfo_t *info, enum reaping how)
{
    const bool by_signal = info->si_code != CLD_EXITED;
    if (how == REAP_SILENTLY)
        return false;
    if (r->crash.signal != 0)
        return true;
    return how == REAP_SERVING ? by_signal || info->si_status != 0 : by_signal && info->si_status != SIGKILL;
}

/* Reaps every process that has ended. */
static void
reap(struct children *c, enum reaping how)
{
    siginfo_t info = {0};
    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0) {
        if (how == REAP_SERVING) /* before its thread id can be somebody else's */
            shm_lock_sweep_dead(c->heritage->region, (uint32_t)info.si_pid);
        for (unsigned i = 0; i < CHILDREN_MAX; i++) {
            if (c->child[i].pid != info.si_pid)
                continue;
            if (how != REAP_SILENTLY)
                deaths_of_helper(&c->dead, &c->report[i], info.si_pid);
            if (is_logged(&c->report[i], &info, how)) {
                deaths_add(&c->dead, &info, &c->report[i], c->child[i].killed_ns);
                if (info.si_code != CLD_EXITED && info.si_status != SIGKILL) /* it had no handler */
                    record_crash(c, i, strsignal(info.si_status));
            }
            if (how == REAP_SERVING)
                note_death(c, i, &info);
            close(c->child[i].orders);
            if (c->child[i].taken >= 0)
                close(c->child[i].taken);
            c->child[i].pid = 0;
        }
        if (info.si_pid == c->tool) {
            c->tool = 0;
            c->tool_status = info.si_code == CLD_EXITED ? info.si_status : -1;
        }
        waitpid(info.si_pid, NULL, 0);
        info.si_pid = 0;
    }
    if (how != REAP_SILENTLY)
        deaths_log(&c->dead, how == REAP_ENDING);
}

void
children_reap(struct children *c)
{
    reap(c, REAP_SERVING);
}

/* ---- watch ------------------------------------------------------------------------------------------------------------------- */

/* True: for the first time. One that hangs in the kernel ends only when that lets it go, and is not spoken of until then. */
static bool
kill_child(struct children *c, unsigned i, const char *cause)
{
    struct child *child = &c->child[i];
    bool first = child->killed_ns == 0;
    if (first) {
        child->killed_ns = clock_ns();
        record_crash(c, i, cause);
    }
    kill(child->pid, SIGKILL);
    return first;
}

static void
kill_standbys(struct children *c)
{
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        pid_t pid = c->child[i].pid;
        if (!pid || watchdog_owns_slot(&c->watch, pid))
            continue;
        if (kill_child(c, i, "killed by the master, took no free slot"))
            log_warning("standby process %d did not replace a dead process in time: killed", (int)pid);
    }
}

void
children_watch(struct children *c, int64_t timeout_ms)
{
    char who[DEATHS_WHO], state = '?';
    int64_t still_ms = 0;
    pid_t stuck = watchdog_find_stuck(&c->watch, timeout_ms, &state, &still_ms);
    for (unsigned i = 0; i < CHILDREN_MAX && stuck; i++) {
        if (c->child[i].pid != stuck)
            continue;
        deaths_describe_child(c->heritage, &c->report[i], who); /* before its end */
        if (kill_child(c, i, "killed by the master, made no progress"))
            log_warning("process %d blocked other processes and made no progress for %ld ms: killed. It was %s, in process state %c",
                (int)stuck, (long)still_ms, who, state);
    }
    if (c->watch.orphan_ns != 0 && count_well(c) < c->wanted - c->vacant)
        c->watch.orphan_ns = clock_ns(); /* a standby that is yet to be forked gets its full time */
    if (watchdog_orphan(&c->watch, c->orphan_ms)) {
        kill_standbys(c);
        c->orphan_ms = c->orphan_ms * 2 < ORPHAN_MAX_MS ? c->orphan_ms * 2 : ORPHAN_MAX_MS;
    } else if (c->watch.orphan_ns == 0) {
        c->orphan_ms = ORPHAN_MS;
    }
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        if (c->child[i].pid)
            deaths_of_helper(&c->dead, &c->report[i], c->child[i].pid);
    watchdog_queues(&c->watch);
    watchdog_shards(&c->watch);
}

void
children_kill_behind(struct children *c, uint64_t epoch)
{
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        pid_t pid = c->child[i].pid;
        int slot = pid ? slot_of(c, pid) : -1;
        char who[DEATHS_WHO];
        if (slot < 0 || atomic_load(&c->heritage->region->slots[slot].epoch) >= epoch)
            continue;
        deaths_describe_child(c->heritage, &c->report[i], who);
        if (kill_child(c, i, "killed by the master, held up the shutdown"))
            log_warning("process %d is blocking the shutdown with a long-running command: killed. It was %s", (int)pid, who);
    }
}

/* ---- the end ------------------------------------------------------------------------------------------------------------------- */

static void
send_drain(const struct child *child)
{
    const char order = HERITAGE_ORDER_DRAIN;
    ssize_t n = write(child->orders, &order, 1);
    (void)n;
}

static void
order_drain(struct children *c)
{
    doze_interrupt(c->heritage);
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        if (!c->child[i].pid)
            continue;
        if (slot_of(c, c->child[i].pid) < 0) {
            kill(c->child[i].pid, SIGKILL); /* a standby has nothing to finish */
            continue;
        }
        send_drain(&c->child[i]);
    }
    shm_span_wake_housekeeper(c->heritage->region); /* it reads orders only between two sleeps */
}

void
children_kill_but_agent(struct children *c)
{
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        if (!c->child[i].pid)
            continue;
        const int slot = slot_of(c, c->child[i].pid);
        if (slot < 0 || heritage_kind(c->heritage, (unsigned)slot) != SHM_PROC_AGENT)
            kill(c->child[i].pid, SIGKILL);
    }
}

/* Until all have ended, for a bounded time. */
static void
await_end(struct children *c, unsigned timeout_ms, enum reaping how)
{
    int64_t until = clock_ns() + timeout_ms * MS;
    while (count(c) > 0 && clock_ns() < until) {
        reap(c, how);
        nanosleep(&(struct timespec){.tv_nsec = MS}, NULL);
    }
}

void
children_stop(struct children *c, bool may_log)
{
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        if (c->child[i].pid)
            kill(c->child[i].pid, SIGKILL);
    await_end(c, KILLED_MS + 1000 * handover_extra_s(), may_log ? REAP_ENDING : REAP_SILENTLY);
}

/* Where the table has this process, or with 0 a free place; -1: nowhere. */
static int
place_of(const struct children *c, pid_t pid)
{
    for (unsigned i = 0; i < CHILDREN_MAX; i++)
        if (c->child[i].pid == pid)
            return (int)i;
    return -1;
}

/* Has the persister died before it closed the append-only file? Its threads keep their file locks until it can be reaped. */
static bool
log_lacks_persister(const struct children *c)
{
    const struct shm_region *r = c->heritage->region;
    const struct control_sh *control = r->shared;
    const unsigned slot = heritage_first(c->heritage, SHM_PROC_PERSISTER);
    const pid_t pid = (pid_t)atomic_load(&r->slots[slot].pid);
    return config_requires_log(&control->config.live) && !loading_is_partial(&control->loading) &&
        shm_proc_is_dead(r, slot) && (pid == 0 || place_of(c, pid) < 0);
}

/* Returns its process id, or -1. */
static pid_t
start_last_persister(struct children *c)
{
    const int place = place_of(c, 0);
    if (place < 0 || !spawn(c, (unsigned)place, last_persister_main))
        return -1;
    log_notice("the persister has died: a new one completes the append-only file");
    send_drain(&c->child[place]);
    return c->child[place].pid;
}

/* As await_end, but replaces a dead persister, because the last writes may be only in the region. */
static void
await_drained(struct children *c, unsigned timeout_ms)
{
    const int64_t until = clock_ns() + timeout_ms * MS;
    unsigned tries = timeout_ms >= KILLED_MS ? LAST_PERSISTERS : 0; /* a failed start does not wait for the log */
    pid_t successor = -1;
    do {
        await_end(c, 10, REAP_ENDING);
        if (tries > 0 && place_of(c, successor) < 0 && log_lacks_persister(c)) {
            tries--;
            successor = start_last_persister(c);
        }
    } while (count(c) > 0 && clock_ns() < until);
}

void
children_end(struct children *c, unsigned timeout_ms)
{
    deaths_log(&c->dead, true);
    order_drain(c);
    await_drained(c, timeout_ms);
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        if (!c->child[i].pid)
            continue;
        char who[DEATHS_WHO];
        deaths_describe_child(c->heritage, &c->report[i], who);
        log_warning("process %d did not stop in time: killed. It was %s", (int)c->child[i].pid, who);
        if (timeout_ms >= KILLED_MS) /* a failed start waits too briefly to prove a hang */
            record_crash(c, i, "killed by the master, did not exit");
        kill(c->child[i].pid, SIGKILL);
        waitid(P_PID, (id_t)c->child[i].pid, &(siginfo_t){0}, WEXITED | WNOWAIT);
    }
    reap(c, REAP_ENDING);
}
