/* cmd_hash_expire.c - fields of hashes that expire: HEXPIRE and HTTL with their relatives, HPERSIST,
 * HSETEX, HGETEX, HGETDEL. Sets share most of the code: common/member_expiry.h.
 *
 * The log gets HPEXPIREAT, HPERSIST, HSET and HDEL with the fields that have changed.
 *
 * Process: workers. Locks: exec.c took the key's shard. Crash: changes are the transaction's.
 */
#include <stdlib.h>

#include "runtime/memory/expire_fields.h"
#include "runtime/memory/room_command.h"
#include "types/common/cmd_rows.h"
#include "types/common/member_expiry.h"

static const struct member_expiry_type hashes = {.type = SHM_TYPE_HASH,
    .class = KEYSPACE_HASH,
    .keyword = "FIELDS",
    .lower_keyword = "fields",
    .noun = "Fields",
    .removed = {"HDEL", "hdel"},
    .expires = {"HPEXPIREAT", "hexpire"},
    .persists = {"HPERSIST", "hpersist"},
    .expiry = type_hash_expiry,
    .remove = type_hash_delete};

void
cmd_hexpire(struct cmd *c)
{
    member_expiry_expire(c, &hashes, EXPIRY_EX);
}

void
cmd_hpexpire(struct cmd *c)
{
    member_expiry_expire(c, &hashes, EXPIRY_PX);
}

void
cmd_hexpireat(struct cmd *c)
{
    member_expiry_expire(c, &hashes, EXPIRY_EXAT);
}

void
cmd_hpexpireat(struct cmd *c)
{
    member_expiry_expire(c, &hashes, EXPIRY_PXAT);
}

void
cmd_httl(struct cmd *c)
{
    member_expiry_tell(c, &hashes, EXPIRY_EX);
}

void
cmd_hpttl(struct cmd *c)
{
    member_expiry_tell(c, &hashes, EXPIRY_PX);
}

void
cmd_hexpiretime(struct cmd *c)
{
    member_expiry_tell(c, &hashes, EXPIRY_EXAT);
}

void
cmd_hpexpiretime(struct cmd *c)
{
    member_expiry_tell(c, &hashes, EXPIRY_PXAT);
}

void
cmd_hpersist(struct cmd *c)
{
    member_expiry_persist(c, &hashes);
}

/* ---- HGETEX, HGETDEL ---------------------------------------------------------------------------- */

/* Replies the field's value. False: it is not there. */
static bool
out_value(struct cmd *c, const struct member_expiry *q, const struct resp_arg *field)
{
    struct string_view value;
    bool there = type_hash_get(&q->value, field->data, field->len, &value);
    if (there)
        cmd_out_view(c, &value);
    else
        resp_out_null(c->out);
    return there;
}

static void
get_and_expire(struct cmd *c, struct member_expiry *q)
{
    int64_t when_ms = TYPE_MEMBERS_NO_EXPIRY;
    if (!member_expiry_open(c, q, true) ||
        !member_expiry_parse(c, q, 2, EXPIRY_TIMES | EXPIRY_PERSIST) ||
        (q->time && !member_expiry_parse_time(c, q, &when_ms)) || !member_expiry_begin(c, q, false))
        return;
    bool over = q->time && cmd_is_over(c, when_ms), ok = true;
    if (q->time && !over)
        room_command_limit_growth(c);
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count && ok; i++) {
        const struct resp_arg *field = member_expiry_at(c, q, i);
        if (!out_value(c, q, field))
            continue;
        if (q->time)
            ok = over ? member_expiry_remove(q, field) : member_expiry_set(q, field, when_ms);
        else if ((q->flags & EXPIRY_PERSIST) && member_expiry_of(q, field) >= 0)
            ok = member_expiry_clear(q, field);
    }
    if (!ok)
        return;
    if (over)
        member_expiry_settle_removed(c, q);
    else if (q->time)
        member_expiry_settle_set(c, q, when_ms);
    else
        member_expiry_settle_cleared(c, q);
}

void
cmd_hgetex(struct cmd *c)
{
    struct member_expiry q = {.of = &hashes, .step = 1};
    get_and_expire(c, &q);
    free(q.effect);
}

static void
get_and_delete(struct cmd *c, struct member_expiry *q)
{
    if (!member_expiry_open(c, q, true) || !member_expiry_parse(c, q, 2, 0) ||
        !member_expiry_begin(c, q, false))
        return;
    resp_out_array(c->out, (size_t)q->count);
    for (int i = 0; i < q->count; i++)
        if (out_value(c, q, member_expiry_at(c, q, i)) &&
            !member_expiry_remove(q, member_expiry_at(c, q, i)))
            return;
    member_expiry_settle_removed(c, q);
}

void
cmd_hgetdel(struct cmd *c)
{
    struct member_expiry q = {.of = &hashes, .step = 1};
    get_and_delete(c, &q);
    free(q.effect);
}

/* ---- HSETEX ------------------------------------------------------------------------------------- */

/* The fields would end at once: those that were there do. */
static void
set_ended(struct cmd *c, struct member_expiry *q)
{
    for (int i = 0; i < q->count && q->value.entry; i++)
        if (!member_expiry_remove(q, member_expiry_at(c, q, i)))
            return;
    keyspace_event(c, &q->ref, KEYSPACE_HASH, "hset");
    member_expiry_publish(c, q, "hset");
    if (q->changed == 0)
        member_expiry_publish(c, q, "hdel");
    else if (!member_expiry_settle_removed(c, q))
        return;
    resp_out_int(c->out, 1);
}

/* Not as HSETEX, which Redis 7.4 lacks although its fields expire. */
static void
log_set(struct cmd *c, struct member_expiry *q, int64_t expiry_ms)
{
    member_expiry_log(c, q, "HSET", -1, false);
    q->changed = q->words = 0;
    for (int i = 0; i < q->count; i++) {
        if (q->time)
            member_expiry_note(q, member_expiry_at(c, q, i), false);
        else if (q->flags & EXPIRY_KEEPTTL)
            expire_fields_log_kept(c, &q->ref, &q->value, member_expiry_at(c, q, i));
    }
    if (q->time)
        member_expiry_log(c, q, "HPEXPIREAT", expiry_ms, true);
}

static void
set_fields(struct cmd *c, struct member_expiry *q)
{
    int64_t expiry_ms = TYPE_MEMBERS_NO_EXPIRY;
    const unsigned conditions = EXPIRY_FNX | EXPIRY_FXX | EXPIRY_KEY_NX | EXPIRY_KEY_XX;
    if (!member_expiry_parse(c, q, 2, conditions | EXPIRY_TIMES | EXPIRY_KEEPTTL) ||
        (q->time && !member_expiry_parse_time(c, q, &expiry_ms)) ||
        !member_expiry_open(c, q, true) || !member_expiry_begin(c, q, false))
        return;
    if (!member_expiry_conditions_hold(c, q)) {
        resp_out_int(c->out, 0);
        return;
    }
    if (q->time && cmd_is_over(c, expiry_ms)) {
        set_ended(c, q);
        return;
    }
    if (q->flags & EXPIRY_KEEPTTL)
        expiry_ms = TYPE_MEMBERS_KEEP_EXPIRY;
    for (int i = 0; i < q->count; i++) {
        const struct resp_arg *f = member_expiry_at(c, q, i);
        if (type_hash_set_until(&q->value, f->data, f->len, f[1].data, f[1].len, expiry_ms) ==
            TYPE_HASH_FAILED)
            return;
        member_expiry_note(q, f, true);
    }
    log_set(c, q, expiry_ms);
    member_expiry_changed(c, q, "hset", (uint64_t)q->count);
    if (q->time)
        member_expiry_changed(c, q, "hexpire", 0);
    resp_out_int(c->out, 1);
}

void
cmd_hsetex(struct cmd *c)
{
    struct member_expiry q = {.of = &hashes, .step = 2};
    set_fields(c, &q);
    free(q.effect);
}
