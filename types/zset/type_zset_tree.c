/* type_zset_tree.c - large sorted sets: members by name, and a sequence of records that has them in order.
 *
 * A record is the score as a word that sorts as the score does, and the offset of the member's entry. Among
 * equal scores the entries' names are compared. Changing a score changes the entry where it lies, and moves
 * its record.
 *
 * A snapshot needs the members alone: what it needs of one is copied before the entry changes, so offsets
 * stay good, and the sequence has no keep.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_build.h"
#include "runtime/value/type_field.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_scan.h"
#include "types/zset/type_zset_parts.h"

#define LEAVING_MAX 32u /* members fetched at once */
#define WALK_AHEAD 8    /* members between the one that a walk fetches and the one that it reads */

static struct shm_tree
members_of(const struct type_at *z)
{
    return shm_tree_of_fields(z->region, z->shard, &type_root(z->region, z->entry)->members);
}

/* ---- order ------------------------------------------------------------------------------------------- */

/* 0 and -0 are one score. */
static uint64_t
word_of(double score)
{
    const uint64_t sign = 1ull << 63;
    uint64_t bits;
    score = score == 0 ? 0 : score;
    memcpy(&bits, &score, sizeof bits);
    return bits & sign ? ~bits : bits | sign;
}

static double
score_of(const struct shm_entry_sh *member)
{
    double score;
    memcpy(&score, shm_entry_value(member), sizeof score);
    return score;
}

struct name {
    const char *bytes;
    size_t len;
};

/* How a member's name stands to these bytes. */
static int
compare_name(const struct shm_region *r, const struct shm_entry_sh *member, const struct name *name)
{
    struct string_view v;
    type_string_view_key(&v, r, member);
    for (size_t at = 0, n; at < v.len && at < name->len; at += n) {
        const char *piece = type_string_piece(&v, at, &n);
        n = n < name->len - at ? n : name->len - at;
        int order = memcmp(piece, name->bytes + at, n);
        if (order)
            return order;
    }
    return v.len < name->len ? -1 : v.len > name->len;
}

static int
tie(const struct shm_region *r, const uint64_t *record, const void *sought)
{
    return compare_name(r, shm_at(r, record[1]), sought);
}

static struct shm_records
order_of(const struct type_at *z)
{
    return (struct shm_records){.seq = {.region = z->region,
                                    .tx = z->tx,
                                    .shard = z->shard,
                                    .sh = type_root_sequences(type_root(z->region, z->entry)),
                                    .words = 1},
        .width = 2,
        .tie = tie};
}

/* Puts a member's record in. */
static bool
order_insert(const struct shm_records *order, const struct name *name, double score, shm_off member)
{
    const uint64_t record[2] = {word_of(score), member};
    struct shm_record_place p;
    xassert(!shm_records_find(order, record, name, &p));
    return shm_records_insert(order, &p, record);
}

static bool
order_remove(const struct shm_records *order, const struct name *name, double score)
{
    const uint64_t word = word_of(score);
    struct shm_record_place p;
    xassert(shm_records_find(order, &word, name, &p));
    return shm_records_remove(order, &p);
}

/* ---- members ----------------------------------------------------------------------------------------- */

uint64_t
type_zset_tree_length(const struct type_at *z)
{
    return type_root(z->region, z->entry)->members.count;
}

bool
type_zset_tree_find(const struct type_at *z, struct type_zset_spot *s)
{
    struct shm_tree t = members_of(z);
    s->position = shm_table_field_position(z->region, s->name, s->len);
    s->found = shm_table_find(&t, s->position, s->name, s->len, &s->place);
    if (s->found)
        s->score = score_of(s->place.entry);
    return s->found;
}

static bool
add(const struct type_at *z, const struct type_zset_spot *s, double score)
{
    struct shm_tree t = members_of(z);
    struct shm_records order = order_of(z);
    const struct name name = {s->name, s->len};
    struct string_plan value;
    struct shm_place place;
    type_string_plan_raw(&value, (const char *)&score, sizeof score, s->len);
    shm_off off = type_field_new(z->tx, z->shard, s->name, s->len, &value);
    return off && shm_table_insert(z->tx, &t, s->position, off, &place) &&
        order_insert(&order, &name, score, off);
}

bool
type_zset_tree_put(struct type_at *z, const struct type_zset_spot *s, double score)
{
    if (!s->found)
        return add(z, s, score);
    struct shm_tree t = members_of(z);
    struct shm_records order = order_of(z);
    const struct name name = {s->name, s->len};
    struct shm_entry_sh *e = s->place.entry;
    return order_remove(&order, &name, s->score) &&
        order_insert(&order, &name, score, shm_off_of(z->region, e)) &&
        type_keep_before_change(z->tx, &t, s->position, e) &&
        shm_tx_write(z->tx, shm_entry_value(e), &score, sizeof score);
}

bool
type_zset_tree_remove(struct type_at *z, const struct type_zset_spot *s)
{
    struct shm_tree t = members_of(z);
    struct shm_records order = order_of(z);
    const struct name name = {s->name, s->len};
    struct shm_place place = s->place;
    struct shm_entry_sh *e = place.entry;
    return order_remove(&order, &name, s->score) &&
        shm_table_remove(z->tx, &t, s->position, &place) &&
        shm_keep_release(z->tx, &t, s->position, e);
}

uint64_t
type_zset_tree_rank(const struct type_at *z, const struct type_zset_spot *s)
{
    struct shm_records order = order_of(z);
    const struct name name = {s->name, s->len};
    const uint64_t word = word_of(s->score);
    struct shm_record_place p;
    xassert(shm_records_find(&order, &word, &name, &p));
    return shm_records_rank(&order, &p);
}

/* ---- ranges ------------------------------------------------------------------------------------------ */

/* How many members have lower scores than this one, or if `with`, not higher ones. */
static uint64_t
below_score(const struct shm_records *order, double score, bool with)
{
    const uint64_t word = word_of(score) + with;
    struct shm_record_place p;
    shm_records_find(order, &word, NULL, &p);
    return shm_records_rank(order, &p);
}

struct type_zset_ranks
type_zset_tree_by_score(const struct type_at *z, const struct type_zset_scores *range)
{
    struct shm_records order = order_of(z);
    uint64_t from = below_score(&order, range->min, range->min_open);
    uint64_t to = below_score(&order, range->max, !range->max_open);
    return (struct type_zset_ranks){from, to > from ? to - from : 0};
}

/* How many members are in front of a name, where all have the score of the first; if `with`, the name's own member
 * is counted, too. */
static uint64_t
below_name(const struct shm_records *order, const struct type_zset_name *end, bool with)
{
    const struct name name = {end->name, end->len};
    struct shm_record_place p;
    if (end->kind != TYPE_ZSET_NAME)
        return end->kind == TYPE_ZSET_LOWEST ? 0 : order->seq.sh->count;
    shm_records_at(order, 0, &p);
    const uint64_t word = p.record[0];
    bool found = shm_records_find(order, &word, &name, &p);
    return shm_records_rank(order, &p) + (found && with);
}

struct type_zset_ranks
type_zset_tree_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip)
{
    struct shm_records order = order_of(z);
    uint64_t from = below_name(&order, &range->min, range->min.open);
    uint64_t to = below_name(&order, &range->max, !range->max.open);
    uint64_t count = to > from ? to - from : 0;
    skip = skip < count ? skip : count;
    return (struct type_zset_ranks){reverse ? from : from + skip, count - skip};
}

/* Members that stand in a row, on their way out of the index. */
struct leaving {
    unsigned n;
    struct {
        struct shm_entry_sh *entry;
        uint64_t position;
        const struct shm_bucket_sh *home;
    } member[LEAVING_MAX];
};

/* Neighbours in the order lie anywhere else, so what the removal of each will touch is fetched for all of them side by side. */
static void
fetch(const struct type_at *z, const struct shm_tree *t, struct leaving *l)
{
    for (unsigned i = 0; i < l->n; i++) {
        l->member[i].position = shm_table_entry_field_position(z->region, l->member[i].entry);
        shm_table_fetch_node(t, l->member[i].position);
    }
    for (unsigned i = 0; i < l->n; i++)
        l->member[i].home = shm_table_fetch_home(t, l->member[i].position);
    for (unsigned i = 0; i < l->n; i++)
        shm_table_fetch_behind(l->member[i].home);
}

static bool
remove_members(struct type_at *z, const struct shm_tree *t, struct leaving *l)
{
    fetch(z, t, l);
    for (unsigned i = 0; i < l->n; i++) {
        struct shm_place place;
        uint64_t position = l->member[i].position;
        xassert(shm_table_find_entry(t, position, l->member[i].entry, &place));
        if (!shm_table_remove(z->tx, t, position, &place) ||
            !shm_keep_release(z->tx, t, position, l->member[i].entry))
            return false;
    }
    l->n = 0;
    shm_region_progress(z->region);
    return true;
}

bool
type_zset_tree_remove_ranks(struct type_at *z, struct type_zset_ranks ranks)
{
    struct shm_tree t = members_of(z);
    struct shm_records order = order_of(z);
    struct shm_record_place p;
    struct leaving l = {0};
    if (ranks.count == 0)
        return true;
    shm_records_at(&order, ranks.from, &p);
    for (uint64_t i = 0; i < ranks.count; i++, shm_records_next(&order, &p)) {
        l.member[l.n].entry = shm_at(z->region, p.record[1]);
        __builtin_prefetch(l.member[l.n++].entry);
        if (l.n == LEAVING_MAX && !remove_members(z, &t, &l))
            return false;
    }
    return remove_members(z, &t, &l) && shm_records_cut(&order, ranks.from, ranks.count);
}

/* ---- walks ------------------------------------------------------------------------------------------- */

void
type_zset_tree_walk_begin(struct type_zset_walk *w, uint64_t rank)
{
    w->order = order_of(w->z);
    w->place.record = NULL;
    if (rank < w->order.seq.sh->count)
        shm_records_at(&w->order, rank, &w->place);
}

bool
type_zset_tree_walk_next(struct type_zset_walk *w)
{
    if (w->begun && !(w->reverse ? shm_records_prev : shm_records_next)(&w->order, &w->place))
        w->place.record = NULL;
    w->begun = true;
    if (!w->place.record)
        return false;
    const ptrdiff_t ahead = w->reverse ? -WALK_AHEAD : WALK_AHEAD;
    if ((size_t)(w->place.at + ahead) < w->place.path.leaf->count)
        __builtin_prefetch(w->z->region->base + w->place.record[2 * ahead + 1]);
    const struct shm_entry_sh *e = shm_at(w->z->region, w->place.record[1]);
    type_string_view_key(&w->name, w->z->region, e);
    w->score = score_of(e);
    return true;
}

struct scan {
    const struct shm_region *region;
    type_zset_fn *fn;
    void *arg;
};

static void
scan_visit(void *arg, uint64_t position, struct shm_place *place)
{
    const struct scan *s = arg;
    struct string_view name;
    (void)position;
    type_string_view_key(&name, s->region, place->entry);
    s->fn(s->arg, &name, score_of(place->entry));
}

uint64_t
type_zset_tree_scan(const struct type_at *z, uint64_t cursor, type_zset_fn *fn, void *arg)
{
    struct scan s = {z->region, fn, arg};
    struct shm_tree t = members_of(z);
    return type_scan_step(&t, cursor, scan_visit, &s);
}

/* ---- from a run to a tree ---------------------------------------------------------------------------- */

/* Takes over the members of a run, which come in order. */
static bool
take_members(struct type_at *z, struct type_at *from)
{
    struct type_zset_walk w;
    char name[TYPE_ELEMENTS_ENTRY_MAX];
    type_zset_walk_begin(&w, from, 0, false);
    while (type_zset_walk_next(&w)) {
        struct type_zset_spot s = {.name = name, .len = w.name.len};
        type_string_copy(&w.name, 0, name, w.name.len);
        s.position = shm_table_field_position(z->region, s.name, s.len);
        if (!add(z, &s, w.score))
            return false;
    }
    return true;
}

bool
type_zset_tree_begin(struct type_at *z, unsigned encoding)
{
    struct type_at before = *z;
    shm_off off = type_root_new(z->tx, z->shard, type_zset_ops.sequences);
    if (!off || !z->grow(z, encoding, sizeof off))
        return false;
    memcpy(shm_entry_value(z->entry), &off, sizeof off); /* a fresh block */
    return !before.entry || take_members(z, &before);
}

/* ---- a new tree -------------------------------------------------------------------------------------- */

_Static_assert(sizeof(struct type_build_item) == 2 * sizeof(uint64_t), "an item is a record");

bool
type_zset_tree_presize(struct type_at *z, uint64_t count)
{
    struct shm_tree t = members_of(z);
    return shm_table_presize(z->tx, &t, count);
}

bool
type_zset_tree_build_put(struct type_take *t, const struct type_zset_spot *s, double score)
{
    struct shm_tree members = members_of(&t->at);
    struct string_plan value;
    if (s->found) {
        memcpy(shm_entry_value(s->place.entry), &score, sizeof score); /* a fresh block */
        return true;
    }
    if (!type_build_reserve(t, &t->table[0], sizeof(struct type_build_item)))
        return false;
    type_string_plan_raw(&value, (const char *)&score, sizeof score, s->len);
    shm_off off = type_field_new(t->at.tx, t->at.shard, s->name, s->len, &value);
    type_build_items(t)[type_build_item_count(t)].ref = off;
    t->table[0].len += sizeof(struct type_build_item);
    return off && shm_table_insert_unnoted(t->at.tx, &members, s->position, off);
}

/* A type_build_tie_fn: the names decide. Either may lie in several blocks. */
static bool
is_name_behind(const struct shm_region *r, uint64_t a, uint64_t b)
{
    struct string_view x, y;
    type_string_view_key(&x, r, shm_at(r, a));
    type_string_view_key(&y, r, shm_at(r, b));
    for (size_t at = 0, n, m; at < x.len && at < y.len; at += n) {
        const char *p = type_string_piece(&x, at, &n), *q = type_string_piece(&y, at, &m);
        n = n < m ? n : m;
        const int order = memcmp(p, q, n);
        if (order)
            return order > 0;
        shm_region_progress(r);
    }
    return x.len > y.len;
}

bool
type_zset_tree_build_order(struct type_take *t)
{
    const struct shm_records order = order_of(&t->at);
    const size_t n = type_build_item_count(t);
    struct type_build_item *items = type_build_items(t);
    for (size_t i = 0; i < n; i++)
        items[i].key = word_of(score_of(shm_at(t->at.region, items[i].ref)));
    return type_build_sort(t, is_name_behind) &&
        shm_records_append(&order, (const void *)type_build_items(t), n);
}
