/* move_copy.c - see move_copy.h. */
#include "cli/move/move_copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/interrupt.h"
#include "cli/move/move_check.h"
#include "cli/move/move_fence.h"
#include "cli/move/move_snapshots.h"
#include "cli/plain.h"
#include "cli/restore/restore.h"
#include "cli/restore/restore_keep.h"
#include "cli/restore/restore_pings.h"
#include "cli/transfer/import_pipe.h"
#include "lib/base/clock.h"

#define COPY_REPLY_MS 120000 /* a flush, a large value, or replicas that confirm a step */
#define SHRINK_MAX 10u
#define SMALL_BYTES (16u << 10) /* a few short queues may shrink by this much */

struct copy {
    struct move_follow *f;
    struct move_side *to;
    const struct move_verdict *verdict;
    struct tool_options o; /* for the connections of the import */
    struct move_snapshots snapshots;
    struct source *checked, *loaded;
    char keep_in[PATH_MAX];
    bool has_begun;  /* to change the target */
    bool is_refused; /* before_change has set the fault */
};

/* Restore and import report only a sentence. Another attempt may help if the target has lost a
 * primary. */
static bool
fail_as_target(struct copy *c, const char *sentence)
{
    move_fail_as(c->f->fault, sentence);
    if (c->f->fault->kind == MOVE_FAULT_FINAL && !interrupt_seen() && !move_side_lives(c->to))
        c->f->fault->kind = MOVE_FAULT_PASSING;
    return false;
}

/* A target without a record has accepted writes while the snapshots came. */
static bool
is_still_empty(struct copy *c)
{
    if (move_side_keys(c->to) > 0 ||
        move_rules_any(c->to->shard, move_side_count(c->to), MOVE_COPYING))
        return true;
    return move_side_read(c->to) &&
        (move_side_keys(c->to) == 0 ||
            move_fail(c->f->fault, MOVE_FAULT_FINAL,
                "the target was empty, but has got %" PRIu64 " keys meanwhile: keep its clients "
                "away, and use --replace, which keeps these keys in a file",
                move_side_keys(c->to)));
}

/* It compares the unpacked contents, because servers pack the same data very differently. Only if it
 * cannot read a file do the files' sizes count. */
static bool
have_contents_shrunk(struct copy *c, const char *kept, uint64_t kept_size)
{
    char error[SOURCE_ERROR_MAX];
    uint64_t bytes, former_bytes;
    struct source *now = move_snapshots_open(&c->snapshots);
    struct source *former = source_open(kept, false, error);
    const bool are_read = now && former && move_check_weigh(now, &bytes) &&
        move_check_weigh(former, &former_bytes);
    source_close(now);
    source_close(former);
    return are_read ? former_bytes > bytes * SHRINK_MAX + SMALL_BYTES
                    : kept_size > c->loaded->total * SHRINK_MAX + SMALL_BYTES;
}

/* Clients of an emptied source soon make its few keys again, such as queues. So the sizes count too. */
static bool
is_large_enough(struct copy *c)
{
    const char *kept = c->to->servers.kept;
    struct stat file;
    if (!kept[0] || stat(kept, &file) != 0 ||
        !have_contents_shrunk(c, kept, (uint64_t)file.st_size))
        return true;
    if (unlink(kept) == 0) /* each restart of a service would leave another one */
        plain_printf(stderr, "%s is deleted again; the target keeps its data\n", kept);
    return move_fail(c->f->fault, MOVE_FAULT_FINAL,
        "the source has less than a tenth of the target's bytes. " MOVE_CHECK_IF_EMPTIED);
}

/* Many servers have FLUSHALL disabled, so an empty one does not get it. */
static bool
needs_flush(const struct move_side *to, unsigned shard)
{
    return to->shard[shard].keys > 0 || to->shard[shard].has_indexes;
}

/* Redis checks a command's name and rights when it queues it, and only then its fence or memory. */
static bool
may_queue(struct move_side *to, unsigned shard, const char *name, const char *const *words)
{
    return move_side_tell(to, shard, words) ||
        (!strstr(to->fault->text, "NOPERM ") && !strstr(to->fault->text, "unknown command")) ||
        move_fail(to->fault, MOVE_FAULT_FINAL, "%s. The copy needs it: allow %s there",
            to->fault->text, name);
}

static bool
allows_copy(struct move_side *to)
{
    bool ok = true;
    for (unsigned i = 0; i < move_side_count(to) && ok; i++) {
        if (!move_side_tell(to, i, RESTORE_WORDS("MULTI")))
            return false;
        ok = (!needs_flush(to, i) ||
                 may_queue(to, i, "FLUSHALL", RESTORE_WORDS("FLUSHALL", "SYNC"))) &&
            may_queue(to, i, "FUNCTION FLUSH", RESTORE_WORDS("FUNCTION", "FLUSH")) &&
            may_queue(to, i, "FUNCTION LOAD", RESTORE_WORDS("FUNCTION", "LOAD", ""));
        ok = move_side_tell(to, i, RESTORE_WORDS("DISCARD")) && ok;
    }
    return ok;
}

/* The source may have been emptied since INFO counted its keys. The record has a time, so that the
 * target's lag grows while the copy is incomplete. */
static bool
store_copying(struct copy *c)
{
    struct move_record *record = &c->f->record;
    if (!move_may_go_on(c->f->fault) || !is_still_empty(c) ||
        (c->verdict->must_not_halve &&
            !(move_check_not_halved(c->f->from, c->to, c->snapshots.keys) && is_large_enough(c))))
        return false;
    if (c->to->product != MOVE_KVSTASH && !allows_copy(c->to))
        return false;
    c->has_begun = true;
    move_fence_warn_of_files(c->to);
    if (c->to->product != MOVE_KVSTASH && !move_fence_lift(c->to))
        return false;
    for (unsigned i = 0; i < move_side_count(c->to); i++) {
        const int64_t former_ms = c->to->shard[i].record.time_ms;
        c->to->shard[i].record = (struct move_record){.state = MOVE_COPYING,
            .time_ms = former_ms != 0 ? former_ms : record->time_ms,
            .move = record->move,
            .run = record->run,
            .source = record->source};
        if (!move_side_put_record(c->to, i, &c->to->shard[i].record))
            return false;
    }
    return true;
}

/* ---- into kv-stash --------------------------------------------------------------------------- */

static bool
before_change(void *arg)
{
    struct copy *c = arg;
    c->is_refused = !store_copying(c);
    return !c->is_refused;
}

static bool
restore_snapshots(struct copy *c)
{
    const struct restore_input input = {.name = "the source's snapshot",
        .keep_in = c->keep_in,
        .checked = c->checked,
        .loaded = c->loaded,
        .before_change = before_change,
        .arg = c};
    return restore_sources(&c->to->servers, &c->o, &input) ||
        (!c->is_refused && fail_as_target(c, c->to->servers.error));
}

/* ---- into Redis and Valkey ------------------------------------------------------------------- */

/* FUNCTION FLUSH deletes the record too, so one transaction brings it back. */
static bool
clear_shard(struct copy *c, unsigned shard)
{
    struct move_side *to = c->to;
    return (!needs_flush(to, shard) ||
               move_side_tell(to, shard, RESTORE_WORDS("FLUSHALL", "SYNC"))) &&
        move_side_tell(to, shard, RESTORE_WORDS("MULTI")) &&
        move_side_tell(to, shard, RESTORE_WORDS("FUNCTION", "FLUSH")) &&
        move_side_put_record(to, shard, &to->shard[shard].record) &&
        move_side_tell(to, shard, RESTORE_WORDS("EXEC"));
}

static bool
send_items(struct copy *c, struct import_pipe *pipe)
{
    struct progress progress;
    struct item item;
    enum source_result got = SOURCE_END;
    bool ok = true;
    progress_begin(&progress, "copy", PROGRESS_BYTES, 0, c->loaded->total, c->o.quiet);
    while (ok && !interrupt_seen() && (got = c->loaded->next(c->loaded, &item)) == SOURCE_ITEM) {
        ok = import_pipe_put(pipe, &item);
        progress_at(&progress, item.place, NULL);
    }
    progress_end(&progress);
    if (!ok || !import_pipe_drain(pipe))
        return fail_as_target(c, pipe->error);
    if (!move_may_go_on(c->f->fault))
        return false;
    if (got != SOURCE_END)
        return move_fail(c->f->fault, MOVE_FAULT_FINAL, "%s", c->loaded->error);
    return pipe->counts.rejected + pipe->timeless == 0 ||
        move_fail(c->f->fault, MOVE_FAULT_FINAL,
            "the target has rejected %" PRIu64 " items, so its copy is incomplete",
            pipe->counts.rejected + pipe->timeless);
}

static bool
import_snapshots(struct copy *c)
{
    static const char *const named[] = {"CLIENT", "SETNAME", MOVE_CLIENT_NAME, NULL};
    struct import_state state = {.fingerprint = c->loaded->fingerprint};
    struct import_pipe pipe;
    c->o.at.first = named;
    bool ok = import_pipe_begin(&pipe, &c->o, &state, NULL) || fail_as_target(c, pipe.error);
    ok = ok && store_copying(c);
    for (unsigned i = 0; ok && i < move_side_count(c->to); i++)
        ok = clear_shard(c, i);
    ok = ok && send_items(c, &pipe);
    import_pipe_end(&pipe);
    return ok;
}

static bool
keep_former(struct copy *c)
{
    return c->o.no_keep || restore_keep(&c->to->servers, &c->o, c->keep_in) ||
        fail_as_target(c, c->to->servers.error);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static bool
receive(struct copy *c)
{
    return move_snapshots_receive(&c->snapshots, c->f) &&
        (c->checked = move_snapshots_open(&c->snapshots)) &&
        (c->loaded = move_snapshots_open(&c->snapshots));
}

/* A server with `timeout` would close the idle connections. A restore has pings of its own. */
static bool
receive_and_load(struct copy *c)
{
    struct restore_servers *servers = &c->to->servers;
    struct restore_pings pings;
    if (!restore_pings_begin(&pings, servers))
        return move_fail_as(c->f->fault, servers->error);
    /* move_check_snapshots lifts the fence of an earlier move for a moment. */
    const bool lifts_fence = c->to->product != MOVE_KVSTASH && move_fence_find(c->to);
    bool ok = (!lifts_fence || allows_copy(c->to)) && receive(c);
    if (ok && c->to->product != MOVE_KVSTASH)
        ok = move_check_snapshots(c->to, c->checked) && keep_former(c) && import_snapshots(c);
    restore_pings_end(&pings);
    return ok && (c->to->product != MOVE_KVSTASH || restore_snapshots(c));
}

/* Spares the source a snapshot that would be refused. */
static bool
check_source(struct copy *c)
{
    struct move_side *from = c->f->from;
    uint64_t keys[MOVE_SHARDS_MAX];
    for (unsigned i = 0; i < move_side_count(from); i++) {
        if (from->shard[i].is_restoring)
            return move_fail(c->f->fault, MOVE_FAULT_PASSING, "a restore of %s has not finished",
                from->servers.all[i].name);
        keys[i] = from->shard[i].keys;
    }
    return !c->verdict->must_not_halve || move_check_not_halved(from, c->to, keys);
}

bool
move_copy(struct move_follow *f, const struct move_verdict *v, bool *has_changed)
{
    struct copy c = {.f = f, .to = f->to, .verdict = v};
    struct restore_pings pings;
    const int64_t begun_ms = clock_ms();
    c.o = restore_servers_options(&f->to->o, f->to->servers.all);
    snprintf(c.keep_in, sizeof c.keep_in, "%s/", c.o.dir ? c.o.dir : ".");
    c.o.at.reply_ms = COPY_REPLY_MS;
    c.o.no_keep |= !v->keeps;
    c.o.is_valkey = f->to->product == MOVE_VALKEY;
    c.o.yes = c.o.ignore_shards = true;
    c.o.replace = true;       /* each shard of a cluster has the same libraries */
    c.o.keeps_expired = true; /* the stream may give them more time, or deletes them */
    if (!check_source(&c))
        return false;
    if (!restore_pings_begin(&pings, &f->from->servers))
        return move_fail_as(f->fault, f->from->servers.error);
    f->record.time_ms = clock_wall_ms();
    move_side_limit_wait(f->to, COPY_REPLY_MS);
    const bool ok = receive_and_load(&c);
    move_side_limit_wait(f->to, MOVE_REPLY_MS);
    restore_pings_end(&pings);
    uint64_t keys = 0;
    for (unsigned i = 0; ok && i < c.snapshots.count; i++)
        keys += c.snapshots.keys[i];
    if (ok)
        plain_printf(stderr, "copied %" PRIu64 " keys in %.1f s\n", keys,
            (double)(clock_ms() - begun_ms) / 1000);
    *has_changed |= c.has_begun;
    source_close(c.checked);
    source_close(c.loaded);
    move_snapshots_drop(&c.snapshots);
    return ok && move_follow_store(f);
}
