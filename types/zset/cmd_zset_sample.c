/* cmd_zset_sample.c - ZRANDMEMBER and ZSCAN: members in no order that matters.
 *
 * A random member is the one of a random rank, so all are equally likely.
 *
 * Process: workers. Locks: exec took the key's shard.
 */
#include <limits.h>
#include <stdlib.h>

#include "lib/base/glob.h"
#include "types/common/cmd_scan.h"
#include "types/zset/cmd_zset.h"
#include "types/common/reply_limit.h"
#include "runtime/exec/keyspace.h"
#include "types/zset/type_zset.h"

#define SCAN_COUNT 10 /* without COUNT */
#define FEW 3u        /* one in so many is few */

/* ---- ZRANDMEMBER --------------------------------------------------------------------------------------- */

struct sample {
    struct cmd *c;
    const struct type_at *z;
    bool with_scores;
};

static void
out_member(const struct sample *s, const struct type_zset_walk *w)
{
    if (s->with_scores && s->c->out->version > 2)
        resp_out_array(s->c->out, 2);
    cmd_out_view(s->c, &w->name);
    if (s->with_scores)
        resp_out_double(s->c->out, w->score);
}

static void
out_rank(const struct sample *s, uint64_t rank)
{
    struct type_zset_walk w;
    type_zset_walk_begin(&w, s->z, rank, false);
    if (type_zset_walk_next(&w))
        out_member(s, &w);
}

static uint64_t
below(const struct sample *s, uint64_t n)
{
    return rand_below(&s->c->engine->exec.random, n);
}

/* Any members, one as often as chance has it. */
static void
out_repeated(const struct sample *s, uint64_t count)
{
    uint64_t size = type_zset_length(s->z);
    for (; count > 0 && reply_may_grow(s->c->out->buf); count--)
        out_rank(s, below(s, size));
}

/* Each member with the chance that makes `wanted` of all (Knuth's algorithm S, TAOCP 3.4.2), from the highest down. */
static void
out_selected(const struct sample *s, uint64_t wanted)
{
    struct type_zset_walk w;
    uint64_t left = type_zset_length(s->z);
    type_zset_walk_begin(&w, s->z, left - 1, true);
    for (; wanted > 0 && type_zset_walk_next(&w); left--) {
        if (below(s, left) >= wanted)
            continue;
        out_member(s, &w);
        wanted--;
    }
}

/* Adds a rank to an open-addressed set that is at most half full, 0 being an empty place. False: it was there. */
static bool
set_add(uint64_t *set, uint64_t mask, uint64_t rank)
{
    uint64_t at = (rank * 0x9E3779B97F4A7C15ull) >> 32 & mask;
    while (set[at] && set[at] != rank + 1)
        at = (at + 1) & mask;
    bool added = set[at] == 0;
    set[at] = rank + 1;
    return added;
}

/* Few of many: distinct ranks drawn one after the other (Floyd's algorithm: CACM 30, 9, p. 754). False: no private
 * memory. */
static bool
out_few(const struct sample *s, uint64_t wanted)
{
    uint64_t size = type_zset_length(s->z), places = 4;
    while (places < 2 * wanted)
        places *= 2;
    uint64_t *drawn = calloc(places, sizeof *drawn);
    if (!drawn)
        return false;
    for (uint64_t top = size - wanted; top < size; top++) {
        uint64_t rank = below(s, top + 1);
        if (!set_add(drawn, places - 1, rank))
            set_add(drawn, places - 1, rank = top); /* which none of them is */
        out_rank(s, rank);
    }
    free(drawn);
    return true;
}

static void
out_random(const struct sample *s, int64_t count)
{
    uint64_t size = type_zset_length(s->z), n = count < 0 ? (uint64_t)-count : (uint64_t)count;
    n = size == 0 || (count > 0 && n > size) ? size : n;
    resp_out_array(s->c->out, s->with_scores && s->c->out->version == 2 ? n * 2 : n);
    if (n == 0)
        return;
    if (count < 0)
        out_repeated(s, n);
    else if (n * FEW > size || !out_few(s, n))
        out_selected(s, n);
}

/* The count and WITHSCORES; false: error reply. */
static bool
random_options(struct cmd *c, int64_t *count, bool *with_scores)
{
    if (!cmd_arg_int_range(c, 2, -LONG_MAX, LONG_MAX, count, NULL))
        return false;
    *with_scores = c->argc == 4 && cmd_arg_is(c, 3, "withscores");
    if (c->argc > 3 && !*with_scores) {
        cmd_error_syntax(c);
        return false;
    }
    if (*with_scores && (*count < -(LONG_MAX / 2) || *count > LONG_MAX / 2)) {
        cmd_error(c, "ERR value is out of range");
        return false;
    }
    return true;
}

void
cmd_zrandmember(struct cmd *c)
{
    struct key_ref ref;
    struct type_at z;
    struct sample s = {.c = c, .z = &z};
    int64_t count = 0;
    if (c->argc > 2 && !random_options(c, &count, &s.with_scores))
        return;
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &z))
        return;
    if (c->argc > 2)
        out_random(&s, count);
    else if (z.entry)
        out_rank(&s, below(&s, type_zset_length(&z)));
    else
        resp_out_null(c->out);
}

/* ---- ZSCAN --------------------------------------------------------------------------------------------- */

struct zscan {
    struct cmd *c;
    const struct resp_arg *match; /* NULL: all */
    bool packed;                  /* it shows listpack, which writes some scores otherwise */
    bool names_only;
    uint64_t seen, found;
};

static void
scan_member(void *arg, const struct string_view *view, double score)
{
    struct zscan *s = arg;
    struct buf *buf = s->c->out->buf;
    size_t mark = buf->len;
    char *name = resp_out_bulk_begin(s->c->out, view->len);
    s->seen++;
    if (!name)
        return;
    type_string_copy(view, 0, name, view->len);
    if (s->match && !glob_match(s->match->data, s->match->len, name, view->len)) {
        buf_truncate(buf, mark);
        return;
    }
    if (s->packed && !s->names_only)
        resp_out_bulk_packed(s->c->out, score);
    else if (!s->names_only)
        resp_out_bulk_double(s->c->out, score);
    s->found++;
}

void
cmd_zscan(struct cmd *c)
{
    struct key_ref ref;
    struct type_at z;
    struct zscan s = {.c = c};
    struct buf *buf = c->out->buf, members;
    struct cmd_scan_options options = {.count = SCAN_COUNT, .names_word = "noscores"};
    uint64_t cursor;
    if (!cmd_arg_cursor(c, 2, &cursor) || !keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &z))
        return;
    if (z.entry && !cmd_scan_options(c, 3, false, &options))
        return;
    s.match = options.match;
    s.names_only = options.names_only;
    s.packed = z.entry && shm_entry_encoding(z.entry) != TYPE_ZSET_TREE;
    buf_init(&members); /* aside: the cursor comes before them */
    c->out->buf = &members;
    do
        cursor = type_zset_scan(&z, cursor, scan_member, &s);
    while (cursor != 0 && s.seen < (uint64_t)options.count);
    c->out->buf = buf;
    resp_out_array(c->out, 2);
    resp_out_bulk_int(c->out, (int64_t)cursor);
    resp_out_array(c->out, s.names_only ? s.found : s.found * 2);
    resp_out_raw(c->out, buf_head(&members), buf_pending(&members));
    buf->failed |= members.failed;
    buf_destroy(&members);
}
