/* cmd_vector_sim.c - VSIM: who is near to a vector, or to a member.
 *
 * The lock is held to find the set, and again to tell names; between them the search runs on the living graph
 * (type_vectors.h). If the key has another set by then it begins anew (cmd_compute_unlocked).
 * Members that have gone meanwhile are passed over; order and scores are those of now.
 *
 * Process: workers. Locks: exec took the key's, for reading.
 */
#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "types/vector/cmd_vector.h"
#include "types/vector/vector_filter.h"

#define COUNT 10
#define EFFORT 100u
#define EFFORT_MAX 1000000
#define FILTER_BYTES_PER_STEP 64u
#define FILTER_SHARE 100 /* members that a filter looks at for each one that is asked for */
#define COMPARED 4u      /* members that cost as much as an element of other long commands */
#define LINKS 16u        /* of a member, about: who are compared for each one that is kept */

struct asking {
    int64_t count, effort, filter_effort;
    uint64_t filter_steps; /* of one run of the filter */
    double epsilon;        /* the largest distance, 0 to 1 */
    bool scores, attributes, truth, filters;
};

static struct vector_filter filter;

/* ---- arguments ------------------------------------------------------------------------------- */

static bool
read_count(struct cmd *c, int i, int64_t max, int64_t *v, const char *error)
{
    if (decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), v) && *v > 0 && *v <= max)
        return true;
    cmd_error(c, "%s", error);
    return false;
}

static bool
read_filter(struct cmd *c, int i, struct asking *a)
{
    size_t n = cmd_arg_len(c, i);
    if (n > VECTOR_FILTER_MAX) {
        cmd_error(c, "ERR FILTER expression is longer than %u bytes", VECTOR_FILTER_MAX);
        return false;
    }
    a->filter_steps = 1 + n / FILTER_BYTES_PER_STEP;
    if (!cmd_step(c, a->filter_steps))
        return false;
    filter.region = c->engine->region;
    size_t wrong = vector_filter_read(&filter, cmd_arg(c, i), n);
    a->filters = true;
    if (wrong == VECTOR_FILTER_GOOD)
        return true;
    wrong = wrong < n ? wrong : 0;
    cmd_error(c, "ERR syntax error in FILTER expression near: %.*s",
        (int)(n - wrong < 256 ? n - wrong : 256), cmd_arg(c, i) + wrong);
    return false;
}

static bool
read_epsilon(struct cmd *c, int i, struct asking *a)
{
    if (real_read(cmd_arg(c, i), cmd_arg_len(c, i), &a->epsilon) && a->epsilon > 0)
        return true;
    cmd_error(c, "ERR invalid EPSILON");
    return false;
}

static bool
read_option(struct cmd *c, int *i, struct asking *a)
{
    bool has_value = *i + 1 < c->argc;
    if (cmd_arg_is(c, *i, "withscores"))
        a->scores = true;
    else if (cmd_arg_is(c, *i, "withattribs"))
        a->attributes = true;
    else if (cmd_arg_is(c, *i, "truth"))
        a->truth = true;
    else if (cmd_arg_is(c, *i, "nothread")) /* a worker searches itself */
        return true;
    else if (has_value && cmd_arg_is(c, *i, "count"))
        return read_count(c, ++*i, INT64_MAX, &a->count, "ERR invalid COUNT");
    else if (has_value && cmd_arg_is(c, *i, "epsilon"))
        return read_epsilon(c, ++*i, a);
    else if (has_value && cmd_arg_is(c, *i, "ef"))
        return read_count(c, ++*i, EFFORT_MAX, &a->effort, "ERR invalid EF");
    else if (has_value && cmd_arg_is(c, *i, "filter-ef"))
        return read_count(c, ++*i, INT64_MAX, &a->filter_effort, "ERR invalid FILTER-EF");
    else if (has_value && cmd_arg_is(c, *i, "filter"))
        return read_filter(c, ++*i, a);
    else {
        cmd_error(c, "ERR syntax error in VSIM command");
        return false;
    }
    return true;
}

static bool
read_member(struct cmd *c, const struct type_vectors *s, struct type_vectors_sought *q)
{
    const struct shm_entry_sh *e = type_vectors_find(s, cmd_arg(c, 3), cmd_arg_len(c, 3));
    if (e)
        type_vectors_seek_member(s, e, q);
    else
        cmd_error(c, "ERR element not found in set");
    return e != NULL;
}

static bool
read_vector(struct cmd *c, const struct type_vectors *s, struct type_vectors_sought *q, int *next)
{
    struct vector_arg v;
    if (!vector_arg_read(c, 2, false, &v)) {
        cmd_error(c, "ERR invalid vector specification");
        return false;
    }
    *next = v.next;
    if (v.dims == s->words.dims || (s->words.from && v.dims == s->words.from))
        return vector_arg_seek(c, &v, s, q);
    if (s->words.from)
        cmd_error(c,
            "ERR Input dimension mismatch for projection - got %u but projection expects %u",
            v.dims, s->words.from);
    else
        cmd_error(
            c, "ERR Vector dimension mismatch - got %u but set has %u", v.dims, s->words.dims);
    return false;
}

static bool
read_asking(
    struct cmd *c, const struct type_vectors *s, struct type_vectors_sought *q, struct asking *a)
{
    int i = 4;
    *a = (struct asking){.count = COUNT, .effort = EFFORT, .epsilon = 2};
    if (cmd_arg_is(c, 2, "ele") ? !read_member(c, s, q) : !read_vector(c, s, q, &i))
        return false;
    for (; i < c->argc; i++)
        if (!read_option(c, &i, a))
            return false;
    if (a->filter_effort == 0)
        a->filter_effort = a->count < INT64_MAX / FILTER_SHARE ? a->count * FILTER_SHARE
                                                               : INT64_MAX;
    return true;
}

/* ---- searching ------------------------------------------------------------------------------- */

static bool
wants(void *arg, const char *attributes, size_t n)
{
    (void)arg;
    return vector_filter_wants(&filter, attributes, n);
}

/* What the search costs, in elements of other long commands. */
static uint64_t
searched(const struct type_vectors *s, const struct asking *a)
{
    uint64_t all = s->words.used, best = (uint64_t)(a->count > a->effort ? a->count : a->effort);
    if (a->filters)
        return a->filter_steps *
            (a->truth || all < (uint64_t)a->filter_effort ? all : (uint64_t)a->filter_effort);
    return (a->truth || all / LINKS < best ? all : best * LINKS) / COMPARED;
}

/* The same with the results, each of which is an element of the reply. */
static uint64_t
elements(const struct type_vectors *s, const struct asking *a)
{
    uint64_t all = s->words.used, wanted = (uint64_t)a->count;
    return searched(s, a) + (wanted < all ? wanted : all);
}

static bool
search(struct cmd *c, const struct type_vectors *s, const struct type_vectors_sought *q,
    const struct asking *a)
{
    struct type_vectors_search *f = &vector_search;
    uint64_t best = (uint64_t)(a->count > a->effort ? a->count : a->effort);
    uint32_t most = s->words.used ? s->words.used : 1;
    f->rest = cmd_progress_callback;
    f->arg = c;
    f->wants = a->filters ? wants : NULL;
    if (a->filters)
        best = (uint64_t)a->count;
    best = best < most ? best : most;
    return a->filters
        ? type_vectors_search_wanted(f, s, q, (uint32_t)best, (uint64_t)a->filter_effort, a->truth)
        : type_vectors_search(f, s, q, (uint32_t)best, a->truth);
}

/* ---- the reply ------------------------------------------------------------------------------- */

/* Is it near enough, and still wanted? */
static bool
is_result(const struct type_vectors *s, const struct asking *a,
    const struct type_vectors_found *found, const struct shm_entry_sh *e, double *score)
{
    *score = (1 + (double)found->near) / 2;
    *score = *score < 0 ? 0 : *score > 1 ? 1 : *score;
    struct string_view text = type_vectors_attributes(s, e);
    return 1 - *score <= a->epsilon &&
        (!a->filters || (text.len && vector_filter_wants(&filter, text.bytes, text.len)));
}

static void
put_result(struct cmd *c, const struct type_vectors *s, const struct asking *a,
    const struct shm_entry_sh *e, double score)
{
    struct string_view name, text;
    type_string_view_key(&name, s->region, e);
    cmd_out_view(c, &name);
    if (c->out->version >= 3 && a->scores && a->attributes)
        resp_out_array(c->out, 2);
    if (a->scores)
        resp_out_double(c->out, score);
    if (!a->attributes)
        return;
    text = type_vectors_attributes(s, e);
    if (text.len)
        cmd_out_view(c, &text);
    else
        resp_out_null(c->out);
}

static void
put_results(struct cmd *c, const struct type_vectors *s, const struct type_vectors_sought *q,
    const struct asking *a)
{
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    size_t n = 0, each = 1u + a->scores + a->attributes;
    type_vectors_search_renew(&vector_search, s, q, (uint64_t)a->count);
    for (uint32_t i = 0; i < vector_search.n && n < (uint64_t)a->count; i++) {
        const struct type_vectors_found *found = &vector_search.found[i];
        const struct shm_entry_sh *e = type_vectors_member(s, found->number);
        double score;
        if (!is_result(s, a, found, e, &score))
            continue;
        put_result(c, s, a, e, score);
        n++;
    }
    if (c->out->version >= 3 && each > 1)
        resp_out_deferred_map(c->out, place, n);
    else
        resp_out_deferred_array(c->out, place, n * each);
}

/* ---- VSIM ------------------------------------------------------------------------------------ */

struct query {
    struct key_ref ref;
    struct type_at at;
    struct type_vectors set;
    struct type_vectors_sought *sought;
    struct asking asking;
};

static bool
compute(struct cmd *c, void *arg)
{
    const struct query *q = arg;
    if (search(c, &q->set, q->sought, &q->asking))
        return true;
    vector_error_memory(c);
    return false;
}

static enum cmd_look
look_again(struct cmd *c, void *arg)
{
    struct query *q = arg;
    const struct type_vectors searched = q->set;
    if (!keyspace_peek(c, 0, &q->ref) || shm_entry_type(q->ref.place.entry) != SHM_TYPE_VECTORS) {
        resp_out_array(c->out, 0);
        return CMD_LOOK_ENDED;
    }
    keyspace_value(c, &q->ref, SHM_TYPE_VECTORS, &q->at);
    type_vectors_open(&q->set, &q->at);
    if (type_vectors_is_same(&q->set, &searched))
        return CMD_LOOK_VALID;
    /* the member may have another vector in the new set */
    return read_asking(c, &q->set, q->sought, &q->asking) ? CMD_LOOK_OUTDATED : CMD_LOOK_ENDED;
}

void
cmd_vsim(struct cmd *c)
{
    static struct type_vectors_sought sought;
    struct query q = {.sought = &sought};
    bool wrong;
    if (!vector_open(c, false, &q.ref, &q.at, &q.set, &wrong)) {
        if (!wrong)
            resp_out_array(c->out, 0);
        return;
    }
    if (read_asking(c, &q.set, &sought, &q.asking) && cmd_step(c, elements(&q.set, &q.asking)) &&
        cmd_compute_unlocked(c, compute, look_again, &q))
        put_results(c, &q.set, &sought, &q.asking);
}
