/* move_follow.c - see move_follow.h. */
#include "cli/move/move_follow.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/interrupt.h"
#include "cli/move/move_command.h"
#include "cli/move/move_series.h"
#include "cli/transfer/import_request.h"
#include "lib/base/clock.h"
#include "lib/base/keyslot.h"
#include "lib/base/xassert.h"

#define BATCH_BYTES (1u << 20) /* the target's readers wait for a whole batch */
#define BATCH_COMMANDS 2000u
/* While slots move, each batch needs a survey. A distant source would outrun usual batches. */
#define BY_VALUE_TIMES 8u
#define ROUND_MS 10   /* at least so long from one round to the next, when it has caught up */
#define STORE_MS 1000 /* an idle shard's position must stay in the backlog, and its time fresh */
#define QUIET_MS 100
#define CLOSING_MS 1000     /* a source that stops closes its stream so soon after its clients */
#define AT_REST_MS 5000     /* redis-cli opens the next slot of a resharding sooner */
#define SETTLE_MS 60000     /* a slot that is written only now and then has a quiet round sooner */
#define SYNC_REPLY_MS 60000 /* the source sends an empty line each second until its snapshot */

/* ---- streams --------------------------------------------------------------------------------- */

static bool
open_stream(struct move_follow *f, unsigned shard, struct slot_source_wish wish, int copy)
{
    struct move_stream *s = &f->stream[shard];
    struct link_address address = move_side_link(f->from, shard)->address;
    xassert(!s->is_open);
    address.reply_ms = SYNC_REPLY_MS;
    wish.is_valkey = f->from->product == MOVE_VALKEY;
    wish.confirms_nothing = f->from->product != MOVE_KVSTASH;
    wish.shows_progress = !f->from->o.quiet;
    if (!nameless_create(&s->changes))
        return move_fail(f->fault, MOVE_FAULT_FINAL, MOVE_NO_FILE, strerror(errno));
    s->is_open = true;
    if (slot_source_open(&s->source, &address, &wish, copy, s->changes.fd)) {
        s->at = (struct move_position){.offset = s->source.offset, .db = s->db};
        memcpy(s->at.id, s->source.id, sizeof s->at.id);
        return true;
    }
    if (s->source.cannot_resume)
        return move_fail(f->fault, MOVE_FAULT_STALE, "%s (repl-backlog-size)", s->source.error);
    if (strstr(s->source.error, "NOPERM ") || strstr(s->source.error, "unknown command"))
        return move_fail(f->fault, MOVE_FAULT_FINAL,
            "%s. The source must allow REPLCONF and PSYNC; otherwise stop its writers, and use "
            "export and import",
            s->source.error);
    return move_fail_as(f->fault, s->source.error);
}

bool
move_follow_sync(struct move_follow *f, unsigned shard, int copy)
{
    return open_stream(f, shard, (struct slot_source_wish){0}, copy);
}

/* The rules have judged all positions by the ID that INFO gave, so the stream must have that one. */
static bool
resume_stream(struct move_follow *f, unsigned shard)
{
    const struct move_position *lowest = &f->to->shard[0].record.position[shard];
    for (unsigned i = 0; i < move_side_count(f->to); i++) {
        const struct move_record *r = &f->to->shard[i].record;
        xassert(r->count == move_side_count(f->from));
        lowest = r->position[shard].offset < lowest->offset ? &r->position[shard] : lowest;
    }
    f->stream[shard].db = lowest->db;
    if (!open_stream(
            f, shard, (struct slot_source_wish){.id = lowest->id, .offset = lowest->offset}, -1))
        return false;
    return strcmp(f->stream[shard].at.id, f->from->shard[shard].end.id) == 0 ||
        move_fail(f->fault, MOVE_FAULT_PASSING, "the source has begun another stream");
}

bool
move_follow_resume(struct move_follow *f)
{
    for (unsigned i = 0; i < move_side_count(f->from); i++)
        if (!resume_stream(f, i))
            return false;
    return true;
}

/* ---- 1. the survey --------------------------------------------------------------------------- */

static bool
survey_slots(struct move_follow *f, unsigned shard)
{
    struct resp_value *nodes = move_side_ask(f->from, shard, RESTORE_WORDS("CLUSTER", "NODES"));
    const bool ok = nodes &&
        ((nodes->text && move_slots_survey(&f->slots, shard, nodes->text)) ||
            move_fail(f->fault, MOVE_FAULT_PASSING, "the source has another primary"));
    resp_value_destroy(nodes);
    return ok;
}

static bool
survey_stream(struct move_follow *f, unsigned shard)
{
    struct move_position end;
    if (!move_side_ask_end(f->from, shard, &end))
        return false;
    f->stream[shard].end = end.offset;
    return strcmp(end.id, f->stream[shard].at.id) == 0 ||
        move_fail(f->fault, MOVE_FAULT_PASSING, "%s has begun another stream",
            f->from->servers.all[shard].name);
}

/* All offsets come first, so the slots are those of a moment after each command of this round. */
static bool
survey(struct move_follow *f)
{
    const unsigned count = move_side_count(f->from);
    const int64_t now_ms = clock_wall_ms();
    for (unsigned i = 0; i < count; i++)
        if (!survey_stream(f, i))
            return false;
    for (unsigned i = 0; i < count && f->goal_ms == 0; i++)
        f->stream[i].goal = f->stream[i].end;
    f->goal_ms = f->goal_ms == 0 ? now_ms : f->goal_ms;
    if (!move_side_is_cluster(f->from))
        return true;
    move_slots_begin_survey(&f->slots);
    for (unsigned i = 0; i < count; i++)
        if (!survey_slots(f, i))
            return false;
    move_slots_end_survey(&f->slots);
    return true;
}

/* ---- 4. records ------------------------------------------------------------------------------ */

static bool
is_by_command(const struct move_follow *f)
{
    return slot_set_next(&f->slots.by_value, -1) < 0 && !f->lacks_rules;
}

static void
order_positions(struct move_follow *f)
{
    f->record.map = f->target_map;
    f->positions = move_slots_order(f->slots.owner, f->order, &f->record.map);
}

const struct move_record *
move_follow_record(struct move_follow *f, unsigned shard)
{
    const struct move_record *resumed = &f->to->shard[shard].record;
    struct move_record *r = &f->record;
    r->state = MOVE_FOLLOWING;
    r->count = is_by_command(f) ? f->positions : 0;
    for (unsigned i = 0; i < r->count; i++) {
        const unsigned source = f->order[i];
        const struct move_position *at = &f->stream[source].at;
        const bool is_ahead = resumed->count > 0 && resumed->position[source].offset > at->offset;
        r->position[i] = is_ahead ? resumed->position[source] : *at;
        memcpy(r->position[i].id, at->id, sizeof at->id);
    }
    return r;
}

static const struct move_record *
record_of(void *arg, unsigned shard)
{
    return move_follow_record(arg, shard);
}

/* The next write to an evicted key would begin a wrong value. */
static bool
check_evictions(struct move_follow *f, unsigned shard)
{
    struct resp_value *info = move_side_ask(f->to, shard, RESTORE_WORDS("INFO", "stats"));
    const bool has_evicted = restore_servers_number(info, "evicted_keys") >
        f->to->shard[shard].evicted_keys;
    const bool ok = info && !has_evicted;
    resp_value_destroy(info);
    if (!has_evicted)
        return ok;
    f->record.state = MOVE_COPYING;
    f->record.count = 0;
    move_side_put_record(f->to, shard, &f->record);
    return move_fail(f->fault, MOVE_FAULT_FINAL,
        "%s has evicted keys, so its copy is incomplete: raise its maxmemory, and run the tool "
        "again",
        f->to->servers.all[shard].name);
}

/* The positions pass the commands that have changed libraries, so these go into the same batch. */
static bool
commit(struct move_follow *f, bool to_all)
{
    if (f->has_new_libraries && !move_command_copy_libraries(f))
        return false;
    for (unsigned i = 0; to_all && i < move_side_count(f->to); i++)
        if (!check_evictions(f, i))
            return false;
    if (to_all)
        f->stored_ms = clock_ms();
    f->writes += f->batch.commands;
    f->has_flushed = false;
    return move_batch_commit(&f->batch, record_of, f, to_all);
}

bool
move_follow_store(struct move_follow *f)
{
    return commit(f, true);
}

/* ---- 2. commands ----------------------------------------------------------------------------- */

static bool
take_next(struct move_follow *f, unsigned shard)
{
    struct move_stream *s = &f->stream[shard];
    struct item item;
    enum slot_source_result got = SLOT_SOURCE_QUIET;
    for (int ms = 0; got == SLOT_SOURCE_QUIET && ms < MOVE_REPLY_MS; ms += QUIET_MS)
        got = slot_source_next(&s->source, &item, QUIET_MS);
    f->has_lost_stream = got != SLOT_SOURCE_COMMAND;
    if (got == SLOT_SOURCE_QUIET)
        return move_fail(f->fault, MOVE_FAULT_PASSING, "the stream of %s stands still",
            f->from->servers.all[shard].name);
    if (got == SLOT_SOURCE_LOST)
        return move_fail_as(f->fault, s->source.error);
    item.db = s->db;
    if (!move_command_take(f, shard, &item))
        return false;
    if (!s->source.multi) {
        s->at.offset = item.place;
        s->at.db = s->db;
    }
    return true;
}

/* Each stream has its share of the batch, and may exceed that to finish a transaction. */
static bool
take_stream(struct move_follow *f, unsigned shard)
{
    struct move_stream *s = &f->stream[shard];
    const unsigned streams = move_side_count(f->from);
    const unsigned times = is_by_command(f) ? 1 : BY_VALUE_TIMES;
    const uint64_t last = s->at.offset + times * BATCH_BYTES / streams;
    const size_t most = f->batch.commands +
        times * BATCH_COMMANDS * move_side_count(f->to) / streams;
    while (s->source.multi ||
        (s->at.offset < s->end && s->at.offset < last && f->batch.commands < most))
        if (!take_next(f, shard))
            return false;
    return true;
}

static bool
has_reached_ends(const struct move_follow *f)
{
    for (unsigned i = 0; i < move_side_count(f->from); i++)
        if (f->stream[i].at.offset < f->stream[i].end)
            return false;
    return true;
}

/* ---- 3. values ------------------------------------------------------------------------------- */

/* DUMP leaves out the rules of a time series, and no stream names their destinations. */
static bool
note_rules(struct move_follow *f, const struct move_value *v)
{
    struct item item = {.kind = ITEM_KEY};
    return f->lacks_rules || !move_side_is_cluster(f->from) || v->state != MOVE_VALUE_PRESENT ||
        !move_payload_read(&f->payload, move_value_dump(v), &item) || !item_is_series(&item) ||
        move_series_ask_rules(f->from, v->shard, v->key, &f->lacks_rules);
}

/* Only a new copy brings these rules back. It waits for the end of all slot moves. */
static bool
check_rules(struct move_follow *f)
{
    if (!f->lacks_rules || !f->slots.is_at_rest)
        f->moved_ms = clock_ms();
    return clock_ms() - f->moved_ms < AT_REST_MS ||
        move_fail(f->fault, MOVE_FAULT_STALE, "time series with rules have moved at the source");
}

/* Otherwise a busy key would be copied whole for ever, and the target would get no position. A long
 * round is one chance like any other, and the pause of a switch settles every slot. */
static bool
check_settling(struct move_follow *f, int64_t since_ms)
{
    if (f->notes_keys || !move_slots_await_settling(&f->slots))
        f->unsettled_ms = 0;
    else if (f->is_caught_up)
        f->unsettled_ms += MIN(f->round_ms - since_ms, STORE_MS);
    return f->unsettled_ms < SETTLE_MS ||
        move_fail(f->fault, MOVE_FAULT_STALE,
            "a slot has moved at the source, and clients have written to it ever since");
}

static bool
copy_values(struct move_follow *f, struct move_value *values, size_t count)
{
    bool ok = move_values_read(f->from, values, count, MOVE_VALUES_WHOLE);
    for (struct move_value *v = values; v < values + count; v++)
        if (v->state == MOVE_VALUE_UNREAD && v->shard != MOVE_NOBODY)
            v->shard = f->slots.importer[keyslot_of(v->key->name.data, v->key->name.len)];
    ok = ok && move_values_read(f->from, values, count, MOVE_VALUES_ASKING);
    /* After the pause a value may have writes that the stream will bring again. */
    if (f->pause_ends_ms != 0 && clock_ms() >= f->pause_ends_ms)
        return move_fail(f->fault, MOVE_FAULT_FINAL, "the pause has run out");
    for (struct move_value *v = values; v < values + count && ok; v++) {
        if (v->state != MOVE_VALUE_UNREAD) {
            ok = note_rules(f, v) && move_command_put_value(f, v);
            continue;
        }
        key_set_add(&f->unread, v->key->db, v->key->name);
        slot_set_add(&f->slots.busy, keyslot_of(v->key->name.data, v->key->name.len));
    }
    return ok && (f->batch.bytes < BATCH_BYTES || commit(f, false));
}

/* While two shards claim a slot, the old one may answer with an old value. So only a single claimer
 * is asked. */
static bool
copy_unread(struct move_follow *f)
{
    struct key_set keys = key_set_detach(&f->unread);
    struct move_value values[MOVE_VALUES_MAX];
    size_t allowed = MOVE_VALUES_FIRST;
    bool ok = true;
    f->slots.busy = (struct slot_set){0};
    while (ok && key_set_count(&keys) > 0) {
        size_t count = 0;
        for (struct set_key *key; count < allowed && (key = key_set_take(&keys));)
            values[count++] = (struct move_value){
                .key = key, .shard = f->slots.claimer[keyslot_of(key->name.data, key->name.len)]};
        ok = copy_values(f, values, count);
        allowed = move_values_next_count(values, count, allowed);
        move_values_free(values, count);
        while (count > 0)
            free((void *)values[--count].key);
    }
    key_set_clear(&keys);
    return ok;
}

/* ---- a round --------------------------------------------------------------------------------- */

static void
note_progress(struct move_follow *f)
{
    bool has_reached_goal = true;
    f->is_caught_up = has_reached_ends(f);
    for (unsigned i = 0; i < move_side_count(f->from); i++)
        has_reached_goal &= f->stream[i].at.offset >= f->stream[i].goal;
    if (has_reached_goal) {
        f->record.time_ms = f->lacks_rules ? f->record.time_ms : f->goal_ms;
        f->goal_ms = 0;
    }
    if (f->is_caught_up && !is_by_command(f)) {
        move_slots_settle(&f->slots);
        order_positions(f);
    }
}

/* The writes before a flush or the stream's end must reach the target: it may be switched, or kept in a
 * file. A lost source cannot tell its libraries. Returns false. */
static bool
commit_before_fault(struct move_follow *f)
{
    const struct move_fault cause = *f->fault;
    const bool is_end = f->has_lost_stream && !move_side_is_cluster(f->from) &&
        !f->has_new_libraries;
    if ((cause.kind == MOVE_FAULT_STALE || is_end) && !f->batch.in_transaction)
        commit(f, false);
    *f->fault = cause;
    return false;
}

/* The target gets all that a lost source has sent. The source may never return, and after a restart it
 * resumes only from the very end. The commands of a cluster are not safe without a survey, and a
 * switch has no time for this. Returns false. */
static bool
drain(struct move_follow *f)
{
    struct move_stream *s = f->stream;
    if (move_side_is_cluster(f->from) || f->notes_keys)
        return false;
    for (int ms = 0; ms < CLOSING_MS && slot_source_lives(&s->source); ms += ROUND_MS)
        poll(NULL, 0, ROUND_MS);
    s->end = slot_source_end(&s->source);
    do {
        if (!take_stream(f, 0))
            return commit_before_fault(f);
        if (f->has_new_libraries)
            return false;
    } while (commit(f, true) && s->at.offset < s->end && !interrupt_seen());
    return false;
}

/* A survey costs round trips to the source, so one serves for several batches. Keys that are
 * followed by value need a new one for each batch, and so does a switch that copies lost keys. */
static bool
take_streams(struct move_follow *f, bool was_by_command)
{
    const int64_t until_ms = clock_ms() + STORE_MS;
    for (;;) {
        for (unsigned i = 0; i < move_side_count(f->from); i++)
            if (!take_stream(f, i))
                return commit_before_fault(f);
        if (has_reached_ends(f) || !was_by_command || !is_by_command(f) || f->pause_ends_ms != 0 ||
            key_set_count(&f->unread) > 0 || f->unread.has_failed || clock_ms() >= until_ms)
            return true;
        if (!commit(f, false) || !move_may_go_on(f->fault))
            return false;
    }
}

bool
move_follow_round(struct move_follow *f)
{
    const bool was_by_command = is_by_command(f);
    const int64_t time_ms = f->record.time_ms, last_round_ms = f->round_ms;
    f->round_ms = clock_ms();
    if (!move_may_go_on(f->fault))
        return false;
    if (!survey(f))
        return drain(f);
    if (!check_rules(f) || !take_streams(f, was_by_command))
        return false;
    note_progress(f);
    if (!check_settling(f, last_round_ms) || !copy_unread(f))
        return false;
    if (f->unread.has_failed || f->written.has_failed)
        return move_fail_for_memory(f->fault);
    const bool stores = f->round_ms - f->stored_ms >= STORE_MS ||
        was_by_command != is_by_command(f);
    if (!commit(f, stores))
        return false;
    if (f->record.time_ms != time_ms)
        f->lag_ms = clock_wall_ms() - f->record.time_ms;
    return true;
}

static bool
has_work(struct move_follow *f)
{
    for (unsigned i = 0; i < move_side_count(f->from); i++)
        if (slot_source_has_more(&f->stream[i].source))
            return true;
    return !is_by_command(f) || clock_ms() - f->stored_ms >= STORE_MS;
}

void
move_follow_rest(struct move_follow *f)
{
    const int64_t left_ms = f->round_ms + ROUND_MS - clock_ms();
    if (!f->is_caught_up)
        return;
    if (left_ms > 0)
        poll(NULL, 0, (int)left_ms);
    while (!has_work(f) && !interrupt_seen())
        poll(NULL, 0, ROUND_MS);
}

bool
move_follow_is_exact(const struct move_follow *f)
{
    return f->is_caught_up && is_by_command(f) && key_set_count(&f->unread) == 0;
}

/* ---- beginning and end ----------------------------------------------------------------------- */

static bool
ask_node_id(struct move_follow *f, unsigned shard)
{
    struct resp_value *id = move_side_ask(f->from, shard, RESTORE_WORDS("CLUSTER", "MYID"));
    const bool ok = id != NULL;
    snprintf(f->slots.id[shard], sizeof f->slots.id[shard], "%s", id && id->text ? id->text : "");
    resp_value_destroy(id);
    return ok;
}

/* When the first write is due, the source may be lost, or busy with a script. */
static bool
ask_commands(struct move_follow *f)
{
    struct resp_value *table = move_side_ask(f->from, 0, RESTORE_WORDS("COMMAND"));
    return table &&
        (command_filter_take_table(&f->commands, table) ||
            move_fail_as(f->fault, f->commands.error));
}

bool
move_follow_open(struct move_follow *f, struct move_side *from, struct move_side *to)
{
    uint16_t order[MOVE_SHARDS_MAX];
    *f = (struct move_follow){.from = from, .to = to, .fault = from->fault};
    f->slots.shards = move_side_count(from);
    f->slots.is_at_rest = true;
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        f->slots.owner[slot] = f->slots.claimer[slot] = (uint16_t)move_side_owner(from, slot);
        f->slots.importer[slot] = MOVE_NOBODY;
    }
    if (move_side_is_cluster(to))
        move_slots_order(to->servers.primaries->of_slot, order, &f->target_map);
    order_positions(f);
    if (!(f->stream = calloc(f->slots.shards, sizeof *f->stream)))
        return move_fail_for_memory(f->fault);
    for (unsigned i = 0; move_side_is_cluster(from) && i < f->slots.shards; i++)
        if (!ask_node_id(f, i))
            return false;
    return ask_commands(f) && move_batch_open(&f->batch, to);
}

void
move_follow_close(struct move_follow *f)
{
    for (unsigned i = 0; f->stream && i < f->slots.shards; i++) {
        if (f->stream[i].is_open) {
            slot_source_close(&f->stream[i].source);
            nameless_drop(&f->stream[i].changes);
        }
    }
    free(f->stream);
    move_batch_close(&f->batch);
    key_set_clear(&f->unread);
    key_set_clear(&f->written);
    command_filter_close(&f->commands);
    move_payload_free(&f->payload);
    *f = (struct move_follow){0};
}
