/* cmd_zset.c - sorted sets one member at a time: ZADD and its relatives, scores, ranks.
 *
 * Process: workers. Locks: exec took the key's shard. Crash: changes are the transaction's.
 */
#include "types/zset/cmd_zset.h"

#include <math.h>

#include "lib/base/apart.h"
#include "lib/base/real.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/keyspace.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_run.h"
#include "types/common/distinct.h"
#include "types/zset/type_zset.h"

struct zset_key {
    struct key_ref ref;
    struct type_at zset;
};

/* Looks the key up; false: an error reply was written. The set may be absent (length 0). */
static bool
open_zset(struct cmd *c, struct zset_key *k, bool for_write)
{
    return keyspace_open(c, 0, SHM_TYPE_ZSET, for_write, &k->ref, &k->zset);
}

/* ---- ZADD, ZINCRBY ----------------------------------------------------------------------------------- */

enum { ADD_NX = 1, ADD_XX = 2, ADD_GT = 4, ADD_LT = 8, ADD_INCR = 16, ADD_CH = 32 };

/* The option that an argument is; 0: none. */
static unsigned
add_option(const struct cmd *c, int i)
{
    static const struct {
        const char *word;
        unsigned flag;
    } options[] = {{"nx", ADD_NX}, {"xx", ADD_XX}, {"gt", ADD_GT}, {"lt", ADD_LT},
        {"incr", ADD_INCR}, {"ch", ADD_CH}};
    for (size_t k = 0; k < sizeof options / sizeof options[0]; k++)
        if (cmd_arg_is(c, i, options[k].word))
            return options[k].flag;
    return 0;
}

/* Do the options go together, and are all scores numbers? False: the error reply was written. */
static bool
add_is_sound(struct cmd *c, unsigned flags, int first)
{
    double score;
    if (first == c->argc || (c->argc - first) % 2)
        cmd_error_syntax(c);
    else if ((flags & ADD_NX) && (flags & ADD_XX))
        cmd_error(c, "ERR XX and NX options at the same time are not compatible");
    else if (__builtin_popcount(flags & (ADD_NX | ADD_GT | ADD_LT)) > 1)
        cmd_error(c, "ERR GT, LT, and/or NX options at the same time are not compatible");
    else if ((flags & ADD_INCR) && c->argc - first > 2)
        cmd_error(c, "ERR INCR option supports a single increment-element pair");
    else {
        while (first < c->argc && real_read(cmd_arg(c, first), cmd_arg_len(c, first), &score))
            first += 2;
        if (first < c->argc)
            cmd_error(c, "ERR value is not a valid float");
        return first == c->argc;
    }
    return false;
}

/* What a ZADD has done so far. */
struct adding {
    unsigned flags;
    int64_t created, updated;
    bool excluded;             /* the options kept the last member as it was, or away */
    double score;              /* else its score now */
    struct type_take *builder; /* of a large new set; else NULL */
};

/* Adds one member or changes its score. False: an error reply was written, or tx->want. */
static bool
add_member(
    struct cmd *c, struct type_at *z, struct adding *a, double score, const struct resp_arg *name)
{
    struct type_zset_spot s;
    bool found = type_zset_find(z, name->data, name->len, &s);
    if (found && (a->flags & ADD_INCR))
        score += s.score;
    a->excluded = a->flags & (found ? ADD_NX : ADD_XX);
    if (a->excluded)
        return true;
    if (isnan(score)) {
        cmd_error(c, "ERR resulting score is not a number (NaN)");
        return false;
    }
    a->excluded = found &&
        (((a->flags & ADD_LT) && score >= s.score) || ((a->flags & ADD_GT) && score <= s.score));
    a->score = score;
    if (a->excluded || (found && score == s.score))
        return true;
    a->created += !found;
    a->updated += found;
    return a->builder ? type_zset_build_put(a->builder, &s, score) : type_zset_put(z, &s, score);
}

/* The pairs of score and member begin at argument `first`. False: as add_member. */
static inline bool
add_pairs(struct cmd *c, struct type_at *z, struct adding *a, int first)
{
    for (int i = first + 2; i < c->argc && !z->entry; i++)
        type_run_expect(z, cmd_arg(c, i), cmd_arg_len(c, i));
    for (int i = first; i < c->argc; i += 2) {
        double score = 0;
        real_read(cmd_arg(c, i), cmd_arg_len(c, i), &score);
        if (!add_member(c, z, a, score, &c->argv[i + 1]))
            return false;
    }
    return true;
}

/* The same for many pairs and a new key. */
static APART bool
build_pairs(struct cmd *c, const struct type_at *z, struct adding *a, int first)
{
    struct type_take t = {.at = *z, .count = distinct_in_pairs(c, first + 1)};
    a->builder = &t;
    const bool ok = type_zset_build_begin(&t) && add_pairs(c, &t.at, a, first);
    a->builder = NULL;
    return type_build_end(&t, ok);
}

static void
add_members(struct cmd *c, unsigned flags)
{
    struct zset_key k;
    struct adding a = {.flags = flags};
    int first = 2;
    for (unsigned flag; first < c->argc && (flag = add_option(c, first)); first++)
        a.flags |= flag;
    if (!add_is_sound(c, a.flags, first) || !open_zset(c, &k, true))
        return;
    const bool builds = !k.zset.entry && c->argc - first > 2 * (int)TYPE_BUILD_MIN &&
        !(a.flags & ADD_XX);
    if (!(builds ? build_pairs(c, &k.zset, &a, first) : add_pairs(c, &k.zset, &a, first)))
        return;
    if (a.created + a.updated > 0)
        keyspace_changed(c, &k.ref, KEYSPACE_ZSET, a.flags & ADD_INCR ? "zincr" : "zadd",
            (uint64_t)(a.created + a.updated));
    if (!(a.flags & ADD_INCR))
        resp_out_int(c->out, a.created + (a.flags & ADD_CH ? a.updated : 0));
    else if (a.excluded)
        resp_out_null(c->out);
    else
        resp_out_double(c->out, a.score);
}

void
cmd_zadd(struct cmd *c)
{
    add_members(c, 0);
}

void
cmd_zincrby(struct cmd *c)
{
    add_members(c, ADD_INCR);
}

void
cmd_zrem(struct cmd *c)
{
    struct zset_key k;
    struct type_zset_spot s;
    uint64_t removed = 0;
    bool last = false;
    if (!open_zset(c, &k, true))
        return;
    for (int i = 2; i < c->argc && k.zset.entry && !last; i++) {
        if (!type_zset_find(&k.zset, cmd_arg(c, i), cmd_arg_len(c, i), &s))
            continue;
        last = type_zset_length(&k.zset) == 1;
        removed++;
        if (!(last ? keyspace_delete(c, &k.ref) : type_zset_remove(&k.zset, &s)))
            return;
    }
    if (removed > 0)
        keyspace_changed(c, &k.ref, KEYSPACE_ZSET, "zrem", removed);
    if (last)
        keyspace_changed(c, &k.ref, KEYSPACE_GENERIC, "del", 0);
    resp_out_int(c->out, (int64_t)removed);
}

/* ---- reading ----------------------------------------------------------------------------------------- */

void
cmd_zcard(struct cmd *c)
{
    struct zset_key k;
    if (open_zset(c, &k, false))
        resp_out_int(c->out, (int64_t)type_zset_length(&k.zset));
}

static void
out_score(struct cmd *c, const struct zset_key *k, const struct resp_arg *name)
{
    struct type_zset_spot s;
    if (k->zset.entry && type_zset_find(&k->zset, name->data, name->len, &s))
        resp_out_double(c->out, s.score);
    else
        resp_out_null(c->out);
}

void
cmd_zscore(struct cmd *c)
{
    struct zset_key k;
    if (open_zset(c, &k, false))
        out_score(c, &k, &c->argv[2]);
}

void
cmd_zmscore(struct cmd *c)
{
    struct zset_key k;
    if (!open_zset(c, &k, false))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        out_score(c, &k, &c->argv[i]);
}

static void
out_rank(struct cmd *c, bool reverse)
{
    struct zset_key k;
    struct type_zset_spot s;
    bool with_score = c->argc > 3;
    if (with_score && !redis_is(c->engine, REDIS_7_2)) {
        cmd_error_arity(c);
        return;
    }
    if (c->argc > 4 || (with_score && !cmd_arg_is(c, 3, "withscore"))) {
        cmd_error_syntax(c);
        return;
    }
    if (!open_zset(c, &k, false))
        return;
    if (!k.zset.entry || !type_zset_find(&k.zset, cmd_arg(c, 2), cmd_arg_len(c, 2), &s)) {
        if (with_score)
            resp_out_null_array(c->out);
        else
            resp_out_null(c->out);
        return;
    }
    uint64_t rank = type_zset_rank(&k.zset, &s);
    if (with_score)
        resp_out_array(c->out, 2);
    resp_out_int(c->out, (int64_t)(reverse ? type_zset_length(&k.zset) - 1 - rank : rank));
    if (with_score)
        resp_out_double(c->out, s.score);
}

void
cmd_zrank(struct cmd *c)
{
    out_rank(c, false);
}

void
cmd_zrevrank(struct cmd *c)
{
    out_rank(c, true);
}
