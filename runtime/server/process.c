/* process.c - starts a child, reads its orders and stops it (see process.h). Process: every
 * child. */
#include "runtime/server/process.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/title.h"
#include "runtime/connections/descriptors.h"
#include "runtime/server/report.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"

#define ORPHAN_S 1 /* an orphan lives this long, and the next start waits for it */

void
process_begin(const struct heritage *h)
{
    /* a terminal's Ctrl-C goes to the whole group; only the master acts on it, and orders its children */
    static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGQUIT, SIGPIPE};
    sigset_t none;
    for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
        signal(ignored[i], SIG_IGN);
    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    log_to_pipe(h->log_pipe, descriptors_are_shared());
    panic_install(&h->report->crash, NULL);
    shm_crash_races_asked();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != h->master) /* it died before the line above */
        _exit(1);
}

void
process_title(const struct heritage *h, const char *what, int number)
{
    char name[16], title[256], which[16] = "";
    if (!h->titles)
        return;
    if (number >= 0)
        snprintf(which, sizeof which, " %d", number);
    snprintf(name, sizeof name, "kv-%.9s%.3s", what, which);
    snprintf(title, sizeof title, "kvstash %s%s %s", what, which, h->address);
    title_set(name, title);
}

/* Logs the last message of a process of an earlier server. The master logs those of its own
 * children. */
static void
log_last_message(uint32_t pid, char words[SHM_PANIC_BYTES])
{
    words[SHM_PANIC_BYTES - 1] = '\0';
    for (char *p = words; *p; p++)
        if (*p < ' ')
            *p = ' ';
    if (words[0])
        log_warning("last message of process %u, which this process replaces: %s", pid, words);
}

static void
wake_for_mail(void *arg, unsigned slot)
{
    process_want(arg, slot, SHM_PROC_WANTED_MAIL);
}

bool
process_take(const struct heritage *h, unsigned slot)
{
    char words[SHM_PANIC_BYTES];
    uint32_t before = atomic_load(&h->region->slots[slot].pid);
    bool earlier = atomic_load(&h->region->slots[slot].started_ms) < h->since_ms;
    memcpy(words, h->region->slots[slot].panic, sizeof words);
    if (!shm_proc_take(h->region, slot, heritage_kind(h, slot)))
        return false;
    bool closes_clients = heritage_kind(h, slot) == SHM_PROC_REPLICATOR;
    if (heritage_kind(h, slot) != SHM_PROC_WORKER &&
        !descriptors_leave(h->metrics_listener, closes_clients))
        _exit(1); /* no memory for its own descriptor table: another process will try */
    atomic_store(&h->report->slot, slot + 1);
    h->region->wake = wake_for_mail;
    h->region->wake_arg = (void *)(uintptr_t)h;
    if (earlier)
        log_last_message(before, words);
    /* the previous owner may have died between sending mail and waking the receiver */
    for (unsigned other = 0; other < h->region->nslots; other++)
        if (other != slot && atomic_load(&h->region->slots[other].state) != SHM_PROC_VACANT)
            process_want(h, other, SHM_PROC_WANTED_MAIL);
    panic_copy_cause(h->region->slots[slot].panic, SHM_PANIC_BYTES); /* for its successor */
    return true;
}

void
process_up(const struct heritage *h, unsigned slot)
{
    shm_proc_up(h->region, slot);
    atomic_store(&h->report->served, 1);
}

void
process_turned(struct shm_slot_sh *slot)
{
    atomic_fetch_add_explicit(&slot->progress, 1, memory_order_relaxed);
    atomic_store_explicit(&slot->heartbeat_ns, (uint64_t)clock_ns(), memory_order_relaxed);
}

/* ---- after the master's death ---------------------------------------------------------------- */

static volatile sig_atomic_t orphan;

/* The first alarm signals the master's death. The second one, which this sets, kills the
 * process. */
static void
on_alarm(int number)
{
    orphan = 1;
    signal(number, SIG_DFL);
    alarm(ORPHAN_S);
}

void
process_outlive_master(const struct heritage *h)
{
    signal(SIGALRM, on_alarm);
    prctl(PR_SET_PDEATHSIG, SIGALRM);
    if (getppid() != h->master) /* it died before the line above */
        _exit(1);
}

bool
process_is_orphan(void)
{
    return orphan;
}

/* ---- orders and exit ------------------------------------------------------------------------- */

enum process_order
process_orders(const struct heritage *h)
{
    char order;
    ssize_t n = read(h->orders, &order, 1);
    if (n == 0)
        return PROCESS_MASTER_GONE;
    if (n < 0)
        return errno == EAGAIN || errno == EINTR ? PROCESS_GO_ON : PROCESS_MASTER_GONE;
    return order == HERITAGE_ORDER_DRAIN ? PROCESS_DRAIN : PROCESS_GO_ON;
}

_Noreturn void
process_end(const struct heritage *h, unsigned slot)
{
    shm_proc_leave(h->region, slot);
    _exit(0);
}

void
process_want(const struct heritage *h, unsigned slot, uint32_t bits)
{
    uint64_t one = 1;
    atomic_fetch_or(
        &h->region->slots[slot].wanted, bits); /* seq_cst; pairs with the owner's exchange */
    ssize_t n = write(h->wake[slot], &one, sizeof one);
    (void)n; /* a full eventfd wakes its reader anyway */
}
