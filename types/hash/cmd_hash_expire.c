/* cmd_hash_expire.c - fields of hashes that expire: HEXPIRE and HTTL with their relatives, HPERSIST,
 * HSETEX, HGETEX, HGETDEL.
 *
 * The log gets what has happened, with absolute times: HPEXPIREAT, HPERSIST, HSET and HDEL with the
 * fields that have changed. Options may stand in any order, and behind the fields too, as in Redis
 * 8.8.
 *
 * Process: workers. Locks: exec.c took the key's shard. Crash: changes are the transaction's.
 */
#include <stdlib.h>

#include "types/common/cmd_rows.h"
#include "runtime/exec/field_events.h"
#include "runtime/exec/replay.h"
#include "runtime/memory/expire_fields.h"

#define EXPIRY_MAX ((1ll << 46) - 1) /* ms; the latest that Redis takes */

/* ---- arguments ------------------------------------------------------------------------------- */

enum {
    NX = 1 << 0,
    XX = 1 << 1,
    GT = 1 << 2,
    LT = 1 << 3,
    FNX = 1 << 4,
    FXX = 1 << 5,
    EX = 1 << 6,
    PX = 1 << 7,
    EXAT = 1 << 8,
    PXAT = 1 << 9,
    PERSIST = 1 << 10,
    KEEPTTL = 1 << 11,
    KEY_NX = 1 << 12, /* of the key, as Valkey's HSETEX has them */
    KEY_XX = 1 << 13,
};
#define CONDITIONS (NX | XX | GT | LT)
#define TIMES (EX | PX | EXAT | PXAT)
#define EXPIRIES (TIMES | PERSIST | KEEPTTL)

/* The words, and those that do not go with each. */
static const struct option {
    const char *word;
    unsigned flag, not_with;
} options[] = {
    {"nx", NX, CONDITIONS},
    {"xx", XX, CONDITIONS},
    {"gt", GT, CONDITIONS},
    {"lt", LT, CONDITIONS},
    {"fnx", FNX, FNX | FXX},
    {"fxx", FXX, FNX | FXX},
    {"ex", EX, EXPIRIES},
    {"px", PX, EXPIRIES},
    {"exat", EXAT, EXPIRIES},
    {"pxat", PXAT, EXPIRIES},
    {"persist", PERSIST, EXPIRIES},
    {"keepttl", KEEPTTL, EXPIRIES},
    {"nx", KEY_NX, KEY_NX | KEY_XX},
    {"xx", KEY_XX, KEY_NX | KEY_XX},
};

struct request {
    unsigned flags;
    int time;        /* argument with the time; 0: none */
    int fields;      /* the first one */
    int count, step; /* each `step` arguments further */
    struct key_ref ref;
    struct type_at hash;
    /* Fields that have changed, for the log: */
    struct shm_effect_arg *effect; /* the words of a command */
    int changed, words;            /* fields; with their values */
};

/* FIELDS, a number, and so many fields. Moves *i to the last one. */
static bool
parse_fields(struct cmd *c, struct request *q, int *i)
{
    int64_t n;
    if (*i + 1 >= c->argc) {
        cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
        return false;
    }
    if (!cmd_arg_int(c, *i + 1, &n))
        return false;
    if (n < 1) {
        cmd_error(c, "ERR Parameter `numFields` should be greater than 0");
        return false;
    }
    if (n > (c->argc - *i - 2) / q->step) {
        cmd_error(c, "ERR The `numfields` parameter must match the number of arguments");
        return false;
    }
    q->fields = *i + 2;
    q->count = (int)n;
    *i += 1 + (int)n * q->step;
    return true;
}

/* The option that stands there; NULL: an error reply was written. */
static const struct option *
option_at(struct cmd *c, int i, unsigned taken, const struct request *q)
{
    const struct option *o = options, *end = options + sizeof options / sizeof *options;
    while (o < end && !((o->flag & taken) && cmd_arg_is(c, i, o->word)))
        o++;
    if (o == end && q->fields)
        cmd_error(c, "ERR The `numfields` parameter must match the number of arguments");
    else if (o == end)
        cmd_error(c, "ERR unknown argument: %.*s", (int)c->argv[i].len, cmd_arg(c, i));
    else if (q->flags & o->not_with)
        cmd_error(c, "ERR %s cannot be combined with the options before it", o->word);
    else if ((o->flag & TIMES) && i + 1 == c->argc)
        cmd_error_syntax(c);
    else
        return o;
    return NULL;
}

/* What stands from argument `from` on. `taken`: the options there are. False: an error reply. */
static bool
parse(struct cmd *c, struct request *q, int from, unsigned taken)
{
    for (int i = from; i < c->argc; i++) {
        if (!q->fields && cmd_arg_is(c, i, "fields")) {
            if (!parse_fields(c, q, &i))
                return false;
            continue;
        }
        const struct option *o = option_at(c, i, taken, q);
        if (!o)
            return false;
        q->flags |= o->flag;
        if (o->flag & TIMES)
            q->time = ++i;
    }
    if (!q->fields)
        cmd_error(c, "ERR Mandatory argument FIELDS is missing or not at the right position");
    return q->fields != 0;
}

/* The time in argument q->time as one in ms since 1970. What another server says stands, also if it
 * knows later times than we do. */
static bool
parse_time(struct cmd *c, const struct request *q, int64_t *when_ms)
{
    int64_t v, base = q->flags & (EX | PX) ? cmd_now(c) : 0;
    bool seconds = q->flags & (EX | EXAT);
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

/* ---- what all have ---------------------------------------------------------------------------- */

static const struct resp_arg *
field_at(const struct cmd *c, const struct request *q, int i)
{
    return &c->argv[q->fields + i * q->step];
}

static bool
open_hash(struct cmd *c, struct request *q, bool for_write)
{
    return keyspace_open(c, 0, SHM_TYPE_HASH, for_write, &q->ref, &q->hash);
}

static int64_t
expiry_of(const struct request *q, const struct resp_arg *field)
{
    return type_hash_expiry(&q->hash, field->data, field->len);
}

/* ---- what the log is told --------------------------------------------------------------------- */

#define WORDS 5 /* most words in front of the fields */

/* Makes room for fields that change, and removes those of them that have expired. */
static bool
begin_changes(struct cmd *c, struct request *q)
{
    q->effect = malloc((size_t)(WORDS + q->count * q->step) * sizeof *q->effect);
    if (!q->effect)
        c->tx->want = SHM_WANT_HEAP;
    return q->effect != NULL &&
        expire_fields_named(c, &q->ref, &q->hash, q->fields, q->step, q->count);
}

/* `with_value`: the argument behind it is its value. */
static void
note_change(struct request *q, const struct resp_arg *field, bool with_value)
{
    for (int i = 0; i <= with_value; i++)
        q->effect[WORDS + q->words++] = (struct shm_effect_arg){field[i].data, field[i].len};
    q->changed++;
}

/* `command key`, then a time (-1: without), `FIELDS n` if the command wants that, and the fields. */
static void
log_changes(struct cmd *c, struct request *q, const char *command, int64_t when_ms, bool counted)
{
    struct shm_effect_arg words[WORDS];
    char time[TYPE_STRING_DIGITS], count[TYPE_STRING_DIGITS];
    int n = 0;
    words[n++] = (struct shm_effect_arg){command, strlen(command)};
    words[n++] = (struct shm_effect_arg){q->ref.name, q->ref.name_len};
    if (when_ms >= 0)
        words[n++] = (struct shm_effect_arg){time, type_string_render_int(when_ms, time)};
    if (counted) {
        words[n++] = (struct shm_effect_arg){"FIELDS", 6};
        words[n++] = (struct shm_effect_arg){count, type_string_render_int(q->changed, count)};
    }
    memcpy(q->effect + WORDS - n, words, (size_t)n * sizeof *words);
    cmd_effect(c, n + q->words, q->effect + WORDS - n);
}

/* HSETEX writes all its fields. The other commands have noted those that changed. */
static void
publish_fields(struct cmd *c, const struct request *q, const char *event)
{
    if (!field_events_are_on(c))
        return;
    if (q->step == 2) {
        field_events_publish_args(c, &q->ref, event, q->fields, q->step, q->count);
        return;
    }
    struct buf fields = {0};
    for (int i = WORDS; i < WORDS + q->changed; i++)
        field_events_add(&fields, q->effect[i].data, q->effect[i].len);
    field_events_publish(c, &q->ref, event, &fields);
}

static void
fields_changed(struct cmd *c, const struct request *q, const char *event, uint64_t changes)
{
    keyspace_changed(c, &q->ref, KEYSPACE_HASH, event, changes);
    publish_fields(c, q, event);
}

/* Some fields were deleted, perhaps all of the hash. False: tx->want. */
static bool
settle_deleted(struct cmd *c, struct request *q)
{
    bool emptied = type_hash_length(&q->hash) == 0;
    if (emptied && !keyspace_delete(c, &q->ref))
        return false;
    log_changes(c, q, "HDEL", -1, false);
    fields_changed(c, q, "hdel", (uint64_t)q->changed);
    if (emptied)
        keyspace_changed(c, &q->ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

static bool
delete_field(struct request *q, const struct resp_arg *field)
{
    int done = type_hash_delete(&q->hash, field->data, field->len);
    if (done > 0)
        note_change(q, field, false);
    return done >= 0;
}

/* ---- HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT -------------------------------------------------- */

/* Does the present expiry let the new one in? One that a field does not have is the latest of all. */
static bool
is_wanted(unsigned flags, int64_t now_ms, int64_t when_ms)
{
    bool has = now_ms != TYPE_MEMBERS_NO_EXPIRY;
    return !((flags & NX) && has) && !((flags & XX) && !has) &&
        !((flags & GT) && (!has || when_ms <= now_ms)) &&
        !((flags & LT) && has && when_ms >= now_ms);
}

enum { FIELD_ABSENT = -2, FIELD_REFUSED = 0, FIELD_EXPIRES = 1, FIELD_DELETED = 2, FIELD_FAILED };

static int
expire_field(struct request *q, const struct resp_arg *field, int64_t when_ms, bool over)
{
    int64_t now_ms = expiry_of(q, field);
    if (now_ms == TYPE_MEMBERS_ABSENT)
        return FIELD_ABSENT;
    if (!is_wanted(q->flags, now_ms, when_ms))
        return FIELD_REFUSED;
    if (over)
        return delete_field(q, field) ? FIELD_DELETED : FIELD_FAILED;
    note_change(q, field, false);
    return type_hash_expire(&q->hash, field->data, field->len, when_ms) ? FIELD_EXPIRES
                                                                        : FIELD_FAILED;
}

static void
expire_fields(struct cmd *c, struct request *q)
{
    int64_t when_ms;
    if (!open_hash(c, q, true) || !parse(c, q, 3, CONDITIONS) || !parse_time(c, q, &when_ms) ||
        !begin_changes(c, q))
        return;
    bool over = cmd_is_over(c, when_ms);
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++) {
        int done = expire_field(q, field_at(c, q, i), when_ms, over);
        if (done == FIELD_FAILED)
            return;
        resp_out_int(c->out, done);
    }
    if (q->changed > 0 && over) {
        settle_deleted(c, q);
    } else if (q->changed > 0) {
        log_changes(c, q, "HPEXPIREAT", when_ms, true);
        fields_changed(c, q, "hexpire", 1);
    }
}

static void
expire_by(struct cmd *c, unsigned unit)
{
    struct request q = {.flags = unit, .time = 2, .step = 1};
    expire_fields(c, &q);
    free(q.effect);
}

void
cmd_hexpire(struct cmd *c)
{
    expire_by(c, EX);
}
void
cmd_hpexpire(struct cmd *c)
{
    expire_by(c, PX);
}
void
cmd_hexpireat(struct cmd *c)
{
    expire_by(c, EXAT);
}
void
cmd_hpexpireat(struct cmd *c)
{
    expire_by(c, PXAT);
}

/* ---- HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME, HPERSIST ------------------------------------------ */

/* Seconds are rounded up, unlike those of keys. */
static void
tell_times(struct cmd *c, bool relative, bool seconds)
{
    struct request q = {.step = 1};
    if (!open_hash(c, &q, false) || !parse(c, &q, 2, 0))
        return;
    resp_out_array(c->out, (size_t)q.count);
    for (int i = 0; i < q.count; i++) {
        int64_t v = expiry_of(&q, field_at(c, &q, i));
        if (v >= 0 && relative)
            v = v > cmd_now(c) ? v - cmd_now(c) : 0;
        resp_out_int(c->out, v > 0 && seconds ? (v + 999) / 1000 : v);
    }
}

void
cmd_httl(struct cmd *c)
{
    tell_times(c, true, true);
}
void
cmd_hpttl(struct cmd *c)
{
    tell_times(c, true, false);
}
void
cmd_hexpiretime(struct cmd *c)
{
    tell_times(c, false, true);
}
void
cmd_hpexpiretime(struct cmd *c)
{
    tell_times(c, false, false);
}

static bool
persist_field(struct request *q, const struct resp_arg *field)
{
    note_change(q, field, false);
    return type_hash_expire(&q->hash, field->data, field->len, TYPE_MEMBERS_NO_EXPIRY);
}

static void
settle_persisted(struct cmd *c, struct request *q)
{
    log_changes(c, q, "HPERSIST", -1, true);
    fields_changed(c, q, "hpersist", 1);
}

static void
persist_fields(struct cmd *c, struct request *q)
{
    if (!open_hash(c, q, true) || !parse(c, q, 2, 0) || !begin_changes(c, q))
        return;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++) {
        int64_t now_ms = expiry_of(q, field_at(c, q, i));
        if (now_ms >= 0 && !persist_field(q, field_at(c, q, i)))
            return;
        resp_out_int(c->out, now_ms >= 0 ? 1 : now_ms);
    }
    if (q->changed > 0)
        settle_persisted(c, q);
}

void
cmd_hpersist(struct cmd *c)
{
    struct request q = {.step = 1};
    persist_fields(c, &q);
    free(q.effect);
}

/* ---- HGETEX, HGETDEL ---------------------------------------------------------------------------- */

/* Replies the field's value. False: it is not there. */
static bool
out_value(struct cmd *c, const struct request *q, const struct resp_arg *field)
{
    struct string_view value;
    bool there = type_hash_get(&q->hash, field->data, field->len, &value);
    if (there)
        cmd_out_view(c, &value);
    else
        resp_out_null(c->out);
    return there;
}

static void
get_and_expire(struct cmd *c, struct request *q)
{
    int64_t when_ms = TYPE_MEMBERS_NO_EXPIRY;
    if (!open_hash(c, q, true) || !parse(c, q, 2, TIMES | PERSIST) ||
        (q->time && !parse_time(c, q, &when_ms)) || !begin_changes(c, q))
        return;
    bool over = q->time && cmd_is_over(c, when_ms), ok = true;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count && ok; i++) {
        const struct resp_arg *field = field_at(c, q, i);
        if (!out_value(c, q, field))
            continue;
        if (q->time)
            ok = expire_field(q, field, when_ms, over) != FIELD_FAILED;
        else if ((q->flags & PERSIST) && expiry_of(q, field) >= 0)
            ok = persist_field(q, field);
    }
    if (!ok || q->changed == 0)
        return;
    if (over) {
        settle_deleted(c, q);
    } else if (q->time) {
        log_changes(c, q, "HPEXPIREAT", when_ms, true);
        fields_changed(c, q, "hexpire", 1);
    } else {
        settle_persisted(c, q);
    }
}

void
cmd_hgetex(struct cmd *c)
{
    struct request q = {.step = 1};
    get_and_expire(c, &q);
    free(q.effect);
}

static void
get_and_delete(struct cmd *c, struct request *q)
{
    if (!open_hash(c, q, true) || !parse(c, q, 2, 0) || !begin_changes(c, q))
        return;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++)
        if (out_value(c, q, field_at(c, q, i)) && !delete_field(q, field_at(c, q, i)))
            return;
    if (q->changed > 0)
        settle_deleted(c, q);
}

void
cmd_hgetdel(struct cmd *c)
{
    struct request q = {.step = 1};
    get_and_delete(c, &q);
    free(q.effect);
}

/* ---- HSETEX ------------------------------------------------------------------------------------- */

/* FNX: is none of the fields there; FXX: are all? NX and XX ask so of the key. */
static bool
conditions_hold(const struct cmd *c, const struct request *q)
{
    if (q->flags & (KEY_NX | KEY_XX) && (q->hash.entry != NULL) != ((q->flags & KEY_XX) != 0))
        return false;
    for (int i = 0; i < q->count && (q->flags & (FNX | FXX)); i++) {
        bool there = expiry_of(q, field_at(c, q, i)) != TYPE_MEMBERS_ABSENT;
        if (there == ((q->flags & FNX) != 0))
            return false;
    }
    return true;
}

/* The fields would end at once: those that were there do. */
static void
set_ended(struct cmd *c, struct request *q)
{
    for (int i = 0; i < q->count && q->hash.entry; i++)
        if (!delete_field(q, field_at(c, q, i)))
            return;
    keyspace_event(c, &q->ref, KEYSPACE_HASH, "hset");
    publish_fields(c, q, "hset");
    if (q->changed == 0)
        publish_fields(c, q, "hdel");
    else if (!settle_deleted(c, q))
        return;
    resp_out_int(c->out, 1);
}

/* Not as HSETEX, which Redis 7.4 lacks although its fields expire. */
static void
log_set(struct cmd *c, struct request *q, int64_t expiry_ms)
{
    log_changes(c, q, "HSET", -1, false);
    q->changed = q->words = 0;
    for (int i = 0; i < q->count; i++) {
        if (q->time)
            note_change(q, field_at(c, q, i), false);
        else if (q->flags & KEEPTTL)
            expire_fields_log_kept(c, &q->ref, &q->hash, field_at(c, q, i));
    }
    if (q->time)
        log_changes(c, q, "HPEXPIREAT", expiry_ms, true);
}

static void
set_fields(struct cmd *c, struct request *q)
{
    int64_t expiry_ms = TYPE_MEMBERS_NO_EXPIRY;
    if (!parse(c, q, 2, FNX | FXX | KEY_NX | KEY_XX | TIMES | KEEPTTL) ||
        (q->time && !parse_time(c, q, &expiry_ms)) || !open_hash(c, q, true) ||
        !begin_changes(c, q))
        return;
    if (!conditions_hold(c, q)) {
        resp_out_int(c->out, 0);
        return;
    }
    if (q->time && cmd_is_over(c, expiry_ms)) {
        set_ended(c, q);
        return;
    }
    if (q->flags & KEEPTTL)
        expiry_ms = TYPE_MEMBERS_KEEP_EXPIRY;
    for (int i = 0; i < q->count; i++) {
        const struct resp_arg *f = field_at(c, q, i);
        if (type_hash_set_until(&q->hash, f->data, f->len, f[1].data, f[1].len, expiry_ms) ==
            TYPE_HASH_FAILED)
            return;
        note_change(q, f, true);
    }
    log_set(c, q, expiry_ms);
    fields_changed(c, q, "hset", (uint64_t)q->count);
    if (q->time)
        fields_changed(c, q, "hexpire", 0);
    resp_out_int(c->out, 1);
}

void
cmd_hsetex(struct cmd *c)
{
    struct request q = {.step = 2};
    set_fields(c, &q);
    free(q.effect);
}
