/* move_rules.c - see move_rules.h. */
#include "cli/move/move_rules.h"

#include <string.h>

#include "lib/base/xassert.h"

bool
move_rules_any(const struct move_shard *shards, unsigned count, enum move_state state)
{
    for (unsigned i = 0; i < count; i++)
        if (shards[i].record.state == state)
            return true;
    return false;
}

bool
move_rules_halves(uint64_t source_keys, uint64_t target_keys)
{
    return source_keys < target_keys - target_keys / 2;
}

static bool
is_target(const struct move_shard *s)
{
    const enum move_state state = s->record.state;
    return state == MOVE_COPYING || state == MOVE_FOLLOWING || state == MOVE_SWITCHING;
}

static bool
has_fence_of(const struct move_shard *s, uint64_t move)
{
    return s->is_fenced && move != 0 && s->fence_tag == move % MOVE_FENCE_TAGS;
}

static unsigned
count_fences_of(const struct move_facts *f, uint64_t move)
{
    unsigned fences = 0;
    for (unsigned i = 0; i < f->sources; i++)
        fences += has_fence_of(&f->from[i], move);
    return fences;
}

/* A switch gives the move a new number, which a shard may lose in a crash. The fence then still belongs
 * to the target if another shard or this tool has that number. */
static uint64_t
move_of_target(const struct move_facts *f)
{
    uint64_t move = 0;
    for (const struct move_shard *t = f->to; t < f->to + f->targets; t++)
        if (is_target(t) && (move == 0 || count_fences_of(f, t->record.move) > 0))
            move = t->record.move;
    return move != 0 && count_fences_of(f, f->number) > 0 ? f->number : move;
}

unsigned
move_rules_count_fences(const struct move_facts *f)
{
    return count_fences_of(f, move_of_target(f));
}

/* A shard with `following` may have lost writes in a failover, together with `switching`. A Redis
 * without record and keys may have restarted. A shard with `switching` from before the present fence
 * lacks the writes in between. */
bool
move_rules_switch_holds(const struct move_facts *f, bool is_kvstash)
{
    unsigned waiting = 0, released = 0;
    for (const struct move_shard *t = f->to; t < f->to + f->targets; t++) {
        waiting += t->record.state == MOVE_SWITCHING &&
            count_fences_of(f, t->record.move) == f->sources;
        released += is_kvstash ? t->record.state == MOVE_SWITCHED
                               : t->record.state == MOVE_NONE && t->keys > 0;
    }
    return waiting + released == f->targets;
}

const char *
move_rules_refusal_for_source(const struct move_shard *s, uint64_t move)
{
    if (is_target(s))
        return "the source is itself the target of a move: exchange --from and --to, or switch "
               "that move first. If it is over, use --to SOURCE --switch --force";
    if (s->is_fenced && move != 0 && !has_fence_of(s, move))
        return "a switch has already moved the writes away from the source, or has tried to. This "
               "target is not switched, and may lack writes. If another side has them, name it "
               "with --from. Otherwise use --to SOURCE --switch --force, and run the tool again";
    if (s->is_fenced && move == 0)
        return "a switch has already moved the writes away from the source: name the side that has "
               "them with --from. To let the source accept writes again, use --to SOURCE --switch "
               "--force";
    return NULL;
}

static const char *
refusal_for_source(const struct move_facts *f, const struct move_shard *s, uint64_t move)
{
    for (const struct move_shard *t = f->to; t < f->to + f->targets; t++)
        if (s->run_id[0] && strcmp(s->run_id, t->run_id) == 0)
            return "--from and --to lead to the same primary: name a target that is no replica of "
                   "the source";
    return move_rules_refusal_for_source(s, move);
}

static const char *
refusal_for_target(const struct move_facts *f, const struct move_shard *t)
{
    if (f->run != 0 && is_target(t) && t->record.run > f->run)
        return "another kvstash-cli move has taken over the target";
    /* --replace is for what the tool finds at its start, not for a switch that is forced later. */
    if ((f->replaces && f->run == 0) || is_target(t) || t->is_fenced)
        return NULL;
    if (t->record.state == MOVE_SWITCHED)
        return "the target has been switched, and serves its own clients. To make it a copy again, "
               "use --replace, which keeps its keys in a file";
    if (t->keys > 0)
        return "the target has keys, and no move is under way there: check that --from and --to "
               "are not exchanged. Name an empty target, or use --replace, which keeps these keys "
               "in a file";
    if (t->has_indexes && move_of_target(f) == 0) /* a cluster gives them to an emptied shard too */
        return "the target has search indexes, and the copy replaces them with the source's: "
               "create them after the switch, or use --replace";
    return NULL;
}

static bool
contains(const struct move_position *end, const struct move_position *p)
{
    return strcmp(end->id, p->id) == 0 && p->offset <= end->offset;
}

/* NULL: this target shard can resume. */
static const char *
reason_to_copy(const struct move_facts *f, const struct move_record *r)
{
    if (r->state == MOVE_COPYING)
        return "the last copy was interrupted";
    if (r->state != MOVE_FOLLOWING)
        return "a shard of the target has no copy";
    if (r->count == 0)
        return "the tool was interrupted while it could not record a position";
    if (r->count != f->sources || r->map != f->map)
        return "slots have moved since the last position";
    for (unsigned i = 0; i < r->count; i++)
        if (!contains(&f->from[i].end, &r->position[i]) &&
            !contains(&f->from[i].former_end, &r->position[i]))
            return "the source has restarted, or has lost writes that the target has";
    return f->is_stale ? "the stream cannot bring the target up to date" : NULL;
}

static struct move_verdict
decide_copy(const struct move_facts *f, uint64_t move, const char *why)
{
    const bool is_whole = !move_rules_any(f->to, f->targets, MOVE_COPYING);
    struct move_verdict v = {.step = MOVE_STEP_COPY,
        .why = move != 0 ? why : NULL,
        .must_not_halve = is_whole && !f->replaces,
        .move = move};
    for (const struct move_shard *t = f->to; t < f->to + f->targets; t++) {
        if (!f->replaces && is_target(t) && t->record.source != f->source)
            return (struct move_verdict){.why = "the target has a copy that was made with another "
                                                "--from: name that source, or use --replace"};
        v.keeps |= is_whole && (t->keys > 0 || t->has_libraries || t->has_indexes);
    }
    return v;
}

struct move_verdict
move_rules_decide(const struct move_facts *f)
{
    xassert(f->sources > 0 && f->targets > 0 && !move_rules_any(f->to, f->targets, MOVE_SWITCHING));
    const uint64_t move = move_of_target(f);
    const char *why = NULL;
    for (unsigned i = 0; i < f->sources && !why; i++)
        why = refusal_for_source(f, &f->from[i], move);
    for (unsigned i = 0; i < f->targets && !why; i++)
        why = refusal_for_target(f, &f->to[i]);
    if (why)
        return (struct move_verdict){.step = MOVE_STEP_REFUSE, .why = why};
    why = f->replaces ? "--replace asks for it" : NULL;
    for (unsigned i = 0; i < f->targets && !why; i++)
        why = reason_to_copy(f, &f->to[i].record);
    return why ? decide_copy(f, move, why)
               : (struct move_verdict){.step = MOVE_STEP_RESUME, .move = move};
}
