/* deaths.c - see deaths.h.
 *
 * What a dead child says of itself is checked: it may have overwritten its report. So the name of
 * what it did is followed only if it points into the program, and every text has its end looked
 * for.
 */
#include "master/supervise/deaths.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/printable.h"
#include "lib/base/version.h"
#include "master/supervise/symbols.h"
#include "runtime/server/control.h"
#include "runtime/server/panic.h"
#include "shm/shm_proc.h"

#define HEIR_NS 1000000000LL /* how long a line waits for an heir */
#define MS 1000000LL
#define OWN_REPORT_S 10u /* a master that crashes has so long to tell it */

/* The program's own constants lie between these (ld(1) makes them). */
extern const char __executable_start, end;

void
deaths_init(struct deaths *d, const struct heritage *h)
{
    *d = (struct deaths){.heritage = h};
}

/* ---- names ------------------------------------------------------------------------------------
 */

/* "worker 0". */
static void
role(const struct heritage *h, int slot, char text[32])
{
    if (slot < 0)
        snprintf(text, 32, "a standby");
    else if ((unsigned)slot < heritage_workers(h))
        snprintf(text, 32, "worker %d", slot);
    else
        snprintf(text, 32, "the %s", shm_proc_kind_name(heritage_kind(h, (unsigned)slot)));
}

/* There may be holes between the program's parts. */
static bool
is_mapped(const char *text, size_t n)
{
    unsigned char pages[2];
    size_t before = (uintptr_t)text % (size_t)sysconf(_SC_PAGESIZE);
    return mincore((void *)(uintptr_t)(text - before), before + n, pages) == 0;
}

static void
copy_doing(const struct report *r, char text[DEATHS_DOING])
{
    const char *name = atomic_load(&r->doing);
    text[0] = '\0';
    if (name < &__executable_start || name >= &end)
        return;
    size_t room = (size_t)(&end - name) < DEATHS_DOING ? (size_t)(&end - name) : DEATHS_DOING;
    if (!is_mapped(name, room))
        return;
    printable(text, DEATHS_DOING, name, strnlen(name, room));
}

/* ", which ran get" */
static void
put_doing(const struct heritage *h, int slot, const char *doing, char text[DEATHS_DOING + 16])
{
    bool idle = slot >= 0 && (unsigned)slot < heritage_workers(h) && !doing[0];
    snprintf(text, DEATHS_DOING + 16, "%s%s", doing[0] ? ", which ran " : "",
        idle ? ", which ran no command" : doing);
}

static int
slot_of(const struct heritage *h, const struct report *r)
{
    uint32_t slot = atomic_load(&r->slot);
    return slot <= heritage_slots(h) ? (int)slot - 1 : -1;
}

void
deaths_who(const struct heritage *h, const struct report *r, char text[DEATHS_WHO])
{
    char who[32], doing[DEATHS_DOING], ran[DEATHS_DOING + 16];
    role(h, slot_of(h, r), who);
    copy_doing(r, doing);
    put_doing(h, slot_of(h, r), doing, ran);
    snprintf(text, DEATHS_WHO, "%s%s", who, ran);
}

/* "SIGSEGV" */
static void
signal_name(int number, char text[16])
{
    const char *name = sigabbrev_np(number);
    snprintf(text, 16, name ? "SIG%s" : "%s", name ? name : "no name");
}

/* ---- a crash -----------------------------------------------------------------------------------
 */

/* The innermost frames are the handler's own, up to the instruction that failed. */
static uint32_t
first_frame(const struct report *r, uint32_t frames)
{
    for (uint32_t i = 0; r->pc != 0 && i < frames; i++)
        if (r->frame[i] == r->pc)
            return i;
    return 0;
}

static void
tell_frame(const struct symbols *s, pid_t pid, unsigned number, uintptr_t address)
{
    char name[320];
    struct log_record line;
    symbols_name(s, address, name, sizeof name);
    log_begin(&line, LOG_LEVEL_WARNING, "stack of process %d: #%u %s", (int)pid, number, name);
    log_put_said(&line, "died", "%d", (int)pid);
    log_put_said(&line, "frame", "%u", number);
    log_put_said(&line, "at", "%s", name);
    log_end(&line);
}

static void
tell_stack(const struct report *r, pid_t pid)
{
    struct symbols s;
    uint32_t frames = r->frames < REPORT_FRAMES ? r->frames : REPORT_FRAMES,
             first = first_frame(r, frames);
    unsigned number = 0;
    symbols_open(&s);
    if (r->pc != 0 && (frames == 0 || r->frame[first] != r->pc))
        tell_frame(&s, pid, number++, r->pc);
    for (uint32_t i = first; i < frames;
         i++) /* a return address lies behind the call, maybe in the next function */
        tell_frame(&s, pid, number++, r->frame[i] == r->pc ? r->frame[i] : r->frame[i] - 1);
    symbols_close(&s);
}

/* How it came to its end: "at address 0x0", "sent by process 12", or the assertion. */
static void
put_cause(const struct report *r, pid_t pid, char text[REPORT_WORDS * 4])
{
    char words[REPORT_WORDS * 4 - 16];
    size_t n = strnlen(r->words, sizeof r->words);
    while (n > 0 && r->words[n - 1] == '\n')
        n--;
    printable(words, sizeof words, r->words, n);
    if (n > 0)
        snprintf(text, REPORT_WORDS * 4, ", %s", words);
    else if (r->sender == pid)
        snprintf(text, REPORT_WORDS * 4, ", raised by itself");
    else if (r->sender != 0)
        snprintf(text, REPORT_WORDS * 4, ", sent by process %d", (int)r->sender);
    else
        snprintf(text, REPORT_WORDS * 4, " at address 0x%lx", (unsigned long)r->address);
}

static void
tell_crash(const struct report *r, pid_t pid, const char *who, const char *doing)
{
    char cause[REPORT_WORDS * 4], name[16];
    struct log_record line;
    signal_name(r->signal, name);
    put_cause(r, pid, cause);
    log_begin(&line, LOG_LEVEL_WARNING,
        "kv-stash " KVSTASH_VERSION " crashed by signal: %d (%s)%.1500s; process %d, %s", r->signal,
        name, cause, (int)pid, who);
    log_put_said(&line, "died", "%d", (int)pid);
    log_put_said(&line, "role", "%s", who);
    log_put_said(&line, "signal", "%d", r->signal);
    if (doing[0])
        log_put_said(&line, "command", "%s", doing);
    log_end(&line);
    tell_stack(r, pid);
    log_warning(
        "Please report this crash, and include the log from the line \"crashed by signal\" onward");
}

/* ---- a death -----------------------------------------------------------------------------------
 */

static void
put_heir(const struct heritage *h, const struct death *d, char text[96])
{
    const struct shm_slot_sh *s = d->slot >= 0 ? &h->region->slots[d->slot] : NULL;
    uint32_t heir = s ? atomic_load(&s->pid) : 0;
    if (!s)
        text[0] = '\0'; /* nobody was served by it */
    else if (heir != (uint32_t)d->pid && heir != 0)
        snprintf(text, 96, "; process %u serves in its place", heir);
    else
        snprintf(text, 96, "; no process has replaced it yet");
}

static void
put_clients(const struct heritage *h, const struct death *d, char text[64])
{
    text[0] = '\0';
    if (d->slot >= 0 && (unsigned)d->slot < heritage_workers(h))
        snprintf(text, 64, "; %lu client%s connected to it", (unsigned long)d->clients,
            d->clients == 1 ? " was" : "s were");
}

/* Who may have killed it, if the signal itself does not tell. */
static const char *
killer(const struct death *d)
{
    if (d->signal != SIGKILL)
        return "";
    return d->killed_ns
        ? ", by this server"
        : ", from outside the server: by a user or the kernel's OOM killer (see dmesg)";
}

static void
tell(const struct heritage *h, const struct death *d)
{
    char who[32], ran[DEATHS_DOING + 16], heir[96], clients[64], name[16], how[64];
    struct log_record r;
    role(h, d->slot, who);
    put_doing(h, d->slot, d->doing, ran);
    put_heir(h, d, heir);
    put_clients(h, d, clients);
    signal_name(d->signal, name);
    if (d->signal)
        snprintf(how, sizeof how, "was killed by signal %d (%s)", d->signal, name);
    else
        snprintf(how, sizeof how, "exited with status %d", d->status);
    log_begin(&r, LOG_LEVEL_WARNING, "process %d %s%s: %s%s%s%s", (int)d->pid, how, killer(d), who,
        ran, heir, clients);
    log_put_said(&r, "died", "%d", (int)d->pid);
    log_put_said(&r, "role", "%s", who);
    log_put_said(&r, d->signal ? "signal" : "status", "%d", d->signal ? d->signal : d->status);
    if (d->doing[0])
        log_put_said(&r, "command", "%s", d->doing);
    if (clients[0])
        log_put_said(&r, "clients", "%lu", (unsigned long)d->clients);
    if (d->slot >= 0) {
        log_put(&r, "slot", "%d", d->slot);
        log_put_said(&r, "successor", "%u", atomic_load(&h->region->slots[d->slot].pid));
    }
    if (d->killed_ns != 0)
        log_put(&r, "ms_since_killed", "%ld", (long)((d->reaped_ns - d->killed_ns) / MS));
    log_end(&r);
}

/* Is there an heir that serves, or no use in waiting for one? */
static bool
is_settled(const struct heritage *h, const struct death *d, int64_t now)
{
    const struct shm_slot_sh *s = d->slot >= 0 ? &h->region->slots[d->slot] : NULL;
    return !s || now - d->reaped_ns > HEIR_NS ||
        (atomic_load(&s->pid) != (uint32_t)d->pid && atomic_load(&s->state) == SHM_PROC_UP);
}

void
deaths_add(struct deaths *d, const siginfo_t *info, const struct report *r, int64_t killed_ns)
{
    const struct control_sh *control = d->heritage->region->shared;
    bool crashed = r->signal > 0 && r->signal < NSIG && info->si_code != CLD_EXITED;
    struct death death = {.pid = info->si_pid,
        .slot = slot_of(d->heritage, r),
        .signal = crashed                 ? r->signal
            : info->si_code != CLD_EXITED ? info->si_status
                                          : 0,
        .status = info->si_status,
        .clients = atomic_load(&r->clients),
        .killed_ns = killed_ns,
        .reaped_ns = clock_ns()};
    char who[DEATHS_WHO];
    copy_doing(r, death.doing);
    deaths_who(d->heritage, r, who);
    if (crashed && config_value(&control->config.live, PARAM_CRASH_LOG_ENABLED))
        tell_crash(r, death.pid, who, death.doing);
    if (d->n == DEATHS_WAITING)
        deaths_tell(d, true);
    d->waiting[d->n++] = death;
}

void
deaths_tell(struct deaths *d, bool all)
{
    unsigned left = 0;
    int64_t now = d->n > 0 ? clock_ns() : 0;
    for (unsigned i = 0; i < d->n; i++) {
        if (all || is_settled(d->heritage, &d->waiting[i], now))
            tell(d->heritage, &d->waiting[i]);
        else
            d->waiting[left++] = d->waiting[i];
    }
    d->n = left;
}

/* ---- the master's own ---------------------------------------------------------------------------
 */

static struct report master;
static const struct heritage *of_master;

/* In the signal's handler. What is used here is not made for that, and may wait for a lock that the
 * crash has left taken: then the alarm ends the process. */
static void
tell_own(void)
{
    const struct control_sh *control = of_master->region->shared;
    int number = master.signal;
    sigset_t all;
    signal(SIGALRM, SIG_DFL);
    signal(number, SIG_DFL);
    sigemptyset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    alarm(OWN_REPORT_S);
    if (config_value(&control->config.live, PARAM_CRASH_LOG_ENABLED))
        tell_crash(&master, getpid(), "the master", "");
    log_warning("the master process crashed, so all server processes stop; %s",
        shm_region_fate(of_master->region));
    raise(number);
}

void
deaths_watch_master(const struct heritage *h)
{
    of_master = h;
    panic_install(&master, tell_own);
}
