/* cmd_set_expire.c - members of sets that expire: SADDEX, SEXPIRE and STTL with their relatives,
 * SPERSIST. Hashes share most of the code: common/member_expiry.h.
 *
 * The log gets SADD, SPEXPIREAT, SPERSIST and SREM with the members that have changed. So a server
 * without these commands can follow as long as no member gets an expiry.
 *
 * A packed set has no room for times, and is made anew for its first one. So is a tree, because a
 * loader or replica may have packed it, and must not need more memory than this server. For a large
 * set an offload worker does that beside the old value (long/stored.h). Source: the manual of
 * Redis 8.12.
 *
 * Process: workers. Locks: exec took those of the keys. Crash: changes are the transaction's.
 */
#include <stdlib.h>

#include "runtime/long/stored.h"
#include "shm/index/shm_timed.h"
#include "types/common/member_expiry.h"
#include "types/set/cmd_set.h"
#include "types/set/type_set.h"

/* ---- a set's first expiry ---- */

bool
cmd_set_prepare(struct cmd *c, struct key_ref *ref, struct type_at *set, bool gives_time)
{
    struct type_at timed;
    const bool copies = gives_time && set->entry && !type_set_is_timed(set);
    if (copies) /* it may take many times the set's memory, also for SMOVE */
        c->tx->urgent = false;
    if (copies && (!stored_renew(c, ref, &timed) || !type_set_copy_timed(&timed, set)))
        return false;
    if (!stored_changed(c, ref, copies ? &timed : NULL))
        return false;
    keyspace_value(c, ref, SHM_TYPE_SET, set);
    return !gives_time || type_set_become_timed(set);
}

/* Opens key number k as it lies there, for a row's `touches`. False: it is no set. */
static bool
look_at_set(struct cmd *c, unsigned k, struct type_at *set)
{
    struct key_ref ref;
    const struct resp_arg *name = &c->argv[c->keys[k].arg];
    if (!keyspace_find_at(c, c->db, c->keys[k].position, name->data, name->len, &ref))
        return false;
    type_at_open(set, c->engine->region, ref.shard, ref.place.entry);
    return set->type == SHM_TYPE_SET;
}

/* How many members are copied if key number k gets an expiry. */
static uint64_t
members_to_copy(struct cmd *c, unsigned k)
{
    struct type_at set;
    return look_at_set(c, k, &set) && !type_set_is_timed(&set) ? type_set_length(&set) : 0;
}

uint64_t
cmd_set_touches_sexpire(struct cmd *c)
{
    return members_to_copy(c, 0);
}

uint64_t
cmd_set_touches_saddex(struct cmd *c)
{
    for (int i = 2; i < c->argc; i++)
        if (cmd_arg_is(c, i, "ex") || cmd_arg_is(c, i, "px") || cmd_arg_is(c, i, "exat") ||
            cmd_arg_is(c, i, "pxat"))
            return members_to_copy(c, 0);
    return 0;
}

uint64_t
cmd_set_touches_smove(struct cmd *c)
{
    struct type_at from;
    const bool moves_time = shm_timed_sets(c->engine->region, c->keys[0].shard, c->db) > 0 &&
        look_at_set(c, 0, &from) && type_set_expiry(&from, cmd_arg(c, 3), cmd_arg_len(c, 3)) >= 0;
    return moves_time ? members_to_copy(c, 1) : 0;
}

/* ---- commands ---- */

static const struct member_expiry_type sets = {.type = SHM_TYPE_SET,
    .class = KEYSPACE_SET,
    .keyword = "MEMBERS",
    .lower_keyword = "members",
    .noun = "Members",
    .removed = {"SREM", "srem"},
    .expires = {"SPEXPIREAT", "sexpire"},
    .persists = {"SPERSIST", "spersist"},
    .expiry = type_set_expiry,
    .remove = type_set_remove,
    .prepare = cmd_set_prepare};

void
cmd_sexpire(struct cmd *c)
{
    member_expiry_expire(c, &sets, EXPIRY_EX);
}

void
cmd_spexpire(struct cmd *c)
{
    member_expiry_expire(c, &sets, EXPIRY_PX);
}

void
cmd_sexpireat(struct cmd *c)
{
    member_expiry_expire(c, &sets, EXPIRY_EXAT);
}

void
cmd_spexpireat(struct cmd *c)
{
    member_expiry_expire(c, &sets, EXPIRY_PXAT);
}

void
cmd_sttl(struct cmd *c)
{
    member_expiry_tell(c, &sets, EXPIRY_EX);
}

void
cmd_spttl(struct cmd *c)
{
    member_expiry_tell(c, &sets, EXPIRY_PX);
}

void
cmd_sexpiretime(struct cmd *c)
{
    member_expiry_tell(c, &sets, EXPIRY_EXAT);
}

void
cmd_spexpiretime(struct cmd *c)
{
    member_expiry_tell(c, &sets, EXPIRY_PXAT);
}

void
cmd_spersist(struct cmd *c)
{
    member_expiry_persist(c, &sets);
}

/* ---- SADDEX ---- */

/* The time is over already, so the members that are there go. */
static bool
remove_all(struct cmd *c, struct member_expiry *q)
{
    for (int i = 0; i < q->count; i++)
        if (!member_expiry_remove(q, member_expiry_at(c, q, i)))
            return false;
    return member_expiry_settle_removed(c, q);
}

/* Adds the members that are new; the others stay as they are. */
static bool
add_new(struct cmd *c, struct member_expiry *q, int64_t expiry_ms)
{
    for (int i = 0; i < q->count; i++) {
        const struct resp_arg *member = member_expiry_at(c, q, i);
        if (member_expiry_of(q, member) != TYPE_MEMBERS_ABSENT)
            continue;
        if (type_set_add_until(&q->value, member->data, member->len, expiry_ms) < 0)
            return false;
        member_expiry_note(q, member, false);
    }
    if (q->changed > 0) {
        member_expiry_log(c, q, "SADD", -1, false);
        member_expiry_changed(c, q, "sadd", (uint64_t)q->changed);
    }
    return true;
}

/* Gives all members this expiry, or takes theirs away. */
static bool
give_expiry(struct cmd *c, struct member_expiry *q, int64_t expiry_ms)
{
    q->changed = q->words = 0;
    for (int i = 0; i < q->count; i++) {
        const struct resp_arg *member = member_expiry_at(c, q, i);
        if ((expiry_ms >= 0 || member_expiry_of(q, member) >= 0) &&
            !member_expiry_set(q, member, expiry_ms))
            return false;
    }
    if (expiry_ms >= 0)
        member_expiry_settle_set(c, q, expiry_ms);
    else
        member_expiry_settle_cleared(c, q);
    return true;
}

static void
add_members(struct cmd *c, struct member_expiry *q)
{
    int64_t expiry_ms = TYPE_MEMBERS_NO_EXPIRY;
    if (!member_expiry_parse(c, q, 2, EXPIRY_MNX | EXPIRY_MXX | EXPIRY_TIMES | EXPIRY_KEEPTTL) ||
        (q->time && !member_expiry_parse_time(c, q, &expiry_ms)) ||
        !member_expiry_open(c, q, true) ||
        c->tx->want != SHM_WANT_NOTHING) /* a failed look-up finds no key */
        return;
    if (!member_expiry_conditions_hold(c, q)) {
        resp_out_int(c->out, 0);
        return;
    }
    const bool over = q->time && cmd_is_over(c, expiry_ms);
    if (!member_expiry_begin(c, q, q->time && !over) ||
        !(over ? remove_all(c, q) : add_new(c, q, expiry_ms)))
        return;
    const bool added_or_removed = q->changed > 0;
    if (over || (q->flags & EXPIRY_KEEPTTL) || give_expiry(c, q, expiry_ms))
        resp_out_int(c->out, added_or_removed || q->changed > 0);
}

void
cmd_saddex(struct cmd *c)
{
    struct member_expiry q = {.of = &sets, .step = 1};
    add_members(c, &q);
    free(q.effect);
}
