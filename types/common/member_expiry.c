/* member_expiry.c - see member_expiry.h. */
#include "types/common/member_expiry.h"

#include <stdlib.h>

#include "runtime/exec/field_events.h"
#include "runtime/exec/replay.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/memory/room_command.h"

#define EXPIRY_MAX ((1ll << 46) - 1) /* ms; the latest that Redis takes */
#define WORDS 5                      /* most words in front of the members in the log */

/* ---- arguments ---- */

#define CONDITIONS (EXPIRY_NX | EXPIRY_XX | EXPIRY_GT | EXPIRY_LT)
#define EXPIRIES (EXPIRY_TIMES | EXPIRY_PERSIST | EXPIRY_KEEPTTL)

/* The words, and those that do not go with each. */
static const struct option {
    const char *word;
    unsigned flag, not_with;
} options[] = {
    {"nx", EXPIRY_NX, CONDITIONS},
    {"xx", EXPIRY_XX, CONDITIONS},
    {"gt", EXPIRY_GT, CONDITIONS},
    {"lt", EXPIRY_LT, CONDITIONS},
    {"fnx", EXPIRY_FNX, EXPIRY_FNX | EXPIRY_FXX},
    {"fxx", EXPIRY_FXX, EXPIRY_FNX | EXPIRY_FXX},
    {"mnx", EXPIRY_MNX, EXPIRY_MNX | EXPIRY_MXX},
    {"mxx", EXPIRY_MXX, EXPIRY_MNX | EXPIRY_MXX},
    {"ex", EXPIRY_EX, EXPIRIES},
    {"px", EXPIRY_PX, EXPIRIES},
    {"exat", EXPIRY_EXAT, EXPIRIES},
    {"pxat", EXPIRY_PXAT, EXPIRIES},
    {"persist", EXPIRY_PERSIST, EXPIRIES},
    {"keepttl", EXPIRY_KEEPTTL, EXPIRIES},
    {"nx", EXPIRY_KEY_NX, EXPIRY_KEY_NX | EXPIRY_KEY_XX},
    {"xx", EXPIRY_KEY_XX, EXPIRY_KEY_NX | EXPIRY_KEY_XX},
};

static void
error_count_differs(struct cmd *c, const struct member_expiry *q)
{
    cmd_error(
        c, "ERR The `num%s` parameter must match the number of arguments", q->of->lower_keyword);
}

/* The keyword, a number, and so many members. Moves *i to the last one. */
static bool
parse_members(struct cmd *c, struct member_expiry *q, int *i)
{
    int64_t n;
    if (*i + 1 >= c->argc) {
        cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
        return false;
    }
    if (!cmd_arg_int(c, *i + 1, &n))
        return false;
    if (n < 1) {
        cmd_error(c, "ERR Parameter `num%s` should be greater than 0", q->of->noun);
        return false;
    }
    if (n > (c->argc - *i - 2) / q->step) {
        error_count_differs(c, q);
        return false;
    }
    q->first = *i + 2;
    q->count = (int)n;
    *i += 1 + (int)n * q->step;
    return true;
}

/* The option that stands there; NULL: an error reply was written. */
static const struct option *
option_at(struct cmd *c, int i, unsigned taken, const struct member_expiry *q)
{
    const struct option *o = options, *end = options + sizeof options / sizeof *options;
    while (o < end && !((o->flag & taken) && cmd_arg_is(c, i, o->word)))
        o++;
    if (o == end && q->first)
        error_count_differs(c, q);
    else if (o == end)
        cmd_error(c, "ERR unknown argument: %.*s", (int)c->argv[i].len, cmd_arg(c, i));
    else if (q->flags & o->not_with)
        cmd_error(c, "ERR %s cannot be combined with the options before it", o->word);
    else if ((o->flag & EXPIRY_TIMES) && i + 1 == c->argc)
        cmd_error_syntax(c);
    else
        return o;
    return NULL;
}

bool
member_expiry_parse(struct cmd *c, struct member_expiry *q, int from, unsigned taken)
{
    for (int i = from; i < c->argc; i++) {
        if (!q->first && cmd_arg_is(c, i, q->of->lower_keyword)) {
            if (!parse_members(c, q, &i))
                return false;
            continue;
        }
        const struct option *o = option_at(c, i, taken, q);
        if (!o)
            return false;
        q->flags |= o->flag;
        if (o->flag & EXPIRY_TIMES)
            q->time = ++i;
    }
    if (!q->first)
        cmd_error(
            c, "ERR Mandatory argument %s is missing or not at the right position", q->of->keyword);
    return q->first != 0;
}

/* What another server says stands, also if it knows later times than we do. */
bool
member_expiry_parse_time(struct cmd *c, const struct member_expiry *q, int64_t *when_ms)
{
    int64_t v, base = q->flags & (EXPIRY_EX | EXPIRY_PX) ? cmd_now(c) : 0;
    bool seconds = q->flags & (EXPIRY_EX | EXPIRY_EXAT);
    if (!cmd_arg_int(c, q->time, &v))
        return false;
    if (v < 0) {
        cmd_error(c, "ERR invalid expire time, must be >= 0");
        return false;
    }
    int64_t most = (EXPIRY_MAX - base) / (seconds ? 1000 : 1);
    if (v > most && replay_is(c))
        v = most;
    if (v > most) {
        cmd_error(c, "ERR invalid expire time in '%s' command", c->row->name);
        return false;
    }
    *when_ms = base + (seconds ? v * 1000 : v);
    return true;
}

bool
member_expiry_open(struct cmd *c, struct member_expiry *q, bool for_write)
{
    return keyspace_open(c, 0, q->of->type, for_write, &q->ref, &q->value);
}

bool
member_expiry_conditions_hold(const struct cmd *c, const struct member_expiry *q)
{
    const bool wants_none = q->flags & (EXPIRY_FNX | EXPIRY_MNX);
    const bool wants_all = q->flags & (EXPIRY_FXX | EXPIRY_MXX);
    if (q->flags & (q->value.entry ? EXPIRY_KEY_NX : EXPIRY_KEY_XX))
        return false;
    for (int i = 0; i < q->count && (wants_none || wants_all); i++)
        if ((member_expiry_of(q, member_expiry_at(c, q, i)) != TYPE_MEMBERS_ABSENT) == wants_none)
            return false;
    return true;
}

/* ---- changes ---- */

bool
member_expiry_begin(struct cmd *c, struct member_expiry *q, bool gives_time)
{
    q->effect = malloc((size_t)(WORDS + q->count * q->step) * sizeof *q->effect);
    if (!q->effect) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    /* Preparing comes last, because the removal may delete the key. */
    return expire_fields_named(c, &q->ref, &q->value, q->first, q->step, q->count) &&
        (!q->of->prepare || q->of->prepare(c, &q->ref, &q->value, gives_time));
}

void
member_expiry_note(struct member_expiry *q, const struct resp_arg *member, bool with_value)
{
    for (int i = 0; i <= with_value; i++)
        q->effect[WORDS + q->words++] = (struct shm_effect_arg){member[i].data, member[i].len};
    q->changed++;
}

bool
member_expiry_set(struct member_expiry *q, const struct resp_arg *member, int64_t when_ms)
{
    xassert(q->of->type == SHM_TYPE_HASH || (q->value.entry->flags & SHM_ENTRY_MEMBER_TTL));
    member_expiry_note(q, member, false);
    return type_hash_expire(&q->value, member->data, member->len, when_ms);
}

bool
member_expiry_clear(struct member_expiry *q, const struct resp_arg *member)
{
    return member_expiry_set(q, member, TYPE_MEMBERS_NO_EXPIRY);
}

bool
member_expiry_remove(struct member_expiry *q, const struct resp_arg *member)
{
    int done = q->of->remove(&q->value, member->data, member->len);
    if (done > 0)
        member_expiry_note(q, member, false);
    return done >= 0;
}

/* ---- the log and events ---- */

void
member_expiry_log(
    struct cmd *c, struct member_expiry *q, const char *command, int64_t when_ms, bool counted)
{
    struct shm_effect_arg words[WORDS];
    char time[TYPE_STRING_DIGITS], count[TYPE_STRING_DIGITS];
    int n = 0;
    words[n++] = (struct shm_effect_arg){command, strlen(command)};
    words[n++] = (struct shm_effect_arg){q->ref.name, q->ref.name_len};
    if (when_ms >= 0)
        words[n++] = (struct shm_effect_arg){time, type_string_render_int(when_ms, time)};
    if (counted) {
        words[n++] = (struct shm_effect_arg){q->of->keyword, strlen(q->of->keyword)};
        words[n++] = (struct shm_effect_arg){count, type_string_render_int(q->changed, count)};
    }
    memcpy(q->effect + WORDS - n, words, (size_t)n * sizeof *words);
    cmd_effect(c, n + q->words, q->effect + WORDS - n);
}

void
member_expiry_publish(struct cmd *c, const struct member_expiry *q, const char *event)
{
    if (!field_events_are_on(c, q->of->class))
        return;
    if (q->step == 2) {
        field_events_publish_args(c, &q->ref, event, q->first, q->step, q->count);
        return;
    }
    struct buf fields = {0};
    for (int i = WORDS; i < WORDS + q->changed; i++)
        field_events_add(&fields, q->effect[i].data, q->effect[i].len);
    field_events_publish(c, &q->ref, event, &fields);
}

void
member_expiry_changed(
    struct cmd *c, const struct member_expiry *q, const char *event, uint64_t changes)
{
    keyspace_changed(c, &q->ref, q->of->class, event, changes);
    member_expiry_publish(c, q, event);
}

void
member_expiry_settle_set(struct cmd *c, struct member_expiry *q, int64_t when_ms)
{
    if (q->changed == 0)
        return;
    member_expiry_log(c, q, q->of->expires.command, when_ms, true);
    member_expiry_changed(c, q, q->of->expires.event, 1);
}

void
member_expiry_settle_cleared(struct cmd *c, struct member_expiry *q)
{
    if (q->changed == 0)
        return;
    member_expiry_log(c, q, q->of->persists.command, -1, true);
    member_expiry_changed(c, q, q->of->persists.event, 1);
}

bool
member_expiry_settle_removed(struct cmd *c, struct member_expiry *q)
{
    if (q->changed == 0)
        return true;
    bool emptied = type_row_of(q->of->type)->length(&q->value) == 0;
    if (emptied && !keyspace_delete(c, &q->ref))
        return false;
    member_expiry_log(c, q, q->of->removed.command, -1, false);
    member_expiry_changed(c, q, q->of->removed.event, (uint64_t)q->changed);
    if (emptied)
        keyspace_changed(c, &q->ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

/* ---- whole commands ---- */

enum { MEMBER_ABSENT = -2, MEMBER_REFUSED = 0, MEMBER_EXPIRES = 1, MEMBER_REMOVED = 2 };

/* Does the present expiry let the new one in? A member without one counts as the latest of all. */
static int
judge_member(const struct member_expiry *q, const struct resp_arg *member, int64_t when_ms)
{
    const int64_t now_ms = member_expiry_of(q, member);
    const bool has = now_ms != TYPE_MEMBERS_NO_EXPIRY;
    if (now_ms == TYPE_MEMBERS_ABSENT)
        return MEMBER_ABSENT;
    const bool refused = (q->flags & (has ? EXPIRY_NX : EXPIRY_XX)) ||
        ((q->flags & EXPIRY_GT) && (!has || when_ms <= now_ms)) ||
        ((q->flags & EXPIRY_LT) && has && when_ms >= now_ms);
    return refused ? MEMBER_REFUSED : MEMBER_EXPIRES;
}

static bool
will_any_expire(const struct cmd *c, const struct member_expiry *q, int64_t when_ms)
{
    for (int i = 0; i < q->count; i++)
        if (judge_member(q, member_expiry_at(c, q, i), when_ms) == MEMBER_EXPIRES)
            return true;
    return false;
}

static void
expire_members(struct cmd *c, struct member_expiry *q)
{
    int64_t when_ms;
    if (!member_expiry_open(c, q, true) || !member_expiry_parse(c, q, 3, CONDITIONS) ||
        !member_expiry_parse_time(c, q, &when_ms))
        return;
    const bool over = cmd_is_over(c, when_ms);
    if (!over)
        room_command_limit_growth(c);
    if (!member_expiry_begin(c, q, q->of->prepare && !over && will_any_expire(c, q, when_ms)))
        return;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++) {
        const struct resp_arg *member = member_expiry_at(c, q, i);
        const int verdict = judge_member(q, member, when_ms);
        if (verdict == MEMBER_EXPIRES &&
            !(over ? member_expiry_remove(q, member) : member_expiry_set(q, member, when_ms)))
            return;
        resp_out_int(c->out, verdict == MEMBER_EXPIRES && over ? MEMBER_REMOVED : verdict);
    }
    if (over)
        member_expiry_settle_removed(c, q);
    else
        member_expiry_settle_set(c, q, when_ms);
}

void
member_expiry_expire(struct cmd *c, const struct member_expiry_type *of, unsigned unit)
{
    struct member_expiry q = {.of = of, .flags = unit, .time = 2, .step = 1};
    expire_members(c, &q);
    free(q.effect);
}

/* Seconds are rounded up, unlike those of keys. */
void
member_expiry_tell(struct cmd *c, const struct member_expiry_type *of, unsigned unit)
{
    const bool relative = unit & (EXPIRY_EX | EXPIRY_PX);
    const bool seconds = unit & (EXPIRY_EX | EXPIRY_EXAT);
    struct member_expiry q = {.of = of, .step = 1};
    if (!member_expiry_open(c, &q, false) || !member_expiry_parse(c, &q, 2, 0))
        return;
    resp_out_array(c->out, (size_t)q.count);
    for (int i = 0; i < q.count; i++) {
        int64_t v = member_expiry_of(&q, member_expiry_at(c, &q, i));
        if (v >= 0 && relative)
            v = v > cmd_now(c) ? v - cmd_now(c) : 0;
        resp_out_int(c->out, v > 0 && seconds ? (v + 999) / 1000 : v);
    }
}

static void
persist_members(struct cmd *c, struct member_expiry *q)
{
    if (!member_expiry_open(c, q, true) || !member_expiry_parse(c, q, 2, 0) ||
        !member_expiry_begin(c, q, false))
        return;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++) {
        const int64_t now_ms = member_expiry_of(q, member_expiry_at(c, q, i));
        if (now_ms >= 0 && !member_expiry_clear(q, member_expiry_at(c, q, i)))
            return;
        resp_out_int(c->out, now_ms >= 0 ? 1 : now_ms);
    }
    member_expiry_settle_cleared(c, q);
}

void
member_expiry_persist(struct cmd *c, const struct member_expiry_type *of)
{
    struct member_expiry q = {.of = of, .step = 1};
    persist_members(c, &q);
    free(q.effect);
}
