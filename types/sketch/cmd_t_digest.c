/* cmd_t_digest.c - commands on t-digests (type_t_digest.h).
 *
 * Replies are RedisBloom's, as Redis 8 has it. A question works on a private copy, whose fresh
 * centroids are merged. The worker keeps the last copy: most questions come several at a time, and
 * merging takes ten times as long as seeing that the value is still the same.
 *
 * Process: workers. Locks: exec took the keys'. Crash: changes are the transaction's.
 */
#include "types/sketch/cmd_t_digest.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/real.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/replay.h"
#include "types/sketch/type_t_digest.h"

#define COMPRESSION_DEFAULT 100
#define SORTED_PER_STEP 4u /* centroids */
#define WALKED_PER_STEP 256u
#define KEPT_MAX (64u << 10) /* bytes of a value whose merged copy is kept */
#define FEW_NUMBERS 16       /* that need no allocation */
#define MEMORY_HEAD 80       /* what RedisBloom counts besides the centroids */

static void
error_overflow(struct cmd *c)
{
    cmd_error(c, "ERR T-Digest: overflow detected");
}

/* Key number k, whose digest is there. False: it is not, as was replied. */
static bool
open_there(struct cmd *c, unsigned k, bool for_write, struct key_ref *ref, struct type_at *v)
{
    return keyspace_open_there(
        c, k, SHM_TYPE_T_DIGEST, for_write, "ERR T-Digest: key does not exist", ref, v);
}

/* Counts the steps of merging the digest's centroids. False: the command returns at once. */
static bool
count_merge(struct cmd *c, const struct t_digest_head *head)
{
    return cmd_step(c, 1 + ((uint64_t)head->merged + head->fresh) / SORTED_PER_STEP);
}

/* A merged copy of the digest. False: private memory is short, or cmd_step said so. */
static bool
copy_merged(struct cmd *c, const struct type_at *v, struct t_digest *d)
{
    const struct t_digest_head head = type_t_digest_head(v);
    if (!count_merge(c, &head))
        return false;
    if (!type_t_digest_read(v, d)) {
        c->out->buf->failed = true;
        return false;
    }
    t_digest_merge(d);
    return true;
}

/* The digest that was asked last, if it is small: the bytes of its value, and its merged copy. */
static struct {
    struct buf value;
    struct t_digest merged;
} kept;

static bool
is_kept(const struct string_view *value)
{
    if (kept.value.len != value->len)
        return false;
    for (size_t at = 0, n; at < value->len; at += n) {
        const char *piece = type_string_piece(value, at, &n);
        n = n < value->len - at ? n : value->len - at;
        if (memcmp(piece, kept.value.data + at, n) != 0)
            return false;
    }
    return true;
}

/* Merges a digest, unless it is the kept one. `own` is for large ones; the caller frees it. NULL: private
 * memory is short. */
static const struct t_digest *
ask(struct cmd *c, const struct type_at *v, struct t_digest *own)
{
    struct string_view value;
    *own = (struct t_digest){.allocated = 0};
    type_string_view(&value, v->region, v->entry);
    if (value.len > KEPT_MAX)
        return copy_merged(c, v, own) ? own : NULL;
    if (is_kept(&value))
        return &kept.merged;
    t_digest_free(&kept.merged);
    buf_clear(&kept.value, KEPT_MAX);
    if (!copy_merged(c, v, &kept.merged))
        return NULL;
    if (buf_reserve(&kept.value, value.len)) { /* else it is merged again next time */
        type_string_copy(&value, 0, kept.value.data, value.len);
        kept.value.len = value.len;
    }
    return &kept.merged;
}

static bool
read_compression(struct cmd *c, int arg, uint64_t *compression)
{
    int64_t n;
    if (!decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &n))
        cmd_error(c, "ERR T-Digest: error parsing compression parameter");
    else if (n <= 0)
        cmd_error(c, "ERR T-Digest: compression parameter needs to be a positive integer");
    else if (!type_t_digest_fits((uint64_t)n))
        cmd_error(c, "ERR T-Digest: allocation failed");
    else {
        *compression = (uint64_t)n;
        return true;
    }
    return false;
}

/* ---- changes --------------------------------------------------------------------------------- */

void
cmd_tdigest_create(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest d;
    uint64_t compression = COMPRESSION_DEFAULT;
    if (c->argc != 2 && c->argc != 4) {
        cmd_error_arity(c);
        return;
    }
    if (!keyspace_open(c, 0, SHM_TYPE_T_DIGEST, true, &ref, &v))
        return;
    if (v.entry) {
        cmd_error(c, "ERR T-Digest: key already exists");
        return;
    }
    if (c->argc == 4 && !cmd_arg_is(c, 2, "compression")) {
        cmd_error(c, "ERR T-Digest: wrong keyword");
        return;
    }
    if (c->argc == 4 && !read_compression(c, 3, &compression))
        return;
    t_digest_init(&d, compression);
    if (!type_t_digest_write(&v, &d))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

void
cmd_tdigest_reset(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest d;
    if (!open_there(c, 0, true, &ref, &v))
        return;
    t_digest_init(&d, (uint64_t)type_t_digest_head(&v).compression);
    if (!type_t_digest_write(&v, &d))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* The arguments from 2 on. False: one is no number, as was replied; or cmd_step said so. */
static bool
read_numbers(struct cmd *c, const char *what, double *numbers)
{
    for (int i = 2; i < c->argc; i++) {
        if (!cmd_step(c, 1))
            return false;
        if (!real_read(cmd_arg(c, i), cmd_arg_len(c, i), &numbers[i - 2])) {
            cmd_error(c, "ERR T-Digest: error parsing %s", what);
            return false;
        }
    }
    return true;
}

/* Room for two numbers for each argument; free_numbers ends it. NULL: private memory is short. */
static double *
room_for_numbers(struct cmd *c, double few[FEW_NUMBERS])
{
    if (c->argc <= FEW_NUMBERS / 2)
        return few;
    double *numbers = calloc((size_t)c->argc, 2 * sizeof *numbers);
    c->out->buf->failed |= !numbers;
    return numbers;
}

static void
free_numbers(double *numbers, const double few[FEW_NUMBERS])
{
    if (numbers != few)
        free(numbers);
}

static bool
are_finite(struct cmd *c, const double *numbers)
{
    for (int i = 2; i < c->argc; i++)
        if (!isfinite(numbers[i - 2])) {
            cmd_error(c, "ERR T-Digest: val parameter needs to be a finite number");
            return false;
        }
    return true;
}

void
cmd_tdigest_add(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    enum t_digest_added added = T_DIGEST_NO_MEMORY;
    if (!open_there(c, 0, true, &ref, &v))
        return;
    const struct t_digest_head head = type_t_digest_head(&v);
    bool merges = (uint64_t)head.merged + head.fresh + (uint64_t)c->argc - 2 >= head.room;
    if (merges && !count_merge(c, &head))
        return;
    double few[FEW_NUMBERS] = {0}, *numbers = room_for_numbers(c, few);
    if (numbers && read_numbers(c, "val parameter", numbers) && are_finite(c, numbers)) {
        added = type_t_digest_add(&v, numbers, (size_t)c->argc - 2, replay_is(c));
        if (added == T_DIGEST_OVERFLOW)
            error_overflow(c);
    }
    free_numbers(numbers, few);
    if (added != T_DIGEST_ADDED)
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* ---- TDIGEST.MERGE --------------------------------------------------------------------------- */

struct merging {
    int64_t sources;      /* keys 1 .. sources */
    uint64_t compression; /* 0: the highest of the sources' */
    bool anew;            /* without what the destination has */
};

/* Options stand behind the sources. False: an error was replied. */
static bool
read_merging(struct cmd *c, struct merging *m)
{
    bool known = false;
    if (!decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &m->sources))
        cmd_error(c, "ERR T-Digest: error parsing numkeys");
    else if (m->sources <= 0)
        cmd_error(c, "ERR T-Digest: numkeys needs to be a positive integer");
    else if (m->sources > c->argc - 3)
        cmd_error_arity(c);
    else
        known = true;
    if (!known)
        return false;
    int first = 3 + (int)m->sources, words = 0;
    for (int i = first; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "override")) {
            m->anew = true;
            words++;
        } else if (cmd_arg_is(c, i, "compression")) {
            words++;
            if (++i == c->argc) {
                cmd_error_arity(c);
                return false;
            }
            if (!read_compression(c, i, &m->compression))
                return false;
        }
    }
    if (first < c->argc && !words)
        cmd_error(c, "ERR T-Digest: wrong keyword");
    return first == c->argc || words;
}

/* The highest compression of keys from .. to - 1. 0: an error was replied. */
static uint64_t
highest_compression(struct cmd *c, unsigned from, unsigned to)
{
    uint64_t highest = 0;
    for (unsigned k = from; k < to; k++) {
        struct key_ref ref;
        struct type_at v;
        if (!cmd_step(c, 1) || !open_there(c, k, false, &ref, &v))
            return 0;
        uint64_t compression = (uint64_t)type_t_digest_head(&v).compression;
        highest = compression > highest ? compression : highest;
    }
    return highest;
}

/* False: an error was replied, or private memory is short. */
static bool
add_key(struct cmd *c, unsigned k, struct t_digest *to)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest from;
    if (!open_there(c, k, false, &ref, &v) || !copy_merged(c, &v, &from))
        return false;
    enum t_digest_added added = t_digest_add_all(to, &from);
    t_digest_free(&from);
    if (added == T_DIGEST_OVERFLOW)
        error_overflow(c);
    c->out->buf->failed |= added == T_DIGEST_NO_MEMORY;
    return added == T_DIGEST_ADDED;
}

void
cmd_tdigest_merge(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest sum;
    struct merging m = {0};
    /* If the number of keys is wrong, exec found none. */
    if (!read_merging(c, &m) || !keyspace_open(c, 0, SHM_TYPE_T_DIGEST, true, &ref, &v))
        return;
    bool there = v.entry != NULL;
    unsigned keys = (unsigned)m.sources + 1;
    uint64_t highest = highest_compression(c, 1, keys);
    if (!highest)
        return;
    if (!m.compression && there && !m.anew)
        m.compression = (uint64_t)type_t_digest_head(&v).compression;
    t_digest_init(&sum, m.compression ? m.compression : highest);
    sum.region = c->engine->region;
    sum.takes_all = replay_is(c);
    bool ok = !there || m.anew || add_key(c, 0, &sum);
    for (unsigned k = 1; k < keys && ok; k++)
        ok = add_key(c, k, &sum);
    if (ok) {
        keyspace_new_value(c, &ref, SHM_TYPE_T_DIGEST, &v);
        ok = type_t_digest_write(&v, &sum);
    }
    t_digest_free(&sum);
    if (!ok)
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* ---- questions with one answer --------------------------------------------------------------- */

/* The least or the greatest observation. */
static void
reply_end(struct cmd *c, bool greatest)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, 0, false, &ref, &v))
        return;
    struct t_digest_head head = type_t_digest_head(&v);
    resp_out_double(c->out, !t_digest_size(&head) ? NAN : greatest ? head.max : head.min);
}

void
cmd_tdigest_min(struct cmd *c)
{
    reply_end(c, false);
}

void
cmd_tdigest_max(struct cmd *c)
{
    reply_end(c, true);
}

static bool
read_cut(struct cmd *c, int arg, const char *name, double *share)
{
    if (real_read(cmd_arg(c, arg), cmd_arg_len(c, arg), share))
        return true;
    cmd_error(c, "ERR T-Digest: error parsing %s", name);
    return false;
}

void
cmd_tdigest_trimmed_mean(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest own;
    const struct t_digest *d;
    double low, high;
    if (!open_there(c, 0, false, &ref, &v) || !read_cut(c, 2, "low_cut_percentile", &low) ||
        !read_cut(c, 3, "high_cut_percentile", &high))
        return;
    if (low < 0 || low > 1 || high < 0 || high > 1) {
        cmd_error(c, "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]");
    } else if (low >= high) {
        cmd_error(c, "ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile");
    } else if ((d = ask(c, &v, &own)) != NULL) {
        resp_out_double(c->out, t_digest_trimmed_mean(d, low, high));
        t_digest_free(&own);
    }
}

void
cmd_tdigest_info(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, 0, false, &ref, &v))
        return;
    struct t_digest_head h = type_t_digest_head(&v);
    const struct {
        const char *name;
        int64_t value;
    } facts[] = {{"Compression", (int64_t)h.compression}, {"Capacity", h.room},
        {"Merged nodes", h.merged}, {"Unmerged nodes", h.fresh}, {"Merged weight", h.merged_weight},
        {"Unmerged weight", h.fresh_weight}, {"Observations", t_digest_size(&h)},
        {"Total compressions", h.merges},
        {"Memory usage", MEMORY_HEAD + (int64_t)(h.room * sizeof(struct t_digest_node))}};
    size_t n = sizeof facts / sizeof facts[0];
    resp_out_map(c->out, n);
    for (size_t i = 0; i < n; i++) {
        resp_out_simple(c->out, facts[i].name);
        resp_out_int(c->out, facts[i].value);
    }
}

/* ---- questions with an answer for each argument ---------------------------------------------- */

/* Answers the first of n questions, and as many more as the same pass over the centroids can.
 * Returns how many it has answered. */
typedef size_t answer_fn(const struct t_digest *d, const double *asked, double *answers, size_t n);
/* Are they questions at all? Else the error reply. */
typedef bool judge_fn(struct cmd *c, const double *asked, size_t n);

static void
reply_each(struct cmd *c, const char *what, judge_fn *judge, answer_fn *answer, bool whole)
{
    struct key_ref ref;
    struct type_at v;
    struct t_digest own;
    const struct t_digest *d;
    size_t n = (size_t)c->argc - 2;
    if (!open_there(c, 0, false, &ref, &v))
        return;
    double few[FEW_NUMBERS] = {0};
    double *asked = room_for_numbers(c, few), *answers = asked ? asked + c->argc : NULL;
    if (asked && read_numbers(c, what, asked) && (!judge || judge(c, asked, n)) &&
        (d = ask(c, &v, &own)) != NULL) {
        size_t done = 0;
        while (done < n && cmd_step(c, 1 + d->head.merged / WALKED_PER_STEP))
            done += answer(d, asked + done, answers + done, n - done);
        t_digest_free(&own);
        resp_out_array(c->out, n);
        for (size_t i = 0; done == n && i < n && cmd_step(c, 1); i++) {
            if (whole)
                resp_out_int(c->out, (int64_t)answers[i]);
            else
                resp_out_double(c->out, answers[i]);
        }
    }
    free_numbers(asked, few);
}

static size_t
answer_cdf(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    (void)n;
    *answers = t_digest_cdf(d, *asked);
    return 1;
}

void
cmd_tdigest_cdf(struct cmd *c)
{
    reply_each(c, "cdf", NULL, answer_cdf, false);
}

static bool
judge_shares(struct cmd *c, const double *asked, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (asked[i] < 0 || asked[i] > 1) {
            cmd_error(c, "ERR T-Digest: quantile should be in [0,1]");
            return false;
        }
    return true;
}

/* An ascending run takes one pass. */
static size_t
answer_shares(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    size_t run = 1;
    while (run < n && asked[run - 1] <= asked[run])
        run++;
    t_digest_quantiles(d, asked, answers, run);
    return run;
}

void
cmd_tdigest_quantile(struct cmd *c)
{
    reply_each(c, "quantile", judge_shares, answer_shares, false);
}

/* ---- ranks ----------------------------------------------------------------------------------- */

/* A half goes down. */
static double
round_half_down(double n)
{
    return n - floor(n) <= 0.5 ? floor(n) : ceil(n);
}

/* How many observations are below a value, or above it. */
static double
rank_of(const struct t_digest *d, double value, bool above)
{
    double size = (double)t_digest_size(&d->head);
    if (size == 0)
        return -2;
    if (value < d->head.min)
        return above ? size : -1;
    if (value > d->head.max)
        return above ? -1 : size;
    double count = t_digest_cdf(d, value) * size;
    return above ? round(size - round(count)) : round_half_down(count);
}

static size_t
answer_rank(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    (void)n;
    *answers = rank_of(d, *asked, false);
    return 1;
}

static size_t
answer_revrank(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    (void)n;
    *answers = rank_of(d, *asked, true);
    return 1;
}

void
cmd_tdigest_rank(struct cmd *c)
{
    reply_each(c, "value", NULL, answer_rank, true);
}

void
cmd_tdigest_revrank(struct cmd *c)
{
    reply_each(c, "value", NULL, answer_revrank, true);
}

/* Ranks are whole numbers. */
static bool
judge_ranks(struct cmd *c, const double *asked, size_t n)
{
    int64_t rank;
    (void)asked;
    for (size_t i = 0; i < n; i++) {
        int arg = (int)i + 2;
        if (!decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &rank))
            cmd_error(c, "ERR T-Digest: error parsing rank");
        else if (rank < 0)
            cmd_error(c, "ERR T-Digest: rank needs to be non negative");
        else
            continue;
        return false;
    }
    return true;
}

static double
value_of_rank(const struct t_digest *d, double rank, bool from_above)
{
    double size = (double)t_digest_size(&d->head);
    if (size == 0)
        return NAN;
    if (rank == 0)
        return from_above ? d->head.max : d->head.min;
    if (rank >= size)
        return from_above ? -INFINITY : INFINITY;
    return t_digest_quantile(d, (from_above ? size - rank - 1 : rank) / size);
}

static size_t
answer_byrank(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    (void)n;
    *answers = value_of_rank(d, *asked, false);
    return 1;
}

static size_t
answer_byrevrank(const struct t_digest *d, const double *asked, double *answers, size_t n)
{
    (void)n;
    *answers = value_of_rank(d, *asked, true);
    return 1;
}

void
cmd_tdigest_byrank(struct cmd *c)
{
    reply_each(c, "rank", judge_ranks, answer_byrank, false);
}

void
cmd_tdigest_byrevrank(struct cmd *c)
{
    reply_each(c, "rank", judge_ranks, answer_byrevrank, false);
}
