/* watchdog.c - see watchdog.h.
 *
 * A child's loop raises the progress word of its slot. If the word stays the same for too long, the
 * child is stopped or in an endless loop. That alone harms nobody, so it is killed only if it also
 * holds what others need. Each check names one child at most, since its death may free the others.
 * If the master itself was late, all counting starts again, because the same cause may have stopped
 * the children. children.c does the killing.
 */
#include "master/supervise/watchdog.h"

#include <linux/futex.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/server/doze.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_damage.h"
#include "shm/shm_proc.h"
#include "shm/log/shm_ring.h"

#define MS 1000000LL
#define LATE_NS                                                                                    \
    (1000 * MS) /* between two checks: the master was stopped or starved, perhaps others too */
#define STILL_NS                                                                                   \
    (400 * MS) /* without a turn of a worker's loop (four timer periods): others accept for it */
#define STOPPED_NS (100 * MS) /* with the lock STREAM; well below a lease and IN_SYNC_SILENT_MS */
#define RAN_PART 4        /* of the timeout: so much processor time without progress means stuck */
#define EPOCHS_BEHIND 20u /* an epoch word that is older holds memory back */

/* The thread that holds a robust lock, 0: none. In a child only the main thread takes locks, and
 * its id is the process's. */
static uint32_t
lock_holder(const pthread_mutex_t *m)
{
    return (uint32_t)m->__data.__lock & FUTEX_TID_MASK;
}

void
watchdog_init(struct watchdog *w, const struct heritage *h, unsigned slots)
{
    memset(w, 0, sizeof *w);
    w->heritage = h;
    w->slots = slots;
    w->looked_ns = clock_ns();
    for (unsigned i = 0; i < h->region->nshards; i++)
        w->shard_state[i] = (uint8_t)atomic_load(&h->region->locks[i].state);
}

static bool
holds_lock(const struct shm_region *r, uint32_t tid)
{
    for (unsigned id = 0; id < r->nshards + SHM_REGISTRIES; id++)
        if (lock_holder(&shm_lock_at(r, id)->mutex) == tid)
            return true;
    for (unsigned i = 0; i < r->nslots; i++)
        if (lock_holder(&shm_region_journal(r, i)->recover) == tid)
            return true;
    return false;
}

/* Damaged data can cause an endless loop. */
static void
suspect_shards(struct shm_region *r, uint32_t tid)
{
    for (unsigned shard = 0; shard < r->nshards; shard++)
        if (lock_holder(&r->locks[shard].mutex) == tid)
            shm_damage_suspect(r, shard, SHM_SUSPECT_CRASH);
}

static bool
memory_is_short(const struct shm_region *r)
{
    const struct shm_header_sh *h = r->header;
    uint64_t have = atomic_load(&h->committed_extents), limit = atomic_load(&h->committed_limit);
    uint64_t uncommitted = limit > have ? (limit - have) * SHM_SPANS_PER_EXTENT : 0;
    return atomic_load(&h->free_spans) + shm_hollow_room(h) + uncommitted <=
        shm_headroom_floor(r, SHM_RANK_CLIENT);
}

/* Are there records that the persister has not dealt with? Their writers will wait for it. */
static bool
log_has_backlog(const struct shm_region *r)
{
    return shm_ring_logging(r) && shm_ring_has_records(r);
}

static bool
blocks_others(const struct watchdog *w, unsigned slot)
{
    const struct shm_region *r = w->heritage->region;
    const struct shm_slot_sh *s = &r->slots[slot];
    uint64_t epoch = atomic_load(&s->epoch);
    if (atomic_load(&shm_region_journal(r, slot)->state) != SHM_JOURNAL_IDLE ||
        atomic_load(&s->state) != SHM_PROC_UP)
        return true;
    if (atomic_load(&s->kind) == SHM_PROC_HOUSEKEEPER &&
        atomic_load(&r->header->commit_wanted) != w->slot[slot].commit_wanted)
        return true;
    if (atomic_load(&s->kind) == SHM_PROC_PERSISTER && log_has_backlog(r))
        return true;
    if (epoch != SHM_EPOCH_QUIESCENT && atomic_load(&r->header->epoch) - epoch > EPOCHS_BEHIND &&
        memory_is_short(r))
        return true;
    return holds_lock(r, lock_holder(&s->life)) || long_read_runs(r->shared, slot) ||
        long_queue_has_tickets(r->shared, slot);
}

/* Restarts the count if the slot has changed. */
static bool
has_progressed(struct watchdog *w, unsigned slot, int64_t when_ns)
{
    const struct shm_region *r = w->heritage->region;
    const struct shm_slot_sh *s = &r->slots[slot];
    struct watchdog_slot *seen = &w->slot[slot];
    struct watchdog_slot is = {.progress = atomic_load(&s->progress),
        .state = atomic_load(&s->state),
        .owner = lock_holder(&s->life),
        .commit_wanted = seen->commit_wanted,
        .since_ns = seen->since_ns,
        .ran_ms = seen->ran_ms};
    if (is.owner != 0 && memcmp(&is, seen, sizeof is) == 0)
        return false;
    is.commit_wanted = atomic_load(&r->header->commit_wanted);
    is.since_ns = when_ns;
    is.ran_ms = -1;
    *seen = is;
    return true;
}

/* The processor time that a process has used, and its state: /proc/PID/stat (proc(5)). -1: not known. */
static int64_t
ran_ms(uint32_t pid, char *state)
{
    char path[64], text[1024];
    unsigned long user, kernel;
    snprintf(path, sizeof path, "/proc/%u/stat", pid);
    FILE *f = fopen(path, "re");
    size_t n = f ? fread(text, 1, sizeof text - 1, f) : 0;
    if (f)
        fclose(f);
    text[n] = '\0';
    const char *behind_name = strrchr(text, ')'); /* the name may contain any bytes */
    if (!behind_name ||
        sscanf(behind_name + 1, " %c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", state, &user,
            &kernel) != 3)
        return -1;
    return (int64_t)(user + kernel) * 1000 / sysconf(_SC_CLK_TCK);
}

/* Was it runnable all the time, but got too little processor time to show progress? */
static bool
was_starved(struct watchdog_slot *seen, int64_t timeout_ms, char *state)
{
    *state = '?';
    int64_t ran = ran_ms(seen->owner, state);
    return ran >= 0 && seen->ran_ms >= 0 && *state == 'R' &&
        ran - seen->ran_ms < timeout_ms / RAN_PART;
}

/* When did a slot change that has changed since the previous check? In a doze that check was long
 * ago, and only timers run, which leave a heartbeat. */
static int64_t
progress_time_ns(const struct watchdog *w, unsigned slot, int64_t before_ns, int64_t now)
{
    const struct shm_region *r = w->heritage->region;
    if (!doze_is_on(r->shared) || now - before_ns > LATE_NS)
        return now;
    return MIN(MAX((int64_t)atomic_load(&r->slots[slot].heartbeat_ns), before_ns), now);
}

/* Has a signal or a debugger stopped it with the lock of replica/loans.h? That stops replication,
 * and with it the lease. Killing it harms clients less than waiting. */
static bool
stops_replication(const struct watchdog *w, unsigned slot, int64_t now, char *state)
{
    const struct shm_region *r = w->heritage->region;
    const struct watchdog_slot *seen = &w->slot[slot];
    return now - MAX(seen->since_ns, w->steady_ns) >= STOPPED_NS &&
        lock_holder(&shm_lock_at(r, shm_registry_id(r, SHM_REG_STREAM))->mutex) == seen->owner &&
        ran_ms(seen->owner, state) >= 0 && (*state == 'T' || *state == 't');
}

/* Has it blocked others for the whole timeout? */
static bool
is_stuck(struct watchdog *w, unsigned slot, int64_t now, int64_t timeout_ms, char *state)
{
    struct watchdog_slot *seen = &w->slot[slot];
    /* An idle child stands still between its timers, and reading /proc is expensive. */
    if (now - seen->since_ns < timeout_ms * MS / RAN_PART)
        return false;
    if (seen->ran_ms < 0)
        seen->ran_ms = ran_ms(seen->owner, state);
    return now - seen->since_ns >= timeout_ms * MS && blocks_others(w, slot) &&
        !was_starved(seen, timeout_ms, state);
}

pid_t
watchdog_find_stuck(struct watchdog *w, int64_t timeout_ms, char *state, int64_t *still_ms)
{
    int64_t now = clock_ns(), before_ns = w->looked_ns;
    bool late = now - before_ns > LATE_NS;
    w->looked_ns = now;
    if (now - before_ns > STOPPED_NS) /* a signal may have stopped the whole server */
        w->steady_ns = now;
    for (unsigned s = 0; s < w->slots; s++) {
        if (late)
            w->slot[s].owner = 0; /* judge nobody: count it as a change */
        struct watchdog_slot *seen = &w->slot[s];
        if (has_progressed(w, s, progress_time_ns(w, s, before_ns, now)))
            continue;
        const bool is_early = stops_replication(w, s, now, state);
        if (!is_early && !is_stuck(w, s, now, timeout_ms, state))
            continue;
        *still_ms = is_early ? (now - seen->since_ns) / MS : timeout_ms;
        seen->since_ns = now; /* one child at a time */
        suspect_shards(w->heritage->region, seen->owner);
        return (pid_t)seen->owner;
    }
    return 0;
}

bool
watchdog_suspects_any(const struct watchdog *w)
{
    for (unsigned s = 0; s < w->slots; s++)
        if (w->slot[s].ran_ms >= 0 && blocks_others(w, s))
            return true;
    return false;
}

bool
watchdog_orphan(struct watchdog *w, int64_t timeout_ms)
{
    bool any = false;
    for (unsigned s = 0; s < w->slots && !any; s++)
        any = shm_proc_is_dead(w->heritage->region, s);
    int64_t now = clock_ns();
    if (!any || w->orphan_ns == 0)
        w->orphan_ns = any ? now : 0;
    if (w->orphan_ns == 0 || now - w->orphan_ns < timeout_ms * MS)
        return false;
    w->orphan_ns = now;
    return true;
}

/* A worker accepts no clients while it runs a long command, is stopped, or is dead without a
 * successor. The master accepts for one that has exited cleanly (vacant.h). */
static bool
is_stalled(const struct watchdog *w, unsigned slot, int64_t now)
{
    return atomic_load(&w->heritage->region->slots[slot].state) != SHM_PROC_VACANT &&
        doze_heartbeat_age_ns(w->heritage->region, slot, now) > STILL_NS;
}

void
watchdog_queues(const struct watchdog *w)
{
    int64_t now = clock_ns();
    bool any = false;
    unsigned accepting = heritage_workers(w->heritage) - w->heritage->offloads;
    for (unsigned s = 0; s < accepting && !any; s++)
        any = is_stalled(w, s, now);
    for (unsigned s = 0; s < accepting && any; s++)
        if (!is_stalled(w, s, now))
            process_want(w->heritage, s, SHM_PROC_WANTED_DRAIN);
}

bool
watchdog_owns_slot(const struct watchdog *w, pid_t pid)
{
    for (unsigned s = 0; s < w->slots; s++)
        if (lock_holder(&w->heritage->region->slots[s].life) == (uint32_t)pid)
            return true;
    return false;
}

void
watchdog_shards(struct watchdog *w)
{
    const struct shm_region *r = w->heritage->region;
    for (unsigned i = 0; i < r->nshards; i++) {
        uint32_t state = atomic_load(&r->locks[i].state);
        if (state == w->shard_state[i])
            continue;
        w->shard_state[i] = (uint8_t)state;
        if (state == SHM_SHARD_READONLY)
            log_warning("shard %u is read-only until a restart: processes crashed repeatedly while "
                        "using it; the other shards remain available. See the crashes above in "
                        "this log",
                i);
    }
}
