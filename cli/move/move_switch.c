/* move_switch.c - see move_switch.h. */
#include "cli/move/move_switch.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "cli/move/move_check.h"
#include "cli/move/move_compare.h"
#include "cli/move/move_fence.h"
#include "cli/plain.h"
#include "lib/base/clock.h"

#define FEW_KEYS 500u /* so many are compared in a few milliseconds */
#define PASSES_MAX 20

/* Ends when a pass no longer shortens the next one by a quarter. */
static bool
compare_while_serving(struct move_compare *c)
{
    size_t before = SIZE_MAX;
    if (!move_compare_all(c))
        return false;
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        const size_t left = move_compare_left(c);
        if (left <= FEW_KEYS || left > before - before / 4)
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
        is_serving ? "The source goes on" : MOVE_STILL_FENCED);
}

/* The gate is a second set of connections to the source. It pauses and fences, because a failed
 * comparison can leave unread replies on the first set. After the tool has taken the gate, a write to
 * the target proves that no later tool has begun. One that begins later shuts the gate's connections
 * out, so this tool can never lift that one's fence.
 *
 * A server that has started from the target's backup has the move's number, and must not take the fence
 * for its own. So the move gets a new number here, where no earlier tool can set a fence any more. */
static bool
open_gate(struct move_follow *f, struct move_side *gate, uint64_t number)
{
    if (!move_side_is_one(f->from) || !move_side_is_one(f->to) ||
        !move_side_open_again(gate, f->from) || !move_side_take(gate) || !move_side_read(gate))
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
        number = gate->shard[i].is_fenced ? f->record.move : number;
    }
    if (!is_same)
        return move_fail(f->fault, MOVE_FAULT_PASSING, "the source has another primary");
    f->record.move = number;
    return move_follow_store(f);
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

/* Redis and Valkey would list the record among their users' libraries for ever. */
static bool
release_target(struct move_side *to)
{
    static const struct move_record switched = {.state = MOVE_SWITCHED};
    for (unsigned i = 0; i < move_side_count(to); i++)
        if (!move_side_put_record(to, i, to->product == MOVE_KVSTASH ? &switched : NULL))
            return false;
    return true;
}

/* A server that has only snapshots would return from a power cut with its former role, or without
 * the copy. */
static void
begin_saves(struct move_side *s)
{
    char points[PATH_MAX];
    for (unsigned i = 0; i < move_side_count(s); i++)
        if (restore_servers_parameter(&s->servers, &s->servers.all[i], "save", points) &&
            points[0] && !move_side_tell(s, i, RESTORE_WORDS("BGSAVE", "SCHEDULE")))
            plain_printf(
                stderr, "kvstash-cli: warning: %s. Send BGSAVE there later\n", s->fault->text);
}

static void
complete(struct move_side *from, struct move_side *to)
{
    move_fence_end_waits(from);
    begin_saves(to);
    if (from->product == MOVE_KVSTASH) /* the fence of Redis is not among its data */
        begin_saves(from);
}

bool
move_switch_finish(struct move_side *from, struct move_side *to)
{
    if (!release_target(to))
        return false;
    complete(from, to);
    puts("switched: the interrupted switch is complete; point the clients to the target");
    return true;
}

bool
move_switch_take_back(struct move_side *to)
{
    fputs("a switch was interrupted, and its result may no longer hold; beginning again\n", stderr);
    for (unsigned i = 0; i < move_side_count(to); i++) {
        struct move_record *record = &to->shard[i].record;
        if (record->state != MOVE_SWITCHING)
            continue;
        record->state = MOVE_FOLLOWING;
        if (!move_side_put_record(to, i, record))
            return false;
    }
    return true;
}

static void
report(const struct move_compare *c, int64_t paused_ms)
{
    printf("switched: writes were paused for %.2f s; %" PRIu64 " keys were compared, and none "
           "differs\n",
        (double)paused_ms / 1000, c->keys);
    if (c->by_type > 0)
        printf("%" PRIu64
               " values, such as Top-K sketches, were compared only by type and expiry\n",
            c->by_type);
    if (c->repaired > 0)
        printf("%" PRIu64 " keys were copied again: vector sets of Redis, or keys that the target "
               "may have expired\n",
            c->repaired);
    printf("point the clients to the target; the source %s\n", move_fence_describe(c->f->from));
}

/* The last write shows that the target still answers, while the fence can still be lifted. */
static bool
pause_and_fence(struct move_compare *c, struct move_side *gate)
{
    const bool ok = pause_writes(gate) && compare_rest(c) &&
        move_fence_set(gate, c->f->record.move) && compare_rest(c) && move_follow_store(c->f);
    if (!ok) /* a reply that came too late looks like a lost connection */
        move_compare_is_in_time(c);
    move_side_limit_wait(c->f->to, MOVE_REPLY_MS);
    return ok;
}

static bool
hand_over(struct move_compare *c, struct move_side *gate, bool *is_decided)
{
    struct move_follow *f = c->f;
    if (!move_fence_prepare(gate, f->record.move) || !move_compare_written(c))
        return give_up(gate);
    const int64_t begun_ms = clock_ms();
    c->deadline_ms = begun_ms + gate->o.max_pause_ms;
    if (!pause_and_fence(c, gate))
        return give_up(gate);
    *is_decided = true;
    const bool ok = store_switching(f) && release_target(f->to);
    end_pause(gate);
    if (!ok)
        return false;
    const int64_t paused_ms = clock_ms() - begun_ms;
    complete(gate, f->to);
    report(c, paused_ms);
    return true;
}

bool
move_switch(struct move_follow *f, uint64_t number, bool *is_decided)
{
    struct move_compare c = {.f = f};
    struct move_side gate = {0};
    *is_decided = false;
    bool ok = compare_while_serving(&c) && move_check_room(f->to) && open_gate(f, &gate, number);
    /* A lost terminal must not leave both sides refusing writes. */
    const sighandler_t on_hangup = signal(SIGHUP, SIG_IGN);
    ok = ok && hand_over(&c, &gate, is_decided);
    signal(SIGHUP, on_hangup);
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
        if (s->record.state != MOVE_FOLLOWING && s->record.state != MOVE_SWITCHING)
            continue;
        time_ms = MIN(time_ms, s->record.time_ms);
        is_exact &= s->record.count > 0;
    }
    if (time_ms == INT64_MAX) {
        printf("the target has no whole copy of a source; it has %" PRIu64 " keys\n",
            move_side_keys(to));
        return;
    }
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
        !move_fence_lift_all(to) || !release_target(to))
        return false;
    begin_saves(to);
    if (!move_check_room(to))
        plain_printf(stderr, "kvstash-cli: warning: %s\n", to->fault->text);
    bool is_restoring = false;
    for (unsigned i = 0; i < move_side_count(to); i++)
        is_restoring |= to->shard[i].is_restoring;
    report_reach(to);
    puts(is_restoring ? "switched: the target answers LOADING until kvstash-cli restore gives it "
                        "data, or each primary gets KVSTASH RESTORE END FORCE"
                      : "switched: the target accepts writes");
    return true;
}
