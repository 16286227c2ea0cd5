/* aof_rewrite.c - new bases for the append-only file (see aof.h).
 *
 * A base is a snapshot (snapshot.h). At its cut the file that is written ends: what has a lower ticket still goes there, what
 * comes from the cut's ticket on goes into the next increment. When the snapshot stands, a manifest names it and the increments
 * behind the cut; what was before becomes history and is deleted, unless it is kept for a while (aof_retention.h).
 * If it fails, the increments go on without it.
 *
 * The first base (the log was off, or what was written is lost) is the same, but until it stands no manifest names its increment:
 * region and manifest both say that there is nothing, and whoever takes over begins again.
 */
#include "persist/aof_parts.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/format/restore_pieces.h"
#include "persist/feed.h"
#include "replication/replica/emptied.h"
#include "runtime/server/default_log.h"
#include "runtime/server/order.h"
#include "shm/shm_damage.h"
#include "runtime/server/restoring.h"
#include "runtime/server/usage.h"

#define AGAIN_NS 200000000LL         /* after a failure of a base that is needed */
#define BASE_FRAME_BYTES 3u          /* of a key in a base: its type, and its name's length */
#define PATIENCE_NS 2000000000LL     /* replies wait so long for a base that replaces a lost file */
#define AUTO_AGAIN_NS 60000000000LL  /* of one that growth asked for */
#define AUTO_AGAIN_MAX 10u           /* times that, after as many failures: each may fill the disk */

static struct persist_sh *
shared(const struct aof *a)
{
    return a->p->shared;
}
static const struct control_sh *
control(const struct aof *a)
{
    return a->p->engine.control;
}

/* ---- how it ends ------------------------------------------------------------------------------------------------------------- */

/* Such an end is no failure; a pause has its own report. */
static bool
has_yielded(const struct aof *a)
{
    return a->base_yields && (a->base_dropped || a->pausing);
}

static void
ended(struct aof *a, bool ok)
{
    struct persist_sh *s = shared(a);
    a->base_left |= !ok && a->base_ready;
    a->base_runs = a->base_ready = a->base_cut = a->base_switched = false;
    a->merge.until = UINT64_MAX;
    atomic_store(&s->rewrite_took_s, clock_wall_ms() / 1000 - a->base_begun_s);
    a->made_way &= !ok;
    if (ok || !has_yielded(a)) {
        atomic_store(&s->rewrite_failed, !ok);
        atomic_store(&s->rewrite_failures, ok ? 0 : atomic_load(&s->rewrite_failures) + 1);
    }
    if (ok)
        atomic_store(&s->rewrites, atomic_load(&s->rewrites) + 1);
    atomic_store(&s->rewrite_runs, PERSIST_REWRITE_NONE);
    a->base_again_ns = ok ? 0 : clock_ns() + AGAIN_NS;
    if (a->base_yields) /* a client of SAVE may wait */
        persist_ask(&a->p->engine);
}

static void
failed(struct aof *a, const char *why)
{
    if (!has_yielded(a))
        log_warning("the append-only file rewrite failed: %s", why);
    ended(a, false);
}

/* Has the log lost its file, so that nothing gets to the disk before a new base stands? */
static bool
is_fileless(const struct aof *a)
{
    return !a->published && a->fileless_ns != 0 && atomic_load(&shared(a)->aof_state) == PERSIST_AOF_ON;
}

/* Does appendfsync always promise a disk that only a first base can give? */
static bool
owes_first_base(const struct aof *a)
{
    return !a->published && aof_policy(a) == AOF_FSYNC_ALWAYS && atomic_load(&shared(a)->aof_state) != PERSIST_AOF_OFF;
}

/* Clients must not go on writing to a server that has no file and cannot make one. */
static void
failed_on_disk(struct aof *a, int error, const char *why)
{
    const bool is_spared = a->phase == AOF_OFF || (a->published && shm_damage_is_known(a->p->engine.region)); /* a repair needs the log */
    if (!is_spared && aof_default_fail(a, error, why)) {
        failed(a, why);
        return;
    }
    /* The default log would go first, and it may have writes that no other file has. */
    if (fd_is_disk_full(error) && !default_log_may_delete(a->p->engine.control))
        atomic_store(&shared(a)->replaced.wants_room, 1 + MIN(atomic_load(&shared(a)->aof_base_size), shm_region_used(a->p->engine.region)));
    if (is_fileless(a) || owes_first_base(a))
        aof_fail(a, a->phase, error, why);
    failed(a, why);
}

/* With appendfsync always, reads of changed keys wait too, unless writes are refused. */
static void
limit_waiting(struct aof *a)
{
    if (is_fileless(a) && aof_policy(a) == AOF_FSYNC_ALWAYS && clock_ns() - a->fileless_ns > PATIENCE_NS && atomic_load(&shared(a)->aof_errno) == 0)
        aof_fail(a, a->phase, ENODATA, "its new base is not complete yet, and appendfsync is always");
}

/* A disk that hangs reports no error. */
static void
fail_if_first_base_hangs(struct aof *a)
{
    if (a->base_runs && owes_first_base(a) && snapshot_hangs(a->p->snapshot) && atomic_load(&shared(a)->aof_errno) == 0)
        aof_fail(a, a->phase, ETIMEDOUT, "its first base makes no progress, and appendfsync is always; check the disk");
}

/* A base that no manifest names may take the room that the log needs. */
static int
work_drop_base(struct aof *a)
{
    aof_dir_drop_base(&a->dir);
    return 0;
}

static void
then_base_dropped(struct aof *a, int error)
{
    (void)a;
    (void)error;
}

/* Does a complete base wait for a log that waits for room? A failed write after the switch is no such case: each retry lets the base go on. */
static bool
base_blocks_log(const struct aof *a)
{
    return a->base_ready && fd_is_disk_full((int)atomic_load(&shared(a)->aof_errno)) &&
        (a->phase == AOF_SYNC_FAILED || (a->phase == AOF_WRITE_FAILED && !a->base_switched));
}

/* ---- the base stands --------------------------------------------------------------------------------------------------------- */

/* The increment is on the disk before a manifest says that it is all there is behind the base. */
static int
work_rebase(struct aof *a)
{
    bool open = a->tail.fd >= 0;
    int error = open ? aof_work_sync(a, "sync") : 0;
    if (error) {
        atomic_store(&a->broken, true); /* for the jobs that follow */
        return error;
    }
    aof_retention_add(&a->dir, a->base_first, a->published ? a->base_cut_s : 0);
    error = aof_dir_rebase(&a->dir, true, a->base_first, open ? &a->tail : NULL);
    aof_measure(a);
    return error;
}

static void
then_rebased(struct aof *a, int error)
{
    if (error) {
        if (a->base_runs || error != ECANCELED) /* else the pause has ended the rewrite */
            failed_on_disk(a, error, a->dir.why);
        if (a->dir.spoiled)
            aof_sync_failed(a, error);
        return;
    }
    if (a->phase == AOF_SYNC_FAILED && !a->published) { /* the other thread's sync has failed meanwhile */
        failed(a, "its incremental file could not be synced");
        return;
    }
    const bool is_first = !a->published;
    a->fileless_ns = 0;
    a->published = a->tail.fd >= 0;
    if (!a->published)
        atomic_store(&shared(a)->log_changes, a->base_changes);
    atomic_store(&shared(a)->aof_base_size, 0);
    aof_tell_size(a);
    if (a->published && a->phase != AOF_SYNC_FAILED) {
        aof_publish_place(a);
        aof_set_durable(a, a->durable, a->durable_end);
        if (is_first && !a->pausing)
            aof_default_has_begun(a);
        aof_set_state(a, PERSIST_AOF_ON);
        if (a->phase == AOF_RUNNING)
            aof_recovered(a);
    }
    log_notice("the append-only file was rewritten: %lu bytes", (unsigned long)atomic_load(&shared(a)->aof_base_size));
    aof_default_end_base(a);
    ended(a, true);
}

static void
on_done(void *arg, const struct snapshot_result *r)
{
    struct aof *a = arg;
    if (!r->ok && !r->aborted && !a->published && a->phase != AOF_OFF && r->error == 0)
        aof_default_fail(a, r->found_fault ? EIO : ENOMEM, r->why);
    a->base_left = r->ok && a->base_dropped;
    if (r->ok && !a->base_dropped)
        a->base_ready = true;
    else if (!r->ok && !r->aborted && r->error != 0 && r->error != ENOMEM)
        failed_on_disk(a, r->error, r->why);
    else if (!r->ok && !r->aborted && shm_damage_is_known(a->p->engine.region))
        failed_on_disk(a, EIO, r->why); /* no later try will succeed */
    else if (!r->ok && !r->aborted && owes_first_base(a) && (atomic_load(&shared(a)->refuse_writes) & PERSIST_REFUSE_NO_LOG))
        failed_on_disk(a, ENOMEM, "its first base finds no memory; raise region-size, or set appendonly no and delete keys");
    else
        failed(a, r->ok || r->aborted ? "it was cancelled" : r->why);
}

/* ---- the cut ----------------------------------------------------------------------------------------------------------------- */

/* The old increment is complete, and synced before the next is named. */
static int
work_switch(struct aof *a)
{
    int error = aof_work_sync(a, "sync");
    return error ? error : aof_work_increment(a, a->base_ticket);
}

static void
then_switched(struct aof *a, int error)
{
    a->phase = AOF_RUNNING;
    a->merge.until = UINT64_MAX;
    if (error && a->dir.spoiled) {
        aof_rewrite_abort(a);
        aof_give_up_tail(a, error, a->dir.why);
        return;
    }
    aof_set_durable(a, a->tail.last, a->tail.offset);
    if (error) {
        log_warning("%s", a->dir.why);
        aof_rewrite_abort(a);
        return;
    }
    a->others += a->tail.offset; /* it remains a part of the log if the rewrite fails */
    aof_use_tail(a, &a->fresh);
    aof_publish_place(a);
    aof_set_durable(a, a->tail.last, a->tail.offset);
    aof_release_groups(a);
    a->base_first = a->tail.sequence;
    a->base_switched = a->base_runs; /* it may have failed meanwhile */
}

/* A first base: its increment, which no manifest names yet. */
static int
work_after_cut(struct aof *a)
{
    const struct aof_head head = aof_new_head(a, a->base_ticket);
    aof_default_note_base(a);
    return aof_dir_increment(&a->dir, &head, &a->fresh);
}

static void
then_after_cut(struct aof *a, int error)
{
    if (error) {
        aof_rewrite_abort(a);
        aof_fail(a, AOF_NEEDS_BASE, error, a->dir.why);
        return;
    }
    a->published = false;
    aof_forget_groups(a);
    aof_use_tail(a, &a->fresh);
    log_merge_open(&a->merge, a->p->engine.region, a->base_ticket, feed_needs(a->p->feed));
    a->durable = a->tail.last;
    a->durable_end = a->tail.offset;
    a->base_first = a->tail.sequence;
    a->base_switched = a->base_runs;
    a->phase = AOF_RUNNING;
}

static void
on_cut(void *arg, uint64_t ticket)
{
    struct aof *a = arg;
    a->base_ticket = ticket;
    a->base_cut_s = snapshot_second(a->p->snapshot);
    a->base_cut = true;
    if (a->phase == AOF_NEEDS_BASE)
        aof_begin_task(a, AOF_PREPARING, work_after_cut, then_after_cut);
    else if (a->phase != AOF_OFF)
        a->merge.until = ticket;
    else
        a->base_switched = true; /* a base alone: the log is off */
}

/* ---- the beginning ----------------------------------------------------------------------------------------------------------- */

static void
begin(struct aof *a)
{
    char name[AOF_NAME_MAX + 1];
    struct snapshot_order order = {.purpose = SNAPSHOT_AOF_BASE, .dir = a->dir.fd, .name = name, .mode = a->dir.mode,
        .cut = on_cut, .done = on_done, .arg = a};
    /* A first base may have changes that drew no ticket. Its log must not end with the same ticket as the one before it, which a snapshot
     * may claim to contain (put_ticket in snapshot.c). */
    if (a->phase == AOF_NEEDS_BASE && !snapshot_runs(a->p->snapshot))
        atomic_fetch_add(&a->p->engine.region->header->ticket, 1);
    if (!aof_dir_reserve_base(&a->dir, name) || !snapshot_begin(a->p->snapshot, &order))
        return; /* another snapshot runs: later */
    a->base_runs = true;
    a->base_may_begin = false;
    a->base_dropped = false;
    a->base_changes = control_changes(a->p->engine.control);
    a->base_first = INT64_MAX;
    a->base_begun_s = clock_wall_ms() / 1000;
    atomic_store(&shared(a)->rewrite_begun_s, a->base_begun_s);
    a->base_yields = aof_is_default(a) && !order_is_open(order_of(control(a), ORDER_REWRITE));
    atomic_store(&shared(a)->rewrite_runs, a->base_yields ? PERSIST_REWRITE_YIELDS : PERSIST_REWRITE_RUNS);
    order_answer(order_of(control(a), ORDER_REWRITE), a->base_asked, 0);
    log_notice("rewriting the append-only file");
}

/* A base in the middle of a restore needs room that the tool has not asked for. But small keys take several times as much in the log as
 * in a base, and a disk that is getting full may hold them only so. */
static bool
makes_room(const struct aof *a, uint64_t log_bytes)
{
    const struct engine *e = &a->p->engine;
    struct statvfs disk;
    struct usage_database db;
    if (fstatvfs(a->dir.fd, &disk) != 0 || (uint64_t)disk.f_bavail * disk.f_frsize > log_bytes)
        return false;
    uint64_t saved = 0;
    for (unsigned i = 0; i < e->region->databases; i++) {
        usage_database(e, i, 0, &db);
        saved += db.keys * (RESTORE_LOG_BYTES - BASE_FRAME_BYTES);
    }
    /* The log also has all that the restore has deleted. */
    const uint64_t base_bytes = MIN(
        log_bytes > saved ? log_bytes - saved : 0, shm_region_used(e->region));
    return 2 * base_bytes < (uint64_t)disk.f_bavail * disk.f_frsize;
}

/* Only a rewrite for growth waits long after a failure. A log without a base must not. */
static bool
has_failed_lately(const struct aof *a)
{
    const int64_t failures = (int64_t)MIN(atomic_load(&shared(a)->rewrite_failures), AUTO_AGAIN_MAX);
    return a->base_again_ns != 0 && clock_ns() < a->base_again_ns + failures * AUTO_AGAIN_NS;
}

/* Has the file grown enough? */
static bool
has_grown(struct aof *a)
{
    const struct engine *e = &a->p->engine;
    uint64_t now = atomic_load(&shared(a)->aof_current_size), base = atomic_load(&shared(a)->aof_base_size);
    uint64_t percent = (uint64_t)config_number(e, PARAM_AUTO_AOF_REWRITE_PERCENTAGE);
    if (percent == 0 || has_failed_lately(a))
        return false;
    if (aof_default_is_outdated(a))
        return true;
    if (now <= (uint64_t)config_number(e, PARAM_AUTO_AOF_REWRITE_MIN_SIZE))
        return false;
    return now >= base && (now - base) / (base / 100 + 1) >= percent && (!restoring_is_marked(e->control) || makes_room(a, now));
}

static int
work_open_for_base(struct aof *a)
{
    if (a->tail.fd >= 0)
        aof_dir_drop(&a->dir, &a->tail); /* of a base that failed, or of a file that was given up */
    const int error = aof_work_open(a);
    if (error == 0)
        aof_dir_read_mode(&a->dir);
    return error;
}

static int
work_check_for_base(struct aof *a)
{
    aof_dir_read_mode(&a->dir);
    return aof_work_check(a);
}

static void
then_ready_for_base(struct aof *a, int error)
{
    a->base_may_begin = error == 0;
    if (error && !a->dir.spoiled) /* an open order would be repeated at once, and save points wait for it */
        order_answer(order_of(control(a), ORDER_REWRITE), a->base_asked, 0);
    if (error && a->dir.spoiled)
        aof_sync_failed(a, error);
    else if (error)
        failed_on_disk(a, error, a->dir.why);
}

/* Does somebody wait for a save: SAVE, SHUTDOWN, FLUSHALL, DEBUG RELOAD? */
static bool
save_is_awaited(const struct aof *a)
{
    return order_is_open(order_of(control(a), ORDER_SAVE));
}

bool
aof_awaits_repair(const struct aof *a)
{
    return a->phase == AOF_NEEDS_BASE && atomic_load(&shared(a)->aof_errno) != 0 && shm_damage_is_known(a->p->engine.region);
}

/* Is a base wanted, and can it begin? */
static bool
is_wanted(struct aof *a)
{
    bool asked = order_is_open(order_of(control(a), ORDER_REWRITE));
    a->base_asked = order_last(order_of(control(a), ORDER_REWRITE)).number;
    if (!asked && aof_is_default(a) && aof_default_has_rival(a))
        return false;
    if (a->phase == AOF_NEEDS_BASE)
        return clock_ns() >= a->base_again_ns && a->flying == 0 && !a->syncing && (asked || !aof_awaits_repair(a));
    if (save_is_awaited(a) || emptied_by_full_sync(control(a)))
        return false;
    if (a->phase == AOF_RUNNING)
        return a->published && (asked || has_grown(a));
    return a->phase == AOF_OFF && asked;
}

void
aof_rewrite_open(struct aof *a)
{
    struct persist_sh *s = shared(a);
    if (atomic_exchange(&s->rewrite_runs, PERSIST_REWRITE_NONE) != PERSIST_REWRITE_RUNS)
        return;
    atomic_store(&s->rewrite_failed, 1);
    atomic_store(&s->rewrite_failures, atomic_load(&s->rewrite_failures) + 1);
}

bool
aof_sync_is_put_off(const struct aof *a)
{
    return config_yes(&a->p->engine, PARAM_NO_APPENDFSYNC_ON_REWRITE) && snapshot_runs(a->p->snapshot);
}

/* One snapshot runs at a time, and nobody waits for this one. It begins again behind the save. */
static void
make_way_for_save(struct aof *a)
{
    bool optional = a->published || a->phase == AOF_OFF;
    if (!optional && a->base_ready && a->phase == AOF_WRITE_FAILED && save_is_awaited(a))
        aof_rewrite_abort(a); /* the save waits for a manifest (saves.c) that cannot come now */
    if (!optional || a->base_yields || a->base_ready || a->base_dropped || a->made_way || !save_is_awaited(a))
        return;
    a->made_way = true; /* once: saves in a row would never let it end */
    log_notice("the append-only file rewrite is interrupted for a save, and restarts after it");
    aof_rewrite_abort(a);
    order_give(control(a), ORDER_REWRITE, 0);
}

void
aof_rewrite_turn(struct aof *a)
{
    limit_waiting(a);
    fail_if_first_base_hangs(a);
    if (!a->task.runs && base_blocks_log(a))
        aof_rewrite_abort(a);
    if (!a->task.runs && a->base_left) {
        a->base_left = false;
        aof_begin_task(a, a->phase, work_drop_base, then_base_dropped);
    }
    if (a->task.runs || a->closing || (a->p->draining && a->published)) /* the first base is waited for: aof_finish */
        return;
    if (!a->base_runs) {
        if (a->phase == AOF_RUNNING && !a->published)
            a->phase = AOF_NEEDS_BASE; /* the one that was to name the increment has failed: from a new cut on */
        if (!is_wanted(a))
            return;
        if (a->base_may_begin && a->dir.fd >= 0)
            begin(a);
        else
            aof_begin_task(a, a->phase, a->phase == AOF_RUNNING ? work_check_for_base : work_open_for_base, then_ready_for_base);
        return;
    }
    make_way_for_save(a);
    bool complete = a->base_cut && !a->base_switched && a->phase == AOF_RUNNING && a->merge.reader.expected >= a->merge.until;
    if (complete && a->flying == 0 && !a->syncing && !a->failed)
        aof_begin_task(a, AOF_SWITCHING, work_switch, then_switched);
    else if (a->base_ready && a->base_switched && !a->syncing && (a->phase == AOF_RUNNING || a->phase == AOF_OFF))
        aof_begin_task(a, a->phase, work_rebase, then_rebased);
}

void
aof_rewrite_abort(struct aof *a)
{
    a->merge.until = UINT64_MAX;
    if (a->base_ready) {
        failed(a, "it was cancelled");
    } else if (a->base_runs) { /* it may have been too late for that */
        a->base_dropped = true;
        snapshot_abort(a->p->snapshot);
    }
}
