/* gather.c - see gather.h. */
#include "worker/housekeeper/gather.h"

#include <string.h>

#include "runtime/long/long_read.h"
#include "shm/shm_account.h"
#include "shm/shm_alloc.h"
#include "shm/shm_span.h"
#include "shm/shm_table.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_row.h"

#define STEP_ENTRIES 32u /* moved under a shard's lock at once */
#define STEP_GROUPS 64u  /* looked at, likewise */
#define DENSE_PART 16u   /* a span that lacks less than this part of its blocks is full enough */

/* ---- a step ------------------------------------------------------------------------------------- */

struct found {
    const struct engine *engine;
    struct gather *gather;
    const struct shm_tree *tree;
    bool keys; /* it is that of keys, not that of a key's members */
    struct shm_place place[STEP_ENTRIES];
    unsigned n; /* to be moved */
};

/* Does it lie in a span with much room, or in one that is to be vacated? */
static bool
is_scattered(const struct shm_region *r, const struct shm_entry_sh *e)
{
    uint64_t span = shm_span_of(r, shm_off_of(r, e));
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    return shm_span_is_to_vacate(r, span) ||
        (m->listed && m->used < m->blocks - m->blocks / DENSE_PART);
}

/* Members of sorted sets and of vector sets stay: something refers to them by their place. */
static bool
has_loose_members(const struct shm_entry_sh *e)
{
    return type_body(e) == TYPE_BODY_ROOT && type_row(e)->has_members &&
        type_row(e)->sequences == 0 && type_row(e)->blobs == 0;
}

static void
find_one(void *arg, uint64_t position, struct shm_place *p)
{
    struct found *f = arg;
    struct gather *g = f->gather;
    if (f->keys && long_read_has(f->engine, g->db, position, p->entry)) {
        g->incomplete = true;
    } else if (type_keep_is_large(p->entry)) {
        if (has_loose_members(p->entry) && g->nlarge < GATHER_LARGE) {
            g->large[g->nlarge].position = position;
            g->large[g->nlarge].cursor = 0;
            g->large[g->nlarge++].root = shm_off_of(
                f->tree->region, type_root(f->tree->region, p->entry));
        }
    } else if (f->n < STEP_ENTRIES && is_scattered(f->tree->region, p->entry)) {
        f->place[f->n++] = *p;
    }
}

/* The places stay good: only what they refer to changes. A collection keeps some of the room that it
 * has to grow: all of it would grow with each move into a somewhat larger block. */
static bool
move(struct gather *g, struct shm_tx *tx, unsigned shard, struct shm_place *p)
{
    shm_off old = shm_off_of(tx->region, p->entry);
    size_t bytes = shm_entry_bytes(p->entry), own = shm_block_size(tx->region, old);
    size_t room = bytes + bytes / 4 < own ? bytes + bytes / 4 : own;
    shm_off new = shm_alloc_denser(tx, shard, old, type_is_flat(p->entry) ? bytes : room);
    if (!new)
        return tx->want == SHM_WANT_NOTHING;
    memcpy(shm_at(tx->region, new), p->entry, bytes);
    if (!shm_table_replace(tx, p, new))
        return false;
    shm_tx_free(tx, old);
    g->moved++;
    g->bytes += own;
    return true;
}

/* Looks at neighbouring entries from the cursor on, until some are found, or the index's next segment
 * comes, which may have to be moved first. False: behind the tree. */
static bool
find(const struct shm_tree *t, uint64_t *cursor, struct found *f)
{
    const struct shm_segment_sh *segment = shm_table_segment(t, *cursor);
    bool more = true;
    unsigned large = f->gather->nlarge; /* while members are looked at, it is theirs */
    f->tree = t;
    for (unsigned i = 0; i < STEP_GROUPS && more && f->n < STEP_ENTRIES / 2; i++) {
        more = shm_table_scan(t, cursor, find_one, f);
        if (f->gather->nlarge > large || shm_table_segment(t, *cursor) != segment)
            break;
    }
    return more;
}

struct wanted {
    uint64_t position;
    shm_off root;
    struct shm_entry_sh *entry;
};

static void
find_wanted(void *arg, uint64_t position, struct shm_place *p)
{
    struct wanted *w = arg;
    const struct shm_entry_sh *e = p->entry;
    shm_off root;
    if (position != w->position || !has_loose_members(e))
        return;
    memcpy(&root, shm_entry_value(e), sizeof root);
    w->entry = root == w->root ? p->entry : w->entry;
}

/* Some members of the last large value, if it is still there. False: tx->want. */
static bool
find_members(
    struct shm_tx *tx, const struct shm_tree *keys, struct shm_tree *members, struct found *f)
{
    struct gather *g = f->gather;
    struct wanted w = {
        .position = g->large[g->nlarge - 1].position, .root = g->large[g->nlarge - 1].root};
    uint64_t at = w.position;
    shm_table_scan(keys, &at, find_wanted, &w);
    if (w.entry && long_read_has(f->engine, g->db, w.position, w.entry)) {
        g->incomplete = true;
        g->nlarge--;
        return true;
    }
    if (w.entry) {
        *members = shm_tree_of_fields(
            keys->region, keys->shard, &type_root(keys->region, w.entry)->members);
        g->incomplete |= members->sh->keep != 0;
        uint64_t *cursor = &g->large[g->nlarge - 1].cursor;
        if (members->sh->keep == 0 && !shm_table_gather(tx, members, *cursor))
            return false;
        if (members->sh->keep == 0 && find(members, cursor, f))
            return true;
    }
    g->nlarge--;
    return true;
}

/* What lies next on the walk's way, under the shard's lock. False: tx->want. */
static bool
look(struct shm_tx *tx, const struct shm_tree *keys, struct shm_tree *members, struct found *f)
{
    struct gather *g = f->gather;
    if (g->nlarge > 0)
        return find_members(tx, keys, members, f);
    if (keys->sh->keep) { /* behind the shard: the last of its positions, and one */
        g->incomplete = true;
        g->cursor = (g->cursor | (UINT64_MAX >> keys->region->shard_bits)) + 1;
        return true;
    }
    if (!shm_table_gather(tx, keys, g->cursor))
        return false;
    find(keys, &g->cursor, f);
    return true;
}

/* The place behind a shard's last key of a database. True: that was the walk's end. */
static bool
next_database(struct gather *g, const struct shm_region *r)
{
    if (g->cursor != 0 || g->nlarge > 0)
        return false;
    g->db = (g->db + 1) % r->databases;
    return g->db == 0;
}

enum gather_result
gather_step(struct gather *g, struct engine *e)
{
    struct shm_tx *tx = &e->tx;
    uint64_t position = g->nlarge > 0 ? g->large[g->nlarge - 1].position : g->cursor;
    uint16_t shard = (uint16_t)shm_region_shard(tx->region, position);
    struct shm_tree keys = shm_tree_of_db(tx->region, shard, g->db), members;
    struct gather before = *g;
    struct found f = {.engine = e, .gather = g, .keys = g->nlarge == 0};
    if (!shm_tx_begin(tx))
        return GATHER_LATER;
    shm_tx_enter(tx, &shard, 1);
    shm_account_pay(tx, shm_payer_of_db(g->db));
    bool ok = tx->want == SHM_WANT_NOTHING && look(tx, &keys, &members, &f);
    for (unsigned i = 0; i < f.n && ok; i++)
        ok = move(g, tx, shard, &f.place[i]);
    if (!ok)
        shm_tx_abort(tx);
    if (!ok || !shm_tx_commit(tx)) {
        *g = before;
        return GATHER_LATER;
    }
    return next_database(g, tx->region) ? GATHER_DONE : GATHER_MORE;
}
