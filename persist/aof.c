/* aof.c - how the append-only file begins, goes on after a death, fails and ends (see aof.h).
 *
 * One state machine. What waits for the disk is a task on the file thread, one at a time; its end, on the main thread, brings the
 * next phase. The parameter appendonly is followed: it says what is to be, and each turn does the next step towards it.
 *
 * The log's switch and the file's beginning: first the log is on (a pass over all locks), then a snapshot's cut; the increment holds
 * what comes from the cut's ticket on. A region that the master has just made, or filled from the files, has its log on before
 * anybody is there, and needs no base.
 */
#include "persist/aof_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "persist/aof_end.h"
#include "persist/feed.h"
#include "persist/last_save.h"
#include "replication/replica/emptied.h"
#include "runtime/memory/reserve.h"
#include "shm/shm_crash.h"

/* With appendfsync no, the lines of a log report no sync until it is closed. A start writes only so much of it again. */
#define UNSYNCED_BYTES_MAX (64u << 20)

static void task_done(struct file_job *job);
static void be_running(struct aof *a);

/* ---- what the modules share ---------------------------------------------------------------------------------------------- */

static int
task_work(struct file_job *job)
{
    struct aof_task *t = (struct aof_task *)job;
    return t->work(t->aof);
}

static void
start_task(struct aof_task *t)
{
    t->job = (struct file_job){.work = task_work, .done = task_done};
    file_thread_add(t->aof->writer, &t->job);
}

static int
work_settle(struct aof *a)
{
    return aof_dir_settle(&a->dir);
}

/* What the task was to do stands in a manifest that a power failure could take back: it has not ended before that is settled.
 * False: nobody cares any more. */
static bool
put_off(struct aof_task *t, int error)
{
    struct aof *a = t->aof;
    bool of_increment = a->phase == AOF_PREPARING || a->phase == AOF_SWITCHING || a->phase == AOF_RENEWING;
    if (a->closing && !a->p->draining) {
        if (of_increment)
            aof_dir_drop(&a->dir, &a->fresh);
        return false;
    }
    if (of_increment)
        aof_fail(a, a->phase, error, a->dir.why);
    else if (t->work != work_settle) /* of a base: what is written meanwhile is named by both manifests */
        log_warning("%s; retrying", a->dir.why);
    a->retry_ns = clock_ns() + AOF_RETRY_NS;
    t->work = work_settle;
    t->waits = true;
    return true;
}

static void
task_done(struct file_job *job)
{
    struct aof_task *t = (struct aof_task *)job;
    struct aof *a = t->aof;
    if (job->error && a->dir.unsure && put_off(t, job->error))
        return;
    t->runs = false;
    if (t->work == work_settle && !job->error && a->phase == AOF_SWITCHING)
        aof_recovered(a);
    t->then(a, job->error);
}

static void
look_at_task(struct aof *a)
{
    if (!a->task.waits || clock_ns() < a->retry_ns)
        return;
    a->task.waits = false;
    start_task(&a->task);
}

void
aof_begin_task(struct aof *a, enum aof_phase phase, int (*work)(struct aof *a), void (*then)(struct aof *a, int error))
{
    xassert(!a->task.runs);
    a->phase = phase;
    a->dir.unsure = a->dir.spoiled = false;
    a->dir.keep.rules = aof_retention_task_rules(a);
    a->task = (struct aof_task){.aof = a, .work = work, .then = then, .written = a->tail.offset, .runs = true};
    start_task(&a->task);
}

static void
publish_end_of(struct persist_sh *s, const struct aof_tail *tail)
{
    uint64_t n = atomic_load(&s->place_now) + 1;
    atomic_store_explicit(&s->filed_ticket, tail->filed, memory_order_relaxed);
    s->place[n % 2] = (struct persist_place_sh){.increment = (uint64_t)tail->sequence, .offset = tail->offset, .ticket = tail->last};
    SHM_POINT();
    atomic_store_explicit(&s->place_now, n, memory_order_release);
    SHM_POINT();
}

void
aof_publish_place(struct aof *a)
{
    publish_end_of(a->p->shared, &a->tail);
}

void
aof_publish_nothing(const struct aof *a)
{
    atomic_store(&a->p->shared->start, PERSIST_START_BASE);
    atomic_store(&a->p->shared->synced, 0);
    /* by this ticket a start knows the file that is left behind */
    publish_end_of(a->p->shared, &(struct aof_tail){.filed = atomic_load(&a->p->shared->filed_ticket)});
}

void
aof_fail(struct aof *a, enum aof_phase phase, int error, const char *why)
{
    struct persist_sh *s = a->p->shared;
    a->phase = phase;
    a->retry_ns = clock_ns() + AOF_RETRY_NS;
    if (aof_default_fail(a, error, why))
        return;
    if (atomic_load(&s->aof_errno) != (uint32_t)error)
        log_warning("the append-only file cannot be written, so write commands are refused until it can: %s", why);
    atomic_store(&s->aof_errno, (uint32_t)error);
    aof_wake_workers(a, true); /* reads wait no longer */
}

/* The region says so at once: a successor would otherwise sync the file again, and the kernel would report success. */
void
aof_give_up_tail(struct aof *a, int error, const char *why)
{
    xassert(a->flying == 0);
    aof_publish_nothing(a);
    if (error != ENODATA) {
        aof_fail(a, AOF_SYNC_FAILED, error, why);
        return;
    }
    log_warning("the append-only file in %s/%s, or a part of it, was deleted, moved or replaced; writing a new one", a->p->dir_path, a->p->append_dir);
    a->lost = true;
    a->phase = AOF_SYNC_FAILED;
    a->retry_ns = 0;
    aof_default_pause(a);
}

void
aof_recovered(struct aof *a)
{
    if (atomic_exchange(&a->p->shared->aof_errno, 0) != 0)
        log_notice("the append-only file can be written again; write commands are accepted");
}

struct aof_head
aof_new_head(const struct aof *a, uint64_t first_ticket)
{
    struct aof_head head = {.first_ticket = first_ticket};
    memcpy(head.lineage, a->p->engine.region->header->lineage, sizeof head.lineage);
    return head;
}

void
aof_measure(struct aof *a)
{
    a->size = aof_dir_size(&a->dir);
}

void
aof_tell_size(struct aof *a)
{
    struct persist_sh *s = a->p->shared;
    a->others = a->size > a->tail.offset ? a->size - a->tail.offset : 0;
    atomic_store(&s->aof_current_size, a->others + a->tail.offset);
    if (atomic_load(&s->aof_base_size) == 0)
        atomic_store(&s->aof_base_size, a->others + a->tail.offset);
}

void
aof_use_tail(struct aof *a, const struct aof_tail *tail)
{
    if (a->tail.fd >= 0 && a->tail.fd != tail->fd)
        close(a->tail.fd); /* synced, or given up */
    a->tail = *tail;
    a->end = tail->offset;
    atomic_store(&a->by_default.written_back, tail->offset);
    a->merge.second = 0; /* each increment begins with its time */
    atomic_store(&a->broken, false);
}

void
aof_forget_groups(struct aof *a)
{
    xassert(a->flying == 0);
    while (a->first) {
        struct log_group *g = a->first;
        a->first = g->next;
        log_merge_done(&a->merge, g);
    }
    a->last = NULL;
    a->held_bytes = 0;
    a->let_go = 0;
    a->let_go_since_ns = 0;
}

/* ---- the beginning ------------------------------------------------------------------------------------------------------------ */

/* A writer may pause the default log at any time. It stores the state before it clears the log's bit, so one of the two stores OFF last. */
void
aof_set_state(struct aof *a, enum persist_aof_state state)
{
    if (a->pausing || !shm_ring_used_for(a->p->engine.region, SHM_RING_FILE))
        state = PERSIST_AOF_OFF;
    atomic_store(&a->p->shared->aof_state, state);
    if (state != PERSIST_AOF_ON)
        aof_wake_workers(a, true);
}

static int
open_dir(struct aof *a)
{
    if (a->dir.fd >= 0)
        return 0;
    a->dir.snapshot_mode = file_mode_after(a->p->dir, a->p->shared->seen.name);
    a->dir.known = &a->p->shared->default_log.manifest;
    int error = aof_dir_open(&a->dir, a->p->dir, a->p->append_dir, a->p->append_name);
    if (error == 0)
        file_aside_sweep(a->dir.fd);
    else
        aof_dir_close(&a->dir); /* or the next try would take a manifest that was not read for an empty one */
    return error;
}

int
aof_work_increment(struct aof *a, uint64_t first_ticket)
{
    const struct aof_head head = aof_new_head(a, first_ticket);
    int error = aof_dir_increment(&a->dir, &head, &a->fresh);
    if (error == 0 && (error = aof_dir_publish(&a->dir, &a->fresh)) != 0 && !a->dir.unsure)
        aof_dir_drop(&a->dir, &a->fresh);
    aof_measure(a);
    return error;
}

int
aof_work_check(struct aof *a)
{
    a->dir.spoiled = !aof_dir_is_intact(&a->dir, a->tail.fd, a->tail.sequence, a->task.written, &a->tail.head);
    errno = ENODATA;
    return a->dir.spoiled ? aof_dir_fail(&a->dir, "find all files that belong to", &a->tail) : 0;
}

/* The thread stores the shared word: a successor reads it only after this thread has ended. */
int
aof_work_sync(struct aof *a, const char *what)
{
    atomic_store(&a->p->shared->sync_is_open, 1);
    errno = aof_default_sync(a, a->tail.fd);
    a->dir.spoiled = errno != 0;
    atomic_store(&a->p->shared->sync_is_open, a->dir.spoiled);
    return a->dir.spoiled ? aof_dir_fail(&a->dir, what, &a->tail) : aof_work_check(a);
}

/* A predecessor may have died when it had named the first increment and told nobody. Other files are not ours to go on with. */
static int
work_take_over(struct aof *a)
{
    const struct aof_head head = aof_new_head(a, a->p->shared->start_ticket);
    int error = aof_dir_is_empty(&a->dir) ? aof_end_resume(&a->dir, &a->place, a->trusted, &a->fresh) : ENODATA;
    if (error && error != ENODATA)
        return error;
    a->dir.spoiled = false;
    if (error == 0 && a->fresh.head.first_ticket == head.first_ticket && memcmp(a->fresh.head.lineage, head.lineage, sizeof head.lineage) == 0)
        return 0;
    if (error == 0)
        aof_dir_drop(&a->dir, &a->fresh); /* closes it: the manifest names it */
    snprintf(a->dir.why, sizeof a->dir.why, "the directory %.255s has files of an append-only file that was not loaded; load it, or "
             "move it away", a->p->append_dir);
    return EEXIST;
}

static int
work_resume(struct aof *a)
{
    int error = open_dir(a);
    if (error == 0) {
        atomic_store(&a->p->shared->sync_is_open, 1);
        error = aof_end_resume(&a->dir, &a->place, a->trusted, &a->fresh);
        atomic_store(&a->p->shared->sync_is_open, error != 0);
    }
    aof_measure(a);
    return error;
}

/* The directory is closed while the log is paused or off. */
static void
notice_other_log(struct aof *a)
{
    const struct persister *p = a->p;
    if (a->dir.fd < 0 && aof_dir_has_other_manifest(p->dir, p->append_dir, p->append_name, &p->shared->default_log.manifest))
        atomic_fetch_or(&p->shared->other_log, 1);
}

/* A log that somebody has put in the place of ours is kept. */
int
aof_work_open(struct aof *a)
{
    notice_other_log(a);
    if (a->dir.fd >= 0 && (atomic_load(&a->p->shared->other_log) || aof_dir_is_replaced(&a->dir))) {
        if (aof_dir_finds_manifest(&a->dir))
            atomic_store(&a->p->shared->other_log, 1);
        aof_dir_close(&a->dir);
    }
    int error = aof_unloaded_move(a);
    return error ? error : open_dir(a);
}

/* With nothing, or behind what was loaded: an increment that the manifest names. */
static int
work_first(struct aof *a)
{
    int error = aof_work_open(a);
    if (error)
        return error;
    if (a->dir.manifest.files > 0 && atomic_load(&a->p->shared->start) == PERSIST_START_EMPTY)
        return work_take_over(a);
    if (a->dir.manifest.files == 0 && atomic_load(&a->p->shared->start) == PERSIST_START_FILES) {
        snprintf(a->dir.why, sizeof a->dir.why, "the append-only file in %.255s was deleted or moved during the start", a->p->append_dir);
        a->dir.spoiled = true;
        return ENODATA;
    }
    error = aof_end_secure(&a->dir, a->trusted == UINT64_MAX ? UNSYNCED_BYTES_MAX : UINT64_MAX);
    return error ? error : aof_work_increment(a, a->p->shared->start_ticket);
}

/* No file goes on: the next snapshot is the base of a new one. A server that ends waits for it. */
static void
need_base(struct aof *a)
{
    const bool on = atomic_load(&a->p->shared->aof_state) == PERSIST_AOF_ON;
    aof_rewrite_abort(a);
    aof_forget_groups(a);
    aof_publish_nothing(a);
    a->phase = AOF_NEEDS_BASE;
    a->published = a->lost = a->base_may_begin = false;
    a->base_again_ns = 0;
    a->fileless_ns = on ? clock_ns() : 0;
    a->closing = a->closing && !on;
}

static void
then_opened(struct aof *a, int error)
{
    if (error)
        aof_fail(a, AOF_OFF, error, a->dir.why);
    else
        need_base(a);
}

/* The increment in `fresh` is the end of the file. */
static void
then_first(struct aof *a, int error)
{
    if (error && a->dir.spoiled) { /* what was written is gone: all of it anew */
        log_warning("%s; writing a new append-only file", a->dir.why);
        aof_publish_nothing(a);
        aof_begin_task(a, AOF_PREPARING, aof_work_open, then_opened);
        return;
    }
    if (error) {
        aof_dir_close(&a->dir);
        aof_fail(a, AOF_OFF, error, a->dir.why);
        return;
    }
    aof_use_tail(a, &a->fresh);
    a->published = true;
    log_merge_open(&a->merge, a->p->engine.region, a->tail.last + 1, feed_needs(a->p->feed));
    aof_publish_place(a);
    aof_set_durable(a, a->tail.last, a->tail.offset);
    aof_tell_size(a);
    aof_default_has_begun(a);
    be_running(a);
}

static void
be_running(struct aof *a)
{
    a->phase = AOF_RUNNING;
    aof_set_state(a, a->published ? PERSIST_AOF_ON : PERSIST_AOF_STARTING);
    aof_recovered(a);
}

/* The last ticket that a successor need not write again. With appendfsync no a whole increment is unsynced, which is too much for each takeover.
 * But if no process was syncing it, the kernel has not reported a failure yet, and reports it to us. */
static uint64_t
trusted_ticket(const struct aof *a)
{
    const struct persist_sh *s = a->p->shared;
    const bool open = atomic_load(&s->sync_is_open) != 0;
    const uint64_t synced = atomic_load(&s->synced); /* 0 after an upgrade */
    if (aof_policy(a) == AOF_FSYNC_NO && !open)
        return UINT64_MAX;
    if (synced > 0)
        return synced - 1;
    /* `durable` also counts what these two settings let pass without a sync */
    const bool lax = aof_policy(a) == AOF_FSYNC_NO || config_yes(&a->p->engine, PARAM_NO_APPENDFSYNC_ON_REWRITE);
    return open && lax ? 0 : atomic_load(&s->durable);
}

/* A process that died during a first base has left files that no start can load. */
static void
drop_unfinished_base(struct aof *a)
{
    notice_other_log(a);
    if (atomic_load(&a->p->shared->other_log) || faccessat(a->p->dir, a->p->append_dir, F_OK, 0) != 0 || open_dir(a) != 0)
        return;
    aof_dir_drop_unnamed(&a->dir);
    aof_dir_close(&a->dir);
}

/* The default log begins only on a disk with room for its base, and for the next snapshot. */
static int
work_open_anew(struct aof *a)
{
    /* Later, such files may be those of a backup that somebody is copying in. */
    if (!a->by_default.has_looked_for_room && a->dir.fd < 0 && aof_default_lacks_room(a, a->p->dir))
        drop_unfinished_base(a);
    a->by_default.has_looked_for_room = true;
    if (!aof_default_lacks_room(a, a->p->dir))
        return aof_work_open(a);
    a->dir.why[0] = '\0';
    return ENOSPC;
}

/* The log is wanted, and the file has no phase yet. */
static void
begin(struct aof *a)
{
    struct persist_sh *s = a->p->shared;
    struct shm_region *r = a->p->engine.region;
    struct shm_error e;
    if (clock_ns() < a->retry_ns || a->task.runs)
        return;
    if (a->base_runs) { /* a base alone: as in Redis, one with an increment takes its place */
        aof_rewrite_abort(a);
        return;
    }
    a->closing = false;
    a->place = persist_place(s);
    a->trusted = trusted_ticket(a);
    if (shm_ring_used_for(r, SHM_RING_FILE) && a->place.increment > 0) {
        aof_begin_task(a, AOF_PREPARING, work_resume, then_first);
        return;
    }
    if (shm_ring_used_for(r, SHM_RING_FILE) && atomic_load(&s->start) != PERSIST_START_BASE) {
        aof_begin_task(a, AOF_PREPARING, work_first, then_first);
        return;
    }
    /* A predecessor may have died while it closed the file. With the log on, a successor would continue that file behind a gap. */
    if (!shm_ring_used_for(r, SHM_RING_FILE))
        aof_publish_nothing(a);
    if (!shm_ring_used_for(r, SHM_RING_FILE) && (!shm_ring_commit(r, heritage_rings(a->p->heritage), &e) || !shm_ring_switch(r, a->p->engine.slot, SHM_RING_FILE, true, &e))) {
        aof_fail(a, AOF_OFF, ENOMEM, e.text);
        return;
    }
    if (atomic_load(&s->aof_state) != PERSIST_AOF_ON) /* replies that wait for a predecessor's file go on waiting */
        aof_set_state(a, PERSIST_AOF_STARTING);
    aof_default_plan_room(a, 2);
    aof_begin_task(a, AOF_PREPARING, work_open_anew, then_opened);
}

/* ---- what failed, again --------------------------------------------------------------------------------------------------------- */

static int
work_cut_off(struct aof *a)
{
    int error = aof_work_check(a); /* somebody may have deleted the log to make room */
    if (error == 0 && ftruncate(a->tail.fd, (off_t)a->tail.offset) != 0)
        return aof_dir_fail(&a->dir, "cut", &a->tail);
    return error;
}

static void
retry_failed(struct aof *a, enum aof_phase phase, int error)
{
    if (a->dir.spoiled)
        aof_give_up_tail(a, error, a->dir.why);
    else
        aof_fail(a, phase, error, a->dir.why);
}

static void
then_cut_off(struct aof *a, int error)
{
    if (error) {
        retry_failed(a, AOF_WRITE_FAILED, error);
        return;
    }
    atomic_store(&a->broken, false);
    a->phase = AOF_RUNNING;
    aof_write_again(a, &a->tail);
}

static int
work_fresh(struct aof *a)
{
    const struct aof_head head = aof_new_head(a, a->first ? a->first->first : a->durable + 1);
    a->task.written = a->durable_end; /* an earlier try may have cut the rest off */
    int error = aof_work_check(a);
    return error ? error : aof_dir_increment(&a->dir, &head, &a->fresh);
}

static void
then_fresh(struct aof *a, int error)
{
    if (error) {
        retry_failed(a, AOF_SYNC_FAILED, error);
        return;
    }
    atomic_store(&a->broken, false);
    a->phase = AOF_RENEWING;
    a->end = a->fresh.offset;
    aof_write_again(a, &a->fresh);
}

/* The old file ends with what is durable, and the manifest goes on with the new one. */
static int
work_renewed(struct aof *a)
{
    if (ftruncate(a->tail.fd, (off_t)a->durable_end) != 0 || fsync(a->tail.fd) != 0)
        return aof_dir_fail(&a->dir, "cut", &a->tail);
    return aof_dir_publish(&a->dir, &a->fresh);
}

static void
then_renewed(struct aof *a, int error)
{
    if (error) {
        aof_give_up_fresh(a);
        aof_fail(a, AOF_SYNC_FAILED, error, a->dir.why);
        return;
    }
    a->others += a->durable_end;
    aof_use_tail(a, &a->fresh);
    aof_publish_place(a);
    aof_set_durable(a, a->tail.last, a->tail.offset);
    log_notice("the append-only file continues with incremental file %ld", (long)a->tail.sequence);
    be_running(a);
}

/* A synced group is held until its records are released, which a stopped worker can delay. It stays in the old file, so the next one must
 * not get it too. */
static bool
holds_synced_group(const struct aof *a)
{
    return a->first && a->first->records > 0 && a->first->last <= a->durable;
}

/* The file that cannot be synced is given up: its groups go into another, or, if they are not held any more, a new base. */
static void
renew(struct aof *a)
{
    if (a->lost || a->let_go > a->durable || !a->published)
        need_base(a);
    else if (!holds_synced_group(a))
        aof_begin_task(a, AOF_SYNC_FAILED, work_fresh, then_fresh);
}

static void
try_again(struct aof *a)
{
    if (clock_ns() < a->retry_ns || a->task.runs || a->flying > 0 || a->syncing)
        return;
    if (a->phase == AOF_WRITE_FAILED)
        aof_begin_task(a, AOF_WRITE_FAILED, work_cut_off, then_cut_off);
    else
        renew(a);
}

/* ---- the end -------------------------------------------------------------------------------------------------------------------- */

/* Says at the end of the file that all of it is on the disk, so that no damage to its last group can be taken for a torn write. */
static int
mark_end(struct aof *a)
{
    char line[AOF_GROUP_LINE];
    uint64_t last = a->tail.last;
    if (last < a->tail.head.first_ticket || a->marked >= last)
        return 0;
    aof_group_render(line, &a->tail.head, &(struct aof_group){.first = last + 1, .last = last, .durable = last, .hash = aof_group_hash(NULL, 0)});
    ssize_t n = pwrite(a->tail.fd, line, sizeof line, (off_t)a->tail.offset);
    if (n == (ssize_t)sizeof line)
        return fdatasync(a->tail.fd) != 0 ? aof_dir_fail(&a->dir, "do the final sync of", &a->tail) : 0;
    int error = n < 0 ? errno : ENOSPC;
    if (n > 0 && ftruncate(a->tail.fd, (off_t)a->tail.offset) != 0)
        error = errno; /* a part of the line stays: it will be cut off as a torn write */
    errno = error;
    return aof_dir_fail(&a->dir, "mark the end of", &a->tail);
}

static int
work_close(struct aof *a)
{
    const bool syncs = a->tail.fd >= 0 && !a->pausing; /* a pause must not wait for a slow disk, nor vouch for a failed one */
    int error = syncs ? aof_work_sync(a, "do the final sync of") : 0;
    if (a->dir.spoiled && a->ends)
        return error;
    if (syncs && error == 0)
        error = mark_end(a);
    if (!a->ends && !a->pausing)
        last_save_set_log(a->p->dir, LAST_SAVE_NO_LOG);
    if (a->tail.fd >= 0)
        close(a->tail.fd);
    a->tail = (struct aof_tail){.fd = -1};
    if (a->pausing) /* the increment of a first base may have filled the disk */
        aof_dir_drop_unnamed(&a->dir);
    aof_dir_close(&a->dir);
    return error;
}

static void
then_closed(struct aof *a, int error)
{
    struct persist_sh *s = a->p->shared;
    a->closing = false;
    a->pausing = false;
    if (a->dir.spoiled && a->ends) { /* the region is about to go, so the data need another file */
        aof_give_up_tail(a, error, a->dir.why);
        return;
    }
    if (error)
        log_warning("%s", a->dir.why);
    aof_forget_groups(a);
    /* At the server's end the file is whole, or the master is told that it is not; the place stays what it is. One that was switched off
     * may be wanted again by now (aof_finish). */
    if (a->ends) {
        if (error == 0)
            aof_set_durable(a, persist_place(s).ticket, 0);
        atomic_store(&s->aof_errno, (uint32_t)error);
        a->finished = true;
        a->phase = AOF_OFF;
        return;
    }
    if (error == 0 && a->published) {
        atomic_store(&s->log_changes, a->close_changes);
        atomic_store(&s->log_ticket, persist_place(s).ticket);
    }
    aof_publish_nothing(a);
    a->published = false;
    a->base_again_ns = 0;
    atomic_store(&s->aof_errno, 0);
    atomic_store(&s->unsynced_since_ns, 0);
    aof_set_state(a, PERSIST_AOF_OFF);
    /* what nobody will read any more */
    shm_ring_open(&a->merge.reader, a->p->engine.region, atomic_load(&a->p->engine.region->header->ticket), feed_needs(a->p->feed));
    a->phase = AOF_OFF;
    a->base_may_begin = a->lost = false;
    if (!config_has_default_log(&a->p->engine.control->config.live))
        log_notice("the append-only file is off");
}

/* Everything that was logged is written. */
static bool
is_drained(const struct aof *a)
{
    if (a->pausing)
        return true;
    if (a->phase == AOF_WRITE_FAILED || a->phase == AOF_SYNC_FAILED || a->phase == AOF_RENEWING)
        return !a->p->draining; /* at the server's end it is tried again until its time is up */
    return a->phase != AOF_RUNNING ||
        (a->flying == 0 && a->merge.reader.expected >= atomic_load(&a->p->engine.region->header->ticket));
}

bool
aof_is_at_rest(const struct aof *a)
{
    return a->flying == 0 && !a->syncing && (!a->task.runs || a->task.waits);
}

/* What the task was to do concerned other data. Its manifest is settled, and the next base replaces what that names. */
static void
then_nothing(struct aof *a, int error)
{
    (void)a;
    (void)error;
}

void
aof_begin_anew(struct aof *a)
{
    xassert(aof_is_at_rest(a));
    atomic_store(&a->p->shared->log_ticket, 0);
    if (a->phase != AOF_OFF) {
        aof_rewrite_abort(a);
        a->task.then = then_nothing; /* one that waits for the disk: another one begins behind it */
        aof_forget_groups(a);
        a->phase = AOF_NEEDS_BASE;
    }
    /* also if it has not begun yet, because a predecessor died: this process would go on with the old data's file */
    aof_publish_nothing(a);
    a->published = a->base_may_begin = false;
}

bool
aof_is_idle(const struct aof *a)
{
    if (a->phase == AOF_OFF)
        return !a->closing;
    return a->phase == AOF_RUNNING && !a->first && a->tail.last <= a->durable && is_drained(a);
}

bool
aof_needs_rings(const struct aof *a)
{
    if (a->pausing)
        return false;
    if (a->phase == AOF_OFF)
        return a->closing || shm_ring_used_for(a->p->engine.region, SHM_RING_FILE);
    return a->phase != AOF_NEEDS_BASE;
}

bool
aof_is_written(const struct aof *a)
{
    if (a->phase == AOF_OFF) /* a successor that has not resumed the log yet has its last writes in the rings */
        return atomic_load(&a->p->shared->aof_state) != PERSIST_AOF_ON;
    return a->phase == AOF_RUNNING && a->published && is_drained(a);
}

static void
close_file(struct aof *a)
{
    if (a->task.runs || a->flying > 0 || a->syncing || a->base_runs || !is_drained(a))
        return;
    a->ends = a->p->draining && atomic_load(&a->p->shared->aof_state) != PERSIST_AOF_OFF;
    aof_begin_task(a, AOF_CLOSING, work_close, then_closed);
}

/* appendonly is no. */
static void
switch_off(struct aof *a)
{
    struct shm_error e;
    aof_set_state(a, PERSIST_AOF_OFF);
    a->close_changes = control_changes(a->p->engine.control); /* before the switch: what comes in between counts as missing */
    if (!shm_ring_switch(a->p->engine.region, a->p->engine.slot, SHM_RING_FILE, false, &e))
        return;
    aof_rewrite_abort(a);
    a->closing = true;
}

bool
aof_finish(struct aof *a)
{
    if (!a->published && a->phase != AOF_OFF && a->phase != AOF_PREPARING) /* nobody waits for a first base of the default log */
        aof_default_pause(a);
    if (a->pausing)
        return true;
    bool wanted = config_requires_log(&a->p->engine.control->config.live) ||
        shm_ring_used_for(a->p->engine.region, SHM_RING_FILE);
    /* After a failed load the old files stay as they are: the next start needs them. */
    bool has_data = !loading_is_partial(&a->p->engine.control->loading);
    if (a->phase == AOF_OFF && !a->finished && wanted && has_data) {
        begin(a); /* the server ends before its file has begun */
        return false;
    }
    if (a->phase == AOF_OFF)
        return true;
    /* Without its first base the file has nothing, and a start with appendonly yes would begin empty. But damaged data never become one. */
    if (!a->published)
        return aof_awaits_repair(a) && !a->task.runs && !a->base_runs && a->flying == 0 && !a->syncing;
    if (a->phase != AOF_CLOSING && !a->closing) {
        aof_rewrite_abort(a);
        a->closing = true;
    }
    return false;
}

/* ---- the turn -------------------------------------------------------------------------------------------------------------------- */

static void
follow_parameter(struct aof *a)
{
    bool wanted = config_wants_log(&a->p->engine.control->config.live), logging = shm_ring_used_for(a->p->engine.region, SHM_RING_FILE);
    const uint32_t state = atomic_load(&a->p->engine.region->header->state);
    _Atomic uint32_t *refuses = &a->p->shared->refuse_writes;
    if ((atomic_load(refuses) & PERSIST_REFUSE_NO_LOG) && (!wanted || atomic_load(&a->p->shared->aof_state) == PERSIST_AOF_ON))
        atomic_fetch_and(refuses, ~(uint32_t)PERSIST_REFUSE_NO_LOG);
    /* a load of the log waits for it behind the closed gate */
    const bool resumes = state == SHM_REGION_GATED && wanted && logging && atomic_load(&a->p->shared->aof_state) == PERSIST_AOF_ON;
    if (a->p->draining || a->closing || (state != SHM_REGION_READY && !resumes))
        return; /* at a load: how the file begins is known behind it */
    if (wanted && a->phase == AOF_OFF && aof_default_may_begin(a))
        begin(a);
    else if (!wanted && (logging || a->phase != AOF_OFF) && !a->task.runs)
        switch_off(a);
}

/* The log has the data that a failed full sync has deleted. No base of the empty server may replace it, and a promoted server must not
 * append to it. aof_work_open moves it aside. */
static void
spare_former_data(struct aof *a)
{
    const struct control_sh *c = a->p->engine.control;
    if (!(atomic_load(&c->persist.other_log) & EMPTIED_LOG))
        return;
    a->base_may_begin = false;
    if (a->base_runs && !a->base_cut)
        aof_rewrite_abort(a);
    if (!emptied_by_full_sync(c) && a->phase == AOF_RUNNING && !a->pausing && !a->task.runs && aof_is_at_rest(a))
        need_base(a);
}

/* The phases' own steps; true: again in a millisecond. */
static bool
step(struct aof *a)
{
    bool soon = false;
    if (a->pausing) {
        close_file(a);
        return false;
    }
    if (a->phase == AOF_RUNNING && aof_wants_groups(a))
        soon = aof_take_groups(a);
    if (a->phase == AOF_WRITE_FAILED || a->phase == AOF_SYNC_FAILED)
        try_again(a);
    if (a->phase == AOF_RENEWING && a->flying == 0 && !a->task.runs)
        aof_begin_task(a, AOF_RENEWING, work_renewed, then_renewed);
    if (a->phase == AOF_RUNNING)
        aof_look_at_syncs(a);
    if (a->closing)
        close_file(a);
    return soon;
}

bool
aof_turn(struct aof *a)
{
    struct shm_slot_sh *own = &a->p->engine.region->slots[a->p->engine.slot];
    file_thread_collect(a->writer);
    file_thread_collect(a->syncer);
    aof_default_turn(a);
    look_at_task(a);
    follow_parameter(a);
    spare_former_data(a);
    aof_rewrite_turn(a);
    aof_retention_task_turn(a);
    aof_unloaded_turn(a);
    log_merge_trim(&a->merge, reserve_is_tight(a->p->engine.control));
    if (a->phase == AOF_OFF && (!a->closing || a->p->draining)) /* at the server's end aof_finish tries again what could not begin */
        return false;
    aof_release_groups(a);
    bool soon = step(a);
    if (soon || a->phase != AOF_RUNNING || a->flying > 0)
        return soon;
    atomic_store_explicit(&own->sleeping, 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_seq_cst); /* pairs with that of who has published a record: persist_wake */
    if (!aof_wants_groups(a))
        return false;
    atomic_store(&own->sleeping, 0);
    return step(a);
}

bool
aof_holds_replies(const struct aof *a)
{
    return a->phase != AOF_OFF && aof_policy(a) == AOF_FSYNC_ALWAYS;
}

void
aof_awake(struct aof *a)
{
    atomic_store_explicit(&a->p->engine.region->slots[a->p->engine.slot].sleeping, 0, memory_order_relaxed);
}

static void
on_finished_jobs(struct ev_loop *loop, ev_io *io, int events)
{
    (void)loop; /* the turn before the next wait takes them */
    (void)io;
    (void)events;
}

static void
watch_thread(struct aof *a, struct file_thread *t, ev_io *io)
{
    ev_io_init(io, on_finished_jobs, file_thread_event(t), EV_READ);
    ev_io_start(a->p->loop, io);
}

struct aof *
aof_open(struct persister *p)
{
    struct aof *a = calloc(1, sizeof *a);
    if (!a)
        return NULL;
    a->p = p;
    a->dir.fd = a->tail.fd = a->fresh.fd = -1;
    a->merge.stamps = true;
    a->durable = atomic_load(&p->shared->durable);
    a->held_up_ns = atomic_load(&p->shared->unsynced_since_ns); /* a predecessor's records have not become younger */
    a->writer = file_thread_start("aof-write");
    a->syncer = file_thread_start("aof-sync");
    if (!a->writer || !a->syncer)
        return NULL; /* the process ends of it */
    aof_rewrite_open(a);
    watch_thread(a, a->writer, &p->aof_written);
    watch_thread(a, a->syncer, &p->aof_synced);
    return a;
}

void
aof_close(struct aof *a)
{
    file_thread_stop(a->writer);
    file_thread_stop(a->syncer);
    log_merge_close(&a->merge);
    free(a);
}
