/* cmd_zset_range.c - ranges of sorted sets: answered, stored, counted, removed.
 *
 * All of them are one question: a range by rank, score or name, seen from either end, of which LIMIT takes a
 * part. It becomes a range of ranks.
 *
 * Process: workers. Locks: exec took the keys' shards. Crash: changes are the transaction's.
 */
#include <string.h>

#include "lib/base/real.h"
#include "types/zset/cmd_zset.h"
#include "types/zset/zset_result.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/stored.h"
#include "types/zset/type_zset.h"

#define PROGRESS_EVERY 4096u /* members */

enum range_by { BY_RANK, BY_SCORE, BY_NAME };

struct range {
    enum range_by by;
    bool reverse;        /* from the highest down; the ends are told in this order, too */
    int64_t first, last; /* BY_RANK; negative: from the end */
    struct type_zset_scores scores;
    struct type_zset_names names;
    int64_t offset, limit; /* of the members found; limit -1: all */
    bool with_scores;
};

/* ---- ends ---------------------------------------------------------------------------------------------- */

static bool
read_score(const struct resp_arg *a, double *score, bool *open)
{
    *open = a->len > 0 && a->data[0] == '(';
    return real_read_loosely(a->data + *open, a->len - *open, score);
}

static bool
read_name(const struct resp_arg *a, struct type_zset_name *end)
{
    char sign = a->len > 0 ? a->data[0] : '\0';
    *end = (struct type_zset_name){.open = sign == '('};
    if (sign == '(' || sign == '[') {
        end->name = a->data + 1;
        end->len = a->len - 1;
        return true;
    }
    end->kind = sign == '-' ? TYPE_ZSET_LOWEST : TYPE_ZSET_HIGHEST;
    return (sign == '-' || sign == '+') && (a->len == 1 || a->data[1] == '\0');
}

/* Reads both ends; `at` is the first one's argument. False: the error reply was written. */
static bool
read_ends(struct cmd *c, int at, struct range *r)
{
    bool swap = r->reverse && r->by != BY_RANK;
    const struct resp_arg *min = &c->argv[at + swap], *max = &c->argv[at + !swap];
    if (r->by == BY_RANK)
        return cmd_arg_int(c, at, &r->first) && cmd_arg_int(c, at + 1, &r->last);
    if (r->by == BY_SCORE) {
        if (read_score(min, &r->scores.min, &r->scores.min_open) &&
            read_score(max, &r->scores.max, &r->scores.max_open))
            return true;
        cmd_error(c, "ERR min or max is not a float");
        return false;
    }
    if (read_name(min, &r->names.min) && read_name(max, &r->names.max))
        return true;
    cmd_error(c, "ERR min or max not valid string range item");
    return false;
}

/* ---- ranks --------------------------------------------------------------------------------------------- */

static struct type_zset_ranks
ranks_by_rank(uint64_t length, const struct range *r)
{
    int64_t n = (int64_t)length, first = r->first < 0 ? r->first + n : r->first;
    int64_t last = r->last < 0 ? r->last + n : r->last;
    first = first < 0 ? 0 : first;
    last = last >= n ? n - 1 : last;
    if (first > last || first >= n)
        return (struct type_zset_ranks){0, 0};
    return (struct type_zset_ranks){
        (uint64_t)(r->reverse ? n - 1 - last : first), (uint64_t)(last - first + 1)};
}

/* The members that are meant. */
static struct type_zset_ranks
ranks_of(const struct type_at *z, const struct range *r)
{
    struct type_zset_ranks found;
    if (r->by == BY_RANK)
        return ranks_by_rank(type_zset_length(z), r);
    if (r->offset < 0)
        return (struct type_zset_ranks){0, 0};
    if (r->by == BY_SCORE)
        found = type_zset_by_score(z, &r->scores);
    else
        found = type_zset_by_name(z, &r->names, r->reverse, (uint64_t)r->offset);
    uint64_t skip = r->by == BY_SCORE ? (uint64_t)r->offset : 0;
    skip = skip < found.count ? skip : found.count;
    found.count -= skip;
    found.from += r->reverse ? 0 : skip;
    if (r->limit >= 0 && (uint64_t)r->limit < found.count) {
        found.from += r->reverse ? found.count - (uint64_t)r->limit : 0;
        found.count = (uint64_t)r->limit;
    }
    return found;
}

/* ---- ZRANGE and its relatives -------------------------------------------------------------------------- */

/* Reads an option at argument *i, which may have arguments of its own. False: the error reply was written. */
static bool
read_option(struct cmd *c, int *i, bool any, bool store, struct range *r)
{
    if (!store && cmd_arg_is(c, *i, "withscores")) {
        r->with_scores = true;
    } else if (cmd_arg_is(c, *i, "limit") && c->argc - *i > 2) {
        *i += 2;
        return cmd_arg_int(c, *i - 1, &r->offset) && cmd_arg_int(c, *i, &r->limit);
    } else if (any && !r->reverse && cmd_arg_is(c, *i, "rev")) {
        r->reverse = true;
    } else if (any && r->by == BY_RANK && cmd_arg_is(c, *i, "bylex")) {
        r->by = BY_NAME;
    } else if (any && r->by == BY_RANK && cmd_arg_is(c, *i, "byscore")) {
        r->by = BY_SCORE;
    } else {
        cmd_error_syntax(c);
        return false;
    }
    return true;
}

/* Reads the range behind the key at argument `key`; any: the options choose order and direction. False: the error reply
 * was written. */
static bool
read_range(struct cmd *c, int key, bool any, bool store, struct range *r)
{
    r->limit = -1;
    for (int i = key + 3; i < c->argc; i++)
        if (!read_option(c, &i, any, store, r))
            return false;
    if (r->limit != -1 && r->by == BY_RANK)
        cmd_error(c,
            "ERR syntax error, LIMIT is only supported in combination with either BYSCORE "
            "or BYLEX");
    else if (r->with_scores && r->by == BY_NAME)
        cmd_error(c, "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    else
        return read_ends(c, key + 1, r);
    return false;
}

/* Begins a walk over ranks from the end at which the range begins. */
static void
walk(struct type_zset_walk *w, const struct type_at *z, struct type_zset_ranks ranks, bool reverse)
{
    type_zset_walk_begin(w, z, reverse ? ranks.from + ranks.count - 1 : ranks.from, reverse);
}

static void
out_range(struct cmd *c, bool any, enum range_by by, bool reverse)
{
    struct range r = {.by = by, .reverse = reverse};
    struct key_ref ref;
    struct type_at z;
    struct type_zset_walk w;
    if (!read_range(c, 1, any, false, &r) || !keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &z))
        return;
    struct type_zset_ranks ranks = ranks_of(&z, &r);
    if (exec_offload_large(c, ranks.count))
        return;
    bool pairs = r.with_scores && c->out->version > 2;
    resp_out_array(c->out, r.with_scores && !pairs ? 2 * ranks.count : ranks.count);
    if (ranks.count == 0)
        return;
    walk(&w, &z, ranks, r.reverse);
    for (uint64_t i = 0; i < ranks.count && type_zset_walk_next(&w); i++) {
        if (pairs)
            resp_out_array(c->out, 2);
        cmd_out_view(c, &w.name);
        if (r.with_scores)
            resp_out_double(c->out, w.score);
        if (i % PROGRESS_EVERY == PROGRESS_EVERY - 1)
            cmd_progress(c);
    }
}

void
cmd_zrange(struct cmd *c)
{
    out_range(c, true, BY_RANK, false);
}

void
cmd_zrevrange(struct cmd *c)
{
    out_range(c, false, BY_RANK, true);
}

void
cmd_zrangebyscore(struct cmd *c)
{
    out_range(c, false, BY_SCORE, false);
}

void
cmd_zrevrangebyscore(struct cmd *c)
{
    out_range(c, false, BY_SCORE, true);
}

void
cmd_zrangebylex(struct cmd *c)
{
    out_range(c, false, BY_NAME, false);
}

void
cmd_zrevrangebylex(struct cmd *c)
{
    out_range(c, false, BY_NAME, true);
}

void
cmd_zrangestore(struct cmd *c)
{
    struct range r = {.by = BY_RANK};
    struct key_ref ref;
    struct type_at z;
    struct type_zset_walk w;
    struct zset_result result;
    if (!read_range(c, 2, true, true, &r) || !keyspace_open(c, 1, SHM_TYPE_ZSET, false, &ref, &z))
        return;
    struct type_zset_ranks ranks = ranks_of(&z, &r);
    if (exec_offload_large(c, ranks.count))
        return;
    zset_result_init(&result, c);
    zset_result_expect(&result, ranks.count);
    if (ranks.count > 0)
        walk(&w, &z, ranks, r.reverse);
    for (uint64_t i = 0; i < ranks.count && type_zset_walk_next(&w); i++)
        zset_result_add(&result, &w.name, w.score);
    zset_result_settle_zeros(&result, r.by == BY_RANK);
    zset_result_store(c, 0, &result, "zrangestore");
    zset_result_free(&result);
}

/* ---- counting and removing ----------------------------------------------------------------------------- */

static void
count_range(struct cmd *c, enum range_by by)
{
    struct range r = {.by = by, .limit = -1};
    struct key_ref ref;
    struct type_at z;
    if (read_ends(c, 2, &r) && keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &z))
        resp_out_int(c->out, (int64_t)ranks_of(&z, &r).count);
}

void
cmd_zcount(struct cmd *c)
{
    count_range(c, BY_SCORE);
}

void
cmd_zlexcount(struct cmd *c)
{
    count_range(c, BY_NAME);
}

static void
remove_range(struct cmd *c, enum range_by by)
{
    static const char *const event[] = {[BY_RANK] = "zremrangebyrank",
        [BY_SCORE] = "zremrangebyscore",
        [BY_NAME] = "zremrangebylex"};
    struct range r = {.by = by, .limit = -1};
    struct key_ref ref;
    struct type_at z;
    if (!read_ends(c, 2, &r) || !keyspace_open(c, 0, SHM_TYPE_ZSET, true, &ref, &z))
        return;
    struct type_zset_ranks ranks = ranks_of(&z, &r);
    bool all = ranks.count > 0 && ranks.count == type_zset_length(&z);
    if (!all && exec_offload_large(c, ranks.count))
        return;
    if (all ? !stored_changed(c, &ref, NULL) || !keyspace_delete(c, &ref)
            : !stored_change(c, &ref, &z) || !type_zset_remove_ranks(&z, ranks) ||
                !stored_changed(c, &ref, &z))
        return;
    if (ranks.count > 0)
        keyspace_changed(c, &ref, KEYSPACE_ZSET, event[by], ranks.count);
    if (all)
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, "del", 0);
    resp_out_int(c->out, (int64_t)ranks.count);
}

void
cmd_zremrangebyrank(struct cmd *c)
{
    remove_range(c, BY_RANK);
}

void
cmd_zremrangebyscore(struct cmd *c)
{
    remove_range(c, BY_SCORE);
}

void
cmd_zremrangebylex(struct cmd *c)
{
    remove_range(c, BY_NAME);
}
