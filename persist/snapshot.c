/* snapshot.c - one snapshot at a time (see snapshot.h).
 *
 *   CUTS ---cut---> WALKS ---image complete, file given its end---> FINISHES ---file thread is done---> IDLE, done()
 *     `------------ abort, failure: the cut is given up, the file removed ------^
 *
 * While it walks, an idle watcher keeps the loop turning: each turn is some steps, between which the loop's other work is done. It
 * rests while the file thread is behind, or a lock was not to be had.
 *
 * Writers may share the core, so it is given up after each step, some 25 us, and others that fill it leave the walk a quarter (base/slice.h).
 * While clients are served the walk also naps between its turns, though nobody may want the core then: a machine that is full lets
 * everybody wait. Where processors are lent by the hour it is stopped for milliseconds when it has used up its share, the disk's work
 * included. Measured on such a machine: writers' p99.9 was 12 times as long during a snapshot without naps, 1.3 to 1.7 times with them,
 * and a snapshot of 3 M keys took 3.2 s instead of 0.8 (redis-server: 10.9).
 *
 * Process: persister, main thread. Locks, crash, fails: see snapshot.h.
 */
#include "persist/snapshot.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/file_mode.h"
#include "lib/base/log/log.h"
#include "lib/base/probes.h"
#include "lib/base/slice.h"
#include "replication/cluster/cluster.h"
#include "replication/replica/votes.h"
#include "runtime/long/long_queue.h"
#include "runtime/memory/evict.h"
#include "lib/format/rdb_out.h"
#include "persist/feed.h"
#include "persist/rdb_write.h"
#include "replication/replica/replica.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/cold_share.h"
#include "runtime/memory/reserve.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/moving.h"
#include "runtime/server/usage.h"
#include "runtime/value/type_cold.h"
#include "search/store/search_files.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_damage.h"
#include "shm/tx/shm_lock.h"
#include "shm/log/shm_ring.h"

#define TURN_NS 250000           /* of steps in one turn of the loop */
#define NAP_NS 200000            /* between two turns, while clients are served */
#define SERVED_NS 20000000       /* so long after a command they are */
#define PATIENCE_US 50           /* for a shard's lock, a step */
#define CUT_TRIES_NS 50000000    /* after so long the cut waits longer for locks that others hold */
#define CUT_PATIENCE_MAX_NS 50000000 /* but never longer than this, because others wait for those that it has by then */
#define CUT_REST 4               /* and rests so many times as long */
#define AGAIN_S 0.001            /* from a lock that was not to be had to the next try */
#define CHUNK_BYTES (256u << 10) /* given to the file thread at once */
#define TELL_NS 5000000000LL     /* from one line of progress to the next */
#define HANGS_NS 8000000000LL    /* without progress; less than a write waits (WAIT_REGION_LIMIT_MS), so that it still succeeds */
#define POLL_S 0.25              /* between two looks at the file's progress */
#define HANGS_DOUBLINGS 3u
#define CLEAN_BLOCKS 512u
#define SLOW_BUDGET 64u          /* bytes a step where tests want it slow */

enum step { IDLE, CUTS, WALKS, FINISHES };

struct snapshot {
    struct ev_loop *loop;
    struct engine *engine;
    struct feed *feed;
    struct persist_snapshot_sh *shared;
    struct file_thread *thread;
    ev_idle more;    /* started: steps are to be made */
    ev_timer again;  /* started: a little later */
    ev_timer poll;   /* runs while there is a file */
    ev_io finished;  /* jobs of the file thread */
    ev_io rested;    /* a nap is over: its descriptor is the timer's, finer than the loop's own */
    uint64_t served; /* commands of all workers, when they were looked at last */
    int64_t served_ns; /* when it had changed */
    unsigned given_up; /* snapshots since the last complete one, up to HANGS_DOUBLINGS */
    /* the one that runs */
    enum step step;
    struct snapshot_order order;
    char name[FILE_ASIDE_NAME_MAX];
    struct shm_cut cut;
    struct type_walk walk;
    struct rdb_write write;
    struct buf out;
    struct buf indexes; /* the definitions of search indexes at the cut, and the dictionary */
    struct file_aside *file;
    bool checksum, aborted, failed, lacked_room;
    uint64_t file_ticket;
    bool walked; /* all keys are written */
    char why[FILE_ASIDE_WHY_MAX];
    uint64_t crc, bytes;
    int64_t began_ns, told_ns, progress_ns;
    int64_t short_ns; /* since when it waits for memory; 0: it does not */
    int64_t waits_since_ns; /* for slow work (long_queue.h) */
    int64_t next_cut_ns;    /* no try before then, unless it gets its turn */
    struct slice_work work;
};

/* ---- watchers ----------------------------------------------------------------------------------------------------------- */

static void
go_on(struct snapshot *s)
{
    ev_timer_stop(s->loop, &s->again);
    ev_idle_start(s->loop, &s->more);
}

static void
rest(struct snapshot *s)
{
    ev_timer_stop(s->loop, &s->again);
    ev_idle_stop(s->loop, &s->more);
}

static void
rest_for(struct snapshot *s, double seconds)
{
    rest(s);
    ev_timer_set(&s->again, seconds, 0.);
    ev_timer_start(s->loop, &s->again);
}

/* Has a client's command run just now? */
static bool
is_serving(struct snapshot *s)
{
    const struct control_sh *c = s->engine->control;
    uint64_t served = 0;
    int64_t now = clock_ns();
    for (unsigned slot = 0; slot < c->workers; slot++)
        served += atomic_load_explicit(&c->slot[slot].commands, memory_order_relaxed);
    if (served != s->served)
        s->served_ns = now;
    s->served = served;
    return now - s->served_ns < SERVED_NS;
}

static void
nap(struct snapshot *s)
{
    const struct itimerspec t = {.it_value.tv_nsec = NAP_NS};
    if (timerfd_settime(s->rested.fd, 0, &t, NULL) == 0)
        rest(s);
}

/* Is the stream kept for a replica that waits for this snapshot? A backup needs none, and an older part is a lagging replica's. */
static bool
has_waiting_replica(const struct snapshot *s)
{
    const struct replica_sh *r = replica_shared(s->engine->control);
    return s->order.purpose == SNAPSHOT_COPY && atomic_load(&r->needed) == atomic_load(&r->copy.offset);
}

/* A disk may stall for some time during each snapshot. So the next one gets longer when one was given up. */
static void
note_progress(struct snapshot *s)
{
    s->progress_ns = clock_ns();
    room_note_snapshot_progress(s->engine, HANGS_NS << s->given_up, has_waiting_replica(s));
}

/* ---- the end --------------------------------------------------------------------------------------------------------------- */

static const char *
purpose_name(const struct snapshot *s)
{
    static const char *const names[] = {"snapshot", "base of the append-only file", "full sync snapshot"};
    return names[s->order.purpose];
}

static void
report(struct snapshot *s, const struct snapshot_result *r)
{
    if (r->ok)
        log_notice("%s %s: %lu keys, %lu bytes in %.3f s", purpose_name(s), s->name, (unsigned long)r->keys, (unsigned long)r->bytes,
            (double)(clock_ns() - s->began_ns) / 1e9);
    else if (r->aborted)
        log_notice("%s %s: cancelled at key %lu", purpose_name(s), s->name, (unsigned long)r->keys);
    else
        log_warning("%s %s failed: %s", purpose_name(s), s->name, r->why);
    s->given_up = r->ok ? 0 : s->given_up;
    note_progress(s);
    s->step = IDLE;
    atomic_store(s->engine->doing, NULL);
    atomic_store(&s->shared->keys_total, 0);
    atomic_store(&s->shared->keys, 0);
    atomic_store(&s->shared->bytes, 0);
    if (s->order.done)
        s->order.done(s->order.arg, r);
}

static void
on_file_end(void *arg, const struct file_aside_end *end)
{
    struct snapshot *s = arg;
    struct snapshot_result r = {.ok = end->kept, .aborted = s->aborted && !end->kept, .error = end->error,
        .why = s->failed ? s->why : end->why, .ticket = s->cut.ticket, .keys = s->walk.keys, .bytes = end->bytes, .file = end->file};
    r.lacked_room = s->lacked_room;
    r.found_fault = s->walk.check.result.faults > 0;
    r.faulty_shard = s->walk.check.shard;
    r.file_ticket = s->file_ticket;
    r.fingerprint = end->fingerprint;
    s->file = NULL;
    ev_timer_stop(s->loop, &s->poll);
    report(s, &r);
}

/* Leaves the walk; keep: with a complete image. */
static void
finish(struct snapshot *s, bool keep)
{
    rest(s);
    long_queue_snapshot_leave(s->engine);
    slice_set(SLICE_USUAL);
    rdb_write_end(&s->write);
    buf_destroy(&s->out);
    PROBE(snapshot__done);
    s->step = FINISHES;
    file_aside_finish(s->file, keep, on_file_end, s);
}

/* Gives up what was begun. */
static void
drop(struct snapshot *s)
{
    if (s->step == WALKS) {
        if (!s->walked)
            shm_cut_abort(s->engine->region, s->cut.epoch);
        finish(s, false);
        return;
    }
    rest(s);
    long_queue_snapshot_leave(s->engine);
    report(s, &(struct snapshot_result){.aborted = s->aborted, .lacked_room = s->lacked_room, .why = s->why});
}

__attribute__((format(printf, 2, 3))) static void
fail(struct snapshot *s, const char *format, ...)
{
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    vsnprintf(s->why, sizeof s->why, format, ap);
    __builtin_va_end(ap);
    s->failed = true;
    drop(s);
}

/* A damaged region's data must not take the place of a sound file, nor of a replica's data. True: the snapshot has failed. */
static bool
fails_for_damage(struct snapshot *s)
{
    char reason[SHM_DAMAGE_TEXT];
    if (!shm_damage_is_known(s->engine->region))
        return false;
    shm_damage_reason(s->engine->region, reason);
    fail(s, "the data in memory are damaged (%s)", reason);
    return true;
}

/* After a transaction has failed. True: it lacked memory that may yet come, and is tried again. */
static bool
awaits_room(struct snapshot *s)
{
    if (s->engine->tx.want != SHM_WANT_LIMIT)
        return false;
    if (s->short_ns == 0)
        s->short_ns = clock_ns();
    room_ask(s->engine, 0); /* even without hope: a large command's journal may hold the reserve for a moment */
    rest_for(s, AGAIN_S);
    s->lacked_room = clock_ns() - s->short_ns >= ROOM_PATIENCE_NS;
    return !s->lacked_room;
}

/* ---- the cut --------------------------------------------------------------------------------------------------------------- */

/* The last ticket that is in the file. Changes draw none while the log is off, so the snapshot draws one for them: with `kvstash-unlogged` it
 * tells a later start that the append-only file lacks them. `kvstash-log-ticket` says that the snapshot contains the log which ends there. */
static void
put_ticket(struct snapshot *s)
{
    const struct control_sh *control = s->engine->control;
    bool base = s->order.purpose == SNAPSHOT_AOF_BASE, changed = control_changes(control) != atomic_load(&control->persist.log_changes);
    /* until a log's first base stands, the directory has an older log or none */
    bool logged = base ? shm_ring_used_for(s->engine->region, SHM_RING_FILE) : atomic_load(&control->persist.aof_state) == PERSIST_AOF_ON;
    uint64_t ticket = s->cut.ticket - 1;
    if (!logged && changed)
        ticket = atomic_fetch_add(&s->engine->region->header->ticket, 1);
    s->file_ticket = ticket;
    rdb_out_aux_int(&s->out, "kvstash-ticket", (int64_t)ticket);
    if (!base && (!logged || atomic_load(&control->persist.default_log.is_on_disk))) /* a shutdown deletes the default log */
        rdb_out_aux_int(&s->out, "kvstash-unlogged", 1);
    uint64_t log_ticket = logged ? ticket : atomic_load(&control->persist.log_ticket);
    if (log_ticket != 0 && !base)
        rdb_out_aux_int(&s->out, "kvstash-log-ticket", (int64_t)log_ticket);
}

/* 0: the node has no map yet. */
static unsigned
count_shards(const struct control_sh *control)
{
    const struct cluster_sh *cluster = cluster_shared(control);
    const uint64_t now = atomic_load(&cluster->now);
    return now ? cluster->map[now % 2].masters : 0;
}

static void
put_aux(struct snapshot *s)
{
    const struct shm_header_sh *h = s->engine->region->header;
    struct usage_memory m;
    char lineage[2 * sizeof h->lineage + 1];
    for (size_t i = 0; i < sizeof h->lineage; i++)
        snprintf(lineage + 2 * i, 3, "%02x", h->lineage[i]);
    usage_memory(s->engine, &m);
    rdb_out_aux(&s->out, "redis-ver", "7.0.15");
    rdb_out_aux_int(&s->out, "redis-bits", 64);
    rdb_out_aux_int(&s->out, "ctime", s->cut.second);
    rdb_out_aux_int(&s->out, "used-mem", (int64_t)m.used);
    /* kvstash-cli restore must not take the file of one shard for all; 0: a node has no map yet */
    rdb_out_aux_int(&s->out, "kvstash-shards", s->engine->cluster ? count_shards(s->engine->control) : 1);
    rdb_out_aux_int(&s->out, "aof-base", s->order.purpose == SNAPSHOT_AOF_BASE);
    rdb_out_aux(&s->out, "kvstash-lineage", lineage);
    if (replica_has_backlog(replica_shared(s->engine->control))) { /* its offset stands at the end */
        struct replica_ids ids;
        replica_ids(replica_shared(s->engine->control), &ids);
        rdb_out_aux(&s->out, "repl-id", ids.id);
    }
    if (moving_is_on(s->engine->control))
        rdb_out_aux_int(&s->out, MOVING_AUX, 1);
    if (s->order.purpose != SNAPSHOT_COPY) /* another server's log has other tickets */
        put_ticket(s);
    buf_append(&s->out, s->indexes.data, s->indexes.len);
    s->out.failed |= buf_failed(&s->indexes);
    buf_destroy(&s->indexes);
}

static void
begin_walk(struct snapshot *s)
{
    uint64_t total = 0;
    enum param_id incremental =
        s->order.purpose == SNAPSHOT_AOF_BASE ? PARAM_AOF_REWRITE_INCREMENTAL_FSYNC : PARAM_RDB_SAVE_INCREMENTAL_FSYNC;
    for (unsigned db = 0; db < s->engine->region->databases; db++)
        total += s->cut.db[db].keys;
    atomic_store(&s->shared->keys_total, total);
    const mode_t mode = s->order.mode ? s->order.mode : FILE_MODE;
    s->file = file_aside_begin(s->thread, s->order.dir, s->name, mode, config_yes(s->engine, incremental), s->order.replaces);
    if (!s->file) {
        shm_cut_abort(s->engine->region, s->cut.epoch);
        fail(s, "out of process memory");
        return;
    }
    PROBE(snapshot__start);
    ev_timer_again(s->loop, &s->poll);
    s->step = WALKS;
    s->work = (struct slice_work){0};
    slice_set(SLICE_LONG);
    enum rdb_dialect dialect = (enum rdb_dialect)(s->order.purpose == SNAPSHOT_COPY ? s->order.dialect : config_number(s->engine, PARAM_RDB_DIALECT));
    dialect = rdb_write_version(&s->out, &s->cut, dialect);
    put_aux(s);
    rdb_write_begin(&s->write, &s->out, s->engine->region, &s->cut,
        config_yes(s->engine, PARAM_RDBCOMPRESSION) ? RDB_COMPRESS_FAST : RDB_PLAIN);
    s->write.dialect = dialect;
    s->write.slots = s->order.slots;
    evict_refresh(s->engine, (uint32_t)(clock_wall_ms() / 1000));
    s->write.engine = evict_saves_clocks(s->engine) ? s->engine : NULL;
    s->write.obeys_reserve = true;
    type_walk_begin(&s->walk, &s->engine->tx, &s->cut);
    feed_cut(s->feed, s->cut.ticket, s->cut.noted);
    if (s->order.cut)
        s->order.cut(s->order.arg, s->cut.ticket);
}

/* How long the next try may wait for all locks: the longer the snapshot has not begun. A script may hold one without end. */
static int64_t
cut_patience_ns(const struct snapshot *s)
{
    int64_t tried_ns = clock_ns() - s->began_ns;
    if (tried_ns <= CUT_TRIES_NS)
        return 0;
    return tried_ns / 10 < CUT_PATIENCE_MAX_NS ? tried_ns / 10 : CUT_PATIENCE_MAX_NS;
}

void
snapshot_free_leavings(struct shm_tx *tx)
{
    uint32_t patience = tx->patience_us;
    tx->patience_us = PATIENCE_US; /* the log must go on while a script holds a lock */
    for (unsigned shard = 0; shard < tx->region->nshards; shard++)
        shm_cut_clean_step(tx, (uint16_t)shard, CLEAN_BLOCKS);
    tx->patience_us = patience;
}

/* Under all locks. A snapshot of some slots goes to a server that has a dictionary of its own. */
static void
write_definitions(const struct shm_region *r, void *arg)
{
    struct snapshot *s = arg;
    search_files_write(r, &s->indexes);
    if (cold_is_on(s->engine) && !s->order.slots)
        cold_share_write_aux(r, &s->indexes);
}

/* A snapshot that was completed leaves nothing. If a shard says otherwise, nobody frees that, and the cut would wait for ever. */
static void
suspect_leavings(struct shm_region *r)
{
    if (shm_cut_is_broken(r, atomic_load(&r->header->snapshot_epoch)))
        return;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        if (*(volatile uint64_t *)&r->shards[shard].keeps)
            shm_damage_suspect(r, shard, SHM_SUSPECT_EVIDENCE);
}

/* Clients wait during a try, so tries are rare. But slow work waits during the snapshot's turn, so that is used at once. */
static bool
is_cut_due(struct snapshot *s)
{
    const bool has_waited = s->waits_since_ns != 0;
    const enum long_queue_turn turn = long_queue_snapshot_turn(s->engine, LONG_QUEUE_ALL_SHARDS, &s->waits_since_ns);
    return (has_waited && turn == LONG_QUEUE_HAS_TURN) || clock_ns() >= s->next_cut_ns;
}

static void
try_cut(struct snapshot *s)
{
    int64_t patience_ns = cut_patience_ns(s);
    if (fails_for_damage(s)) /* also: nobody frees the last snapshot's leavings in a shard that is off */
        return;
    if (!is_cut_due(s)) {
        rest_for(s, AGAIN_S);
        return;
    }
    note_progress(s);
    feed_before_cut(s->feed);
    switch (shm_cut_begin_with(&s->engine->tx, (uint32_t)(patience_ns / 1000), &s->cut, write_definitions, s)) {
    case SHM_CUT_DONE:
        begin_walk(s);
        return;
    case SHM_CUT_BUSY:
        suspect_leavings(s->engine->region);
        snapshot_free_leavings(&s->engine->tx);
        s->next_cut_ns = clock_ns() + CUT_REST * patience_ns;
        rest_for(s, AGAIN_S);
        return;
    case SHM_CUT_FAILED:
        if (awaits_room(s))
            return;
        fail(s, "%s", s->engine->tx.want == SHM_WANT_SHARD ? "a shard is switched off" : "no memory for the snapshot");
    }
}

/* ---- the walk -------------------------------------------------------------------------------------------------------------- */

/* Does enough wait for the file thread? */
static bool
is_behind(const struct snapshot *s)
{
    return file_thread_bytes(s->thread) >= reserve_buffer_bytes(s->engine->control);
}

/* Gives what was rendered to the file thread. */
static void
send(struct snapshot *s)
{
    if (s->checksum && !buf_failed(&s->out))
        s->crc = crc64(s->crc, buf_head(&s->out), buf_pending(&s->out));
    s->bytes += buf_pending(&s->out);
    file_aside_append(s->file, &s->out);
    buf_reserve(&s->out, CHUNK_BYTES + CHUNK_BYTES / 4);
    rdb_write_settle(&s->write);
    if (reserve_is_tight(s->engine->control))
        type_cold_free_buffers();
}

/* Which replication stream goes on behind the file, as Redis 7 says it. False: that is not known yet. */
static bool
put_stream(struct snapshot *s)
{
    const struct loading_stream *stream = feed_place(s->feed);
    if (stream && stream->id[0]) {
        rdb_out_aux_int(&s->out, "repl-stream-db", (int64_t)stream->db);
        rdb_out_aux(&s->out, "repl-id", stream->id);
        rdb_out_aux_int(&s->out, "repl-offset", (int64_t)stream->offset);
    }
    const struct token_position *position = feed_cut_position(s->feed);
    char text[VOTES_POSITION_TEXT];
    if (stream && position->token != 0)
        rdb_out_aux(&s->out, VOTES_POSITION_AUX, votes_write_position(position, text));
    return stream != NULL;
}

static void
complete(struct snapshot *s)
{
    s->walked = true;
    if (fails_for_damage(s))
        return;
    if (!put_stream(s)) {
        rest_for(s, AGAIN_S);
        return;
    }
    rdb_out_end(&s->out);
    s->crc = s->checksum ? crc64(s->crc, buf_head(&s->out), buf_pending(&s->out)) : 0;
    rdb_out_sum(&s->out, s->crc);
    file_aside_append(s->file, &s->out);
    finish(s, true);
}

static void
tell_progress(struct snapshot *s)
{
    uint64_t total = atomic_load(&s->shared->keys_total);
    int64_t now = clock_ns();
    atomic_store_explicit(&s->shared->keys, s->walk.keys, memory_order_relaxed);
    atomic_store_explicit(&s->shared->bytes, s->bytes + buf_pending(&s->out), memory_order_relaxed);
    if (now - s->told_ns < TELL_NS)
        return;
    s->told_ns = now;
    log_notice("%s %s: %lu of %lu keys, %lu bytes", purpose_name(s), s->name, (unsigned long)s->walk.keys, (unsigned long)total,
        (unsigned long)s->bytes);
}

/* One step; true: another one may follow at once. */
static bool
walk_step(struct snapshot *s, size_t budget)
{
    const struct type_walk_sink sink = rdb_write_sink(&s->write);
    uint32_t patience = s->engine->tx.patience_us;
    s->engine->tx.patience_us = PATIENCE_US;
    enum type_walk_result got = type_walk_step(&s->walk, &sink, budget);
    s->engine->tx.patience_us = patience;
    shm_damage_set_rendered(s->engine->region, s->walk.check.shard);
    if (got == TYPE_WALK_MORE)
        rdb_write_settle(&s->write);
    else
        rdb_write_undo(&s->write);
    shm_damage_set_rendered(s->engine->region, SHM_DAMAGE_NO_SHARD);
    switch (got) {
    case TYPE_WALK_MORE:
        s->short_ns = 0;
        if (buf_pending(&s->out) >= CHUNK_BYTES || buf_failed(&s->out))
            send(s);
        return true;
    case TYPE_WALK_DONE:
        xassert_debug(s->walk.keys == atomic_load(&s->shared->keys_total) && !s->write.now.large);
        xassert_debug(!shm_cut_has_leavings(s->engine->region));
        complete(s);
        return false;
    case TYPE_WALK_BUSY:
        rest_for(s, AGAIN_S);
        return false;
    case TYPE_WALK_BROKEN:
        s->lacked_room = true;
        s->given_up += s->given_up < HANGS_DOUBLINGS;
        fail(s, "it made no progress while writes needed its memory, or the data were reloaded");
        return false;
    case TYPE_WALK_DAMAGED:
        fail(s, "the data in memory seem damaged (%s); if saves keep failing, restart the server", s->walk.check.result.first);
        return false;
    case TYPE_WALK_FAILED:
        if (awaits_room(s))
            return false;
        fail(s, "%s", s->engine->tx.want == SHM_WANT_LIMIT ? "the region is full"
                : s->write.damage[0] ? s->write.damage
                : rdb_write_failed(&s->write) ? "out of process memory" : "a shard is switched off");
        return false;
    }
    never_reached("all results are above");
}

/* rdb-key-save-delay: each key takes so long. */
static void
walk_slowly(struct snapshot *s, int64_t delay_us)
{
    uint64_t before = s->walk.keys;
    if (!is_behind(s) && walk_step(s, SLOW_BUDGET) && s->walk.keys > before)
        rest_for(s, (double)(s->walk.keys - before) * (double)delay_us / 1e6);
}

static void
walk_turn(struct snapshot *s)
{
    int64_t until = clock_ns() + TURN_NS, delay_us = config_number(s->engine, PARAM_RDB_KEY_SAVE_DELAY);
    const enum room_snapshot pressure = room_snapshot_pressure(s->engine);
    const enum long_queue_turn turn = long_queue_snapshot_turn(s->engine, type_walk_next_shard(&s->walk), &s->waits_since_ns);
    bool hurries = pressure >= ROOM_SNAPSHOT_HURRIES || turn == LONG_QUEUE_HAS_TURN;
    note_progress(s); /* also while it waits for a lock: a client's script must not end it */
    s->walk.old_first = pressure >= ROOM_SNAPSHOT_OLD_FIRST;
    evict_refresh(s->engine, (uint32_t)(clock_wall_ms() / 1000)); /* clocks are told as they are now */
    if (s->walked)
        complete(s);
    else if (delay_us > 0)
        walk_slowly(s, delay_us);
    else
        while (!is_behind(s) && walk_step(s, TYPE_WALK_BUDGET) && (hurries ? clock_ns() : slice_yield(&s->work)) < until)
            ;
    if (s->step != WALKS)
        return;
    tell_progress(s);
    if (file_aside_failed(s->file)) /* `why` is the file's */
        drop(s);
    else if (is_behind(s))
        rest(s); /* until a job is done */
    else if (!ev_is_active(&s->again) && is_serving(s) && !hurries)
        nap(s);
}

/* ---- the loop's calls ------------------------------------------------------------------------------------------------------- */

static void
on_more(struct ev_loop *loop, ev_idle *w, int events)
{
    struct snapshot *s = w->data;
    (void)loop;
    (void)events;
    if (s->step == CUTS)
        try_cut(s);
    else if (s->step == WALKS)
        walk_turn(s);
}

static void
on_again(struct ev_loop *loop, ev_timer *w, int events)
{
    struct snapshot *s = w->data;
    (void)loop;
    (void)events;
    go_on(s);
}

/* A job is done, or a nap is over: the walk goes on, unless it rests for another reason. */
static void
walk_on(struct snapshot *s)
{
    if (s->step == WALKS && !ev_is_active(&s->again) && !is_behind(s))
        go_on(s);
}

static void
on_finished(struct ev_loop *loop, ev_io *w, int events)
{
    struct snapshot *s = w->data;
    (void)loop;
    (void)events;
    note_progress(s);
    file_thread_collect(s->thread);
    walk_on(s);
}

static void
on_poll(struct ev_loop *loop, ev_timer *w, int events)
{
    struct snapshot *s = w->data;
    (void)loop;
    (void)events;
    if (file_aside_take_progress(s->file))
        note_progress(s);
}

static void
on_rested(struct ev_loop *loop, ev_io *w, int events)
{
    struct snapshot *s = w->data;
    uint64_t times;
    (void)loop;
    (void)events;
    if (read(w->fd, &times, sizeof times) == sizeof times)
        walk_on(s);
}

struct snapshot *
snapshot_open(struct ev_loop *loop, struct engine *e, struct feed *feed)
{
    struct snapshot *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->loop = loop;
    s->engine = e;
    s->feed = feed;
    e->tx.cut_notes = &replica_shared(e->control)->upstream.applied;
    s->shared = &e->control->persist.snapshot;
    int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    s->thread = timer < 0 ? NULL : file_thread_start("kv-snapshot");
    if (!s->thread) {
        if (timer >= 0)
            close(timer);
        free(s);
        return NULL;
    }
    ev_idle_init(&s->more, on_more);
    ev_set_priority(&s->more, EV_MAXPRI); /* above everything else: its turn comes although the loop always has events */
    ev_timer_init(&s->again, on_again, AGAIN_S, 0.);
    ev_timer_init(&s->poll, on_poll, 0., POLL_S);
    ev_io_init(&s->finished, on_finished, file_thread_event(s->thread), EV_READ);
    ev_io_init(&s->rested, on_rested, timer, EV_READ);
    s->more.data = s->again.data = s->poll.data = s->finished.data = s->rested.data = s;
    ev_io_start(loop, &s->finished);
    ev_io_start(loop, &s->rested);
    return s;
}

void
snapshot_close(struct snapshot *s)
{
    s->order.done = NULL;
    if (snapshot_runs(s))
        snapshot_abort(s);
    file_thread_stop(s->thread);
    ev_io_stop(s->loop, &s->finished);
    ev_io_stop(s->loop, &s->rested);
    close(s->rested.fd);
    free(s);
}

void
snapshot_clear(struct snapshot *s)
{
    shm_cut_abort_any(s->engine->region);
    shm_damage_set_rendered(s->engine->region, SHM_DAMAGE_NO_SHARD);
    atomic_store(&s->shared->keys_total, 0);
    atomic_store(&s->shared->keys, 0);
    atomic_store(&s->shared->bytes, 0);
}

bool
snapshot_begin(struct snapshot *s, const struct snapshot_order *o)
{
    static const char *const doing[] = {"a save", "a rewrite of the append-only file", "a full sync snapshot"};
    if (s->step != IDLE)
        return false;
    xassert(strlen(o->name) < sizeof s->name);
    s->order = *o;
    snprintf(s->name, sizeof s->name, "%s", o->name);
    s->step = CUTS;
    atomic_store(s->engine->doing, doing[o->purpose]);
    s->aborted = s->failed = s->lacked_room = s->walked = false;
    s->why[0] = '\0';
    s->crc = s->bytes = 0;
    s->short_ns = s->waits_since_ns = s->next_cut_ns = 0;
    s->checksum = config_yes(s->engine, PARAM_RDBCHECKSUM);
    s->cut.ticket = s->walk.keys = 0;
    s->began_ns = s->told_ns = clock_ns();
    buf_init(&s->out);
    go_on(s);
    return true;
}

int64_t
snapshot_second(const struct snapshot *s)
{
    return s->cut.second;
}

bool
snapshot_runs(const struct snapshot *s)
{
    return s->step != IDLE;
}

bool
snapshot_hangs(const struct snapshot *s)
{
    return file_thread_jobs(s->thread) > 0 && clock_ns() - s->progress_ns > HANGS_NS << s->given_up;
}

void
snapshot_abort(struct snapshot *s)
{
    if (s->step == IDLE || s->failed)
        return;
    s->aborted = true;
    if (s->step == FINISHES)
        file_aside_cancel(s->file);
    else
        drop(s);
}
