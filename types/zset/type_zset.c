/* type_zset.c - sorted sets: which form one has, and when it passes from one to the next (see type_zset.h).
 *
 * A sorted set begins as a run in its key's entry. Beyond the limits (128 members, names of 64 bytes) it
 * becomes a tree and shows skiplist; a run that no entry has room for becomes a tree, too, but goes on as the
 * listpack that it would be in Redis, until it passes the limits. Nothing goes back.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/zset/type_zset.h"

#include "runtime/value/type_build.h"
#include "runtime/value/type_entry.h"
#include "runtime/value/type_run.h"
#include "types/zset/type_zset_parts.h"

static bool
is_run(const struct type_at *z)
{
    return !z->entry || shm_entry_encoding(z->entry) == TYPE_ZSET_PACK;
}

uint64_t
type_zset_length(const struct type_at *z)
{
    if (is_run(z))
        return z->entry ? type_run_count(z->entry) : 0;
    return type_zset_tree_length(z);
}

/* ---- members ------------------------------------------------------------------------------------------ */

bool
type_zset_find(const struct type_at *z, const char *name, size_t len, struct type_zset_spot *s)
{
    *s = (struct type_zset_spot){.name = name, .len = len};
    return is_run(z) ? type_zset_pack_find(z, s) : type_zset_tree_find(z, s);
}

void
type_zset_absent(const char *name, size_t len, uint64_t position, struct type_zset_spot *s)
{
    *s = (struct type_zset_spot){.name = name, .len = len, .position = position};
}

/* Does the set show skiplist with this new member? */
static bool
passes_limits(const struct type_at *z, const struct type_zset_spot *s)
{
    return (int64_t)type_zset_length(z) >= z->limits.entries || (int64_t)s->len > z->limits.value;
}

/* Makes a run a tree, and finds the member's spot there. */
static bool
grow(struct type_at *z, unsigned encoding, const struct type_zset_spot *s,
    struct type_zset_spot *there)
{
    if (!type_zset_tree_begin(z, encoding))
        return false;
    type_zset_find(z, s->name, s->len, there);
    return true;
}

bool
type_zset_put(struct type_at *z, const struct type_zset_spot *s, double score)
{
    struct type_zset_spot there = *s;
    bool large = !s->found && passes_limits(z, s);
    if (is_run(z)) {
        if (!large && s->len <= TYPE_ELEMENTS_ENTRY_MAX &&
            type_zset_pack_size_with(z, s, score) <= type_run_limit(z))
            return type_zset_pack_put(z, s, score);
        if (!grow(z, large ? TYPE_ZSET_TREE : TYPE_ZSET_LONG, s, &there))
            return false;
    } else if (large &&
        !type_entry_set_shape(z->tx, z->entry, TYPE_ZSET_TREE, shm_entry_vlen(z->entry))) {
        return false;
    }
    if (shm_entry_encoding(z->entry) == TYPE_ZSET_LONG && score == 0)
        score = 0; /* not -0 */
    return type_zset_tree_put(z, &there, score);
}

bool
type_zset_remove(struct type_at *z, const struct type_zset_spot *s)
{
    return is_run(z) ? type_zset_pack_remove(z, s) : type_zset_tree_remove(z, s);
}

uint64_t
type_zset_rank(const struct type_at *z, const struct type_zset_spot *s)
{
    return is_run(z) ? type_zset_pack_rank(z, s) : type_zset_tree_rank(z, s);
}

/* ---- a new value -------------------------------------------------------------------------------------- */

/* Uses of struct type_take's state. */
enum {
    SORTS,    /* the order is made at the end */
    GATHERED, /* so many members wait in t->gathered, and there is no entry yet */
};

bool
type_zset_build_begin(struct type_take *t)
{
    xassert(!t->at.entry);
    if (t->count <= TYPE_BUILD_MIN || (int64_t)t->count <= t->at.limits.entries)
        return true;
    t->state[SORTS] = t->count <= TYPE_BUILD_MAX;
    /* It shows listpack until it passes the limits, because that decides what becomes of -0. */
    return type_zset_tree_begin(&t->at, TYPE_ZSET_LONG) && type_zset_tree_presize(&t->at, t->count);
}

bool
type_zset_build_sorts(const struct type_take *t)
{
    return t->state[SORTS];
}

bool
type_zset_build_put(struct type_take *t, const struct type_zset_spot *s, double score)
{
    struct type_at *z = &t->at;
    if (!t->state[SORTS])
        return type_zset_put(z, s, score);
    if (shm_entry_encoding(z->entry) == TYPE_ZSET_LONG) {
        if (s->found || !passes_limits(z, s))
            score += 0.0; /* -0 + 0 is 0 */
        else if (!type_entry_set_shape(z->tx, z->entry, TYPE_ZSET_TREE, shm_entry_vlen(z->entry)))
            return false;
    }
    return type_zset_tree_build_put(t, s, score);
}

/* The members of a small set come in order. They wait until all are there, because the entry would
 * outgrow a block for almost each of them. False: this one cannot wait, or tx->want. */
static bool
gather_member(struct type_take *t, const char *name, size_t len, double score)
{
    const struct type_at *z = &t->at;
    if (z->entry || (int64_t)t->state[GATHERED] >= z->limits.entries ||
        (int64_t)len > z->limits.value || !type_zset_pack_gather(t, name, len, score))
        return false;
    t->state[GATHERED]++;
    return true;
}

static bool
store_gathered(struct type_take *t)
{
    const uint32_t count = (uint32_t)t->state[GATHERED];
    t->state[GATHERED] = 0;
    return count == 0 || type_run_create(&t->at, TYPE_ZSET_PACK, count, &t->gathered);
}

static bool
finish(struct type_take *t)
{
    return t->state[SORTS] ? type_zset_tree_build_order(t) : store_gathered(t);
}

/* ---- ranges ------------------------------------------------------------------------------------------- */

struct type_zset_ranks
type_zset_by_score(const struct type_at *z, const struct type_zset_scores *range)
{
    return is_run(z) ? type_zset_pack_by_score(z, range) : type_zset_tree_by_score(z, range);
}

struct type_zset_ranks
type_zset_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip)
{
    if (type_zset_length(z) == 0)
        return (struct type_zset_ranks){0, 0};
    return (is_run(z) ? type_zset_pack_by_name : type_zset_tree_by_name)(z, range, reverse, skip);
}

bool
type_zset_remove_ranks(struct type_at *z, struct type_zset_ranks ranks)
{
    xassert(ranks.from + ranks.count <= type_zset_length(z));
    if (ranks.count == 0)
        return true;
    return is_run(z) ? type_zset_pack_remove_ranks(z, ranks)
                     : type_zset_tree_remove_ranks(z, ranks);
}

/* ---- walks -------------------------------------------------------------------------------------------- */

void
type_zset_walk_begin(struct type_zset_walk *w, const struct type_at *z, uint64_t rank, bool reverse)
{
    w->z = z;
    w->reverse = reverse;
    w->begun = false;
    if (is_run(z))
        type_zset_pack_walk_begin(w, rank);
    else
        type_zset_tree_walk_begin(w, rank);
}

bool
type_zset_walk_next(struct type_zset_walk *w)
{
    return is_run(w->z) ? type_zset_pack_walk_next(w) : type_zset_tree_walk_next(w);
}

uint64_t
type_zset_scan(const struct type_at *z, uint64_t cursor, type_zset_fn *fn, void *arg)
{
    struct type_zset_walk w;
    if (z->entry && shm_entry_encoding(z->entry) == TYPE_ZSET_TREE)
        return type_zset_tree_scan(z, cursor, fn, arg);
    type_zset_walk_begin(&w, z, 0, false);
    while (type_zset_walk_next(&w))
        fn(arg, &w.name, w.score);
    return 0;
}

/* ---- the row ------------------------------------------------------------------------------------------ */

/* Redis writes what is a skiplist from its end. */
static bool
give(const struct type_at *z, struct type_sink *to)
{
    struct type_zset_walk w;
    struct rdb_piece p = {.kind = RDB_PIECE_SCORED};
    bool reverse = shm_entry_encoding(z->entry) == TYPE_ZSET_TREE;
    type_zset_walk_begin(&w, z, reverse ? type_zset_length(z) - 1 : 0, reverse);
    while (type_zset_walk_next(&w)) {
        p.score = w.score;
        if (!type_sink_string(to, 0, &p.value, &w.name) || !to->piece(to->arg, &p))
            return false;
    }
    return true;
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    struct type_zset_spot s;
    const char *name = rdb_string_bytes(&p->value);
    if (!t->at.entry && t->state[GATHERED] == 0) {
        type_take_limits(t);
        if (!type_zset_build_begin(t))
            return false;
    }
    if (gather_member(t, name, p->value.len, p->score))
        return true;
    return t->at.tx->want == SHM_WANT_NOTHING && store_gathered(t) &&
        !type_zset_find(&t->at, name, p->value.len, &s) && type_zset_build_put(t, &s, p->score);
}

static const char *
check(const struct shm_entry_sh *e)
{
    return shm_entry_encoding(e) == TYPE_ZSET_PACK ? type_run_check(e, 2) : NULL;
}

const struct type_ops type_zset_ops = {
    .name = "zset",
    .has_members = true,
    .sequences = 1,
    .encoding = {[TYPE_ZSET_PACK] = {"listpack", TYPE_BODY_INLINE},
        [TYPE_ZSET_TREE] = {"skiplist", TYPE_BODY_ROOT},
        [TYPE_ZSET_LONG] = {"listpack", TYPE_BODY_ROOT}},
    .length = type_zset_length,
    .give = give,
    .take = take,
    .finish = finish,
    .check = check,
};
