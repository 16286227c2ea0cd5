/* aof_default.c - pauses, restarts and deletes the append-only file of `appendonly auto`.
 *
 * runtime/server/default_log.h has the invariants. A pause releases the rings at once, because the
 * file threads may hang. aof.c then closes the file as if the log had been switched off, but writes
 * nothing more to it. See aof_parts.h.
 *
 * Process: persister. Locks: none. Crash: a successor finds the log off, and restarts it with a
 * base.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "persist/aof_delete.h"
#include "persist/aof_parts.h"
#include "persist/feed.h"
#include "persist/last_save.h"
#include "replication/replica/emptied.h"
#include "runtime/memory/reserve.h"
#include "runtime/memory/room.h"
#include "runtime/server/order.h"
#include "runtime/server/received.h"
#include "runtime/server/restoring.h"
#include "runtime/server/stats.h"
#include "shm/shm_cut.h"
#include "shm/shm_damage.h"

#define SECOND_NS 1000000000LL
#define OVERDUE_NS (5 * SECOND_NS) /* a log that is so far behind no longer keeps its promise */
#define STEADY_NS (60 * SECOND_NS) /* after it has run so long, the next pause is short again */
#define DOUBLINGS_MAX 6u           /* of the first pause, which lasts a second */
#define BASE_TIMES 4 /* a pause also lasts so many times as long as the last base took */
#define DISK_MARGIN_BYTES (16u << 20)
#define PIECE_BYTES (4u << 20)      /* of the file, that a sync gives to the disk at once */
#define SYNC_NS (3 * SECOND_NS)     /* that its last step, fdatasync, may be expected to take */
#define CLEAN_NS 5000000            /* a quicker piece may have been on the disk already */
#define SMALL_BASE_BYTES (1u << 20) /* such a base costs next to nothing */
#define BACKUP_NS (10 * SECOND_NS)  /* a job that has sent SAVE may copy the directory meanwhile */
#define BACKUPS_NS (60 * SECOND_NS) /* further saves delay the base for so long at most */
/* a replay is long if it takes so many times as long as a base, in whole seconds */
#define LONG_REPLAY_TIMES 10

static struct control_sh *
control_of(const struct aof *a)
{
    return a->p->engine.control;
}

static struct persist_default_log_sh *
shared_of(const struct aof *a)
{
    return &a->p->shared->default_log;
}

bool
aof_is_default(const struct aof *a)
{
    return config_number(&a->p->engine, PARAM_APPENDONLY) == PARAM_BOOL_AUTO;
}

/* ---- pauses ---------------------------------------------------------------------------------- */

/* A task that was running may publish the file again, and a late transaction may add a record. */
static void
withdraw_file(struct aof *a)
{
    struct persist_sh *s = a->p->shared;
    struct shm_region *r = a->p->engine.region;
    atomic_store(&s->aof_state, PERSIST_AOF_OFF);
    shm_ring_stop(r, SHM_RING_FILE);
    a->published = false;
    aof_publish_nothing(a);
    atomic_store(&s->aof_errno, 0);
    atomic_store(&s->unsynced_since_ns, 0);
    shm_ring_open(&a->merge.reader, r, atomic_load(&r->header->ticket), feed_needs(a->p->feed));
}

static void
report_pause(struct aof *a, enum default_log_pause why, const char *detail)
{
    struct aof_default *d = &a->by_default;
    const int64_t now_ns = clock_ns();
    if (a->published && now_ns - d->began_ns > STEADY_NS)
        d->failures = 0;
    const int64_t base_ns = MAX(atomic_load(&a->p->shared->rewrite_took_s), 0) * SECOND_NS;
    d->not_before_ns = now_ns +
        MAX(SECOND_NS << MIN(d->failures, DOUBLINGS_MAX), BASE_TIMES * base_ns);
    d->failures++;
    if (why == d->reported)
        return;
    d->reported = why;
    atomic_fetch_add(&shared_of(a)->pauses, 1);
    log_warning("the append-only file is paused, because %s%s%s. Writes go on, but a crash of the "
                "machine or container loses those since the last snapshot, until it begins again "
                "by itself. With appendonly yes, writes would wait or fail instead",
        default_log_pause_text(why), detail[0] ? ": " : "", detail);
}

static void
stop_file(struct aof *a, enum default_log_pause why, const char *detail)
{
    if (a->pausing)
        return;
    if (why != DEFAULT_LOG_NOT_PAUSED) {
        atomic_store(&shared_of(a)->pause, why);
        report_pause(a, why, detail);
    }
    if (a->published) {
        /* Each later snapshot has a ticket from this one on, and contains the log. */
        atomic_store(&a->p->shared->log_ticket, atomic_load(&a->p->engine.region->header->ticket));
        if (why == DEFAULT_LOG_NO_ROOM) /* after that snapshot the log can be deleted */
            received_ask_save(control_of(a));
    }
    a->pausing = a->closing = true;
    withdraw_file(a);
    aof_rewrite_abort(a);
    atomic_fetch_add(&shared_of(a)->stops, 1);
    aof_wake_workers(a, true);
}

void
aof_default_pause(struct aof *a)
{
    if (aof_is_default(a) &&
        (a->phase != AOF_OFF || shm_ring_used_for(a->p->engine.region, SHM_RING_FILE)))
        stop_file(a, DEFAULT_LOG_NOT_PAUSED, "");
}

bool
aof_default_fail(struct aof *a, int error, const char *why)
{
    if (!aof_is_default(a) && !a->pausing)
        return false;
    stop_file(a,
        fd_is_disk_full(error) ? DEFAULT_LOG_NO_ROOM
            : error == ENOMEM  ? DEFAULT_LOG_NO_MEMORY
                               : DEFAULT_LOG_FAILED,
        why);
    return true;
}

bool
aof_default_is_cut_off(const struct aof *a)
{
    return a->pausing ||
        (a->phase != AOF_OFF && !a->closing &&
            (!shm_ring_used_for(a->p->engine.region, SHM_RING_FILE) ||
                atomic_load(&a->p->shared->aof_state) == PERSIST_AOF_OFF));
}

/* Do records wait too long for a sync, or in the rings? */
static bool
is_overdue(struct aof *a)
{
    struct aof_default *d = &a->by_default;
    const int64_t now_ns = clock_ns(), since_ns = atomic_load(&a->p->shared->unsynced_since_ns);
    const bool reads_rings = a->phase == AOF_RUNNING || a->phase == AOF_SWITCHING;
    if (!reads_rings || a->merge.reader.expected >= d->awaited_ticket) {
        d->awaited_ticket = atomic_load(&a->p->engine.region->header->ticket);
        d->awaited_ns = now_ns;
    }
    return now_ns - d->awaited_ns > OVERDUE_NS || (since_ns && now_ns - since_ns > OVERDUE_NS) ||
        (a->base_runs && snapshot_hangs(a->p->snapshot));
}

/* ---- other snapshots ------------------------------------------------------------------------- */

bool
aof_default_has_rival(const struct aof *a)
{
    return saves_are_ordered(&a->p->saves) || saves_copy_waits(&a->p->saves);
}

/* A base yields to saves and full syncs only once: many in a row would never let it finish. A first
 * base, and a base during a shutdown, always yield to SAVE. */
static void
make_way_for_snapshot(struct aof *a)
{
    if (!a->base_runs) { /* nobody reads the rings before a first base has its snapshot point */
        if (a->phase == AOF_NEEDS_BASE && snapshot_runs(a->p->snapshot))
            stop_file(a, DEFAULT_LOG_NOT_PAUSED, "");
        return;
    }
    const bool must = order_is_open(order_of(control_of(a), ORDER_SAVE)) &&
        (!a->published || (atomic_load(&a->p->shared->refuse_writes) & PERSIST_REFUSE_ENDING));
    if (!a->base_yields || a->base_ready || a->base_dropped ||
        !(must || (!a->made_way && aof_default_has_rival(a))))
        return;
    a->made_way = true;
    if (a->published)
        aof_rewrite_abort(a);
    else
        stop_file(a, DEFAULT_LOG_NOT_PAUSED, "");
}

static bool
base_delays_writes(const struct aof *a)
{
    return a->base_runs && a->base_yields && shm_cut_has_leavings(a->p->engine.region) &&
        room_snapshot_delays_writes(&a->p->engine);
}

/* ---- a new base after a save ----------------------------------------------------------------- */

static uint64_t
write_commands_ns(const struct aof *a)
{
    uint64_t ns = 0;
    for (unsigned id = 0; id < stats_count(); id++)
        ns += stats_row(id)->flags & CMD_WRITE ? stats_sum(&a->p->engine, id).ns : 0;
    return ns;
}

void
aof_default_end_base(struct aof *a)
{
    a->by_default.outdated_ns = 0;
    a->by_default.base_write_ns = write_commands_ns(a);
}

/* A few short commands may be hours of work, which a start would repeat. */
static bool
has_long_replay(const struct aof *a)
{
    const uint64_t now_ns = write_commands_ns(a), then_ns = a->by_default.base_write_ns;
    const uint64_t base_s = (uint64_t)MAX(atomic_load(&a->p->shared->rewrite_took_s), 1);
    const uint64_t work_ns = now_ns >= then_ns ? now_ns - then_ns : now_ns; /* CONFIG RESETSTAT */
    return work_ns > LONG_REPLAY_TIMES * base_s * SECOND_NS;
}

/* Without a log, a save removes deleted values from the disk. So a new base follows it, unless that
 * would double the cost of saves for little gain. */
bool
aof_default_is_outdated(struct aof *a)
{
    struct aof_default *d = &a->by_default;
    const struct persist_sh *s = a->p->shared;
    const uint64_t changes = atomic_load(&s->save.changes), bytes = s->save.file.bytes;
    const uint64_t saves = atomic_load(&s->save.saves);
    if (!aof_is_default(a) || restoring_is_marked(control_of(a)) ||
        (atomic_load(&s->refuse_writes) & PERSIST_REFUSE_ENDING))
        return false;
    if (changes != d->judged_changes && d->outdated_ns == 0 && changes > a->base_changes &&
        bytes > 0 &&
        (bytes <= SMALL_BASE_BYTES || atomic_load(&s->aof_current_size) >= 2 * bytes ||
            has_long_replay(a)))
        d->outdated_ns = clock_ns();
    if (saves != d->saves || changes != d->judged_changes) /* a save has begun or finished */
        d->saved_ns = clock_ns();
    d->judged_changes = changes;
    d->saves = saves;
    return d->outdated_ns != 0 &&
        clock_ns() >= MIN(d->saved_ns + BACKUP_NS, d->outdated_ns + BACKUPS_NS);
}

/* ---- the disk -------------------------------------------------------------------------------- */

/* The data may have doubled since the last file was written, or have grown as much as the log. */
static uint64_t
next_snapshot_bytes(const struct aof *a)
{
    const struct persist_sh *s = a->p->shared;
    const uint64_t used = shm_region_used(a->p->engine.region);
    const uint64_t last = MAX(s->save.file.bytes, atomic_load(&s->aof_base_size));
    return last > 0 ? MIN(used, MAX(2 * last, atomic_load(&s->aof_current_size))) : used;
}

void
aof_default_plan_room(struct aof *a, unsigned snapshots)
{
    const bool counts = aof_is_default(a) && !snapshot_runs(a->p->snapshot);
    a->by_default.room_bytes = counts ? snapshots * next_snapshot_bytes(a) + DISK_MARGIN_BYTES : 0;
}

/* The kernel counts files on a tmpfs as the server's memory, and would kill it for them. */
static bool
may_exhaust_memory(const struct aof *a, const struct statfs *disk)
{
    const uint64_t spare = (uint64_t)MAX(reserve_spare(control_of(a)), 0);
    return disk->f_type == TMPFS_MAGIC && disk->f_blocks * (uint64_t)disk->f_frsize > spare;
}

bool
aof_default_lacks_room(const struct aof *a, int dir)
{
    struct statfs disk;
    return a->by_default.room_bytes > 0 && fstatfs(dir, &disk) == 0 && disk.f_blocks > 0 &&
        (disk.f_bavail * (uint64_t)disk.f_frsize < a->by_default.room_bytes ||
            may_exhaust_memory(a, &disk));
}

/* Nothing can cancel fdatasync, so a shutdown's snapshot would wait behind all that a slow disk
 * still lacks. So this writes pieces until the rest is short, at the rate of the last one.
 * Returns 0 or an errno. */
static int
write_back(struct aof *a, int fd)
{
    struct stat file;
    int64_t piece_ns = 0;
    for (uint64_t at = atomic_load(&a->by_default.written_back); fstat(fd, &file) == 0;
         at += PIECE_BYTES) {
        const uint64_t end = (uint64_t)file.st_size;
        const int64_t began_ns = clock_ns();
        if (end > at + PIECE_BYTES && a->pausing)
            return ECANCELED;
        if (end <= at + PIECE_BYTES ||
            (piece_ns > CLEAN_NS && (int64_t)((end - at) / PIECE_BYTES) < SYNC_NS / piece_ns)) {
            atomic_store(&a->by_default.written_back, end);
            break;
        }
        if (sync_file_range(fd, (off_t)at, PIECE_BYTES, SYNC_FILE_RANGE_WRITE) != 0)
            break; /* the system lacks this call, or fdatasync fails too */
        if (sync_file_range(fd, (off_t)at, PIECE_BYTES, SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
            return errno; /* the kernel reports a failed write only once */
        piece_ns = clock_ns() - began_ns;
    }
    return 0;
}

int
aof_default_sync(struct aof *a, int fd)
{
    const int error = atomic_load(&a->by_default.is_chosen) ? write_back(a, fd) : 0;
    return error != 0 || file_sync_data(fd) == 0 ? error : errno;
}

/* ---- the directory's note, and deletion ------------------------------------------------------ */

static enum last_save_log
kind_of_log(const struct aof *a)
{
    return aof_is_default(a) ? LAST_SAVE_DEFAULT_LOG : LAST_SAVE_REQUIRED_LOG;
}

static void
set_kind(struct aof *a, enum last_save_log kind)
{
    atomic_store(&shared_of(a)->is_on_disk, kind == LAST_SAVE_DEFAULT_LOG);
}

void
aof_default_note_base(struct aof *a)
{
    set_kind(a, kind_of_log(a));
    last_save_begin_log(a->p->dir, kind_of_log(a), atomic_load(&a->p->shared->seen.own));
}

static int
work_note_kind(struct aof *a)
{
    set_kind(a, kind_of_log(a));
    last_save_set_log(a->p->dir, kind_of_log(a));
    return 0;
}

static void
on_kind_noted(struct aof *a, int error)
{
    (void)a;
    (void)error;
}

static int
work_delete(struct aof *a)
{
    aof_dir_close(&a->dir);
    struct persist_manifest_sh *known = &shared_of(a)->manifest;
    const int error = aof_delete(a->p->dir_path, a->p->append_dir, a->p->append_name, known);
    if (error == 0) /* another manifest may get the same inode */
        known->file = (struct kept_file){0};
    return error;
}

/* A log that cannot be deleted is replaced by the next base, or kept by the next start. */
static void
on_log_deleted(struct aof *a, int error)
{
    struct persist_sh *s = a->p->shared;
    (void)error;
    a->base_may_begin = false;
    atomic_store(&s->log_ticket, 0);
    atomic_store(&s->aof_current_size, 0);
    atomic_store(&s->aof_base_size, 0);
    atomic_store(&shared_of(a)->is_on_disk, 0);
    atomic_store(&shared_of(a)->takes_room, 0);
    saves_look(&a->p->saves);
}

static bool
is_in_snapshot(const struct aof *a)
{
    const struct persist_sh *s = a->p->shared;
    const uint64_t end = atomic_load(&s->log_ticket);
    return end != 0 && atomic_load(&s->save.known.ticket) >= end &&
        atomic_load(&s->save.known.name) == last_save_name(s->seen.name);
}

static void
delete_needless_log(struct aof *a)
{
    const struct control_sh *c = control_of(a);
    if (!default_log_may_delete(c)) {
        atomic_store(&shared_of(a)->takes_room, 0);
        return;
    }
    if (a->phase == AOF_OFF && !a->closing && !a->task.runs && !a->base_runs &&
        (atomic_load(&shared_of(a)->takes_room) || is_in_snapshot(a)))
        aof_begin_task(a, AOF_OFF, work_delete, on_log_deleted);
}

/* ---- regular work ---------------------------------------------------------------------------- */

bool
aof_default_may_begin(struct aof *a)
{
    const struct control_sh *c = control_of(a);
    if (!aof_is_default(a) || shm_ring_used_for(a->p->engine.region, SHM_RING_FILE))
        return true;
    return clock_ns() >= a->by_default.not_before_ns && !snapshot_runs(a->p->snapshot) &&
        !aof_default_has_rival(a) && !received_is_unsaved(c) && !emptied_by_full_sync(c) &&
        !order_is_open(order_of(c, ORDER_RELOAD)) && !order_is_open(order_of(c, ORDER_REWRITE)) &&
        !restoring_is_marked(c) && !shm_damage_is_known(a->p->engine.region) &&
        !(atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_ENDING);
}

void
aof_default_has_begun(struct aof *a)
{
    struct aof_default *d = &a->by_default;
    d->began_ns = clock_ns();
    if (d->reported != DEFAULT_LOG_NOT_PAUSED)
        log_notice("the append-only file has begun again, and has all writes");
    d->reported = DEFAULT_LOG_NOT_PAUSED;
    atomic_store(&shared_of(a)->pause, DEFAULT_LOG_NOT_PAUSED);
    atomic_store(&a->p->shared->log_ticket, 0);
}

static void
check_running_log(struct aof *a)
{
    const struct config_sh *live = &control_of(a)->config.live;
    const bool is_on_disk = atomic_load(&shared_of(a)->is_on_disk);
    if (is_on_disk && !config_wants_log(live))
        stop_file(a, DEFAULT_LOG_NOT_PAUSED, "");
    else if (a->published && a->phase == AOF_RUNNING && !a->task.runs && config_wants_log(live) &&
        is_on_disk != aof_is_default(a))
        aof_begin_task(a, a->phase, work_note_kind, on_kind_noted);
    else if (!config_has_default_log(live))
        return;
    else if (atomic_load(&shared_of(a)->takes_room))
        stop_file(a, DEFAULT_LOG_NO_ROOM, "");
    else if (is_overdue(a))
        stop_file(a, DEFAULT_LOG_SLOW, "");
    else if (base_delays_writes(a))
        stop_file(a, DEFAULT_LOG_NO_MEMORY, "");
    else
        make_way_for_snapshot(a);
}

void
aof_default_turn(struct aof *a)
{
    atomic_store(&a->by_default.is_chosen, aof_is_default(a));
    if (a->pausing)
        withdraw_file(a);
    else if (aof_default_is_cut_off(a))
        stop_file(a, atomic_load(&shared_of(a)->pause), "");
    else if (a->phase != AOF_OFF && !a->closing)
        check_running_log(a);
    if (!a->p->draining && !loading_is_partial(&control_of(a)->loading) &&
        !shm_ring_used_for(a->p->engine.region, SHM_RING_FILE))
        delete_needless_log(a);
}
