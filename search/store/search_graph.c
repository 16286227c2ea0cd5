/* search_graph.c - see search_graph.h. */
#include "search/store/search_graph.h"

#include <math.h>

#include "lib/base/clock.h"
#include "runtime/value/type_root.h"
#include "search/index/ft_graph.h"
#include "search/index/ft_vector.h"
#include "search/store/search_segments.h"
#include "shm/alloc/shm_epoch.h"
#include "types/vector/type_vectors_dot.h"

#define TURN_NS 10000000 /* then the indexer sees to its other work */
#define M_MAX 256u       /* each link is changed on both sides, with the lock held */
#define NORM_MAX 1e18    /* sums of squares stay within a float */
#define GARBAGE_SHARE 16u
#define SWEEP_MEMBERS 64u /* that one transaction looks at */
#define SIZE_SAMPLES 16u
#define STEPS_A_MEMBER 256u /* of a search's effort */

_Static_assert(FT_GRAPH_DIM_MAX <= TYPE_VECTORS_CODE_MAX, "a set takes such vectors as bytes");

/* The process's room, used again by the next search. */
static struct type_vectors_search room;
static struct type_vectors_sought sought;

/* ---- the set ---- */

bool
search_graph_open(struct search_graph *g, struct engine *e, const struct shm_search_index_sh *index,
    const struct ft_field *field)
{
    static const uint8_t metrics[] = {[FT_L2] = TYPE_VECTORS_EUCLIDEAN,
        [FT_IP] = TYPE_VECTORS_INVERTED,
        [FT_COSINE] = TYPE_VECTORS_COSINE};
    g->sh = shm_search_at(e->region, index->graphs);
    while (g->sh && g->sh->field != field->number)
        g->sh = shm_search_at(e->region, g->sh->next);
    if (!g->sh)
        return false;
    type_at_open(&g->at, e->region, SHM_SEARCH_HOME, shm_at(e->region, g->sh->set));
    g->at.tx = &e->tx;
    type_vectors_open(&g->set, &g->at);
    g->set.metric = metrics[field->vector.metric];
    return true;
}

static struct shm_entry_sh *
make_entry(struct type_at *at, unsigned encoding, size_t vlen)
{
    const shm_off off = shm_tx_alloc(at->tx, at->shard, shm_entry_size_for(0, vlen, false));
    at->entry = shm_search_at(at->region, off);
    if (at->entry)
        shm_entry_build(at->entry, SHM_TYPE_VECTORS, encoding, 0, 0, "", 0, vlen, -1);
    return at->entry;
}

static bool
create_graph(struct engine *e, struct shm_search_index_sh *index, const struct ft_field *field)
{
    const struct ft_vector_format *format = &field->vector;
    const struct type_vectors_sh words = {.dims = format->dim,
        .m = (uint16_t)fmin(fmax(format->m, TYPE_VECTORS_M_MIN), M_MAX),
        .code = ft_code_bytes(format) ? TYPE_VECTORS_BYTES : TYPE_VECTORS_FLOATS};
    struct type_at at = {
        .region = e->region, .tx = &e->tx, .shard = SHM_SEARCH_HOME, .grow = make_entry};
    struct type_vectors set;
    struct shm_search_graph_sh *sh = search_block_create(e, sizeof *sh);
    if (!sh || !type_vectors_make(&at, &words, &set))
        return false;
    *sh = (struct shm_search_graph_sh){
        .next = index->graphs, .field = field->number, .set = shm_off_of(e->region, at.entry)};
    return shm_tx_set64(&e->tx, &index->graphs, shm_off_of(e->region, sh));
}

/* Sets `sought`. A vector that is too large or too small for that has no direction, like zeros. */
static void
seek(const struct type_vectors *set, const double *numbers)
{
    static float direction[FT_GRAPH_DIM_MAX];
    const uint32_t dim = set->words.dims;
    double squares = 0;
    for (uint32_t i = 0; i < dim; i++)
        squares += numbers[i] * numbers[i];
    const double norm = isnormal(squares) ? sqrt(squares) : 0, per_norm = norm > 0 ? 1 / norm : 0;
    for (uint32_t i = 0; i < dim; i++)
        direction[i] = norm > 0 ? (float)(numbers[i] * per_norm) : 0;
    type_vectors_seek(set, direction, (float)fmin(norm, NORM_MAX), &sought);
    /* With a code of length 1 exactly, near vectors have errors as small as their distances. */
    if (set->words.code == TYPE_VECTORS_BYTES && norm > 0)
        sought.range = 127 /
            sqrtf((float)type_vectors_dot_bytes()(sought.code, sought.code, set->row));
}

static uint64_t
name_of_member(const struct shm_entry_sh *member)
{
    xassert(shm_entry_key_length(member) == sizeof(uint64_t));
    return bytes_load8(shm_entry_key(member));
}

/* ---- queries ---- */

bool
search_graph_search(
    const struct search_graph *g, const struct ft_members *members, struct ft_work *w)
{
    struct type_vectors set = g->set;
    if (set.metric == TYPE_VECTORS_INVERTED)
        set.metric = TYPE_VECTORS_PRODUCT;
    seek(&set, members->numbers);
    return type_vectors_search(&room, &set, &sought, members->count, false) || ft_fail_memory(w);
}

bool
search_graph_name_found(const struct search_graph *g, struct ft_members *members, struct ft_work *w)
{
    const uint64_t steps = (uint64_t)members->count * STEPS_A_MEMBER;
    members->count = 0;
    if (!(members->names = ft_scratch(w, room.n + 1, sizeof *members->names)))
        return false;
    for (uint32_t i = 0; i < room.n; i++) {
        const struct shm_entry_sh *member = type_vectors_member(&g->set, room.found[i].number);
        if (member)
            members->names[members->count++] = name_of_member(member);
    }
    return ft_step(w, steps);
}

/* ---- the indexer's turn ---- */

struct turn {
    struct engine *engine;
    struct search_index *index;
    const struct ft_field *field;
    struct ft_work *work;
    int64_t end_ns;
    struct search_graph graph;
    /* the manifest, pinned */
    uint64_t generation;
    struct ft_vectors *vectors;
    uint32_t segment_count;
    uint64_t living_max;              /* different vectors */
    const struct ft_vectors *longest; /* has the most unlinked documents; NULL: none has any */
    bool longest_has_dead;
};

static uint32_t
unlinked_of(const struct ft_vectors *v)
{
    return v ? v->segment->head.documents - v->linked : 0;
}

static bool
copy_manifest(struct turn *t)
{
    const struct shm_region *r = t->engine->region;
    const struct shm_search_index_sh *index = t->index->sh;
    const struct shm_search_segment_sh *sh, *first = shm_search_at(r, index->segments);
    for (sh = first; sh; sh = shm_search_at(r, sh->next))
        t->segment_count++;
    struct ft_segment *segment = ft_alloc_raw(t->work, t->segment_count + 1, sizeof *segment);
    struct ft_vectors *v = t->vectors = ft_alloc_raw(t->work, t->segment_count + 1, sizeof *v);
    if (!segment || !v)
        return false;
    for (sh = first; sh; sh = shm_search_at(r, sh->next), segment++, v++) {
        search_segment_open(r, sh, segment);
        *v = ft_vectors_open(segment, t->field);
        const uint64_t living = v->column.count -
            (v->column.starts || !v->column.count ? 0 : sh->dead);
        t->living_max += living < v->column.different ? living : v->column.different;
        if (unlinked_of(v) > unlinked_of(t->longest)) {
            t->longest = v;
            t->longest_has_dead = sh->dead > 0;
        }
    }
    t->generation = index->generation;
    search_pin(t->engine);
    return true;
}

/* Begins a transaction, and opens the graph in it. */
static bool
begin_change(struct turn *t, bool frees)
{
    struct engine *e = t->engine;
    if (!search_begin(e, SEARCH_HOME_ONLY, frees))
        return false;
    return (search_catalog_has(e, t->index) &&
               search_graph_open(&t->graph, e, t->index->sh, t->field)) ||
        search_end(e, false);
}

static bool
has_time(const struct turn *t)
{
    return ft_work_report(t->work) && clock_ns() < t->end_ns;
}

/* Also when the member is there already. */
static bool
link_vector(struct turn *t, uint32_t item, double *numbers)
{
    static struct type_vectors_plan plan;
    const uint64_t hash = ft_graph_name(t->longest, item);
    const struct ft_text name = {(const char *)&hash, sizeof hash};
    struct engine *e = t->engine;
    struct type_vectors *set = &t->graph.set;
    if (!search_lock(e, SEARCH_HOME_ONLY))
        return false;
    const bool is_open = search_catalog_has(e, t->index) &&
        search_graph_open(&t->graph, e, t->index->sh, t->field);
    const bool is_new = is_open && !type_vectors_find(set, name.bytes, name.len);
    if (is_new) /* a drop may free the set during the plan; the epoch keeps that readable */
        shm_epoch_enter(e->region, e->slot);
    search_unlock(e);
    if (!is_new)
        return is_open;
    /* Positions are secret, so no client can choose its members' levels. */
    struct rand draws = {.s = {shm_table_field_position(e->region, name.bytes, name.len), 1}};
    rand_next(&draws);
    ft_vectors_read(t->longest, item, numbers);
    seek(set, numbers);
    const bool is_planned = type_vectors_plan(
        &plan, &room, set, &sought, t->field->vector.ef_construction, &draws);
    shm_epoch_leave(e->region, e->slot);
    return (is_planned || ft_fail_memory(t->work)) && begin_change(t, false) &&
        search_end(e, type_vectors_add(set, &room, name.bytes, name.len, &sought, "", 0, &plan));
}

static bool
link_document(struct turn *t, uint32_t document)
{
    const struct ft_vectors *v = t->longest;
    const struct ft_span span = ft_column_span(v->segment, &v->column, document);
    const struct ft_arena mark = t->work->scratch;
    double *numbers = ft_scratch(t->work, t->field->vector.dim, sizeof *numbers);
    bool ok = numbers != NULL;
    for (uint32_t item = span.first; ok && item < span.end; item++)
        ok = ft_work_report(t->work) && link_vector(t, item, numbers);
    ft_scratch_release(t->work, mark);
    return ok;
}

static bool
link_some(struct turn *t)
{
    const struct ft_vectors *v = t->longest;
    uint32_t d = v->linked;
    do {
        if (ft_state_lives(ft_segment_state(v->segment, d), t->generation) && !link_document(t, d))
            break;
        ft_vectors_set_linked(v, ++d);
    } while (d < v->segment->head.documents && has_time(t));
    return d > v->linked;
}

static bool
is_garbage(const struct turn *t, const struct shm_entry_sh *member)
{
    for (const struct ft_vectors *v = t->vectors; v < t->vectors + t->segment_count; v++) {
        const struct ft_span places = ft_graph_find(v, name_of_member(member));
        for (uint32_t i = places.first; i < places.end; i++)
            if (ft_state_lives(
                    ft_segment_state(v->segment, ft_graph_document(v, i)), t->generation))
                return false;
    }
    return true;
}

/* In a transaction: moves the sweep on, but not past more than one member that it removes. */
static bool
sweep_step(struct turn *t, uint64_t *left)
{
    struct search_graph *g = &t->graph;
    const struct shm_entry_sh *member = NULL;
    for (unsigned i = 0; !member && i<SWEEP_MEMBERS && * left> 0; i++) {
        member = type_vectors_member(&g->set, (uint32_t)-- * left);
        member = member && is_garbage(t, member) ? member : NULL;
    }
    return !t->work->stop && shm_tx_set64(g->at.tx, &g->sh->unswept, *left) &&
        (!member || type_vectors_remove(&g->set, member));
}

static bool
sweep_some(struct turn *t, uint64_t left)
{
    bool done = false;
    while (begin_change(t, true) && search_end(t->engine, sweep_step(t, &left))) {
        done = true;
        if (left == 0 || !has_time(t))
            break;
    }
    return done;
}

/* In a transaction. *unswept: the numbers that a sweep has yet to look at; 0: none is due. */
static bool
begin_turn(struct turn *t, uint64_t *unswept)
{
    struct engine *e = t->engine;
    struct search_graph *g = &t->graph;
    if (!search_catalog_has(e, t->index) || t->index->sh->format != t->index->schema->format ||
        !copy_manifest(t))
        return false;
    if (!search_graph_open(g, e, t->index->sh, t->field) &&
        !(t->longest && create_graph(e, t->index->sh, t->field) &&
            search_graph_open(g, e, t->index->sh, t->field)))
        return false;
    *unswept = g->sh->unswept;
    if (*unswept == 0 &&
        type_vectors_count(&g->set) > t->living_max + t->living_max / GARBAGE_SHARE)
        *unswept = g->set.words.used;
    return (*unswept == 0 && !t->longest_has_dead) ||
        shm_tx_set64(&e->tx, &g->sh->horizon, t->generation);
}

bool
search_graph_tend(
    struct engine *e, struct search_index *index, const struct ft_field *field, struct ft_work *w)
{
    struct turn t = {
        .engine = e, .index = index, .field = field, .work = w, .end_ns = clock_ns() + TURN_NS};
    uint64_t unswept = 0;
    const bool done = search_begin(e, SEARCH_HOME_ONLY, true) &&
        search_end(e, begin_turn(&t, &unswept)) &&
        (unswept > 0 ? sweep_some(&t, unswept) : t.longest && link_some(&t));
    search_unpin(e);
    return done;
}

/* ---- all graphs of an index ---- */

uint64_t
search_graph_bytes(const struct shm_region *r, const struct shm_search_index_sh *index)
{
    uint64_t bytes = 0;
    for (const struct shm_search_graph_sh *sh = shm_search_at(r, index->graphs); sh;
         sh = shm_search_at(r, sh->next))
        bytes += type_root_memory(r, shm_at(r, sh->set), SIZE_SAMPLES);
    return bytes;
}

uint64_t
search_graph_unlinked(const struct shm_region *r, const struct search_index *index)
{
    const struct ft_schema *s = index->schema;
    const shm_off first = index->sh->format == s->format ? index->sh->segments : 0;
    uint64_t count = 0;
    for (const struct ft_field *f = s->fields; f < s->fields + s->field_count; f++) {
        for (const struct shm_search_segment_sh *sh = shm_search_at(r, first);
             sh && ft_field_has_graph(f); sh = shm_search_at(r, sh->next)) {
            struct ft_segment segment;
            search_segment_open(r, sh, &segment);
            count += segment.head.documents - ft_vectors_open(&segment, f).linked;
        }
    }
    return count;
}

bool
search_graph_free_all(struct engine *e, const struct shm_search_index_sh *index)
{
    /* A freed block stays readable until the commit. */
    for (const struct shm_search_graph_sh *sh = shm_search_at(e->region, index->graphs); sh;
         sh = shm_search_at(e->region, sh->next)) {
        if (!shm_entry_free(&e->tx, SHM_SEARCH_HOME, shm_at(e->region, sh->set)))
            return false;
        shm_tx_free(&e->tx, shm_off_of(e->region, sh));
    }
    return true;
}
