/* cmd_geo_search.c - GEOSEARCH, GEORADIUS and their relatives: members within an area.
 *
 * An area is covered by at most nine ranges of cells, which are ranges of scores; a polygon only by
 * their parts near it. What lies in them is measured, and
 * what is inside is copied out; then a reading command drops its lock, and sorts and replies without it.
 * Options are read, and errors answered, in Redis 7.0.15's order.
 *
 * Process: workers. Locks: exec took those of the keys. Crash: changes are the transaction's.
 */
#include <stdlib.h>

#include "lib/base/large.h"
#include "lib/base/sort_part.h"
#include "lib/base/sort_steps.h"
#include "types/geo/cmd_geo.h"
#include "types/geo/cmd_geo_parts.h"
#include "types/zset/zset_result.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/long/exec_offload.h"
#include "runtime/exec/keyspace.h"
#include "types/zset/type_zset.h"

#define PROGRESS_EVERY 4096u /* members, comparisons */
#define PARTS_MAX 64u        /* of one cell around a polygon; a power of 4 */
#define PART_MEMBERS 32ull   /* a part with more, on average, is divided again */
#define RANGES_MAX (GEO_RANGES_MAX * PARTS_MAX)

/* The commands, by what they take. */
enum kind {
    RADIUS = 1,       /* GEORADIUS, GEORADIUSBYMEMBER */
    RADIUS_RO = 2,    /* the same without STORE */
    SEARCH = 4,       /* GEOSEARCH */
    SEARCH_STORE = 8, /* GEOSEARCHSTORE */
    ANY_KIND = 15,
};

enum {
    WITH_DISTANCE = 1,
    WITH_CELL = 2,
    WITH_PLACE = 4,
    ANY = 8,             /* the first ones found will do */
    STORE_DISTANCE = 16, /* as scores */
    FROM_MEMBER = 32,
    FROM_PLACE = 64,
    BY_RADIUS = 128,
    BY_BOX = 256,
    BY_POLYGON = 512, /* which says where, too */
};

enum order { AS_FOUND, NEAREST_FIRST, FARTHEST_FIRST };

struct search {
    enum kind kind;
    struct type_at *source;
    struct geo_area area;
    struct geo_polygon polygon; /* own; n 0: the area is all */
    unsigned flags;
    enum order order;
    int64_t count; /* 0: all */
    int store;     /* argument with the target; 0: none */
};

/* ---- options --------------------------------------------------------------------------------------------- */

static bool
read_count(struct cmd *c, struct search *s, int i)
{
    if (!cmd_arg_int(c, i, &s->count))
        return false;
    if (s->count <= 0)
        cmd_error(c, "ERR COUNT must be > 0");
    return s->count > 0;
}

static bool
read_nearest(struct cmd *c, struct search *s, int i)
{
    (void)c, (void)i;
    s->order = NEAREST_FIRST;
    return true;
}

static bool
read_farthest(struct cmd *c, struct search *s, int i)
{
    (void)c, (void)i;
    s->order = FARTHEST_FIRST;
    return true;
}

static bool
read_store(struct cmd *c, struct search *s, int i)
{
    (void)c;
    s->store = i;
    s->flags &= ~(unsigned)STORE_DISTANCE;
    return true;
}

/* Without a source the arguments are read on, to know how to reply. */
static bool
read_member(struct cmd *c, struct search *s, int i)
{
    if (!s->source->entry || cmd_geo_find(s->source, &c->argv[i], &s->area.middle))
        return true;
    cmd_error(c, "ERR could not decode requested zset member");
    return false;
}

static bool
read_place(struct cmd *c, struct search *s, int i)
{
    return cmd_geo_place(c, i, &s->area.middle);
}

static bool
read_radius(struct cmd *c, struct search *s, int i)
{
    if (!cmd_geo_number(c, i, &s->area.radius, "ERR need numeric radius"))
        return false;
    if (s->area.radius < 0) {
        cmd_error(c, "ERR radius cannot be negative");
        return false;
    }
    return cmd_geo_unit(c, i + 1, &s->area.metres);
}

static bool
read_box(struct cmd *c, struct search *s, int i)
{
    if (!cmd_geo_number(c, i, &s->area.width, "ERR need numeric width") ||
        !cmd_geo_number(c, i + 1, &s->area.height, "ERR need numeric height"))
        return false;
    if (s->area.width < 0 || s->area.height < 0) {
        cmd_error(c, "ERR height or width cannot be negative");
        return false;
    }
    s->area.is_box = true;
    return cmd_geo_unit(c, i + 2, &s->area.metres);
}

/* BYPOLYGON of Valkey 9 at argument *i, which moves to its last one. */
static bool
read_polygon(struct cmd *c, struct search *s, int *i)
{
    int64_t n;
    if (!cmd_arg_int_range(c, *i + 1, INT64_MIN, INT64_MAX, &n, "ERR invalid number of vertices"))
        return false;
    if (n < 3) {
        cmd_error(c, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
        return false;
    }
    if (n > (c->argc - *i - 2) / 2) {
        cmd_error_syntax(c);
        return false;
    }
    s->polygon.corner = malloc((size_t)n * sizeof *s->polygon.corner);
    if (!s->polygon.corner) {
        c->out->buf->failed = true;
        return false;
    }
    for (++*i; s->polygon.n < n; *i += 2)
        if (!cmd_geo_place(c, *i + 1, &s->polygon.corner[s->polygon.n++]))
            return false;
    geo_bound(&s->polygon);
    s->area = geo_around(&s->polygon);
    s->flags |= BY_POLYGON;
    return true;
}

static const struct option {
    const char *word;
    int follow;        /* so many arguments */
    unsigned kinds;    /* commands that have it */
    unsigned not_with; /* refused beside these flags */
    unsigned flag;
    bool (*read)(struct cmd *c, struct search *s, int i); /* what follows, from argument i on */
} options[] = {
    {"withdist", 0, ANY_KIND, 0, WITH_DISTANCE, NULL},
    {"withhash", 0, ANY_KIND, 0, WITH_CELL, NULL},
    {"withcoord", 0, ANY_KIND, 0, WITH_PLACE, NULL},
    {"any", 0, ANY_KIND, 0, ANY, NULL},
    {"asc", 0, ANY_KIND, 0, 0, read_nearest},
    {"desc", 0, ANY_KIND, 0, 0, read_farthest},
    {"count", 1, ANY_KIND, 0, 0, read_count},
    {"store", 1, RADIUS, 0, 0, read_store},
    {"storedist", 1, RADIUS, 0, STORE_DISTANCE, read_store},
    {"storedist", 0, SEARCH_STORE, 0, STORE_DISTANCE, NULL},
    {"frommember", 1, SEARCH | SEARCH_STORE, FROM_PLACE | BY_POLYGON, FROM_MEMBER, read_member},
    {"fromlonlat", 2, SEARCH | SEARCH_STORE, FROM_MEMBER | BY_POLYGON, FROM_PLACE, read_place},
    {"byradius", 2, SEARCH | SEARCH_STORE, BY_BOX | BY_POLYGON, BY_RADIUS, read_radius},
    {"bybox", 3, SEARCH | SEARCH_STORE, BY_RADIUS | BY_POLYGON, BY_BOX, read_box},
};

static const struct option *
option_at(const struct cmd *c, const struct search *s, int i)
{
    for (size_t k = 0; k < sizeof options / sizeof options[0]; k++) {
        const struct option *o = &options[k];
        if ((o->kinds & s->kind) && !(o->not_with & s->flags) && i + o->follow < c->argc &&
            cmd_arg_is(c, i, o->word))
            return o;
    }
    return NULL;
}

static bool
read_options(struct cmd *c, struct search *s, int from)
{
    const unsigned other_shapes = FROM_MEMBER | FROM_PLACE | BY_RADIUS | BY_BOX | BY_POLYGON;
    for (int i = from; i < c->argc; i++) {
        const struct option *o = option_at(c, s, i);
        if (!o && (s->kind & (SEARCH | SEARCH_STORE)) && !(s->flags & other_shapes) &&
            i + 1 < c->argc && cmd_arg_is(c, i, "bypolygon")) {
            if (!read_polygon(c, s, &i))
                return false;
            continue;
        }
        if (!o) {
            cmd_error_syntax(c);
            return false;
        }
        if (o->read && !o->read(c, s, i + 1))
            return false;
        s->flags |= o->flag;
        i += o->follow;
    }
    return true;
}

/* Do the options make a search? Else the error reply. */
static bool
is_whole(struct cmd *c, const struct search *s)
{
    bool searches = s->kind & (SEARCH | SEARCH_STORE);
    if (s->store && (s->flags & (WITH_DISTANCE | WITH_CELL | WITH_PLACE)))
        cmd_error(c, "ERR %s is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
            searches ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
    else if (searches && !(s->flags & (FROM_MEMBER | FROM_PLACE | BY_POLYGON)))
        cmd_error(c, "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %.*s",
            (int)cmd_arg_len(c, 0), cmd_arg(c, 0));
    else if (searches && !(s->flags & (BY_RADIUS | BY_BOX | BY_POLYGON)))
        cmd_error(c, "ERR exactly one of BYRADIUS and BYBOX can be specified for %.*s",
            (int)cmd_arg_len(c, 0), cmd_arg(c, 0));
    else if ((s->flags & ANY) && !s->count)
        cmd_error(c, "ERR the ANY argument requires COUNT argument");
    else
        return true;
    return false;
}

/* ---- looking through the set ------------------------------------------------------------------------------------ */

struct found {
    double metres, score;
    size_t at, len; /* its name in `names` */
};

struct harvest {
    struct buf names, found; /* of struct found */
    size_t count;
    void **sorted; /* struct found; the first `sorted_count` in their order */
    size_t sorted_count;
};

static void
harvest_free(struct harvest *h)
{
    buf_destroy(&h->names);
    buf_destroy(&h->found);
    large_free(h->sorted);
}

static void
add(struct harvest *h, const struct string_view *name, double score, double metres)
{
    struct found f = {metres, score, h->names.len, name->len};
    if (!buf_reserve(&h->names, name->len))
        return;
    type_string_copy(name, 0, h->names.data + h->names.len, name->len);
    h->names.len += name->len;
    buf_append(&h->found, &f, sizeof f);
    h->count++;
}

/* The members of the cells that a range of scores covers. */
static struct type_zset_ranks
ranks_of(const struct search *s, const struct geo_cells *range)
{
    const struct type_zset_scores scores = {
        .min = (double)range->from, .max = (double)range->end, .max_open = true};
    return type_zset_by_score(s->source, &scores);
}

/* Adds those parts of a cell that may touch the polygon, in their order; returns the new count.
 * Each part costs a search, so a cell with few members has fewer parts. */
static unsigned
add_parts(const struct search *s, struct geo_cells cell, struct geo_cells *ranges, unsigned n)
{
    uint64_t members = ranks_of(s, &cell).count, size = cell.end - cell.from;
    for (unsigned parts = 1; parts < PARTS_MAX && parts * PART_MEMBERS < members && size > 1;
         parts *= 4)
        size /= 4;
    for (struct geo_cells part = {cell.from, cell.from + size}; part.from < cell.end;
         part.from += size, part.end += size) {
        if (!geo_may_touch(&s->polygon, part))
            continue;
        if (n > 0 && ranges[n - 1].end == part.from)
            ranges[n - 1].end = part.end;
        else
            ranges[n++] = part;
    }
    return n;
}

/* The cells to look through; returns how many ranges. */
static unsigned
cover(const struct search *s, struct geo_cells ranges[RANGES_MAX])
{
    struct geo_cells around[GEO_RANGES_MAX];
    unsigned n = 0;
    if (!s->polygon.n)
        return geo_cover(&s->area, ranges);
    for (unsigned i = 0, all = geo_cover(&s->area, around); i < all; i++)
        if (geo_may_touch(&s->polygon, around[i]))
            n = add_parts(s, around[i], ranges, n);
    return n;
}

/* How many will be looked at, if ANY does not end it? */
static uint64_t
members_near(const struct search *s)
{
    struct geo_cells ranges[RANGES_MAX];
    uint64_t n = 0;
    if (s->flags & ANY)
        return 0;
    for (unsigned i = 0, all = cover(s, ranges); i < all; i++)
        n += ranks_of(s, &ranges[i]).count;
    return n;
}

/* All members inside the area, or as many as will do. */
static void
search(struct cmd *c, const struct search *s, struct harvest *h)
{
    struct geo_cells ranges[RANGES_MAX];
    size_t enough = s->flags & ANY ? (size_t)s->count : SIZE_MAX, seen = 0;
    for (unsigned i = 0, n = cover(s, ranges); i < n && h->count < enough; i++) {
        struct type_zset_ranks ranks = ranks_of(s, &ranges[i]);
        struct type_zset_walk w;
        double metres;
        type_zset_walk_begin(&w, s->source, ranks.from, false);
        for (; ranks.count > 0 && h->count < enough && type_zset_walk_next(&w); ranks.count--) {
            struct geo_place place = cmd_geo_place_of(w.score);
            if ((!s->polygon.n || geo_is_in_polygon(&s->polygon, place)) &&
                geo_is_inside(&s->area, place, &metres))
                add(h, &w.name, w.score, metres);
            if (++seen % PROGRESS_EVERY == 0)
                cmd_progress(c);
        }
    }
}

struct sorting {
    const struct cmd *c;
    enum order order;
    size_t compared;
};

static int
compare(const void *a, const void *b, void *arg)
{
    struct sorting *s = arg;
    const struct found *x = *(struct found *const *)a, *y = *(struct found *const *)b;
    if (++s->compared % PROGRESS_EVERY == 0)
        cmd_progress(s->c);
    int order = (x->metres > y->metres) - (x->metres < y->metres);
    return s->order == FARTHEST_FIRST ? -order : order;
}

/* Puts what is to be answered in its order. False: no private memory; the reply is void. */
static bool
sort(struct cmd *c, const struct search *s, struct harvest *h)
{
    struct sorting by = {.c = c, .order = s->order};
    size_t n = h->count, wanted = s->count && (uint64_t)s->count < n ? (size_t)s->count : n;
    h->sorted = n ? large_realloc(NULL, n * sizeof *h->sorted) : NULL;
    if ((n && !h->sorted) || buf_failed(&h->names) || buf_failed(&h->found)) {
        c->out->buf->failed = true;
        return false;
    }
    for (size_t i = 0; i < n; i++)
        h->sorted[i] = (struct found *)(void *)buf_head(&h->found) + i;
    h->sorted_count = wanted;
    if (by.order == AS_FOUND && s->count && !(s->flags & ANY))
        by.order = NEAREST_FIRST;
    if (by.order == AS_FOUND || n == 0)
        return true;
    if (wanted == n)
        sort_steps(h->sorted, n, sizeof *h->sorted, compare, &by, cmd_progress_callback, c);
    else
        sort_part(h->sorted, n, 0, wanted - 1, compare, &by);
    return true;
}

/* ---- what becomes of it ------------------------------------------------------------------------------------------- */

static void
reply(struct cmd *c, const struct search *s, const struct harvest *h)
{
    size_t beside = (size_t)__builtin_popcount(s->flags & (WITH_DISTANCE | WITH_CELL | WITH_PLACE));
    resp_out_array(c->out, h->sorted_count);
    for (size_t i = 0; i < h->sorted_count; i++) {
        const struct found *f = h->sorted[i];
        if (beside)
            resp_out_array(c->out, 1 + beside);
        resp_out_bulk(c->out, f->len ? buf_head(&h->names) + f->at : "", f->len);
        if (s->flags & WITH_DISTANCE)
            cmd_geo_out_distance(c, f->metres / s->area.metres);
        if (s->flags & WITH_CELL)
            resp_out_int(c->out, (int64_t)f->score);
        if (s->flags & WITH_PLACE)
            cmd_geo_out_place(c, cmd_geo_place_of(f->score));
    }
}

/* Which key of the command stands at this argument? */
static unsigned
key_at(const struct cmd *c, int arg)
{
    unsigned k = 0;
    while ((int)c->keys[k].arg != arg)
        k++;
    return k;
}

static void
store(struct cmd *c, const struct search *s, const struct harvest *h)
{
    struct zset_result result;
    zset_result_init(&result, c);
    result.logs_members = s->polygon.n > 0;
    for (size_t i = 0; i < h->sorted_count; i++) {
        const struct found *f = h->sorted[i];
        struct string_view name;
        type_string_view_bytes(&name, f->len ? buf_head(&h->names) + f->at : "", f->len);
        zset_result_add(
            &result, &name, s->flags & STORE_DISTANCE ? f->metres / s->area.metres : f->score);
    }
    zset_result_store(c, key_at(c, s->store), &result,
        s->kind == SEARCH_STORE ? "geosearchstore" : "georadiusstore");
    if (h->sorted_count > 1)
        c->dirty += h->sorted_count - 1; /* each counts */
    zset_result_free(&result);
}

static void
find_and_answer(struct cmd *c, const struct search *s)
{
    struct harvest h = {.count = 0};
    if (s->source->entry && type_zset_length(s->source) >= EXEC_LONG_ELEMENTS &&
        exec_offload_large(c, members_near(s)))
        return;
    if (s->source->entry)
        search(c, s, &h);
    cmd_leave_read(c);
    if (sort(c, s, &h)) {
        if (s->store)
            store(c, s, &h);
        else
            reply(c, s, &h);
    }
    harvest_free(&h);
}

/* From the options on. */
static void
run(struct cmd *c, struct search *s, int from)
{
    if (read_options(c, s, from) && is_whole(c, s))
        find_and_answer(c, s);
    free(s->polygon.corner);
}

/* ---- the commands --------------------------------------------------------------------------------------------------- */

static void
radius(struct cmd *c, enum kind kind, bool by_member)
{
    struct key_ref ref;
    struct type_at source;
    struct search s = {.kind = kind, .source = &source};
    int distance = by_member ? 3 : 4;
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &source) ||
        !(by_member ? read_member(c, &s, 2) : read_place(c, &s, 2)))
        return;
    /* as in Redis, nobody looks at a radius around a member of nothing */
    if ((!by_member || source.entry) && !read_radius(c, &s, distance))
        return;
    run(c, &s, distance + 2);
}

void
cmd_georadius(struct cmd *c)
{
    radius(c, RADIUS, false);
}

void
cmd_georadius_ro(struct cmd *c)
{
    radius(c, RADIUS_RO, false);
}

void
cmd_georadiusbymember(struct cmd *c)
{
    radius(c, RADIUS, true);
}

void
cmd_georadiusbymember_ro(struct cmd *c)
{
    radius(c, RADIUS_RO, true);
}

void
cmd_geosearch(struct cmd *c)
{
    struct key_ref ref;
    struct type_at source;
    struct search s = {.kind = SEARCH, .source = &source};
    if (keyspace_open(c, 0, SHM_TYPE_ZSET, false, &ref, &source))
        run(c, &s, 2);
}

void
cmd_geosearchstore(struct cmd *c)
{
    struct key_ref ref;
    struct type_at source;
    struct search s = {.kind = SEARCH_STORE, .source = &source, .store = 1};
    if (keyspace_open(c, 1, SHM_TYPE_ZSET, false, &ref, &source))
        run(c, &s, 3);
}
