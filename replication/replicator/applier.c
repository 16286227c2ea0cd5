/* applier.c - see applier.h. */
#include "replication/replicator/applier.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/ticks.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "replication/replica/votes.h"
#include "runtime/call/cmd.h"
#include "runtime/clients/waiting_copy.h"
#include "runtime/config/config.h"
#include "runtime/exec/events.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/exec/load_foreign.h"
#include "runtime/exec/multi.h"
#include "runtime/long/long_queue.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/cold_share.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/room_command.h"
#include "runtime/observe/monitor.h"
#include "runtime/server/restoring.h"
#include "runtime/server/stats.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_headroom.h"

#define REPLIES_KEPT 65536u
/* The longest wait for a busy lock. A long read releases its locks only to a process that waits for
 * one. */
#define PATIENCE_US 1000u
#define MEMBER_WAIT_MS (VOTES_LEASE_NS / 4 / 1000000)

void
applier_open(struct applier *a, struct replicator *r)
{
    *a = (struct applier){.r = r, .session = {.fd = -1, .resp = 2}};
    buf_init(&a->replies);
}

void
applier_close(struct applier *a)
{
    multi_end(&a->r->engine, &a->session);
    buf_destroy(&a->replies);
}

void
applier_yield(struct applier *a)
{
    long_queue_leave(&a->r->engine, &a->session);
    a->cooler_wait_ms = 0;
}

void
applier_begin(struct applier *a)
{
    multi_end(&a->r->engine, &a->session);
    room_command_end(&a->r->engine, &a->session);
    a->session.awaits = 0; /* else the next command would take itself for one that runs again */
    a->session.db = (unsigned)a->r->sh->upstream.applied_db;
}

void
applier_prefetch(struct applier *a, const struct resp_request *q, int n)
{
    struct engine *e = &a->r->engine;
    shm_epoch_enter(e->region, e->slot); /* it reads without locks */
    exec_ahead_forget(e);
    exec_ahead_add(e, &a->session, q, n);
    exec_ahead_prefetch(e);
    shm_epoch_leave(e->region, e->slot);
    events_refresh(e); /* replicas send keyspace notifications too */
    /* eviction after a promotion counts these writes as accesses */
    evict_refresh(e, (uint32_t)ev_now(a->r->loop));
}

__attribute__((format(printf, 3, 4))) static enum applied
refuse(struct applier *a, const struct resp_request *q, const char *format, ...)
{
    __builtin_va_list ap;
    size_t name = q->argv[0].len < 32 ? q->argv[0].len : 32;
    int n = snprintf(a->why, sizeof a->why, "'%.*s' ", (int)name, q->argv[0].data);
    __builtin_va_start(ap, format);
    vsnprintf(a->why + n, sizeof a->why - (size_t)n, format, ap);
    __builtin_va_end(ap);
    return APPLIED_NOT;
}

static enum applied
lack_memory(struct applier *a, const struct resp_request *q)
{
    refuse(a, q, "ran out of process memory");
    return APPLIED_NO_MEMORY;
}

/* Redis ignores a replicated command that fails, so keys may land in the wrong database. Here an
 * error prevents the commit. */
static bool
has_no_error(void *arg)
{
    struct applier *a = arg;
    const struct multi *m = a->session.multi;
    bool failed = replay_failed(a->calls.row, &a->replies, a->error);
    for (int i = 0; m && i < m->count && !failed; i++) /* the replies that EXEC is collecting */
        failed = replay_failed(m->command[i].row, &m->command[i].reply, a->error);
    return !failed;
}

/* ---- command statistics ---------------------------------------------------------------------- */

static void
end_calls(struct applier *a, uint64_t now)
{
    struct engine *e = &a->r->engine;
    uint64_t ns = ticks_to_ns(e->control->ns_per_tick, now - a->calls.since);
    stats_refresh(e);
    e->exec.histogram = config_yes(e, PARAM_LATENCY_TRACKING);
    if (a->calls.count > 0)
        stats_calls(e, stats_id(a->calls.row), a->calls.count, ns, e->exec.histogram);
    a->calls = (struct applied_calls){.since = now};
}

static void
begin_call(struct applier *a, const struct command_row *row)
{
    if (a->calls.row == row)
        return;
    end_calls(a, ticks_now(a->r->engine.control->ns_per_tick));
    a->calls.row = row;
}

void
applier_flush_stats(struct applier *a)
{
    if (a->calls.row)
        end_calls(a, ticks_now(a->r->engine.control->ns_per_tick));
}

/* MONITOR clients also see replicated commands. */
static void
feed_monitors(struct applier *a, const struct cmd *c)
{
    struct engine *e = &a->r->engine;
    if (atomic_load_explicit(&monitor_shared(e->control)->watching, memory_order_relaxed) != 0)
        monitor_show(e, c);
}

/* ---- running --------------------------------------------------------------------------------- */

/* The wait of room_command_ask comes too late for a replica, whose commands fail only when the
 * cooler has no memory left to work with. So the stream waits when half of the headroom is gone. An
 * earlier wait would stop each replica that is merely as full as its primary.
 *
 * A group's primary loses its lease if its replicas fall a second behind. So a member waits
 * briefly, and then runs all that has come. That still slows the writers, who wait for its
 * acknowledgement.
 */
static bool
awaits_cooler(struct applier *a)
{
    const struct engine *e = &a->r->engine;
    const bool is_new = a->cooler_wait_ms == 0;
    if (cold_is_asked(e->control) && !shm_headroom_admits(e->region, SHM_RANK_BORROWER)) {
        a->cooler_wait_ms = is_new ? clock_ms() : a->cooler_wait_ms;
        const int64_t waited_ms = clock_ms() - a->cooler_wait_ms;
        if (votes_on(e) && waited_ms > MEMBER_WAIT_MS) /* until applier_yield */
            return false;
        if (cold_holds_write(e, COLD_LIMIT_REGION, waited_ms, is_new))
            return true;
    }
    a->cooler_wait_ms = 0;
    return false;
}

/* A restore deletes the keys after its mark in the stream. Workers must have seen the mark before
 * that, and blocked clients must not be served with a part of the new data. */
static bool
awaits_readers(struct applier *a)
{
    struct engine *e = &a->r->engine;
    const bool marked = restoring_is_marked(e->control);
    if (marked == a->marked)
        return false;
    if (marked && a->mark_epoch == 0)
        a->mark_epoch = shm_epoch_raise(e->region);
    if (marked && !shm_epoch_passed(e->region, a->mark_epoch, e->slot))
        return true;
    if (marked)
        waiting_copy_unblock_all(e);
    a->marked = marked;
    a->mark_epoch = 0;
    events_refresh(e);
    return false;
}

/* The command's commit stores the new offset. If the command changes nothing, this function stores
 * it. */
static enum applied
apply_command(struct applier *a, struct cmd *c, const struct resp_request *q, uint64_t end)
{
    struct engine *e = &a->r->engine;
    struct upstream_sh *l = &a->r->sh->upstream;
    struct commit_note note = {.words = &l->applied, .value = {end}, .may = has_no_error, .arg = a};
    a->waits_for_lock = false;
    if (awaits_cooler(a) || awaits_readers(a))
        return APPLIED_LATER;
    a->error[0] = '\0';
    begin_call(a, c->row);
    e->exec.note = &note;
    e->exec.patience_us = PATIENCE_US; /* a wait that timed out has set it to 0 */
    enum exec_result result = exec_replay(c);
    e->exec.note = NULL;
    a->waits_for_lock = result == EXEC_AGAIN && c->tx->want == SHM_WANT_LOCK;
    if (result == EXEC_AGAIN)
        return APPLIED_LATER;
    if (result == EXEC_CLOSE || buf_failed(&a->replies))
        return lack_memory(a, q);
    if (!note.stored && (a->error[0] || !has_no_error(a))) {
        refuse(a, q, "failed with an error: %s", a->error);
        return strncmp(a->error, "OOM ", 4) == 0 ? APPLIED_NO_MEMORY : APPLIED_NOT;
    }
    a->calls.count++;
    e->exec.commands++;
    feed_monitors(a, c);
    if (!note.stored && !a->session.multi) {
        l->applied_db = a->session.db; /* SELECT, PING: to run them again does no harm */
        l->applied = end;              /* not within MULTI, which must be repeated as a whole */
    }
    return APPLIED;
}

/* It never waits for the cooler, which may need this dictionary to gain anything. */
static enum applied
take_dictionary(struct applier *a, struct resp_arg dictionary, uint64_t end)
{
    if (a->session.multi)
        return APPLIED;
    cold_share_take(&a->r->engine, 0, dictionary);
    a->r->sh->upstream.applied = end;
    return APPLIED;
}

/* Queues a command between MULTI and EXEC. */
static enum applied
collect(struct applier *a, const struct cmd *c, const struct resp_request *q)
{
    if (!multi_add(a->session.multi, c->row, q->argc, q->argv))
        return lack_memory(a, q);
    feed_monitors(a, c);
    return APPLIED;
}

/* ---- writes to data that the full sync has left out ------------------------------------------ */

static bool
is_listed(const struct applier *a, const struct load_foreign *f)
{
    char modules[PARAM_TEXT_MAX];
    config_read_text(&a->r->engine, PARAM_RDB_SKIP_MODULES, modules);
    return load_foreign_is_named(f, modules);
}

/* For a write that no full sync would bring either. */
static bool
is_skipped(const struct applier *a, const struct load_foreign *f)
{
    return config_yes(&a->r->engine, PARAM_RDB_SKIP_UNKNOWN) || is_listed(a, f);
}

/* For any other write. A built-in module's command fails if its key or index was left out, but also
 * if kv-stash lacks an option of it. A full sync repairs the second, so the replica loses the write
 * only if the operator has named that module. */
static bool
is_named(const struct applier *a, const struct load_foreign *f)
{
    return strcmp(f->module, "unknown") != 0 && is_listed(a, f);
}

/* The log names each command once, so that a frequent one hides no other. */
static bool
is_first_skip(struct applier *a, const struct resp_arg *name)
{
    const uint64_t hash = crc64(0, name->data, name->len);
    for (unsigned i = 0; i < a->skipped_names; i++)
        if (a->skipped_name[i] == hash)
            return false;
    if (a->skipped_names == APPLIER_SKIPPED_NAMES)
        return false;
    a->skipped_name[a->skipped_names++] = hash;
    return true;
}

static enum applied
skip(struct applier *a, const struct resp_request *q, const struct load_foreign *f, uint64_t end)
{
    a->skipped++;
    if (is_first_skip(a, &q->argv[0]) || (a->skipped & (a->skipped - 1)) == 0)
        log_warning("left out the primary's '%.*s', because the data of %s are skipped; writes "
                    "left out so far: %lu",
            (int)(q->argv[0].len < 32 ? q->argv[0].len : 32), q->argv[0].data, f->module,
            (unsigned long)a->skipped);
    if (!a->session.multi)
        a->r->sh->upstream.applied = end;
    return APPLIED;
}

/* A failure inside a transaction has undone the other commands, and is not skipped. */
static enum applied
skip_failed(struct applier *a, const struct cmd *c, const struct resp_request *q, uint64_t end)
{
    struct load_foreign f;
    if (replay_is_from_kvstash(c) || !load_foreign_command(q, a->error, &f) ||
        strcmp(f.module, "unknown") == 0)
        return APPLIED_NOT;
    if (!f.why[0])
        return is_named(a, &f) ? skip(a, q, &f, end) : APPLIED_NOT;
    if (!is_skipped(a, &f))
        return APPLIED_NOT;
    /* It is a RESTORE, which may have replaced a usual key. */
    struct resp_arg words[] = {{.data = "DEL", .len = 3}, q->argv[1]};
    const enum applied got = applier_run(a, &(struct resp_request){.argc = 2, .argv = words}, end);
    return got == APPLIED ? skip(a, q, &f, end) : got;
}

static bool
has_had_arrays(const struct applier *a)
{
    const uint32_t *version = &a->r->engine.region->header->core_version;
    return __atomic_load_n(version, __ATOMIC_RELAXED) >= SHM_CORE_ARRAYS;
}

static bool
writes_array(const struct cmd *c)
{
    return (c->row->acl & ACL_ARRAY) ||
        (c->argc > 3 && cmd_arg_len(c, 3) > 0 && cmd_arg(c, 3)[0] == RDB_FORM_ARRAY &&
            strncmp(c->row->name, "restore", 7) == 0);
}

/* Versions before 0.10.0 may have left out arrays of Redis, so a write would make only a part of
 * one. The region's first array then has to come with a full sync, or after one. */
static bool
may_lack_arrays(const struct applier *a, const struct cmd *c)
{
    return !a->has_full_sync && writes_array(c) && !has_had_arrays(a) &&
        !replay_is_from_kvstash(c) && is_skipped(a, &(struct load_foreign){.module = "array"});
}

enum applied
applier_run(struct applier *a, const struct resp_request *q, uint64_t end)
{
    struct resp_out out = {.buf = &a->replies, .version = 2};
    struct cmd c;
    struct resp_arg dictionary;
    struct load_foreign foreign;
    const char *why = NULL;
    buf_clear(&a->replies, REPLIES_KEPT);
    if (cold_share_is_ping(q, &dictionary))
        return take_dictionary(a, dictionary, end);
    switch (exec_replay_open(&c, &a->r->engine, &a->session, q->argc, q->argv, &out)) {
    case EXEC_REPLAY_UNKNOWN:
        if (load_foreign_lacks(q, &foreign) ? is_skipped(a, &foreign) : is_named(a, &foreign))
            return skip(a, q, &foreign, end);
        why = "is not a known command in this version";
        break;
    case EXEC_REPLAY_ARITY:
        why = "has a wrong number of arguments";
        break;
    case EXEC_REPLAY_NO_MEMORY:
        return lack_memory(a, q);
    case EXEC_REPLAY_READY:
        if (may_lack_arrays(a, &c))
            why = "writes to an array, which an older version may have skipped";
        break;
    }
    if (why)
        return refuse(a, q, "%s", why);
    if (multi_queues(&a->session, c.row))
        return collect(a, &c, q);
    const enum applied got = apply_command(a, &c, q, end);
    return got == APPLIED_NOT ? skip_failed(a, &c, q, end) : got;
}
