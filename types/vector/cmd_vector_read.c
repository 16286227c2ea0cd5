/* cmd_vector_read.c - what can be asked about a vector set and its members, but for VSIM.
 *
 * Process: workers. Locks: exec took the key's.
 */
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/large.h"
#include "types/vector/cmd_vector.h"
#include "types/common/drawn.h"
#include "types/common/reply_limit.h"
#include "runtime/value/type_members.h"

#define MEMBERS_MAX (INT64_MAX / 2)
#define FEW                                                                                        \
    16u /* less than one member in so many: each is drawn by itself, not met on a walk over all */

/* The member that argument 2 names. NULL: there is none, or the key is of another type (*wrong, replied). */
static const struct shm_entry_sh *
open_member(struct cmd *c, struct type_at *at, struct type_vectors *s, bool *wrong)
{
    struct key_ref ref;
    if (!vector_open(c, false, &ref, at, s, wrong))
        return NULL;
    return type_vectors_find(s, cmd_arg(c, 2), cmd_arg_len(c, 2));
}

static void
put_name(struct cmd *c, const struct shm_entry_sh *e)
{
    struct string_view name;
    type_string_view_key(&name, c->engine->region, e);
    cmd_out_view(c, &name);
}

/* ---- the set --------------------------------------------------------------------------------- */

void
cmd_vcard(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    bool wrong, found = vector_open(c, false, &ref, &at, &s, &wrong);
    if (!wrong)
        resp_out_int(c->out, found ? (int64_t)type_vectors_count(&s) : 0);
}

void
cmd_vdim(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    bool wrong, found = vector_open(c, false, &ref, &at, &s, &wrong);
    if (found)
        resp_out_int(c->out, s.words.dims);
    else if (!wrong)
        cmd_error(c, "ERR key does not exist");
}

static const char *
code_name(const struct type_vectors *s)
{
    static const char *const names[] = {"f32", "int8", "bin"};
    return names[s->words.code];
}

static void
put_fact(struct cmd *c, const char *name, uint64_t value)
{
    resp_out_simple(c->out, name);
    resp_out_int(c->out, (int64_t)value);
}

void
cmd_vinfo(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    bool wrong, found = vector_open(c, false, &ref, &at, &s, &wrong);
    if (!found && !wrong)
        resp_out_null_array(c->out);
    if (!found)
        return;
    resp_out_map(c->out, 9);
    resp_out_simple(c->out, "quant-type");
    resp_out_simple(c->out, code_name(&s));
    put_fact(c, "hnsw-m", s.words.m);
    put_fact(c, "vector-dim", s.words.dims);
    put_fact(c, "projection-input-dim", s.words.from);
    put_fact(c, "size", type_vectors_count(&s));
    put_fact(c, "max-level", s.words.levels);
    put_fact(c, "attributes-count", s.words.attributes);
    put_fact(c, "vset-uid", s.root); /* no other set has this block while this one lives */
    put_fact(c, "hnsw-max-node-uid", s.words.used);
}

/* ---- a member -------------------------------------------------------------------------------- */

void
cmd_vismember(struct cmd *c)
{
    struct type_at at;
    struct type_vectors s;
    bool wrong, there = open_member(c, &at, &s, &wrong) != NULL;
    if (!wrong)
        resp_out_bool(c->out, there);
}

void
cmd_vgetattr(struct cmd *c)
{
    struct type_at at;
    struct type_vectors s;
    bool wrong;
    const struct shm_entry_sh *e = open_member(c, &at, &s, &wrong);
    if (wrong)
        return;
    struct string_view text = {0};
    if (e)
        text = type_vectors_attributes(&s, e);
    if (text.len)
        cmd_out_view(c, &text);
    else
        resp_out_null(c->out);
}

static void
put_raw(struct cmd *c, const struct type_vectors *s, const struct shm_entry_sh *e)
{
    uint32_t n;
    float norm, range;
    const char *code = type_vectors_raw(s, e, &n, &norm, &range);
    bool has_range = s->words.code == TYPE_VECTORS_BYTES;
    resp_out_array(c->out, has_range ? 4 : 3);
    resp_out_simple(c->out, code_name(s));
    resp_out_bulk(c->out, code, n);
    resp_out_double(c->out, norm);
    if (has_range)
        resp_out_double(c->out, range);
}

void
cmd_vemb(struct cmd *c)
{
    static float v[TYPE_VECTORS_DIMS_MAX];
    struct type_at at;
    struct type_vectors s;
    bool wrong;
    for (int i = 3; i < c->argc; i++)
        if (!cmd_arg_is(c, i, "raw")) {
            cmd_error(c, "ERR invalid option");
            return;
        }
    const struct shm_entry_sh *e = open_member(c, &at, &s, &wrong);
    if (!e) {
        if (!wrong)
            resp_out_null(c->out);
    } else if (c->argc > 3) {
        put_raw(c, &s, e);
    } else {
        type_vectors_vector(&s, e, v);
        resp_out_array(c->out, s.words.dims);
        for (uint32_t i = 0; i < s.words.dims; i++)
            resp_out_double(c->out, v[i]);
    }
}

static void
put_links(struct cmd *c, const struct type_vectors *s, const struct shm_entry_sh *e, uint32_t level,
    const struct type_vectors_sought *q)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX], n = type_vectors_links(s, e, level, link);
    if (q)
        resp_out_map(c->out, n);
    else
        resp_out_array(c->out, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct shm_entry_sh *other = type_vectors_member(s, link[i]);
        put_name(c, other);
        if (q)
            resp_out_double(c->out, (1 + type_vectors_near(s, q, other)) / 2);
    }
}

/* A list for each level, the highest first. */
void
cmd_vlinks(struct cmd *c)
{
    static struct type_vectors_sought q;
    struct type_at at;
    struct type_vectors s;
    bool wrong, scores = c->argc == 4 && cmd_arg_is(c, 3, "withscores");
    if (c->argc > 4 || (c->argc == 4 && !scores)) {
        cmd_error_arity(c);
        return;
    }
    const struct shm_entry_sh *e = open_member(c, &at, &s, &wrong);
    if (!e) {
        if (!wrong)
            resp_out_null(c->out);
        return;
    }
    type_vectors_seek_member(&s, e, &q);
    resp_out_array(c->out, type_vectors_level(&s, e) + 1);
    for (uint32_t l = type_vectors_level(&s, e) + 1; l-- > 0;)
        put_links(c, &s, e, l, scores ? &q : NULL);
}

/* ---- VRANDMEMBER ----------------------------------------------------------------------------- */

static struct string_view
draw_name(struct cmd *c, const struct type_at *at)
{
    struct rand *r = &c->engine->exec.random;
    const uint64_t random[2] = {rand_next(r), rand_next(r)};
    struct string_view name, value;
    type_members_random(at, random, &name, &value);
    return name;
}

static void
put_random(struct cmd *c, const struct type_at *at)
{
    struct string_view name = draw_name(c, at);
    cmd_out_view(c, &name);
}

/* Replies different members: it leaves out those that it has drawn before. False: private memory is
 * short. */
static bool
put_few(struct cmd *c, const struct type_at *at, uint64_t n)
{
    struct drawn drawn;
    if (!drawn_open(&drawn, n))
        return false;
    while (n > 0) {
        struct string_view name = draw_name(c, at);
        if (!drawn_add(&drawn, &name))
            continue;
        cmd_out_view(c, &name);
        n--;
    }
    drawn_close(&drawn);
    return true;
}

struct sampling {
    struct cmd *c;
    uint64_t wanted, left; /* members, and those that are still to come */
};

/* Each has the same chance. */
static bool
sample_member(void *arg, const struct string_view *name, const struct string_view *value)
{
    struct sampling *s = arg;
    (void)value;
    if (rand_below(&s->c->engine->exec.random, s->left--) < s->wanted) {
        cmd_out_view(s->c, name);
        s->wanted--;
    }
    return s->wanted > 0;
}

void
cmd_vrandmember(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    int64_t count = 1;
    bool wrong;
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (c->argc == 3 && !decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &count)) {
        cmd_error(c, "ERR COUNT value is not an integer");
        return;
    }
    if (count == 0) { /* Redis does not look at the key then */
        resp_out_array(c->out, 0);
        return;
    }
    if (!vector_open(c, false, &ref, &at, &s, &wrong)) {
        if (!wrong && c->argc == 3)
            resp_out_array(c->out, 0);
        else if (!wrong)
            resp_out_null(c->out);
        return;
    }
    if (c->argc == 2) {
        put_random(c, &at);
        return;
    }
    if (count < 0) {
        if (count < -MEMBERS_MAX) {
            cmd_error(c, "ERR value is out of range");
            return;
        }
        resp_out_array(c->out, (size_t)-count);
        while (count++ < 0 && reply_may_grow(c->out->buf))
            put_random(c, &at);
        return;
    }
    struct sampling sample = {.c = c, .left = type_vectors_count(&s)};
    sample.wanted = (uint64_t)count < sample.left ? (uint64_t)count : sample.left;
    resp_out_array(c->out, sample.wanted);
    if (sample.wanted * FEW > sample.left || !put_few(c, &at, sample.wanted))
        type_members_each(&at, sample_member, &sample);
}

/* ---- VRANGE ---------------------------------------------------------------------------------- */

struct bound {
    struct string_view name; /* without bytes: the first or the last of all */
    bool included;
};

struct range {
    const struct shm_region *region;
    struct bound from, to;
    struct string_view *found; /* some of the least, at most 2 * count */
    size_t n, count, room;
    bool was_cut; /* found[count - 1] is the greatest name that may still count */
    bool failed;
};

static inline int
compare_views(const struct string_view *a, const struct string_view *b)
{
    if (a->bytes && b->bytes) {
        const int order = memcmp(a->bytes, b->bytes, a->len < b->len ? a->len : b->len);
        return order ? order : (a->len > b->len) - (a->len < b->len);
    }
    if (b->bytes)
        return type_string_compare(a, b->bytes, b->len);
    if (a->bytes)
        return -type_string_compare(b, a->bytes, a->len);
    for (size_t at = 0, m, n; at < a->len && at < b->len; at += m) { /* two long ones */
        const char *x = type_string_piece(a, at, &m), *y = type_string_piece(b, at, &n);
        m = m < n ? m : n;
        m = m < a->len - at ? m : a->len - at;
        m = m < b->len - at ? m : b->len - at;
        int order = memcmp(x, y, m);
        if (order != 0)
            return order;
    }
    return (a->len > b->len) - (a->len < b->len);
}

static int
compare_names(const void *a, const void *b, void *range)
{
    shm_region_rest(((const struct range *)range)->region);
    return compare_views(a, b);
}

/* Leaves the `count` least. */
static void
cut(struct range *r)
{
    if (r->n == 0)
        return;
    qsort_r(r->found, r->n, sizeof *r->found, compare_names, r); /* GNU */
    r->n = r->n < r->count ? r->n : r->count;
    r->was_cut = r->n == r->count;
}

static bool
take_name(void *arg, const struct string_view *name, const struct string_view *value)
{
    struct range *r = arg;
    (void)value;
    if (r->was_cut && compare_views(name, &r->found[r->count - 1]) > 0)
        return true;
    int low = r->from.name.bytes ? compare_views(name, &r->from.name) : 1;
    int high = r->to.name.bytes ? compare_views(name, &r->to.name) : -1;
    if (low < 0 || (low == 0 && !r->from.included) || high > 0 || (high == 0 && !r->to.included))
        return true;
    if (r->n == r->room && r->count <= r->room / 2)
        cut(r);
    if (r->n == r->room) {
        size_t room = r->room ? 2 * r->room : 16;
        struct string_view *more = large_realloc(r->found, room * sizeof *more);
        r->failed = !more;
        if (!more)
            return false;
        r->found = more;
        r->room = room;
    }
    r->found[r->n++] = *name;
    return true;
}

static bool
read_bound(const struct cmd *c, int i, char open, struct bound *b)
{
    const char *text = cmd_arg(c, i);
    size_t n = cmd_arg_len(c, i);
    *b = (struct bound){0};
    if (n == 1 && *text == open)
        return true;
    if (n < 2 || (*text != '[' && *text != '('))
        return false;
    *b = (struct bound){{.bytes = text + 1, .len = n - 1}, *text == '['};
    return true;
}

static bool
is_other_end(const struct cmd *c, int i, char mark)
{
    return cmd_arg_len(c, i) == 1 && *cmd_arg(c, i) == mark;
}

void
cmd_vrange(struct cmd *c)
{
    struct key_ref ref;
    struct type_at at;
    struct type_vectors s;
    struct range r = {.region = c->engine->region};
    int64_t count = -1;
    bool wrong, turned = is_other_end(c, 2, '+') || is_other_end(c, 3, '-');
    if (c->argc > 5) {
        cmd_error_arity(c);
    } else if (c->argc == 5 && !decimal_read(cmd_arg(c, 4), cmd_arg_len(c, 4), &count)) {
        cmd_error(c, "ERR invalid COUNT value");
    } else if (!read_bound(c, 2, '-', &r.from) && !is_other_end(c, 2, '+')) {
        cmd_error(c, "ERR invalid start range format");
    } else if (!read_bound(c, 3, '+', &r.to) && !is_other_end(c, 3, '-')) {
        cmd_error(c, "ERR invalid end range format");
    } else if (turned) {
        cmd_error(c, "ERR '-' can only be used as first argument, '+' only as second");
    } else if (!vector_open(c, false, &ref, &at, &s, &wrong) || count == 0) {
        if (!wrong)
            resp_out_array(c->out, 0);
    } else {
        r.count = count < 0 ? SIZE_MAX : (size_t)count;
        type_members_each_unordered(&at, take_name, &r);
        cut(&r);
        if (r.failed) {
            vector_error_memory(c);
        } else {
            resp_out_array(c->out, r.n);
            for (size_t i = 0; i < r.n; i++) {
                shm_region_rest(r.region);
                cmd_out_view(c, &r.found[i]);
            }
        }
        large_free(r.found);
    }
}
