/* move_switch.c - see move_switch.h. */
#include "cli/move/move_switch.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "cli/move/move_compare.h"
#include "cli/move/move_fence.h"
#include "cli/plain.h"
#include "lib/base/clock.h"

#define FEW_KEYS 500u /* so many are compared in a few milliseconds */
#define PASSES_MAX 20
#define STILL_FENCED                                                                               \
    "The source may refuse writes until a switch succeeds, or --to SOURCE --switch --force"

/* Ends when a pass no longer shortens the next one by a quarter. */
static bool
compare_while_serving(struct move_compare *c)
{
    size_t before = SIZE_MAX;
    if (!move_compare_all(c))
        return false;
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        const size_t left = move_compare_left(c);
        if (pass > 0 && (left <= FEW_KEYS || left > before - before / 4))
            break;
        before = left;
        if (!move_compare_written(c))
            return false;
    }
    return true;
}

static bool
compare_rest(struct move_compare *c)
{
    bool ok = move_compare_catch_up(c);
    while (ok && (move_compare_left(c) > 0 || !move_follow_is_exact(c->f) || c->f->has_written_all))
        ok = move_compare_written(c);
    return ok;
}

static bool
pause_writes(struct move_side *from)
{
    char ms[24];
    snprintf(ms, sizeof ms, "%" PRId64, from->o.max_pause_ms);
    for (unsigned i = 0; i < move_side_count(from); i++)
        if (!move_side_tell(from, i, RESTORE_WORDS("CLIENT", "PAUSE", ms, "WRITE")))
            return false;
    return true;
}

/* A pause that cannot be ended runs out. */
static void
end_pause(struct move_side *from)
{
    for (unsigned i = 0; i < move_side_count(from); i++)
        restore_servers_tell(
            &from->servers, &from->servers.all[i], RESTORE_WORDS("CLIENT", "UNPAUSE"));
}

static bool
give_up(struct move_side *gate)
{
    const struct move_fault cause = *gate->fault;
    end_pause(gate);
    const bool is_serving = move_fence_lift(gate);
    return move_fail(gate->fault, cause.kind, "%s. %s", cause.text,
        is_serving ? "The source goes on" : STILL_FENCED);
}

/* The gate is the source once more, with connections that no failed comparison leaves with unread
 * replies. Once it is taken, a write to the target proves that no later tool has begun. One that
 * begins later shuts these connections out, so this tool can never lift that one's fence. */
static bool
open_gate(struct move_follow *f, struct move_side *gate)
{
    if (!move_side_open_again(gate, f->from) || !move_side_take(gate) || !move_side_read(gate))
        return false;
    bool is_same = move_side_count(gate) == move_side_count(f->from);
    for (unsigned i = 0; is_same && i < move_side_count(gate); i++) {
        unsigned k = 0;
        while (k < move_side_count(gate) &&
            strcmp(gate->shard[i].run_id, f->from->shard[k].run_id) != 0)
            k++;
        is_same = k < move_side_count(gate);
        if (gate->shard[i].is_fenced &&
            gate->shard[i].fence_tag != f->record.move % MOVE_FENCE_TAGS)
            return move_fail(f->fault, MOVE_FAULT_FINAL, "another move has fenced the source");
    }
    return is_same ? move_follow_store(f)
                   : move_fail(f->fault, MOVE_FAULT_PASSING, "the source has another primary");
}

static bool
store_switching(struct move_follow *f)
{
    for (unsigned i = 0; i < move_side_count(f->to); i++) {
        struct move_record record = *move_follow_record(f, i);
        record.state = MOVE_SWITCHING;
        if (!move_side_put_record(f->to, i, &record))
            return false;
    }
    return true;
}

static bool
delete_records(struct move_side *to)
{
    for (unsigned i = 0; i < move_side_count(to); i++)
        if (!move_side_put_record(to, i, NULL))
            return false;
    return true;
}

/* The shard that has shown the decision may be the first whose record is deleted, so all others get
 * it before. */
bool
move_switch_finish(struct move_side *to)
{
    if (!move_side_take(to) || !move_side_read(to))
        return false;
    for (unsigned i = 0; i < move_side_count(to); i++) {
        struct move_record *record = &to->shard[i].record;
        if (record->state != MOVE_FOLLOWING)
            continue;
        record->state = MOVE_SWITCHING;
        if (!move_side_put_record(to, i, record))
            return false;
    }
    return delete_records(to);
}

static void
report(const struct move_compare *c, int64_t paused_ms)
{
    printf("switched: writes were paused for %.2f s; %" PRIu64 " keys were compared, and none "
           "differs\n",
        (double)paused_ms / 1000, c->keys);
    if (c->by_type > 0)
        printf("%" PRIu64 " values of module types were compared only by type and expiry\n",
            c->by_type);
    if (c->repaired > 0)
        printf("%" PRIu64 " keys were copied again, because the target may have expired them\n",
            c->repaired);
    printf("point the clients to the target; the source %s\n", move_fence_describe(c->f->from));
}

static bool
hand_over(struct move_compare *c, struct move_side *gate, bool *is_decided)
{
    struct move_follow *f = c->f;
    if (!move_fence_prepare(gate, f->record.move) || !move_compare_written(c))
        return give_up(gate);
    const int64_t begun_ms = clock_ms();
    c->deadline_ms = begun_ms + gate->o.max_pause_ms;
    if (!pause_writes(gate) || !compare_rest(c) || !move_fence_set(gate, f->record.move) ||
        !compare_rest(c))
        return give_up(gate);
    *is_decided = true;
    const bool ok = store_switching(f) && delete_records(f->to);
    end_pause(gate);
    if (ok)
        report(c, clock_ms() - begun_ms);
    return ok;
}

/* An interrupted switch may have left a fence. */
static bool
prepare(struct move_compare *c, struct move_side *gate)
{
    struct move_side *from = c->f->from;
    if (compare_while_serving(c) && open_gate(c->f, gate))
        return true;
    bool is_fenced = false;
    for (unsigned i = 0; i < move_side_count(from); i++)
        is_fenced |= from->shard[i].is_fenced;
    if (is_fenced)
        move_fail(from->fault, from->fault->kind, "%s. " STILL_FENCED, from->fault->text);
    return false;
}

bool
move_switch(struct move_follow *f, bool *is_decided)
{
    struct move_compare c = {.f = f};
    struct move_side gate = {0};
    *is_decided = false;
    const bool ok = prepare(&c, &gate) && hand_over(&c, &gate, is_decided);
    move_side_destroy(&gate);
    move_compare_end(&c);
    return ok;
}

/* ---- without the source ---------------------------------------------------------------------- */

static void
report_reach(const struct move_side *to)
{
    int64_t time_ms = INT64_MAX;
    bool is_exact = true;
    for (const struct move_shard *s = to->shard; s < to->shard + move_side_count(to); s++) {
        if (s->record.state != MOVE_FOLLOWING)
            continue;
        time_ms = MIN(time_ms, s->record.time_ms);
        is_exact &= s->record.count > 0;
    }
    if (time_ms == INT64_MAX)
        return;
    char text[40];
    struct tm utc;
    const time_t second = time_ms / 1000;
    strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", gmtime_r(&second, &utc));
    printf("the copy has all writes of the source up to %s.%03d UTC, %.1f s ago\n", text,
        (int)(time_ms % 1000), (double)(clock_wall_ms() - time_ms) / 1000);
    if (!is_exact)
        puts("slots were moving then, or a batch was under way: some keys may be older or newer");
    puts("the source was not fenced: keep all clients away from it");
}

static bool
is_whole(struct move_side *to)
{
    const unsigned count = move_side_count(to);
    const bool lacks_shard = move_rules_any(to->shard, count, MOVE_FOLLOWING) &&
        move_rules_any(to->shard, count, MOVE_NONE) &&
        !move_rules_any(to->shard, count, MOVE_SWITCHING);
    if (lacks_shard)
        plain_printf(
            stderr, "kvstash-cli: warning: a shard has no record, and may lack its keys\n");
    return !move_rules_any(to->shard, count, MOVE_COPYING) || to->o.replace ||
        move_fail(to->fault, MOVE_FAULT_FINAL,
            "the target's copy is incomplete. Add --replace to release it all the same, and then "
            "bring back the file with its former data with kvstash-cli restore");
}

bool
move_switch_force(struct move_side *to)
{
    if (!is_whole(to) || !move_side_take(to) || !move_side_read(to) || !is_whole(to) ||
        !move_fence_lift(to) || !delete_records(to))
        return false;
    report_reach(to);
    puts("switched: the target accepts writes");
    return true;
}
