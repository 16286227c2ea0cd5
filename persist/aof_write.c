/* aof_write.c - groups on their way from the rings to the disk (see aof.h).
 *
 * Groups stand in one list, oldest first, until they are on the disk: FLYING (given to the writer thread), WRITTEN (the place in the
 * region says so), RELEASED (the rings have their room back). Always: one flies at a time, written and synced in one job, while the
 * next gathers. Otherwise several fly, and once a second the syncer thread syncs, while writing goes on.
 *
 * The rings are looked at when one is a quarter full, or at least ten times a second: so single commands wake nobody. A long record
 * takes spans and hardly any of its ring, so a look lasts until the rings are empty, and comes at once if a process lacks spans.
 */
#include "persist/aof_parts.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "persist/feed.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/memory/reserve.h"
#include "runtime/memory/room.h"
#include "runtime/server/received.h"
#include "runtime/server/process.h"
#include "shm/shm_crash.h"
#include "shm/shm_proc.h"

#define GROUP_BYTES (256u << 10)
#define FLYING_MAX 16u
#define LOOK_NS 90000000LL           /* a little less than the loop's own interval */
#define SYNC_NS 900000000LL          /* from the begin of one sync to the next: with a look at the rings a second */
#define CHECK_NS 1000000000LL        /* from one look whether all files are there to the next */
#define LATE_NS 2000000000LL         /* writers are parked then (they look themselves) */
#define HELD_MAX (64u << 20)         /* bytes kept until they are synced, */
#define HELD_SHARE 4                 /* and at most a quarter of the memory beside the region, */
#define HELD_SPARE 8                 /* and this part of what is spare now; their buffers take up to twice as much */

static void on_written(struct file_job *job);

static void
store(_Atomic uint64_t *word, uint64_t v)
{
    atomic_store_explicit(word, v, memory_order_relaxed);
}

/* ---- the list -------------------------------------------------------------------------------------------------------------- */

static void
append(struct aof *a, struct log_group *g)
{
    if (a->last)
        a->last->next = g;
    else
        a->first = g;
    a->last = g;
    a->held_bytes += buf_pending(&g->bytes);
}

static void
drop_first(struct aof *a)
{
    struct log_group *g = a->first;
    a->first = g->next;
    if (!a->first)
        a->last = NULL;
    a->held_bytes -= buf_pending(&g->bytes);
    log_merge_done(&a->merge, g);
}

/* What nobody needs any more: synced and released; or too much to keep, or never to be synced. */
static void
trim(struct aof *a)
{
    bool never = aof_policy(a) == AOF_FSYNC_NO;
    uint64_t share = a->p->engine.control->private_limit / HELD_SHARE; /* beyond a container's limit the kernel kills */
    uint64_t most = MIN(MIN(share, HELD_MAX), reserve_share(a->p->engine.control, a->held_bytes, HELD_SPARE));
    while (a->first && a->first->state == AOF_GROUP_RELEASED) {
        struct log_group *g = a->first;
        bool synced = g->last <= a->durable;
        if (!synced && !never && a->held_bytes <= most)
            break;
        if (!synced) {
            a->let_go = g->last;
            if (a->let_go_since_ns == 0)
                a->let_go_since_ns = g->since_ns;
        }
        drop_first(a);
    }
}

/* Records that no group has yet, because the file that they belong to is not ready: they are not on the disk either. */
static void
look_at_held_up(struct aof *a)
{
    const struct persist_sh *s = a->p->shared;
    bool by_task = (a->phase == AOF_PREPARING || a->phase == AOF_SWITCHING) && atomic_load(&s->aof_state) == PERSIST_AOF_ON;
    uint64_t next = a->merge.reader.expected;
    if (a->phase == AOF_PREPARING)
        next = a->durable + 1 > s->start_ticket ? a->durable + 1 : s->start_ticket;
    if (atomic_load(&a->p->engine.region->header->ticket) <= next || (!by_task && a->phase != AOF_RUNNING))
        a->held_up_ns = 0;
    else if (by_task && a->held_up_ns == 0)
        a->held_up_ns = clock_ns();
}

/* Tells since when records wait for the disk. */
static void
tell_unsynced(struct aof *a)
{
    int64_t since = a->let_go > a->durable ? a->let_go_since_ns : a->first && a->first->last > a->durable ? a->first->since_ns : 0;
    struct persist_sh *s = a->p->shared;
    look_at_held_up(a);
    if (a->held_up_ns != 0 && (since == 0 || a->held_up_ns < since))
        since = a->held_up_ns;
    const bool put_off = aof_sync_is_put_off(a);
    if (put_off)
        a->put_off_ns = clock_ns();
    if (aof_policy(a) != AOF_FSYNC_EVERYSEC || put_off)
        since = 0;
    else if (since != 0) /* the disk is not late for a sync that nobody has asked of it */
        since = MAX(since, a->put_off_ns);
    atomic_store_explicit(&s->unsynced_since_ns, since, memory_order_relaxed);
    bool late = since != 0 && clock_ns() - since > LATE_NS;
    if (late && !a->late && !aof_is_default(a)) {
        atomic_fetch_add(&s->aof_delayed_fsync, 1);
        log_notice("the disk is slow: fsync of the append-only file is more than 2 s overdue, so write commands are waiting");
    }
    a->late = late;
    store(&s->aof_buffered, a->held_bytes);
}

void
aof_release_groups(struct aof *a)
{
    if (a->pausing)
        return;
    bool named = a->phase != AOF_RENEWING; /* what no manifest names yet would be lost with this process */
    for (struct log_group *g = a->first; g && named; g = g->next) {
        if (g->state == AOF_GROUP_RELEASED)
            continue;
        if (g->state != AOF_GROUP_WRITTEN || g->last >= feed_needs(a->p->feed) || !shm_ring_release(&a->merge.reader, g->cursor, g->spilled))
            break;
        g->state = AOF_GROUP_RELEASED;
    }
    trim(a);
    tell_unsynced(a);
}

void
aof_wake_workers(struct aof *a, bool frees_replies)
{
    const struct replica_sh *r = replica_shared(a->p->engine.control);
    unsigned replicator = heritage_first(a->p->heritage, SHM_PROC_REPLICATOR);
    if (atomic_load(&a->p->shared->wanted[replicator]) != 0) /* it acknowledges what the disk has (replicator/upstream_stream.c) */
        process_want(a->p->heritage, replicator, SHM_PROC_WANTED_DURABLE);
    for (unsigned i = 0; i < heritage_workers(a->p->heritage); i++) {
        const bool holds_replies = atomic_load(&a->p->shared->wanted[i]) != 0;
        if ((frees_replies && holds_replies) || (atomic_load(&r->awaited[i]) & REPLICA_DISKS_WAIT))
            process_want(a->p->heritage, i, SHM_PROC_WANTED_DURABLE);
    }
}

/* Lets replies go that wait for tickets up to this one. What no manifest names is lost with the machine. */
static void
tell_durable(struct aof *a, uint64_t ticket)
{
    struct persist_sh *s = a->p->shared;
    if (!a->published || ticket <= atomic_load(&s->durable))
        return;
    SHM_POINT();
    atomic_store(&s->durable, ticket); /* seq_cst; pairs with the look of who has stored `wanted` */
    SHM_POINT();
    aof_wake_workers(a, true);
}

/* For WAITAOF, here and at a leader. */
static void
tell_synced(struct aof *a)
{
    struct persist_sh *s = a->p->shared;
    if (!a->published || a->durable + 1 == atomic_load(&s->synced))
        return;
    atomic_store(&s->synced, a->durable + 1); /* seq_cst; pairs with the look of who has stored `awaited` */
    aof_wake_workers(a, false);
}

void
aof_set_durable(struct aof *a, uint64_t ticket, uint64_t end)
{
    if (ticket > a->durable)
        a->durable = ticket;
    a->durable_end = end;
    if (a->let_go <= a->durable)
        a->let_go_since_ns = 0;
    tell_durable(a, a->durable);
    tell_synced(a);
}

/* ---- writing ------------------------------------------------------------------------------------------------------------------ */

/* On the thread: behind a write that failed nothing is written. */
static int
write_group(struct file_job *job)
{
    struct log_group *g = (struct log_group *)job;
    struct aof *a = g->owner;
    if (atomic_load(&a->broken))
        return ECANCELED;
    if (g->flushes > 0)
        aof_retention_note_flush(&a->dir, g->increment);
    int error = file_write_work(job);
    if (error || !g->write.sync || aof_dir_is_intact(&a->dir, g->write.fd, g->increment, 0, NULL))
        return error;
    g->write.unsynced = true;
    return ENODATA;
}

/* ... and nobody writes before the main thread has heard of it. */
static int
write_group_or_break(struct file_job *job)
{
    struct aof *a = ((struct log_group *)job)->owner;
    int error = write_group(job);
    if (error)
        atomic_store(&a->broken, true);
    return error;
}

static void
fly(struct aof *a, struct log_group *g, const struct aof_tail *tail)
{
    bool sync = aof_policy(a) == AOF_FSYNC_ALWAYS && !aof_sync_is_put_off(a);
    file_write_prepare(&g->write, tail->fd, buf_head(&g->bytes), buf_pending(&g->bytes), (off_t)a->end, sync || a->phase == AOF_RENEWING);
    g->write.job.work = write_group_or_break;
    g->write.job.done = on_written;
    g->owner = a;
    g->increment = tail->sequence;
    g->state = AOF_GROUP_FLYING;
    a->end += buf_pending(&g->bytes);
    a->flying++;
    file_thread_add(a->writer, &g->write.job);
}

static void
note_failure(struct aof *a, struct log_group *g)
{
    g->state = AOF_GROUP_FAILED;
    if (g->write.job.error == ECANCELED || a->unsynced_write) /* a failed sync counts before a failed write */
        return;
    a->failed = g->write.job.error;
    a->unsynced_write = g->write.unsynced;
}

void
aof_give_up_fresh(struct aof *a)
{
    aof_dir_drop(&a->dir, &a->fresh);
    for (struct log_group *g = a->first; g; g = g->next)
        if (g->state == AOF_GROUP_WRITTEN)
            g->state = AOF_GROUP_FAILED;
}

/* The last of the flying ones is back, and one has failed. */
static void
deal_with_failure(struct aof *a)
{
    int error = a->failed;
    const struct aof_tail *tail = a->phase == AOF_RENEWING ? &a->fresh : &a->tail;
    char name[AOF_NAME_MAX + 1] = "", why[AOF_NAME_MAX + 128]; /* dir.why may be a task's */
    aof_name_increment(name, a->p->append_name, tail->sequence);
    snprintf(why, sizeof why, "cannot %s %s: %s", a->unsynced_write ? "sync" : "write", name, strerror(error));
    const bool spoiled = a->unsynced_write || a->phase == AOF_RENEWING || a->phase == AOF_SYNC_FAILED;
    a->failed = 0;
    a->unsynced_write = false;
    if (a->phase == AOF_RENEWING)
        aof_give_up_fresh(a);
    if (spoiled)
        aof_give_up_tail(a, error, why);
    else
        aof_fail(a, AOF_WRITE_FAILED, error, why);
}

void
aof_sync_failed(struct aof *a, int error)
{
    atomic_store(&a->broken, true);
    a->failed = error;
    a->unsynced_write = true;
    if (a->flying == 0) /* else when they are back */
        deal_with_failure(a);
}

/* One more group is whole in the file that is appended to. */
static void
note_success(struct aof *a, struct log_group *g)
{
    struct aof_tail *tail = a->phase == AOF_RENEWING ? &a->fresh : &a->tail;
    xassert_debug((uint64_t)g->write.at == tail->offset && g->first > tail->last); /* the file has no hole, and no record twice */
    g->state = AOF_GROUP_WRITTEN;
    tail->offset = (uint64_t)g->write.at + g->write.n;
    tail->last = g->last;
    if (g->write.n > 0)
        tail->filed = g->last;
    if (tail == &a->fresh)
        return;
    if (a->published)
        aof_publish_place(a);
    store(&a->p->shared->aof_records, atomic_load(&a->p->shared->aof_records) + g->records);
    store(&a->p->shared->aof_current_size, a->others + tail->offset);
    if (a->published)
        aof_recovered(a);
    if (g->write.sync)
        aof_set_durable(a, g->last, tail->offset);
}

static void
on_written(struct file_job *job)
{
    struct log_group *g = (struct log_group *)job;
    struct aof *a = g->owner;
    a->flying--;
    if (job->error)
        note_failure(a, g);
    else
        note_success(a, g);
    if (a->flying == 0 && a->failed)
        deal_with_failure(a);
    aof_release_groups(a);
}

void
aof_write_again(struct aof *a, struct aof_tail *tail)
{
    a->end = tail->offset;
    for (struct log_group *g = a->first; g; g = g->next) {
        if (tail == &a->tail && g->state != AOF_GROUP_FAILED)
            continue;
        fly(a, g, tail); /* to release it again does nothing */
    }
}

/* ---- taking from the rings -------------------------------------------------------------------------------------------------------- */

static bool
rings_have(const struct aof *a)
{
    const struct log_merge *m = &a->merge;
    return m->reader.expected < m->until && atomic_load(&a->p->engine.region->header->ticket) > m->reader.expected;
}

/* Groups of large values are large, so their bytes count too. The rest waits in the region. */
static bool
may_fly(const struct aof *a, unsigned most)
{
    const struct control_sh *c = a->p->engine.control;
    return a->flying == 0 ||
        (a->flying < most && a->held_bytes < reserve_share(c, a->held_bytes, HELD_SPARE) + reserve_buffer_bytes(c) / 2);
}

bool
aof_wants_groups(const struct aof *a)
{
    if (a->phase != AOF_RUNNING || a->failed || a->pausing)
        return false;
    if (aof_policy(a) == AOF_FSYNC_ALWAYS)
        return a->flying == 0 && !a->syncing && rings_have(a); /* of two syncs at a time only one would learn of a failure */
    if (!may_fly(a, FLYING_MAX))
        return false;
    bool due = a->closing || a->merge.until != UINT64_MAX || clock_ns() - a->looked_ns >= LOOK_NS ||
        room_wanted(a->p->engine.control) > 0 || atomic_load(&a->p->shared->default_log.hurry);
    return due ? rings_have(a) : log_merge_waiting(&a->merge) >= SHM_RING_WAKE;
}

static void
give_group(struct aof *a, struct log_group *g)
{
    if (g->records > 0 && buf_pending(&g->bytes) == AOF_GROUP_LINE)
        buf_consume(&g->bytes, AOF_GROUP_LINE); /* all for followers: it goes its way, and adds nothing to the file */
    else
        log_merge_seal(g, &a->tail.head, a->durable);
    append(a, g);
    fly(a, g, &a->tail);
}

/* After a power cut, a group's election compares the members' files by their last positions. */
static void
add_position(struct aof *a, struct log_group *g)
{
    char text[VOTES_POSITION_TEXT];
    const size_t end = g->bytes.len;
    if (buf_pending(&g->bytes) == AOF_GROUP_LINE)
        return;
    const struct token_position position = feed_position(a->p->feed, a->merge.reader.expected);
    if (position.token == 0)
        return;
    votes_write_position(&position, text);
    buf_printf(&g->bytes, "*2\r\n$4\r\nPING\r\n$%zu\r\n" AOF_POSITION "%s\r\n", strlen(AOF_POSITION) + strlen(text), text);
    if (buf_failed(&g->bytes))
        buf_truncate(&g->bytes, end);
}

bool
aof_take_groups(struct aof *a)
{
    unsigned most = aof_policy(a) == AOF_FSYNC_ALWAYS ? 1 : FLYING_MAX;
    enum shm_ring_result got = SHM_RING_RECORD;
    a->looked_ns = clock_ns();
    atomic_store(&a->p->shared->default_log.hurry, 0);
    while (got == SHM_RING_RECORD && may_fly(a, most)) {
        struct log_group *g = log_merge_group(&a->merge);
        if (!g)
            return true; /* private memory is short: the rings keep it */
        got = log_merge_take(&a->merge, g, GROUP_BYTES);
        if (aof_default_is_cut_off(a)) {
            log_merge_done(&a->merge, g);
            return true;
        }
        if (g->records == 0) {
            log_merge_done(&a->merge, g);
            return got != SHM_RING_EMPTY;
        }
        if (a->held_up_ns != 0)
            g->since_ns = a->held_up_ns;
        a->held_up_ns = 0;
        aof_retention_task_log_flushes(a, g);
        add_position(a, g);
        give_group(a, g);
    }
    if (got == SHM_RING_RECORD) /* more may wait: this look goes on when a group is back */
        a->looked_ns -= LOOK_NS;
    return got == SHM_RING_WAIT;
}

/* ---- syncing ---------------------------------------------------------------------------------------------------------------------- */

static struct aof *
owner_of_sync(struct file_job *job)
{
    return (struct aof *)((char *)job - offsetof(struct aof, sync_job));
}

/* On the writer thread, which owns the directory. A sync of that thread may have got the report of a failure instead of ours. */
static int
check_work(struct file_job *job)
{
    struct aof *a = owner_of_sync(job);
    const struct aof_tail *t = &a->sync_tail;
    if (atomic_load(&a->broken))
        return ECANCELED;
    if (!aof_dir_is_intact(&a->dir, t->fd, t->sequence, t->offset, &t->head))
        return ENODATA;
    return aof_default_lacks_room(a, t->fd) ? ENOSPC : 0;
}

static void
on_checked(struct file_job *job)
{
    struct aof *a = owner_of_sync(job);
    a->syncing = false;
    if ((job->error == 0 || job->error == ENOSPC) && a->sync_counts) {
        aof_set_durable(a, a->sync_tail.last, a->sync_tail.offset);
        aof_release_groups(a);
    } else if (job->error == ENODATA) {
        aof_sync_failed(a, ENODATA);
    }
    if (job->error == ENOSPC)
        aof_default_fail(a, ENOSPC, "");
}

static void
begin_check(struct aof *a, bool after_sync)
{
    a->sync_job = (struct file_job){.work = check_work, .done = on_checked};
    if (!after_sync)
        a->sync_tail = a->tail;
    a->sync_counts = after_sync;
    a->syncing = true;
    a->checked_ns = clock_ns();
    aof_default_plan_room(a, 1);
    file_thread_add(a->writer, &a->sync_job);
}

static int
sync_work(struct file_job *job)
{
    struct aof *a = owner_of_sync(job);
    return aof_default_sync(a, a->sync_tail.fd);
}

static void
on_synced(struct file_job *job)
{
    struct aof *a = owner_of_sync(job);
    a->syncing = false;
    if (job->error)
        aof_sync_failed(a, job->error);
    else
        begin_check(a, true);
}

static void
begin_sync(struct aof *a, int64_t now)
{
    a->sync_job = (struct file_job){.work = sync_work, .done = on_synced};
    a->sync_tail = a->tail;
    a->syncing = true;
    a->synced_ns = now;
    file_thread_add(a->syncer, &a->sync_job);
}

/* Says in the file what is durable, so that its end cannot be taken for a torn one. */
static void
write_mark(struct aof *a)
{
    struct log_group *g = log_merge_group(&a->merge);
    if (!g)
        return;
    a->marked = a->durable;
    give_group(a, g);
    a->marked_end = a->end;
}

void
aof_look_at_syncs(struct aof *a)
{
    enum aof_fsync policy = aof_policy(a);
    int64_t now = clock_ns();
    bool put_off = aof_sync_is_put_off(a);
    if (policy == AOF_FSYNC_NO || (policy == AOF_FSYNC_ALWAYS && put_off))
        tell_durable(a, a->tail.last); /* as in Redis, nobody waits for the disk then, nor who has waited since before */
    if (a->syncing || a->failed)
        return;
    bool syncs = (policy != AOF_FSYNC_NO || received_is_unsaved(a->p->engine.control)) && !put_off;
    bool unsynced = a->tail.last > a->durable, due = now - a->synced_ns >= SYNC_NS;
    if (syncs && unsynced && (policy == AOF_FSYNC_ALWAYS ? a->flying == 0 : due))
        begin_sync(a, now);
    else if (!a->task.runs && now - a->checked_ns >= CHECK_NS)
        begin_check(a, false);
    else if (syncs && due && policy == AOF_FSYNC_EVERYSEC && !a->first && !unsynced && a->marked != a->durable && a->marked_end != a->end)
        write_mark(a);
}
