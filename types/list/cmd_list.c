/* cmd_list.c - the list commands that look at elements or change them where they are, on type_list.h. Those that move
 * elements from list to list, or wait for them, are in cmd_list_pop.c.
 *
 * Process: workers. Locks: exec.c took the key's shard. Crash: changes are the transaction's.
 */
#include <limits.h>

#include "types/list/cmd_list.h"
#include "types/list/lists.h"
#include "types/common/option_table.h"
#include "types/common/touches.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/stored.h"

#define PROGRESS_EVERY 4096u /* elements compared */

/* ---- indices ------------------------------------------------------------------------------------------ */

/* An index as commands take it: below 0 it counts from the end. False: there is no such element. */
static bool
index_of(uint64_t length, int64_t index, uint64_t *at)
{
    if (index < 0)
        index += (int64_t)length;
    *at = (uint64_t)index;
    return index >= 0 && *at < length;
}

struct range {
    uint64_t from, n;
};

/* What lies between two indices, both included. */
static struct range
range_of(uint64_t length, int64_t start, int64_t stop)
{
    int64_t n = (int64_t)length;
    start = start < 0 ? start + n : start;
    stop = stop < 0 ? stop + n : stop;
    start = start < 0 ? 0 : start;
    if (start > stop || start >= n)
        return (struct range){0, 0};
    stop = stop >= n ? n - 1 : stop;
    return (struct range){(uint64_t)start, (uint64_t)(stop - start) + 1};
}

/* ---- pushing ------------------------------------------------------------------------------------------------- */

static void
push(struct cmd *c, enum lists_end where, bool if_there)
{
    struct lists_key key;
    if (!lists_open(c, 0, true, &key))
        return;
    if (if_there && !key.list.entry)
        resp_out_int(c->out, 0);
    else if (lists_push(c, &key, where, &c->argv[2], (unsigned)c->argc - 2))
        resp_out_int(c->out, (int64_t)lists_length(&key));
}

void
cmd_lpush(struct cmd *c)
{
    push(c, LISTS_LEFT, false);
}

void
cmd_rpush(struct cmd *c)
{
    push(c, LISTS_RIGHT, false);
}

void
cmd_lpushx(struct cmd *c)
{
    push(c, LISTS_LEFT, true);
}

void
cmd_rpushx(struct cmd *c)
{
    push(c, LISTS_RIGHT, true);
}

/* ---- by index --------------------------------------------------------------------------------------------------- */

void
cmd_llen(struct cmd *c)
{
    struct lists_key key;
    if (lists_open(c, 0, false, &key))
        resp_out_int(c->out, (int64_t)lists_length(&key));
}

void
cmd_lindex(struct cmd *c)
{
    struct lists_key key;
    int64_t index;
    uint64_t at;
    if (!lists_open(c, 0, false, &key))
        return;
    if (!key.list.entry) {
        resp_out_null(c->out);
        return;
    }
    if (!cmd_arg_int(c, 2, &index))
        return;
    if (index_of(lists_length(&key), index, &at))
        lists_out(c, &key, at, 1, false);
    else
        resp_out_null(c->out);
}

void
cmd_lrange(struct cmd *c)
{
    struct lists_key key;
    int64_t start, stop;
    if (!cmd_arg_int(c, 2, &start) || !cmd_arg_int(c, 3, &stop) || !lists_open(c, 0, false, &key))
        return;
    struct range r = range_of(lists_length(&key), start, stop);
    if (exec_offload_large(c, r.n))
        return;
    resp_out_array(c->out, r.n);
    lists_out(c, &key, r.from, r.n, false);
}

void
cmd_lset(struct cmd *c)
{
    struct lists_key key;
    int64_t index;
    uint64_t at;
    if (!lists_open(c, 0, true, &key))
        return;
    if (!key.list.entry) {
        cmd_error_no_such_key(c);
        return;
    }
    if (!cmd_arg_int(c, 2, &index))
        return;
    if (!index_of(lists_length(&key), index, &at)) {
        cmd_error(c, "ERR index out of range");
        return;
    }
    if (!type_list_set(&key.list, at, cmd_arg(c, 3), cmd_arg_len(c, 3)))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_LIST, "lset", 1);
    resp_out_ok(c->out);
}

/* Elements have gone: the key goes with the last one. */
static bool
end_change(struct cmd *c, struct lists_key *key)
{
    if (lists_length(key) > 0)
        return true;
    if (!keyspace_delete(c, &key->ref))
        return false;
    keyspace_changed(c, &key->ref, KEYSPACE_GENERIC, "del", 0);
    return true;
}

void
cmd_ltrim(struct cmd *c)
{
    struct lists_key key;
    int64_t start, stop;
    if (!cmd_arg_int(c, 2, &start) || !cmd_arg_int(c, 3, &stop) || !lists_open(c, 0, true, &key))
        return;
    uint64_t length = lists_length(&key);
    struct range r = range_of(length, start, stop);
    if (length > 0) {
        uint64_t behind = length - r.from - r.n;
        if ((behind && !type_list_cut(&key.list, r.from + r.n, behind)) ||
            (r.from && !type_list_cut(&key.list, 0, r.from)))
            return;
        keyspace_changed(c, &key.ref, KEYSPACE_LIST, "ltrim", length - r.n);
        if (!end_change(c, &key))
            return;
    }
    resp_out_ok(c->out);
}

/* ---- by value --------------------------------------------------------------------------------------------------------- */

/* A search from one end of a list. */
struct search {
    struct cmd *c;
    const struct lists_key *key;
    struct type_element element;
    struct type_list_walk walk;
    uint64_t length, seen; /* elements; those looked at */
    bool back;
};

static void
search_begin(struct search *s, struct cmd *c, const struct lists_key *key,
    const struct resp_arg *string, bool back)
{
    s->c = c;
    s->key = key;
    s->length = lists_length(key);
    s->seen = 0;
    s->back = back;
    type_element_of(&s->element, string->data, string->len);
    type_list_walk_begin(&s->walk, &key->list, back ? s->length - 1 : 0, back);
}

/* Looks on, until it has seen `most` elements; *index: where the next equal one stands. False:
 * there is none; or the search has become a long command, and begins anew (tx->want). A search that
 * ends soon is short in a list of any length: queues remove what stands near an end. */
static bool
search_next(struct search *s, uint64_t most, uint64_t *index)
{
    const uint8_t *p;
    while (s->seen < most && (p = type_list_walk_next(&s->walk))) {
        if (++s->seen % PROGRESS_EVERY == 0)
            cmd_progress(s->c);
        if ((s->seen == EXEC_LONG_ELEMENTS || s->seen == TOUCHES_SEARCHED) &&
            exec_offload_large(s->c, s->seen))
            return false;
        if (type_elements_equal(s->c->engine->region, p, &s->element)) {
            *index = s->back ? s->length - s->seen : s->seen - 1;
            return true;
        }
    }
    return false;
}

void
cmd_linsert(struct cmd *c)
{
    struct lists_key key;
    struct search s;
    uint64_t at;
    bool after = cmd_arg_is(c, 2, "after");
    if (!after && !cmd_arg_is(c, 2, "before")) {
        cmd_error_syntax(c);
        return;
    }
    if (!lists_open(c, 0, true, &key))
        return;
    if (!key.list.entry) {
        resp_out_int(c->out, 0);
        return;
    }
    search_begin(&s, c, &key, &c->argv[3], false);
    if (!search_next(&s, UINT64_MAX, &at)) {
        resp_out_int(c->out, -1);
        return;
    }
    if (!stored_change_in_place(c, &key.ref, &key.list) ||
        !type_list_insert(&key.list, at + after, cmd_arg(c, 4), cmd_arg_len(c, 4)))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_LIST, "linsert", 1);
    resp_out_int(c->out, (int64_t)lists_length(&key));
}

/* Removes the n equal elements that lie in this range, from its first to its last one. */
static bool
remove_equal(struct cmd *c, struct lists_key *key, const struct type_element *element,
    struct range r, uint64_t n)
{
    struct type_at *list = &key->list;
    if (n == r.n)
        return stored_change_in_place(c, &key->ref, list) && type_list_cut(list, r.from, n);
    if (r.n <= TOUCHES_SEARCHED)
        return stored_change_in_place(c, &key->ref, list) &&
            type_list_remove(list, element, r.from, r.from + r.n);
    return stored_change(c, &key->ref, list) &&
        type_list_remove(list, element, r.from, r.from + r.n) && stored_changed(c, &key->ref, list);
}

void
cmd_lrem(struct cmd *c)
{
    struct lists_key key;
    struct search s;
    int64_t count;
    uint64_t at, first = UINT64_MAX, last = 0, n = 0;
    if (!cmd_arg_int(c, 2, &count) || !lists_open(c, 0, true, &key))
        return;
    uint64_t most = count == 0 ? UINT64_MAX : count < 0 ? -(uint64_t)count : (uint64_t)count;
    if (key.list.entry) {
        search_begin(&s, c, &key, &c->argv[3], count < 0);
        for (; n < most && search_next(&s, UINT64_MAX, &at); n++) {
            first = at < first ? at : first;
            last = at > last ? at : last;
        }
    }
    if (c->tx->want != SHM_WANT_NOTHING)
        return;
    if (n > 0) {
        if (!remove_equal(c, &key, &s.element, (struct range){first, last - first + 1}, n))
            return;
        keyspace_changed(c, &key.ref, KEYSPACE_LIST, "lrem", n);
        if (!end_change(c, &key))
            return;
    }
    resp_out_int(c->out, (int64_t)n);
}

/* ---- LPOS -------------------------------------------------------------------------------------------------------------- */

struct lpos {
    int64_t rank, count, maxlen; /* count -1: not given */
};

static bool
read_rank(struct cmd *c, const struct option_row *row, int *at, void *member)
{
    if (!option_read_int(c, row, at, member))
        return false;
    if (*(int64_t *)member != 0)
        return true;
    cmd_error(c,
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
        "or use negative to start from the end of the list");
    return false;
}

/* clang-format off */
static const struct option_table lpos_options = {OPTION_ROWS(
    {OPTION_CUSTOM("rank", struct lpos, rank, read_rank, 1), .min = INT64_MIN, .max = INT64_MAX},
    {OPTION_INT("count", struct lpos, count, 0, INT64_MAX), .error = "ERR COUNT can't be negative"},
    {OPTION_INT("maxlen", struct lpos, maxlen, 0, INT64_MAX),
        .error = "ERR MAXLEN can't be negative"})};
/* clang-format on */

void
cmd_lpos(struct cmd *c)
{
    struct lists_key key;
    struct lpos o = {.rank = 1, .count = -1};
    struct search s;
    if (!option_table_read(c, &lpos_options, &(int){3}, &o) || !lists_open(c, 0, false, &key))
        return;
    uint64_t most = o.maxlen ? (uint64_t)o.maxlen : UINT64_MAX, at, found = 0;
    uint64_t skip = o.rank == INT64_MIN
        ? 0
        : (uint64_t)(o.rank < 0 ? -o.rank : o.rank) - 1; /* Redis overflows there, and skips none */
    uint64_t wanted = o.count < 0             ? 1
        : o.count == 0 || o.rank == INT64_MIN ? UINT64_MAX
                                              : (uint64_t)o.count;
    struct resp_deferred place = {0};
    if (o.count >= 0)
        place = resp_out_deferred_begin(c->out);
    if (key.list.entry) {
        search_begin(&s, c, &key, &c->argv[2], o.rank < 0);
        while (found < wanted && search_next(&s, most, &at)) {
            if (skip > 0) {
                skip--;
                continue;
            }
            resp_out_int(c->out, (int64_t)at);
            found++;
        }
    }
    if (o.count >= 0)
        resp_out_deferred_array(c->out, place, found);
    else if (found == 0)
        resp_out_null(c->out);
}
