/* reread.c - the data written and read back behind the gate (see reread.h).
 *
 * The idea: a few steps, of which each turn of the persister's loop takes what can be taken now. The save or the end of the log that is
 * waited for is the persister's own work in the same loop; only the check and the load are one call each, while the gate keeps
 * everybody out. The steps are private and need not outlive the process: what is asked stands in the order, and how far it came in
 * the region's state (gate closed: the data are whole; LOADING: they are not), so a successor knows from these two where to begin.
 */
#include "persist/reread.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/kept.h"
#include "lib/base/kept_replaced.h"
#include "lib/base/log/log.h"
#include "runtime/lua/users_library.h"
#include "runtime/clients/waiting_copy.h"
#include "runtime/memory/borrow.h"
#include "runtime/memory/db_usage.h"
#include "runtime/watch/interest.h"
#include "runtime/long/long_read.h"
#include "runtime/exec/keyspace_flush.h"
#include "persist/snapshot.h"
#include "persist/aof.h"
#include "persist/load_parallel.h"
#include "persist/loader.h"
#include "persist/persister.h"
#include "persist/sync_files.h"
#include "replication/replica/emptied.h"
#include "replication/replica/remedy.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/server/order.h"
#include "runtime/server/report.h"
#include "runtime/server/restoring.h"
#include "search/store/search_segments.h"
#include "shm/shm_cut.h"
#include "shm/shm_damage.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/tx/shm_gate.h"
#include "shm/alloc/shm_span.h"

#define TAIL_PART 16 /* a copy that is smaller by more than this part lacks more than the last writes */
#define ATTEMPTS_MAX 3u
#define WRITTEN_NS (10 * 1000000000LL) /* that the log's end may take to reach its file */

enum step { IDLE, SAVES, SAVED, WRITING, LOST };

struct reread {
    struct persister *p;
    struct loading_sh *sh;
    struct loader loader;
    enum step step;
    struct order_last asked; /* what is under way */
    int64_t since_ns;
    uint64_t save;     /* SAVES: number of the save that is waited for */
    uint64_t role;     /* number of the last ORDER_REPLICAOF when it began */
    bool shares_save;  /* somebody waited for a save already */
    bool save_failed;
    bool had_snapshot; /* before that save */
    bool had_failed;   /* the last BGSAVE before it */
    bool keeps;        /* that save is of data that a full copy replaces, and is to be kept */
    bool repairs;      /* the data were damaged when it began */
};

struct reread *
reread_open(struct persister *p)
{
    struct reread *r = calloc(1, sizeof *r);
    if (!r)
        return NULL;
    r->p = p;
    r->sh = &p->engine.control->loading;
    loader_init(&r->loader, &p->engine, 0, 1);
    load_parallel_dismiss_loaders(&r->loader, p->heritage);
    return r;
}

void
reread_close(struct reread *r)
{
    loader_release(&r->loader);
    free(r);
}

static struct order_sh *
order(const struct reread *r, enum order_id id)
{
    return order_of(r->p->engine.control, id);
}

static bool
wants(const struct reread *r, unsigned option)
{
    return (r->asked.what & option) != 0;
}

static const char *
name(const struct reread *r)
{
    if (r->repairs && wants(r, LOADING_RELOAD_LOG))
        return "repair from the append-only file";
    return wants(r, LOADING_RELOAD_COPY) ? "full sync" : wants(r, LOADING_RELOAD_LOG) ? "DEBUG LOADAOF" : "DEBUG RELOAD";
}

/* ---- answers ----------------------------------------------------------------------------------------------------------------- */

static bool
is_copy_in_memory(const struct reread *r)
{
    struct stat st;
    return wants(r, LOADING_RELOAD_COPY) && fstat(r->p->heritage->copy_memory, &st) == 0 && st.st_size > 0;
}

/* Whatever came of it: it takes room on the disk, or in memory. */
static void
drop_copy(const struct reread *r)
{
    if (is_copy_in_memory(r))
        xassert(ftruncate(r->p->heritage->copy_memory, 0) == 0);
    else
        unlink(r->sh->path);
}

static void
answer(struct reread *r, enum loading_reloaded result)
{
    r->p->engine.tx.gate = SHM_TX_TURNS_BACK;
    r->step = IDLE;
    load_parallel_dismiss_loaders(&r->loader, r->p->heritage);
    if (wants(r, LOADING_RELOAD_COPY))
        drop_copy(r);
    order_answer(order(r, ORDER_RELOAD), r->asked.number, result);
}

/* Nothing was changed. */
static void
refuse(struct reread *r, const char *why)
{
    log_warning("%s: %s; nothing was changed", name(r), why);
    atomic_store(&r->sh->phase, LOADING_IDLE);
    shm_gate_open(r->p->engine.region);
    answer(r, LOADING_RELOAD_FAILED);
}

/* To clients with caches it is as if all had been flushed. */
static void
tell_caches(struct engine *e)
{
    if (!shm_tx_begin(&e->tx))
        return;
    interest_invalidate_all(e, 0);
    shm_tx_commit(&e->tx);
}

/* waiting: what waiting_copy_save has copied; NULL: that went with a predecessor. */
static void
go_on_waiting(struct reread *r, const struct buf *waiting)
{
    struct engine *e = &r->p->engine;
    if (waiting && waiting_copy_restore(e, waiting, !wants(r, LOADING_RELOAD_NOFLUSH)))
        return;
    log_warning("%s: lost track of blocked clients (out of memory, or a process died): they get an UNBLOCKED error",
        name(r));
    waiting_copy_unblock_all(e);
}

/* The data are gone, and the file does not replace them. The master ends the server. waiting: as above. */
static void
lose(struct reread *r, const struct buf *waiting)
{
    if (wants(r, LOADING_RELOAD_COPY)) { /* the leader still has them: this server is empty until they come again */
        log_warning("%s: %s; this server is empty until the next full sync", name(r), r->sh->error);
        r->p->engine.tx.gate = SHM_TX_INSIDE; /* a successor comes here from outside */
        keyspace_wipe(&r->p->engine);
        go_on_waiting(r, waiting);
        tell_caches(&r->p->engine);
        atomic_store(&r->sh->phase, LOADING_IDLE);
        shm_gate_open(r->p->engine.region);
        answer(r, LOADING_RELOAD_FAILED);
        return;
    }
    log_warning("%s failed after the data in memory were discarded: shutting down; the next start loads the data from disk", name(r));
    r->step = LOST;
}

/* The replicator asks for what is behind the data, whatever dies meanwhile. */
static void
tell_data(struct reread *r, enum upstream_data data)
{
    if (wants(r, LOADING_RELOAD_COPY))
        atomic_store(&replica_shared(r->p->engine.control)->upstream.data, data);
}

/* ---- the load ---------------------------------------------------------------------------------------------------------------- */

/* The file that is to be read. False: it is not there. */
static bool
name_source(struct reread *r)
{
    struct loading_sh *sh = r->sh;
    struct persister *p = r->p;
    char dir[PARAM_TEXT_MAX], name[PARAM_TEXT_MAX];
    struct stat st;
    int n;
    config_read_text(&p->engine, PARAM_DIR, dir);
    config_read_text(&p->engine, PARAM_DBFILENAME, name);
    if (wants(r, LOADING_RELOAD_COPY))
        snprintf(name, sizeof name, LOADING_COPY_NAME);
    if (wants(r, LOADING_RELOAD_LOG))
        n = snprintf(sh->path, sizeof sh->path, "%s/%s/%s.manifest", dir, p->append_dir, p->append_name);
    else if (is_copy_in_memory(r))
        n = snprintf(sh->path, sizeof sh->path, "/proc/self/fd/%d", p->heritage->copy_memory);
    else
        n = snprintf(sh->path, sizeof sh->path, "%s/%s", dir, name);
    atomic_store(&sh->source, wants(r, LOADING_RELOAD_LOG) ? LOADING_AOF : LOADING_RDB);
    if (n >= (int)sizeof sh->path || stat(sh->path, &st) != 0 || !S_ISREG(st.st_mode))
        return false;
    atomic_store(&sh->total_bytes, (uint64_t)st.st_size);
    return true;
}

static enum load_result
go_through(struct reread *r, bool checks)
{
    r->loader.checks = checks;
    r->loader.keeps = wants(r, LOADING_RELOAD_NOFLUSH);
    r->loader.replace = wants(r, LOADING_RELOAD_MERGE);
    r->loader.expires_nothing = wants(r, LOADING_RELOAD_COPY);
    r->loader.attempt = atomic_load(&r->sh->attempt);
    return load_parallel_run(&r->loader, r->p->heritage);
}

static enum load_result
replace_keys(struct reread *r)
{
    struct shm_region *region = r->p->engine.region;
    struct shm_tx *tx = &r->p->engine.tx;
    if (!wants(r, LOADING_RELOAD_NOFLUSH))
        keyspace_wipe(&r->p->engine);
    shm_tx_make_bare(tx);
    shm_epoch_leave(region, r->p->engine.slot); /* what was wiped is free when nobody is inside */
    db_usage_count(&r->p->engine, INT64_MAX); /* while there is nothing to count */
    enum load_result result = go_through(r, false);
    if (result == LOAD_DONE)
        borrow_for_headroom(&r->p->engine);
    shm_epoch_enter(region, r->p->engine.slot);
    tx->bare = false;
    if (result != LOAD_DONE)
        shm_span_sweep(region, r->p->engine.slot); /* a bare transaction that fails leaves its claims */
    return result;
}

static bool
has_log(const struct reread *r)
{
    return config_requires_log(&r->p->engine.control->config.live) || atomic_load(&r->p->shared->default_log.is_on_disk);
}

/* An empty snapshot would add nothing, but after a power cut an election would count it as data. */
static bool
copy_outdates_disk(const struct reread *r)
{
    char file[PARAM_TEXT_MAX];
    config_read_text(&r->p->engine, PARAM_DBFILENAME, file);
    return votes_has_any_data(&r->p->engine) || has_log(r) || kept_stat(r->p->dir, file).inode != 0;
}

static void
run(struct reread *r, const struct buf *waiting)
{
    struct shm_region *region = r->p->engine.region;
    tell_data(r, UPSTREAM_DATA_NONE);
    if (wants(r, LOADING_RELOAD_COPY))
        history_clear(&replica_shared(r->p->engine.control)->history);
    search_await_readers(&r->p->engine);
    enum load_result result = replace_keys(r);
    if (result == LOAD_ANEW)
        result = replace_keys(r);
    if (result != LOAD_DONE) {
        lose(r, waiting);
        return;
    }
    go_on_waiting(r, waiting);
    tell_caches(&r->p->engine);
    if (wants(r, LOADING_RELOAD_COPY)) {
        log_notice("full sync: %u processes loaded %lu keys in %.3f seconds", r->loader.parts, (unsigned long)r->loader.keys,
            loading_progress(r->sh).passed_s);
        users_library_note_full_sync(&r->p->engine);
        atomic_store(&replica_shared(r->p->engine.control)->upstream.lacks_db, 0);
        r->p->saves.files_are_last_copy = false;
        atomic_fetch_and(&r->p->shared->other_log, ~EMPTIED_LOG);
        aof_begin_anew(r->p->aof);
        if (copy_outdates_disk(r))
            received_save_note_copy(&r->p->saves.received, r->loader.keys);
    }
    if (!wants(r, LOADING_RELOAD_COPY | LOADING_RELOAD_LOG)) /* if the file is a backup, the next start must not load it a second time */
        atomic_store(&r->p->shared->save.known.name, 0);
    atomic_store(&r->p->shared->seen.wrote_ms, clock_wall_ms());
    tell_data(r, UPSTREAM_DATA_COPIED);
    atomic_store(&r->sh->keys, r->loader.keys);
    atomic_store(&r->sh->expired, r->loader.expired);
    loading_tell_skipped(r->sh);
    atomic_store(&r->sh->phase, LOADING_IDLE);
    shm_gate_open(region);
    answer(r, LOADING_RELOADED);
}

/* The check protects what the server has. An empty replica lets the load find damage, as a start does, and is empty again then.
 * A member of a voting group always checks: its place in the stream counts in elections, even without a key. */
static bool
has_nothing_to_lose(const struct reread *r)
{
    const struct engine *e = &r->p->engine;
    return wants(r, LOADING_RELOAD_COPY) && !r->keeps && !r->repairs && !votes_on(e) && !votes_has_any_data(e) &&
        !replica_has_data(replica_shared(e->control));
}

static bool
passes_check(struct reread *r)
{
    if (wants(r, LOADING_RELOAD_COPY))
        load_parallel_request_loaders(&r->loader, r->p->heritage);
    if (has_nothing_to_lose(r))
        return true;
    enum load_result result = go_through(r, true);
    return (result == LOAD_ANEW ? go_through(r, true) : result) == LOAD_DONE;
}

/* Can the file be loaded? False: it was answered. */
static bool
is_good(struct reread *r)
{
    struct loading_sh *sh = r->sh;
    atomic_store(&sh->parts, 1);
    atomic_store(&sh->part[0].at, 0);
    atomic_store(&sh->error_taken, 0);
    sh->stream = (struct loading_stream){0};
    atomic_store(&sh->phase, LOADING_CHECKS);
    if (!name_source(r))
        loading_fail(sh, "%s cannot be read", sh->path);
    else if (atomic_fetch_add(&sh->attempt, 1) >= ATTEMPTS_MAX)
        loading_fail(sh, "%s: the processes that checked it died", sh->path);
    else if (passes_check(r))
        return true;
    refuse(r, sh->error);
    return false;
}

/* Are the data from before this server joined its group, with no `replicaof` that gives them up? Then no other server has any of them. */
static bool
is_only_copy(const struct reread *r)
{
    const struct engine *e = &r->p->engine;
    return !wants(r, LOADING_RELOAD_ANYWAY) && votes_on(e) && !votes_had_primary(e->control) && !replica_shared(e->control)->upstream.configured.host[0];
}

/* The primary's log does not say how much it has lost, and somebody may have put an old one back. So the copy must also be about as large. */
static enum kept_worth
worth_of_snapshot(const struct reread *r, const char *file)
{
    const uint64_t bytes = kept_stat(r->p->dir, file).bytes;
    const bool is_as_large = atomic_load(&r->sh->total_bytes) >= bytes - bytes / TAIL_PART;
    return wants(r, LOADING_RELOAD_TAIL) && is_as_large ? KEPT_SUPERSEDED : KEPT_LAST_COPY;
}

/* Keeps the snapshot that was just saved of the data that a full copy replaces. False: the order was answered. */
static bool
keep_snapshot(struct reread *r)
{
    char file[PARAM_TEXT_MAX];
    int dir = r->p->dir;
    if (!r->keeps)
        return true;
    config_read_text(&r->p->engine, PARAM_DBFILENAME, file);
    const bool is_kept = is_only_copy(r) ? kept_replaced_add_for_good(dir, file) : kept_replaced_add(dir, file, worth_of_snapshot(r, file));
    if (!is_kept && wants(r, LOADING_RELOAD_ANYWAY)) {
        log_warning("this server may have writes that its primary lacks, and cannot keep %.200s as a backup: %s; the full sync proceeds", file,
            strerror(errno));
        atomic_fetch_add(&r->p->shared->replaced.failures, 1);
    } else if (!is_kept) {
        loading_fail(r->sh, "this server may have writes that the primary lacks, and cannot keep %.200s as a backup: %s", file,
            strerror(errno));
        refuse(r, r->sh->error);
        return false;
    }
    if (!r->had_snapshot) {
        unlinkat(dir, file, 0); /* a later start would load it */
        if (r->had_failed)      /* no file makes up for that failure */
            atomic_store(&r->p->shared->save.last_failed, 1);
    }
    sync_files_count(r->p->sync_files);
    return true;
}

/* The load of a full sync may fail, and an earlier one may have left the data in the log alone. */
static void
protect_files(struct reread *r)
{
    struct persister *p = r->p;
    struct history_sh *history = &replica_shared(p->engine.control)->history;
    if (!emptied_by_full_sync(p->engine.control)) {
        p->saves.files_are_last_copy = !r->keeps && votes_has_any_data(&p->engine);
        if (votes_has_any_data(&p->engine) && has_log(r))
            atomic_fetch_or(&p->shared->other_log, EMPTIED_LOG);
        if (!history_loaded(history, control_changes(p->engine.control)))
            history->loaded = replica_end(replica_shared(p->engine.control));
    } else if (p->saves.files_are_last_copy && !wants(r, LOADING_RELOAD_NOSAVE)) {
        emptied_keep_log(p->shared);
    }
}

static void
begin_load(struct reread *r)
{
    struct loading_sh *sh = r->sh;
    if (!is_good(r) || !keep_snapshot(r))
        return;
    atomic_store(&sh->quiet, 1);
    atomic_store(&sh->part[0].at, 0);
    atomic_store(&sh->attempt, 1);
    atomic_store(&sh->started_ms, clock_wall_ms());
    atomic_store(&sh->started_ns, clock_ns());
    atomic_store(&sh->phase, LOADING_RUNS);
    if (wants(r, LOADING_RELOAD_COPY)) {
        protect_files(r);
        saves_abandon(&r->p->saves);
    }
    if (!wants(r, LOADING_RELOAD_LOG)) /* the log's next records would not fit its data */
        aof_default_pause(r->p->aof);
    shm_gate_load(r->p->engine.region);
    struct buf waiting;
    buf_init(&waiting);
    waiting_copy_save(&r->p->engine, &waiting);
    run(r, &waiting);
    buf_destroy(&waiting);
}

/* The predecessor died in the load. */
static void
load_again(struct reread *r)
{
    uint64_t attempt = atomic_fetch_add(&r->sh->attempt, 1) + 1;
    if (attempt <= ATTEMPTS_MAX && !wants(r, LOADING_RELOAD_NOFLUSH)) {
        run(r, NULL);
        return;
    }
    loading_fail(r->sh, "%s: the process that loaded it for DEBUG RELOAD died; the data in memory are lost: start again from the files", r->sh->path);
    if (wants(r, LOADING_RELOAD_COPY))
        lose(r, NULL);
}

/* ---- before it ----------------------------------------------------------------------------------------------------------------- */

/* Asks as SAVE does. */
static void
begin_save(struct reread *r)
{
    char file[PARAM_TEXT_MAX];
    config_read_text(&r->p->engine, PARAM_DBFILENAME, file);
    r->had_snapshot = kept_stat(r->p->dir, file).inode != 0;
    r->shares_save = order_is_open(order(r, ORDER_SAVE));
    r->save = order_give(r->p->engine.control, ORDER_SAVE, 0);
    r->step = SAVES;
    if (r->keeps && r->p->saves.runs) { /* a full sync must not wait for two snapshots */
        saves_abandon(&r->p->saves);
        snapshot_abort(r->p->saves.snapshot); /* the new save also answers a client of SAVE */
    }
    r->had_failed = atomic_load(&r->p->shared->save.last_failed);
    saves_look(&r->p->saves);
}

/* Instead of a new one. */
static void
choose_last_snapshot(struct reread *r)
{
    char file[PARAM_TEXT_MAX];
    config_read_text(&r->p->engine, PARAM_DBFILENAME, file);
    r->keeps = r->had_snapshot = kept_stat(r->p->dir, file).bytes != 0;
    r->step = SAVED;
}

/* The data that a full copy replaces cannot be saved. A primary needs its replica more than a snapshot of writes that it has gone on
 * without, so the copy is loaded in any case. A second name for the last snapshot needs no room. */
static void
go_on_unsaved(struct reread *r, const char *why)
{
    choose_last_snapshot(r);
    log_warning("this server may have writes that the new primary lacks, and %s: the full sync proceeds, and these writes are lost%s", why,
        r->keeps ? " unless its last snapshot has them" : "");
    atomic_fetch_add(&r->p->shared->replaced.failures, 1);
    r->asked.what |= LOADING_RELOAD_ANYWAY;
    r->save_failed = false;
}

static void
wait_for_save(struct reread *r)
{
    unsigned answer;
    if (!order_is_done(order(r, ORDER_SAVE), r->save, &answer))
        return;
    r->save_failed = answer != 0;
    r->step = SAVED;
    if (r->save_failed && r->keeps && (r->p->saves.disk_full || wants(r, LOADING_RELOAD_ANYWAY)) && !is_only_copy(r))
        go_on_unsaved(r, r->p->saves.disk_full ? "its disk has no room for a snapshot" : "it cannot save them");
}

/* A copy would break the last save, and the master would then refuse the shutdown. */
static bool
yields_to_shutdown(const struct reread *r)
{
    return wants(r, LOADING_RELOAD_COPY) &&
        (atomic_load(&r->p->engine.control->persist.refuse_writes) & PERSIST_REFUSE_ENDING);
}

/* An upgrade kills this process, and cannot take over a region in the middle of a load. The master
 * asks for this step and then looks at the gate; the persister closes the gate and then looks here.
 * So at least one of them sees the other, and a master that sees the gate takes the step back. */
static bool
yields_to_upgrade(const struct reread *r)
{
    return atomic_load(&r->p->heritage->report->step_asked) >= QUIESCE_STOP;
}

static void
close_gate(struct reread *r)
{
    if (atomic_load(&r->p->engine.region->header->state) == SHM_REGION_READY)
        shm_gate_close(&r->p->engine.tx);
    r->p->engine.tx.gate = SHM_TX_INSIDE;
}

static void
begin(struct reread *r)
{
    struct shm_region *region = r->p->engine.region;
    uint32_t state = atomic_load(&region->header->state);
    r->asked = order_last(order(r, ORDER_RELOAD));
    if (state == SHM_REGION_LOADING) {
        enum loading_phase phase = atomic_load(&r->sh->phase);
        if (phase == LOADING_FAILED && wants(r, LOADING_RELOAD_COPY))
            lose(r, NULL);
        else if (phase == LOADING_RUNS && atomic_load(&r->sh->quiet))
            load_again(r);
        return;
    }
    if (state == SHM_REGION_READY) {
        /* Before the gate closes, so that clients can still read, and workers can save them. */
        if (yields_to_shutdown(r) || yields_to_upgrade(r))
            return;
        atomic_store(&r->sh->attempt, 0);
    }
    /* A replica serves its readers during the save. Its data stand still, because its stream waits. */
    if (state != SHM_REGION_READY || !wants(r, LOADING_RELOAD_ANYWAY))
        close_gate(r);
    r->since_ns = clock_ns();
    r->role = order_last(order(r, ORDER_REPLICAOF)).number;
    r->keeps = wants(r, LOADING_RELOAD_COPY) && !wants(r, LOADING_RELOAD_NOSAVE);
    r->repairs = shm_damage_is_known(region);
    const bool cannot_keep = r->keeps && r->repairs && !is_only_copy(r);
    if (cannot_keep) {
        log_warning("this server may have writes that its primary lacks, but its data are damaged and cannot be saved: the full sync replaces them");
        atomic_fetch_add(&r->p->shared->replaced.failures, 1);
        r->keeps = false;
    }
    if (wants(r, LOADING_RELOAD_LOG))
        r->step = WRITING;
    else if (wants(r, LOADING_RELOAD_NOSAVE) || cannot_keep)
        r->step = SAVED;
    else if (wants(r, LOADING_RELOAD_ANYWAY) && restoring_is_marked(r->p->engine.control))
        go_on_unsaved(r, "a restore has left its data incomplete");
    else if (wants(r, LOADING_RELOAD_ANYWAY) && !votes_has_any_data(&r->p->engine))
        choose_last_snapshot(r); /* an earlier full sync has failed in its load */
    else
        begin_save(r);
}

static void
wait_for_log(struct reread *r)
{
    if (r->repairs && !remedy_has_log(r->p->engine.control)) {
        refuse(r, "the append-only file is off, or incomplete");
    } else if (aof_is_written(r->p->aof)) {
        begin_load(r);
    } else if (clock_ns() - r->since_ns > WRITTEN_NS) {
        refuse(r, "cannot finish writing the append-only file");
    }
}

/* A copy replaces what the log is about. So its file's threads end first what they write of the old data. */
static bool
log_rests(const struct reread *r)
{
    return !wants(r, LOADING_RELOAD_COPY) || aof_is_at_rest(r->p->aof);
}

static void
after_save(struct reread *r)
{
    if (!r->save_failed && (!log_rests(r) || yields_to_shutdown(r)))
        return;
    if (!r->save_failed) {
        begin_load(r);
        return;
    }
    r->save_failed = false;
    if (wants(r, LOADING_RELOAD_COPY))
        snprintf(r->sh->error, sizeof r->sh->error,
            "this server may have writes that the primary lacks, and cannot save them first: see the server log");
    shm_gate_open(r->p->engine.region);
    answer(r, LOADING_SAVE_FAILED);
}

/* In a voting group an order to lead stays open during the election, which may need this copy. */
static bool
has_new_role(const struct reread *r)
{
    struct engine *e = &r->p->engine;
    const struct order_sh *o = order(r, ORDER_REPLICAOF);
    if (!order_is_open(o) || (votes_on(e) && order_last(o).number == r->role))
        return false;
    const struct replica_role now = replica_role(replica_shared(e->control));
    config_enter(e);
    const struct replica_role asked = replica_shared(e->control)->upstream.asked;
    config_leave(e);
    return !replica_role_is_same(&asked, &now);
}

/* Unless somebody else needs it. */
static void
cancel_save(struct reread *r)
{
    struct order_sh *save = order(r, ORDER_SAVE);
    if (r->shares_save || order_last(save).number != r->save || order_is_open(order(r, ORDER_BGSAVE)))
        return;
    order_answer(save, r->save, 1);
    if (r->p->saves.runs)
        snapshot_abort(r->p->saves.snapshot);
}

/* Nothing is deleted yet, so the server takes its new role at once, and with its own data. */
static void
cancel_copy(struct reread *r)
{
    if (r->step == SAVES)
        cancel_save(r);
    r->save_failed = false;
    snprintf(r->sh->error, sizeof r->sh->error, "this server is changing its role, and keeps its data");
    atomic_store(&r->sh->phase, LOADING_IDLE); /* a predecessor may have died in the check */
    if (r->p->engine.tx.gate == SHM_TX_INSIDE)
        shm_gate_open(r->p->engine.region);
    answer(r, LOADING_RELOAD_FAILED);
}

bool
reread_turn(struct reread *r)
{
    if (!order_is_open(order(r, ORDER_RELOAD)))
        return false;
    if (r->step == IDLE)
        begin(r);
    if (r->step == SAVES || r->step == WRITING)
        snapshot_free_leavings(&r->p->engine.tx);
    if (r->step == SAVES)
        wait_for_save(r);
    if ((r->step == SAVES || r->step == SAVED) && r->keeps && has_new_role(r))
        cancel_copy(r);
    if (r->step == SAVED && r->p->engine.tx.gate != SHM_TX_INSIDE) {
        if (yields_to_shutdown(r) || yields_to_upgrade(r))
            return true;
        close_gate(r);
    }
    if ((r->step == WRITING || r->step == SAVED) && long_read_any(&r->p->engine))
        return true; /* the data are to stay until it has ended */
    if (yields_to_upgrade(r))
        return true;
    if (r->step == WRITING)
        wait_for_log(r);
    if (r->step == SAVED)
        after_save(r);
    return r->step != LOST;
}
