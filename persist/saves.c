/* saves.c - when to save (see saves.h).
 *
 * The idea: there is no queue of requests, only orders with their numbers (server/order.h). One snapshot answers everything that had been
 * asked for when it began. So any number of requests cost one save, and who asks while one runs gets the next. Save points and BGSAVE
 * SCHEDULE are no orders: when their time has come, the process gives itself that of a BGSAVE.
 *
 * Nothing here waits: the look is taken at every wake-up, and once more when a snapshot has ended. How the image comes about is
 * snapshot.c's job, waiting for the answer the commands' (command/cmd_save.c).
 */
#include "persist/saves.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/kept_replaced.h"
#include "lib/base/log/log.h"
#include "persist/last_save.h"
#include "persist/dbfile_seen.h"
#include "replication/replica/emptied.h"
#include "replication/replica/replica.h"
#include "runtime/memory/room.h"
#include "runtime/server/bgsave.h"
#include "runtime/server/control.h"
#include "runtime/server/default_log.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "runtime/server/restoring.h"
#include "shm/shm_cut.h"

#define FULL_DISK_BYTES (1u << 20)
#define RETRY_S 5 /* after a failure, before a save that nobody asked for; as in Redis */
#define DELAY_MS 200 /* a save of received data may delay writes for so long */

enum outcome {
    SAVED,
    FAILED,
    CANCELLED, /* SAVE gets another attempt */
    MADE_ROOM, /* likewise: the disk was full, and a kept file is deleted now */
};

static struct order_sh *
order(const struct saves *s, enum order_id id)
{
    return order_of(s->engine->control, id);
}

/* Has the save the dbfilename of the server's start? */
static bool
has_watched_name(const struct saves *s)
{
    const struct persist_seen_sh *seen = &s->engine->control->persist.seen;
    return strncmp(seen->name, s->name, sizeof seen->name) == 0;
}

/* ---- answers --------------------------------------------------------------------------------------------------------------- */

static void
wake_master(const struct saves *s)
{
    uint64_t one = 1;
    ssize_t n = write(s->heritage->master_wake, &one, sizeof one);
    (void)n; /* full is awake enough */
}

/* The save had another dbfilename than the last one. A start will mostly have the name from before the first such change, and must not
 * take the snapshot there for a backup. It judges those under other names by their times, which must be earlier than the last sign of life. */
static void
leave_name(struct saves *s)
{
    if (s->former_name == 0) {
        s->former_name = atomic_load(&s->shared->known.name);
        last_save_write(s->dir, LAST_SAVE_FORMER, &s->shared->file);
    } else if (s->former_name == last_save_name(s->name)) {
        s->former_name = 0;
    }
    process_turned(&s->engine->region->slots[s->engine->slot]);
}

static void
note_success(struct saves *s, const struct snapshot_result *r, int64_t now_ms)
{
    if (atomic_load(&s->shared->known.name) != last_save_name(s->name))
        leave_name(s);
    s->shared->file = r->file;
    last_save_note(&s->shared->known, s->name, r->file_ticket, r->file_ticket);
    if (has_watched_name(s))
        dbfile_seen_saved(&s->engine->control->persist.seen, r->fingerprint, r->file.inode, now_ms);
    atomic_store(&s->shared->changes, s->changes);
    atomic_store(&s->shared->last_s, now_ms / 1000);
    atomic_store(&s->shared->last_failed, 0);
    atomic_fetch_and(&s->engine->control->persist.refuse_writes, ~(uint32_t)PERSIST_REFUSE_RDB);
}

/* A snapshot that a full sync is about to supersede is not worth a last copy. */
static enum kept_worth
worth_of_save(const struct saves *s)
{
    const struct order_sh *reload = order(s, ORDER_RELOAD);
    return order_is_open(reload) && (order_last(reload).what & LOADING_RELOAD_TAIL) ? KEPT_SUPERSEDED : KEPT_LAST_COPY;
}

static uint64_t
expected_bytes(const struct saves *s)
{
    const uint64_t last_bytes = s->shared->file.bytes ?: atomic_load(&s->engine->control->persist.aof_base_size);
    return MIN(last_bytes, shm_region_used(s->engine->region));
}

/* A second attempt of BGSAVE would have later data. So the log goes beforehand, if the snapshot fits only without it. */
static bool
needs_room_of_log(const struct saves *s)
{
    struct statvfs disk;
    if (!order_is_open(order(s, ORDER_BGSAVE)) || fstatvfs(s->dir, &disk) != 0 || disk.f_blocks == 0)
        return false;
    const uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize, bytes = expected_bytes(s);
    return free_bytes < bytes && default_log_frees_enough(s->engine->control, free_bytes, bytes);
}

/* Neither the default log nor kept files may stop a save of so many bytes, so this gives one of them up. The log goes first. */
static bool
make_room(const struct saves *s, uint64_t bytes)
{
    struct persist_sh *p = &s->engine->control->persist;
    struct statvfs disk;
    if (default_log_may_delete(s->engine->control) && fstatvfs(s->dir, &disk) == 0) {
        const uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
        const bool suffices = default_log_frees_enough(s->engine->control, free_bytes, bytes);
        /* Another program may be taking all room, and would take the log's too. This save can fail without harm. */
        if (s->is_extra && (free_bytes < FULL_DISK_BYTES || !suffices))
            return false;
        if (suffices) {
            atomic_store(&p->default_log.takes_room, 1); /* it is deleted before the next save begins */
            return true;
        }
    }
    return kept_replaced_make_room(s->dir, s->name, worth_of_save(s), bytes, "a newer snapshot");
}

static enum outcome
settle_outcome(const struct saves *s, const struct snapshot_result *r)
{
    if (r->ok)
        return SAVED;
    if (r->aborted)
        return s->has_yielded ? FAILED : CANCELLED;
    return s->disk_full && make_room(s, expected_bytes(s)) ? MADE_ROOM : FAILED;
}

static void
on_done(void *arg, const struct snapshot_result *r)
{
    struct saves *s = arg;
    int64_t now_ms = clock_wall_ms();
    unsigned before;
    bool background = !order_is_done(order(s, ORDER_BGSAVE), s->bgsave, &before);
    s->runs = false;
    s->disk_full = r->error == ENOSPC || r->error == EDQUOT;
    const enum outcome outcome = settle_outcome(s, r);
    const bool is_final = outcome == SAVED || outcome == FAILED;
    if (outcome == SAVED)
        note_success(s, r, now_ms);
    else if (outcome != CANCELLED && (background || s->is_extra)) /* a client of SAVE gets an error instead */
        persist_save_fail(s->shared, r->error);
    /* It must still succeed, or make the server refuse writes. Without save points no later state may replace the file unasked. */
    if (outcome == MADE_ROOM && background && config_number(s->engine, PARAM_SAVE) > 0)
        atomic_store(&s->shared->scheduled, 1);
    if (outcome == FAILED && background && !r->lacked_room) /* MISCONF would also refuse the deletions that make room */
        atomic_fetch_or(&s->engine->control->persist.refuse_writes, PERSIST_REFUSE_RDB);
    if (is_final) {
        s->made_way = false;
        received_save_note_result(&s->received, s->received_number, r->ok, now_ms - atomic_load(&s->shared->since_ms));
    }
    if (!r->ok && r->fingerprint == 0) /* it has not come as far as the rename */
        atomic_store(&s->engine->control->persist.seen.saving, s->was_saving);
    if (background)
        atomic_store(&s->shared->last_took_s, (now_ms - atomic_load(&s->shared->since_ms)) / 1000);
    atomic_store(&s->shared->since_ms, 0);
    order_answer(order(s, ORDER_BGSAVE), s->bgsave, 0);
    if (is_final && !s->is_extra)
        order_answer(order(s, ORDER_SAVE), s->wait, r->found_fault ? SAVE_FAULT_IN_SHARD + r->faulty_shard : !r->ok);
    wake_master(s);
    saves_look(s);
}

/* ---- beginning --------------------------------------------------------------------------------------------------------------- */

static void
on_cut(void *arg, uint64_t ticket)
{
    struct saves *s = arg;
    (void)ticket;
    order_amend(order(s, ORDER_BGSAVE), s->bgsave, 0, BGSAVE_HAS_POINT);
}

/* An emptied replica was promoted, or saves what clients have written to it. */
static void
keep_last_copy(struct saves *s)
{
    char name[PARAM_TEXT_MAX];
    if (!s->files_are_last_copy)
        return;
    s->files_are_last_copy = false;
    emptied_keep_log(&s->engine->control->persist);
    config_read_text(s->engine, PARAM_DBFILENAME, name);
    if (kept_replaced_add(s->dir, name, KEPT_LAST_COPY))
        atomic_fetch_add(&s->engine->control->persist.replaced.files, 1); /* sync_files.c then counts them */
}

static void
begin(struct saves *s)
{
    struct snapshot_order o = {.purpose = SNAPSHOT_RDB, .dir = s->dir, .name = s->name, .replaces = &s->shared->file,
        .cut = on_cut, .done = on_done, .arg = s};
    unsigned answer;
    config_read_text(s->engine, PARAM_DBFILENAME, s->name);
    keep_last_copy(s);
    s->wait = order_last(order(s, ORDER_SAVE)).number;
    s->bgsave = order_last(order(s, ORDER_BGSAVE)).number;
    s->is_extra = order_is_done(order(s, ORDER_SAVE), s->wait, &answer) && order_is_done(order(s, ORDER_BGSAVE), s->bgsave, &answer);
    s->received_number = atomic_load(&s->engine->control->persist.received.asked);
    s->has_yielded = false;
    s->delays_since_ms = 0;
    s->changes = control_changes(s->engine->control);
    s->tried_s = clock_wall_ms() / 1000;
    s->was_saving = atomic_load(&s->engine->control->persist.seen.saving) != 0;
    s->runs = snapshot_begin(s->snapshot, &o);
    if (!s->runs)
        return;
    if (has_watched_name(s))
        atomic_store(&s->engine->control->persist.seen.saving, 1);
    atomic_store(&s->shared->since_ms, clock_wall_ms());
    atomic_fetch_add(&s->shared->saves, 1);
}

/* A save that nobody waits for: INFO shows it as a BGSAVE. */
static void
begin_background(struct saves *s)
{
    order_give(s->engine->control, ORDER_BGSAVE, 0); /* or somebody was faster: the same */
    begin(s);
}

/* After a failure a save that nobody waits for comes later. */
static bool
may_try(const struct saves *s)
{
    return !atomic_load(&s->shared->last_failed) || clock_wall_ms() / 1000 - s->tried_s > RETRY_S;
}

/* ---- save points --------------------------------------------------------------------------------------------------------------- */

static void
read_points(struct saves *s)
{
    char text[PARAM_TEXT_MAX], *p = text, *end;
    uint64_t generation = atomic_load(&s->engine->control->config.generation);
    if (generation == s->generation)
        return;
    s->generation = generation;
    config_read_text(s->engine, PARAM_SAVE, text);
    for (s->points = 0; s->points < SAVES_POINTS_MAX; s->points++) {
        s->point[s->points].seconds = strtoll(p, &end, 10);
        if (end == p)
            return;
        s->point[s->points].changes = strtoull(end, &p, 10);
    }
}

static bool
is_due(struct saves *s)
{
    uint64_t changes = control_changes(s->engine->control) - atomic_load(&s->shared->changes);
    int64_t passed_s = clock_wall_ms() / 1000 - atomic_load(&s->shared->last_s);
    /* A save point that fails locks clients out, so a full sync alone must not reach one. */
    const uint64_t copied = atomic_load(&s->engine->control->persist.received.changes);
    changes -= MIN(changes, copied);
    read_points(s);
    for (unsigned i = 0; i < s->points; i++) {
        if (changes < s->point[i].changes || passed_s <= s->point[i].seconds || !may_try(s))
            continue;
        log_notice("%lu changes in %ld seconds: saving", (unsigned long)s->point[i].changes, (long)s->point[i].seconds);
        return true;
    }
    return false;
}

/* ---- the look ---------------------------------------------------------------------------------------------------------------- */

static void
take_end(struct saves *s)
{
    struct order_sh *end = order(s, ORDER_BGSAVE_END);
    if (!order_is_open(end))
        return;
    order_answer(end, order_last(end).number, 0);
    if (s->runs)
        snapshot_abort(s->snapshot);
}

/* A save that a client of SAVE waits for begins again afterwards (on_done). */
static void
take_cancel(struct saves *s)
{
    struct order_sh *cancel = order(s, ORDER_BGSAVE_CANCEL), *bgsave = order(s, ORDER_BGSAVE);
    if (!order_is_open(cancel))
        return;
    order_answer(cancel, order_last(cancel).number, 0);
    if (!order_is_open(bgsave))
        return; /* it was faster */
    log_notice("the background save is cancelled");
    if (s->runs && s->bgsave == order_last(bgsave).number)
        snapshot_abort(s->snapshot);
    else
        order_answer(bgsave, order_last(bgsave).number, 0);
}

/* Until the manifest names the log's first base, a snapshot says that the log lacks its changes
 * (put_ticket in snapshot.c). That must be made good by a base with a later cut, or the next start
 * refuses the log. So no save begins between the cut of a first base and its manifest. */
static bool
first_base_runs(const struct persist_sh *p)
{
    return atomic_load(&p->rewrite_runs) && atomic_load(&p->aof_state) == PERSIST_AOF_STARTING;
}

bool
saves_are_ordered(const struct saves *s)
{
    return order_is_open(order(s, ORDER_SAVE)) || order_is_open(order(s, ORDER_BGSAVE));
}

bool
saves_copy_waits(const struct saves *s)
{
    const struct replica_sh *r = replica_shared(s->engine->control);
    return replica_makes_snapshot(r) && replica_has_backlog(r);
}

/* Has somebody asked for another snapshot, or changed the settings that need this one? */
static bool
is_overruled(const struct saves *s)
{
    return saves_are_ordered(s) || order_is_open(order(s, ORDER_REWRITE)) || config_requires_log(&s->engine->control->config.live) ||
        config_number(s->engine, PARAM_SAVE) == 0;
}

/* Only once for copies: many in a row would never let it end. */
static void
make_way(struct saves *s)
{
    if (!s->runs || !s->is_extra || !(is_overruled(s) || (saves_copy_waits(s) && !s->made_way)))
        return;
    s->made_way = true;
    snapshot_abort(s->snapshot);
}

/* A load that stops each attempt also reaches a save point, and that save does not yield. */
static void
yield_to_writes(struct saves *s)
{
    if (!s->runs || !s->is_extra || s->has_yielded || !shm_cut_has_leavings(s->engine->region) || !room_snapshot_delays_writes(s->engine)) {
        s->delays_since_ms = 0;
        return;
    }
    s->delays_since_ms = s->delays_since_ms ?: clock_ms();
    if (clock_ms() - s->delays_since_ms < DELAY_MS)
        return;
    log_warning("writes need the memory of the snapshot of received data, so it is put off");
    s->has_yielded = true;
    snapshot_abort(s->snapshot);
}

static bool
has_nothing_to_save(const struct saves *s)
{
    return emptied_by_full_sync(s->engine->control) || emptied_awaits_copy(s->engine->region);
}

void
saves_look(struct saves *s)
{
    struct persist_sh *p = &s->engine->control->persist;
    bool waits = atomic_load(&p->rewrite_runs) || order_is_open(order(s, ORDER_REWRITE)) || restoring_bars_saves(s->engine->control);
    take_end(s);
    take_cancel(s);
    make_way(s);
    yield_to_writes(s);
    received_save_check(&s->received);
    if (!emptied_by_full_sync(s->engine->control) && !order_is_open(order(s, ORDER_RELOAD)))
        keep_last_copy(s);
    if (snapshot_runs(s->snapshot) || first_base_runs(p) || atomic_load(&p->default_log.takes_room) ||
        loading_is_partial(&s->engine->control->loading))
        return;
    if (needs_room_of_log(s)) {
        atomic_store(&p->default_log.takes_room, 1);
    } else if (saves_are_ordered(s)) {
        begin(s);
    } else if (!waits && atomic_load(&s->shared->scheduled) && !has_nothing_to_save(s) && may_try(s)) {
        atomic_store(&s->shared->scheduled, 0);
        begin_background(s);
    } else if (!waits && !has_nothing_to_save(s) && is_due(s)) {
        begin_background(s);
    } else if (!waits && received_save_is_due(&s->received) && !saves_copy_waits(s)) {
        log_notice("saving after a full sync, a slot move, a restore or a pause of the append-only file");
        begin(s);
    }
}

void
saves_abandon(struct saves *s)
{
    unsigned answer;
    if (s->runs && s->is_extra)
        snapshot_abort(s->snapshot);
    if (!s->runs || order_is_done(order(s, ORDER_BGSAVE), s->bgsave, &answer))
        return; /* SAVE is to fail, and not to begin again with other data */
    persist_save_fail(s->shared, 0); /* a save that still gets its name clears it */
    snapshot_abort(s->snapshot);
}

/* A new snapshot would have what the client has sent since its BGSAVE, perhaps a FLUSHDB. Writes go on, because the disk is not at fault. */
static void
fail_interrupted_bgsave(struct saves *s)
{
    struct order_sh *bgsave = order(s, ORDER_BGSAVE);
    const struct order_last last = order_last(bgsave);
    unsigned answer;
    if (last.what != (BGSAVE_OF_CLIENT | BGSAVE_HAS_POINT) || order_is_done(bgsave, last.number, &answer))
        return;
    log_warning("the background save failed, because the persister died; send BGSAVE again");
    persist_save_fail(s->shared, 0);
    order_answer(bgsave, last.number, 0);
}

void
saves_open(struct saves *s, const struct heritage *h, struct engine *e, struct snapshot *snapshot, int dir)
{
    *s = (struct saves){.heritage = h, .engine = e, .shared = &e->control->persist.save, .snapshot = snapshot, .dir = dir,
        .received.engine = e, .generation = UINT64_MAX, .files_are_last_copy = emptied_by_full_sync(e->control)};
    if (!atomic_load(&s->shared->scheduled)) /* a start repeats a failed save at once: writes are refused until then */
        s->tried_s = clock_wall_ms() / 1000;
    atomic_store(&s->shared->since_ms, 0);
    fail_interrupted_bgsave(s);
}
