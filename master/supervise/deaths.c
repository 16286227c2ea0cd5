/* deaths.c - see deaths.h.
 *
 * A dead child may have overwritten its report, so the master checks it. It follows the pointer to
 * the command's name only if that points into the program, and bounds the length of every text.
 */
#include "master/supervise/deaths.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/panic/panic_log.h"
#include "lib/base/printable.h"
#include "runtime/server/control.h"
#include "shm/shm_proc.h"

#define HEIR_NS 1000000000LL /* how long a line waits for a successor */
#define MS 1000000LL

/* The program's own constants lie between these (ld(1) makes them). */
extern const char __executable_start, end;

void
deaths_init(struct deaths *d, const struct heritage *h)
{
    *d = (struct deaths){.heritage = h};
}

/* ---- names ------------------------------------------------------------------------------------
 */

/* Writes a name such as "worker 0". */
static void
role_name(const struct heritage *h, int slot, char text[32])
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
copy_command_name(const struct report *r, char text[DEATHS_DOING])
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

/* Writes a text such as ", which ran get". */
static void
put_command(const struct heritage *h, int slot, const char *doing, char text[DEATHS_DOING + 16])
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
deaths_describe_child(const struct heritage *h, const struct report *r, char text[DEATHS_WHO])
{
    char who[32], doing[DEATHS_DOING], ran[DEATHS_DOING + 16];
    role_name(h, slot_of(h, r), who);
    copy_command_name(r, doing);
    put_command(h, slot_of(h, r), doing, ran);
    snprintf(text, DEATHS_WHO, "%s%s", who, ran);
}

/* ---- a death -----------------------------------------------------------------------------------
 */

static void
put_successor(const struct heritage *h, const struct death *d, char text[96])
{
    const struct shm_slot_sh *s = d->slot >= 0 ? &h->region->slots[d->slot] : NULL;
    uint32_t heir = s ? atomic_load(&s->pid) : 0;
    if (!s)
        text[0] = '\0'; /* a standby served nobody */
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

/* Names the possible sender of a SIGKILL. */
static const char *
killer_text(const struct death *d)
{
    if (d->signal != SIGKILL)
        return "";
    return d->killed_ns
        ? ", by this server"
        : ", from outside the server: by a user or the kernel's OOM killer (see dmesg)";
}

static void
log_death(const struct heritage *h, const struct death *d)
{
    char who[32], ran[DEATHS_DOING + 16], heir[96], clients[64], name[PANIC_SIGNAL_NAME], how[64];
    struct log_record r;
    role_name(h, d->slot, who);
    put_command(h, d->slot, d->doing, ran);
    put_successor(h, d, heir);
    put_clients(h, d, clients);
    panic_log_signal_name(d->signal, name);
    if (d->signal)
        snprintf(how, sizeof how, "was killed by signal %d (%s)", d->signal, name);
    else
        snprintf(how, sizeof how, "exited with status %d", d->status);
    log_begin(&r, LOG_LEVEL_WARNING, "process %d %s%s: %s%s%s%s", (int)d->pid, how, killer_text(d),
        who, ran, heir, clients);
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

/* Does a successor serve, or is there no use in waiting for one? */
static bool
is_settled(const struct heritage *h, const struct death *d, int64_t now)
{
    const struct shm_slot_sh *s = d->slot >= 0 ? &h->region->slots[d->slot] : NULL;
    return !s || now - d->reaped_ns > HEIR_NS ||
        (atomic_load(&s->pid) != (uint32_t)d->pid && atomic_load(&s->state) == SHM_PROC_UP);
}

static bool
logs_crashes(const struct heritage *h)
{
    const struct control_sh *control = h->region->shared;
    return config_value(&control->config.live, PARAM_CRASH_LOG_ENABLED) != 0;
}

void
deaths_of_helper(const struct deaths *d, struct report *r, pid_t child)
{
    char parent[32], who[DEATHS_WHO];
    if (r->crash.frames == 0 || r->crash.pid == child) /* the handler sets frames last */
        return;
    role_name(d->heritage, slot_of(d->heritage, r), parent);
    snprintf(who, sizeof who, "a helper process of %s", parent);
    if (logs_crashes(d->heritage))
        panic_log(&r->crash, who, "");
    r->crash = (struct panic_report){0};
}

void
deaths_add(struct deaths *d, const siginfo_t *info, const struct report *r, int64_t killed_ns)
{
    const bool crashed = r->crash.signal > 0 && r->crash.signal < NSIG &&
        r->crash.pid == info->si_pid && info->si_code != CLD_EXITED;
    struct death death = {.pid = info->si_pid,
        .slot = slot_of(d->heritage, r),
        .signal = crashed                 ? r->crash.signal
            : info->si_code != CLD_EXITED ? info->si_status
                                          : 0,
        .status = info->si_status,
        .clients = atomic_load(&r->clients),
        .killed_ns = killed_ns,
        .reaped_ns = clock_ns()};
    char who[DEATHS_WHO];
    copy_command_name(r, death.doing);
    deaths_describe_child(d->heritage, r, who);
    if (crashed && logs_crashes(d->heritage))
        panic_log(&r->crash, who, death.doing);
    if (d->n == DEATHS_WAITING)
        deaths_log(d, true);
    d->waiting[d->n++] = death;
}

void
deaths_log(struct deaths *d, bool all)
{
    unsigned left = 0;
    int64_t now = d->n > 0 ? clock_ns() : 0;
    for (unsigned i = 0; i < d->n; i++) {
        if (all || is_settled(d->heritage, &d->waiting[i], now))
            log_death(d->heritage, &d->waiting[i]);
        else
            d->waiting[left++] = d->waiting[i];
    }
    d->n = left;
}

/* ---- a crash of the master -------------------------------------------------------------------
 */

static const struct heritage *of_master;

static void
log_own_crash(const struct panic_report *r, const char *who, bool is_fork)
{
    if (logs_crashes(of_master))
        panic_log(r, who, "");
    if (!is_fork)
        log_warning("the master process crashed, so all server processes stop; %s",
            shm_region_fate(of_master->region));
}

void
deaths_watch_master(const struct heritage *h)
{
    of_master = h;
    panic_log_watch("the master", log_own_crash);
}
