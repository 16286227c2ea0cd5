/* evict.c - choosing keys and letting them go (see evict.h).
 *
 * Candidates are found under their shard's lock for reading and are remembered with their access
 * clock. One that was used since is no candidate any more.
 */
#include "runtime/memory/evict.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/probes.h"
#include "runtime/memory/db_usage.h"
#include "runtime/exec/events.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/memory/half_life.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/exec/own_write.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/server/usage.h"
#include "shm/shm_account.h"
#include "shm/shm_cut.h"
#include "shm/shm_reclaim.h"
#include "runtime/value/type_value.h"

const struct part part_evict = {.name = "evict",
    .shared = sizeof(struct room_sh),
    .close = evict_close};

#define POOL 16u                  /* candidates remembered */
#define NAME_KEPT 4096u           /* bytes of private memory for a key's name */
#define SEGMENTS_MAX 256u         /* looked at for volatile keys under one lock */
#define RECLAIM_BLOCKS 128u       /* freed in one transaction */
#define PATIENCE_US 50u           /* for one shard's lock; then another shard's turn */
#define MISSES_MAX 64u            /* looks that found nothing, one after the other */
#define SMALL_MAX (16u << 10)     /* bytes of a command that need not wait for its room */
#define LIMIT_PART 512u           /* of the limit is kept free by the housekeeper */
#define SURE_PART 16u             /* of what is left is shared out to the processes for a batch */
#define BETWEEN_LOOKS (64u << 10) /* bytes that go until it is looked again how much is in use */
#define OWN_STEPS 64u             /* of a command that makes its own room behind the turn's time */
#define AHEAD_NS 1000000          /* of the housekeeper's turn */
#define JUDGED_EVERY 64u          /* keys that go */
#define CHOICE_MIN 32u            /* keys of a shard; among fewer, the worst may be a good one */
#define US_PER_TENACITY 50
#define TENACITY_LINEAR 10
#define TENACITY_WHOLE 100
#define TENACITY_GROWTH 1.15

static const struct policy {
    bool volatile_only;
    enum { BY_CLOCK, BY_EXPIRY, BY_CHANCE } by;
    enum shm_clock_kind clock;
    bool changes_only; /* reads leave the clock as it is */
} policies[] = {
    [EVICT_VOLATILE_LRU] = {true, BY_CLOCK, SHM_CLOCK_WHEN},
    [EVICT_VOLATILE_LFU] = {true, BY_CLOCK, SHM_CLOCK_HOW_OFTEN},
    [EVICT_VOLATILE_RANDOM] = {true, BY_CHANCE, SHM_CLOCK_WHEN},
    [EVICT_VOLATILE_TTL] = {true, BY_EXPIRY, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LRU] = {false, BY_CLOCK, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LFU] = {false, BY_CLOCK, SHM_CLOCK_HOW_OFTEN},
    [EVICT_ALLKEYS_RANDOM] = {false, BY_CHANCE, SHM_CLOCK_WHEN},
    [EVICT_NEVER] = {false, BY_CHANCE, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LRFU] = {false, BY_CLOCK, SHM_CLOCK_BOTH},
    [EVICT_VOLATILE_LRM] = {true, BY_CLOCK, SHM_CLOCK_WHEN, .changes_only = true},
    [EVICT_ALLKEYS_LRM] = {false, BY_CLOCK, SHM_CLOCK_WHEN, .changes_only = true},
};

struct candidate {
    uint64_t rank; /* larger goes sooner */
    uint64_t position;
    shm_off entry;
    uint16_t shard, clock;
    uint32_t db;
};

struct pool {
    struct candidate key[POOL]; /* the best one last */
    unsigned n;
};

/* Keys that go by one policy: those of a database in database-limit, or those of all others. */
struct group {
    const struct policy *policy;       /* that the pools were filled by */
    const struct database_limit *of;   /* NULL: all others */
    struct pool pool[HALF_LIFE_KINDS]; /* ranks are comparable within a kind of shards */
    /* The database is surely below its limit until tx.live_grown reaches this, or the turn ends. */
    uint64_t sure_until;
    uint64_t grown_seen; /* tx.live_grown when a command last asked for room in it */
};

struct evict {
    struct group groups[1 + DATABASE_LIMITS_MAX]; /* all others, then as in exec_state.limits */
    unsigned ngroups;
    uint64_t limits_seen; /* exec_state's, when the groups were made */
    bool counted;         /* this turn has seen that no shard waits for its accounts */
    struct group *group;  /* whose keys go now */
    struct pool own;      /* of the one shard that is looked at, */
    bool in_one;          /* if only one is */
    bool for_region;      /* keys that a snapshot may keep are no candidates */
    unsigned reclaim_shard;
    unsigned judged;      /* keys that went since short_is_better was asked for */
    bool short_is_better; /* half_life.h */
    struct buf name;
    int64_t spent_ns; /* in this turn */
    int64_t prepaid;  /* bytes of room that the last command made before it ran */
};

/* own: a database's triple; NULL: it has none. */
static const struct policy *
policy_of(const struct engine *e, const struct database_limit *own)
{
    return &policies[own ? own->policy : config_number(e, PARAM_MAXMEMORY_POLICY)];
}

static const struct policy *
policy_in(const struct engine *e, unsigned db)
{
    return policy_of(e, database_limit_of(&e->exec.limits, db));
}

/* ---- access clocks -------------------------------------------------------------------- */

/* Where the clocks of databases with this policy begin in exec_state.clock. */
static unsigned
own_clocks(const struct policy *p)
{
    unsigned set = p->changes_only ? EXEC_CLOCK_SETS - 1 : 1 + p->clock;
    _Static_assert(1 + SHM_CLOCK_BOTH < EXEC_CLOCK_SETS - 1, "each kind of clocks has a set");
    return set * HALF_LIFE_KINDS;
}

static void
set_clocks(struct engine *e, unsigned first, const struct policy *p, uint32_t now_s)
{
    uint32_t factor = (uint32_t)config_number(e, PARAM_LFU_LOG_FACTOR);
    uint32_t unit_s = 60 * (uint32_t)config_number(e, PARAM_LFU_DECAY_TIME);
    for (unsigned kind = 0; kind < HALF_LIFE_KINDS; kind++) {
        struct shm_clock *c = &e->exec.clock[first + kind];
        c->kind = p->clock;
        c->changes_only = p->changes_only;
        c->factor = factor;
        c->unit_s = unit_s;
        c->time = half_life_time(e, kind);
        shm_clock_set(c, now_s);
    }
}

/* Sets the clocks of databases with their own policies. True: one of them counts only changes. */
static bool
set_own_clocks(struct engine *e, uint32_t now_s)
{
    struct exec_state *x = &e->exec;
    const struct database_limits *all = db_usage_limits(e);
    bool changes_only = false;
    if (x->clocks_seen != x->limits_seen)
        memset(x->clocks_of, 0, sizeof x->clocks_of);
    x->clocks_seen = x->limits_seen;
    for (const struct database_limit *own = all->at; own < all->at + all->n; own++) {
        const struct policy *p = policy_of(e, own);
        x->clocks_of[own->db] = (uint8_t)own_clocks(p);
        set_clocks(e, own_clocks(p), p, now_s);
        changes_only |= p->changes_only;
    }
    return changes_only;
}

void
evict_look(struct engine *e, uint32_t now_s)
{
    /* acquire: the parameters are at least as new; pairs with settle() in config.c */
    e->exec.config_seen = atomic_load_explicit(
        &e->control->config.generation, memory_order_acquire);
    const struct policy *p = policy_of(e, NULL);
    set_clocks(e, 0, p, now_s);
    uint32_t stamps = set_own_clocks(e, now_s) || p->changes_only ? EVENTS_STAMPED : 0;
    e->exec.events_always = (e->exec.events_always & ~(uint32_t)EVENTS_STAMPED) | stamps;
    e->exec.events |= stamps;
}

bool
evict_counts_uses(const struct engine *e, unsigned db)
{
    return policy_in(e, db)->clock != SHM_CLOCK_WHEN;
}

static bool
is_saved(const struct policy *p)
{
    return p->by == BY_CLOCK && p->clock != SHM_CLOCK_BOTH;
}

const struct shm_clock *
evict_saved_clock(const struct engine *e, unsigned db)
{
    return is_saved(policy_in(e, db)) ? &e->exec.clock[e->exec.clocks_of[db]] : NULL;
}

bool
evict_saves_clocks(const struct engine *e)
{
    bool any = is_saved(policy_of(e, NULL));
    for (unsigned i = 0; i < e->exec.limits.n && !any; i++)
        any = is_saved(policy_of(e, &e->exec.limits.at[i]));
    return any;
}

void
evict_restore(struct engine *e, unsigned db, _Atomic uint16_t *clock, int64_t idle_s, int64_t count)
{
    const struct shm_clock *c = &e->exec.clock[e->exec.clocks_of[db]];
    if (c->kind == SHM_CLOCK_BOTH)
        return; /* neither tells both */
    uint16_t then = shm_clock_first(c);
    if (c->kind == SHM_CLOCK_HOW_OFTEN && count >= 0)
        then = shm_clock_of_count(c, (unsigned)count);
    else if (c->kind == SHM_CLOCK_WHEN && idle_s >= 0)
        then = shm_clock_of_idle(c, (uint64_t)idle_s);
    atomic_store_explicit(clock, then, memory_order_relaxed);
}

/* ---- candidates ----------------------------------------------------------------------- */

static uint64_t
rank_of(struct engine *e, unsigned shard, unsigned db, const struct shm_place *at)
{
    const struct policy *p = e->evict->group->policy;
    if (p->by == BY_EXPIRY)
        return UINT64_MAX - (uint64_t)shm_entry_expiry(at->entry);
    if (p->by == BY_CHANCE)
        return 0;
    return shm_clock_rank(
        exec_clock(&e->exec, shard, db), atomic_load_explicit(at->clock, memory_order_relaxed));
}

static struct pool *
pool_of(struct evict *v, unsigned shard)
{
    if (v->in_one)
        return &v->own;
    return &v->group->pool[v->group->policy->clock == SHM_CLOCK_BOTH ? half_life_of(shard) : 0];
}

/* Remembers the key if it is better than the worst one that is remembered. */
static void
consider(struct engine *e, const struct shm_tree *t, unsigned db, const struct shm_place *at)
{
    struct pool *p = pool_of(e->evict, t->shard);
    uint64_t rank = rank_of(e, t->shard, db, at);
    shm_off entry = shm_off_of(e->region, at->entry);
    unsigned i = p->n;
    if (p->n == POOL && rank <= p->key[0].rank)
        return;
    for (unsigned k = 0; k < p->n; k++)
        if (p->key[k].entry == entry)
            return;
    if (p->n == POOL) {
        memmove(&p->key[0], &p->key[1], (POOL - 1) * sizeof *p->key);
        i = POOL - 1;
    } else {
        p->n++;
    }
    for (; i > 0 && p->key[i - 1].rank > rank; i--)
        p->key[i] = p->key[i - 1];
    p->key[i] = (struct candidate){.rank = rank,
        .position = t->position_of(e->region, at->entry),
        .entry = entry,
        .shard = (uint16_t)t->shard,
        .db = db,
        .clock = atomic_load_explicit(at->clock, memory_order_relaxed)};
}

/* Looks at up to `most` keys of a segment, from a random slot on; returns how many. */
static unsigned
look_at(struct engine *e, const struct shm_tree *t, unsigned db, struct shm_segment_sh *s,
    unsigned most)
{
    bool volatile_only = e->evict->group->policy->volatile_only;
    unsigned slots = s->buckets * SHM_BUCKET_SLOTS, n = 0;
    unsigned first = (unsigned)rand_below(&e->exec.random, slots);
    for (unsigned d = 0; d < slots && n < most; d++) {
        unsigned at = first + d < slots ? first + d : first + d - slots;
        struct shm_bucket_sh *b = &s->bucket[at / SHM_BUCKET_SLOTS];
        struct shm_place p = {.segment = s,
            .slot = &b->slot[at % SHM_BUCKET_SLOTS],
            .clock = &b->clock[at % SHM_BUCKET_SLOTS]};
        uint64_t slot = atomic_load_explicit(p.slot, memory_order_relaxed);
        if (!slot)
            continue;
        p.entry = shm_at(e->region, slot << 16 >> 16);
        if (volatile_only && !(p.entry->flags & SHM_ENTRY_EXPIRES))
            continue;
        consider(e, t, db, &p);
        n++;
    }
    return n;
}

/* Positions are hashes, so a random one hits a segment in proportion to its keys. Hash tags break
 * that in a cluster. NULL: the tree is empty. */
static struct shm_segment_sh *
random_segment(struct engine *e, const struct shm_tree *t)
{
    const uint64_t chance[2] = {rand_next(&e->exec.random), rand_next(&e->exec.random)};
    const uint64_t first = (uint64_t)t->shard << 1 << (63 - t->skip_bits);
    struct shm_place at;
    if (!e->cluster)
        return shm_table_segment(t, first | chance[0] >> t->skip_bits);
    return shm_table_random(t, chance, &at) ? at.segment : NULL;
}

/* Looks at a few keys of a tree, from a random place on. Volatile ones may be rare: segments without
 * any say so. */
static unsigned
look_around(struct engine *e, const struct shm_tree *t, unsigned db, unsigned most)
{
    struct shm_segment_sh *s = random_segment(e, t);
    if (!s)
        return 0;
    unsigned n = 0;
    for (unsigned i = 0; i < SEGMENTS_MAX && n == 0; i++) {
        if (!e->evict->group->policy->volatile_only || s->min_expiry != SHM_NEVER)
            n = look_at(e, t, db, s, most);
        uint64_t next;
        if (!shm_table_behind(t, s, s->buckets - 1u, &next))
            next = (uint64_t)t->shard << 1 << (63 - t->skip_bits); /* round to the shard's first */
        s = shm_table_segment(t, next);
    }
    return n;
}

/* Keys of one database of a shard that may go, and are the group's. */
static uint64_t
choice(const struct engine *e, const struct group *g, unsigned shard, unsigned db)
{
    const volatile struct shm_dbroot_sh *root = shm_region_dbroot(e->region, shard, db);
    uint64_t keys = g->policy->volatile_only ? root->expires : root->tree.count;
    if (keys == 0 || (e->evict->for_region && root->tree.keep))
        return 0;
    return database_limit_of(&e->exec.limits, db) == g->of ? keys : 0;
}

/* The same over all databases. */
static uint64_t
choice_in(const struct engine *e, const struct group *g, unsigned shard)
{
    uint64_t keys = 0;
    if (g->policy == &policies[EVICT_NEVER])
        return 0;
    if (g->of)
        return choice(e, g, shard, g->of->db);
    for (unsigned db = 0; db < e->region->databases; db++)
        keys += choice(e, g, shard, db);
    return keys;
}

static bool
has_choice(const struct engine *e, const struct group *g)
{
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        if (choice_in(e, g, shard) > 0)
            return true;
    return false;
}

/* Chooses the group whose key goes next, by its share of a shard's keys that may go. False: the
 * shard has none. */
static bool
choose_group(struct engine *e, unsigned shard)
{
    struct evict *v = e->evict;
    uint64_t sum = 0;
    for (struct group *g = v->groups; g < v->groups + v->ngroups; g++) {
        uint64_t keys = choice_in(e, g, shard);
        sum += keys;
        if (keys > 0 && rand_below(&e->exec.random, sum) < keys)
            v->group = g;
    }
    return sum > 0;
}

/* *any: the shard has keys that may go, also if it is too busy to look at them. */
static unsigned
look_into(struct engine *e, uint16_t shard, unsigned most, bool *any)
{
    struct shm_region *r = e->region;
    unsigned n = 0;
    if (choice_in(e, e->evict->group, shard) == 0)
        return 0;
    *any = true;
    e->tx.patience_us = PATIENCE_US;
    shm_tx_enter_read(&e->tx, &shard, 1);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    for (unsigned db = 0; db < r->databases && e->tx.want == SHM_WANT_NOTHING; db++) {
        struct shm_tree t = shm_tree_of_db(r, shard, db);
        if (choice(e, e->evict->group, shard, db) > 0)
            n += look_around(e, &t, db, most);
    }
    shm_tx_leave_read(&e->tx);
    return n;
}

/* Looks at as many keys as maxmemory-samples says, more than one shard's if it has few, and names the
 * pool that they are in. False: there are none that may go. */
static bool
look_for_candidates(struct engine *e, struct pool **pool)
{
    unsigned shards = e->region->nshards, n = 0;
    bool any = false;
    unsigned from = (unsigned)rand_below(&e->exec.random, shards);
    *pool = pool_of(e->evict, from);
    unsigned most = e->evict->group->policy->by == BY_CHANCE
        ? 1
        : (unsigned)config_number(e, PARAM_MAXMEMORY_SAMPLES);
    for (unsigned i = 0; i < shards && n < most; i++) {
        uint16_t shard = (uint16_t)((from + i) % shards);
        if (n > 0 && pool_of(e->evict, shard) != *pool)
            continue;
        unsigned found = look_into(e, shard, most - n, &any);
        if (found > 0)
            *pool = pool_of(e->evict, shard);
        n += found;
    }
    return any;
}

/* ---- letting one go ------------------------------------------------------------------- */

enum gone {
    GONE,
    GONE_BEFORE, /* it is not there, or was used since */
    GONE_LATER,  /* its shard is busy */
};

static bool
copy_name(struct engine *e, const struct shm_entry_sh *entry)
{
    struct buf *name = &e->evict->name;
    struct string_view v;
    type_string_view_key(&v, e->region, entry);
    buf_clear(name, NAME_KEPT);
    if (!buf_reserve(name, v.len + 1))
        return false;
    type_string_copy(&v, 0, name->data, v.len);
    name->len = v.len;
    return true;
}

/* Inside the transaction: the key is what it was, and goes. Returns its bytes, 0 if it stays. */
static uint64_t
let_go(struct cmd *c, const struct candidate *k)
{
    struct engine *e = c->engine;
    struct shm_tree t = shm_tree_of_db(e->region, k->shard, k->db);
    struct shm_place at;
    struct key_ref ref;
    if (!shm_table_find_entry(&t, k->position, shm_at(e->region, k->entry), &at) ||
        (e->evict->group->policy->by == BY_CLOCK &&
            atomic_load_explicit(at.clock, memory_order_relaxed) != k->clock) ||
        (e->evict->group->policy->volatile_only && !(at.entry->flags & SHM_ENTRY_EXPIRES)) ||
        long_read_has(e, k->db, k->position, at.entry) || !copy_name(e, at.entry))
        return 0;
    const struct buf *name = &e->evict->name;
    uint64_t bytes = type_value_memory(e->region, at.entry, 1);
    if (!keyspace_find_at(c, k->db, k->position, name->data, name->len, &ref) ||
        !keyspace_delete(c, &ref))
        return 0;
    const struct shm_effect_arg gone[2] = {config_yes(e, PARAM_LAZYFREE_LAZY_EVICTION)
            ? (struct shm_effect_arg){"UNLINK", 6}
            : (struct shm_effect_arg){"DEL", 3},
        {name->data, name->len}};
    shm_tx_effect(c->tx, k->db, 2, gone);
    keyspace_changed(c, &ref, KEYSPACE_EVICTED, "evicted", 0);
    return bytes;
}

static enum gone
evict_key(struct engine *e, const struct candidate *k, uint64_t *freed)
{
    struct cmd c;
    if (!own_write_begin(&c, e, &k->shard, 1, PATIENCE_US))
        return GONE_LATER;
    /* the role may have changed since it was chosen: a follower has all that its leader has */
    uint64_t bytes = exec_keeps_all(e) ? 0 : let_go(&c, k);
    if (!own_write_commit(&c))
        return GONE_LATER;
    if (bytes == 0)
        return GONE_BEFORE;
    e->exec.evicted++;
    db_usage_note_evicted(e, k->db);
    PROBE_1(eviction, bytes);
    *freed += bytes;
    return GONE;
}

/* A key of the shard has gone: the time by which they are ranked goes on. */
static void
pass_time(struct engine *e, unsigned shard)
{
    struct evict *v = e->evict;
    if (v->group->policy->clock != SHM_CLOCK_BOTH)
        return;
    if (v->judged++ % JUDGED_EVERY == 0)
        v->short_is_better = half_life_judge(e);
    uint64_t keys = 1 + choice_in(e, v->group, shard);
    half_life_pass(e, keys * e->region->nshards, v->short_is_better);
}

/* The best of a pool goes. */
static bool
evict_best(struct engine *e, struct pool *pool, uint64_t *freed)
{
    while (pool->n > 0) {
        struct candidate best = pool->key[--pool->n];
        enum gone gone = evict_key(e, &best, freed);
        if (gone == GONE)
            pass_time(e, best.shard);
        if (gone != GONE_BEFORE)
            return true;
    }
    return false;
}

/* One key of the present group goes. False: none was found that may. */
static bool
evict_in_group(struct engine *e, uint64_t *freed)
{
    struct pool *pool;
    bool any = look_for_candidates(e, &pool);
    return evict_best(e, pool, freed) || any;
}

/* The same, of any group. */
static bool
evict_one(struct engine *e, uint64_t *freed)
{
    struct evict *v = e->evict;
    unsigned shards = e->region->nshards;
    v->group = v->groups;
    if (v->ngroups == 1)
        return evict_in_group(e, freed);
    unsigned from = (unsigned)rand_below(&e->exec.random, shards);
    for (unsigned i = 0; i < shards; i++)
        if (choose_group(e, (from + i) % shards))
            return evict_in_group(e, freed);
    return false;
}

/* The same, of one shard. Others' candidates are of no use here, so more of its own are looked at. */
static bool
evict_one_of(struct engine *e, uint16_t shard, uint64_t *freed)
{
    struct evict *v = e->evict;
    unsigned most = (unsigned)config_number(e, PARAM_MAXMEMORY_SAMPLES);
    bool any = false;
    if (!choose_group(e, shard))
        return false;
    v->in_one = true;
    v->own.n = 0;
    look_into(e, shard, v->group->policy->by == BY_CHANCE ? 1 : 2 * most, &any);
    v->in_one = false;
    return evict_best(e, &v->own, freed) || any;
}

/* ---- what was let go is freed ------------------------------------------------------------ */

static void
reclaim_some(struct engine *e, uint16_t shard)
{
    struct cmd c;
    if (!own_write_begin(&c, e, &shard, 1, PATIENCE_US))
        return;
    shm_reclaim_step(&e->tx, shard, RECLAIM_BLOCKS);
    own_write_commit(&c);
}

/* Has any shard something unlinked that is yet to be freed? */
static bool
find_unlinked(struct engine *e, uint16_t *shard)
{
    const struct shm_region *r = e->region;
    for (unsigned i = 0; i < r->nshards; i++) {
        unsigned at = (e->evict->reclaim_shard + i) % r->nshards;
        if (*(const volatile uint64_t *)&r->shards[at].reclaim_head == 0)
            continue;
        e->evict->reclaim_shard = at + 1;
        *shard = (uint16_t)at;
        return true;
    }
    return false;
}

/* ---- making room -------------------------------------------------------------------------- */

/* Bytes in use beyond the limit, and beyond what is to stay free of it; 0: none. What was unlinked
 * counts as free. *left: bytes below the limit if it did not; 0 if it is what exceeds the limit. */
static uint64_t
excess_and_left(const struct engine *e, uint64_t free, uint64_t *left)
{
    uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY), used, all;
    *left = UINT64_MAX;
    if (limit == 0)
        return 0;
    used = usage_counted(e) + room_charged_bytes(e) + free;
    all = used + shm_reclaim_expected(e->region);
    *left = all < limit ? limit - all : 0;
    return used > limit ? used - limit : 0;
}

static uint64_t
excess_of(const struct engine *e, uint64_t free)
{
    uint64_t left;
    return excess_and_left(e, free, &left);
}

/* To add up what is in use reads a line of each shard, which other processes write all the time. So one
 * look is good for a part of what was left, until the batch ends, and as long as the limit is the same.
 * Each process counts what its own transactions take, not what they free: others may have taken that.
 * All of them together get less than SURE_PART of what is left, so they cannot pass the limit before
 * they look again. */
static bool
is_sure(const struct engine *e, uint64_t bytes)
{
    const struct exec_state *x = &e->exec;
    int64_t takes = e->tx.grown + (int64_t)bytes;
    return takes < x->sure_bytes && x->sure_limit == config_number(e, PARAM_MAXMEMORY);
}

static void
note_sure(struct engine *e, uint64_t left)
{
    uint64_t part = left / SURE_PART / (e->control->workers + 1u);
    e->exec.sure_limit = config_number(e, PARAM_MAXMEMORY);
    e->exec.sure_bytes = part < INT64_MAX ? (int64_t)part : INT64_MAX;
    e->tx.grown = 0;
}

/* The pools are emptied only if they were filled for another policy or database. */
static void
make_groups(struct engine *e)
{
    struct evict *v = e->evict;
    const struct database_limits *all = &e->exec.limits;
    for (unsigned i = 0; i <= all->n; i++) {
        struct group *g = &v->groups[i];
        const struct database_limit *of = i > 0 ? &all->at[i - 1] : NULL;
        if (g->policy != policy_of(e, of) || all->n > 0 || v->ngroups > 1)
            *g = (struct group){
                .policy = policy_of(e, of), .of = of, .grown_seen = e->tx.live_grown};
    }
    v->ngroups = 1 + all->n;
    v->limits_seen = e->exec.limits_seen;
    v->counted = false;
}

/* Makes the state, and has it follow the parameters. False: no private memory. */
static bool
open_state(struct engine *e)
{
    if (!e->evict)
        e->evict = calloc(1, sizeof *e->evict);
    if (!e->evict)
        return false;
    db_usage_limits(e);
    if (e->evict->limits_seen != e->exec.limits_seen ||
        e->evict->groups[0].policy != policy_of(e, NULL))
        make_groups(e);
    return true;
}

bool
evict_has_policy(struct engine *e)
{
    const struct database_limits *all = db_usage_limits(e);
    bool any = config_number(e, PARAM_MAXMEMORY_POLICY) != EVICT_NEVER;
    for (unsigned i = 0; i < all->n && !any; i++)
        any = all->at[i].policy != EVICT_NEVER;
    return any;
}

enum worked {
    WORKED_ENOUGH, /* so much is free */
    WORKED_SOME,   /* the time is over */
    WORKED_OUT,    /* no key is left that may go */
};

static bool
is_over(const struct engine *e, int64_t until_ns)
{
    shm_region_progress(e->region);
    return clock_ns() >= until_ns;
}

/* Lets keys go until `free` bytes of the limit are. What was let go is freed before more goes, and
 * then it is looked again how much is in use. It ends when nothing goes for a while: others hold the
 * shards, or have mail to read first. */
static enum worked
work(struct engine *e, uint64_t free, int64_t until_ns, uint64_t *freed)
{
    uint64_t excess;
    uint16_t shard;
    unsigned misses = 0;
    while ((excess = excess_of(e, free)) > 0) {
        uint64_t now = 0, most = excess < BETWEEN_LOOKS ? excess : BETWEEN_LOOKS;
        if (find_unlinked(e, &shard)) {
            reclaim_some(e, shard);
            now = most;
        }
        while (now < most) {
            uint64_t before = now;
            if (!evict_one(e, &now))
                return WORKED_OUT;
            misses = now > before ? 0 : misses + 1;
            if (misses > MISSES_MAX || is_over(e, until_ns))
                break;
        }
        *freed += now;
        if (misses > MISSES_MAX || is_over(e, until_ns))
            return WORKED_SOME;
    }
    return WORKED_ENOUGH;
}

/* How long a turn may make room. */
static int64_t
time_ns(const struct engine *e)
{
    int64_t tenacity = config_number(e, PARAM_MAXMEMORY_EVICTION_TENACITY);
    if (tenacity <= TENACITY_LINEAR)
        return tenacity * US_PER_TENACITY * 1000;
    if (tenacity >= TENACITY_WHOLE)
        return INT64_MAX / 2;
    return (int64_t)(TENACITY_LINEAR * US_PER_TENACITY * 1e3 *
        pow(TENACITY_GROWTH, (double)(tenacity - TENACITY_LINEAR)));
}

void
evict_turn(struct engine *e)
{
    struct evict *v = e->evict;
    if (!v)
        return;
    v->spent_ns = 0;
    v->counted = false;
    for (unsigned i = 1; i < v->ngroups; i++)
        v->groups[i].sure_until = 0;
}

/* Makes room within the turn's time; `own` bytes of it in any case, if a few steps free them. */
static enum worked
work_for(struct engine *e, uint64_t own, uint64_t *freed)
{
    int64_t begin_ns = clock_ns(), left_ns = time_ns(e) - e->evict->spent_ns;
    enum worked worked = WORKED_SOME;
    if (left_ns > 0)
        worked = work(e, 0, begin_ns + left_ns, freed);
    for (unsigned i = 0; i < OWN_STEPS && worked == WORKED_SOME && *freed < own; i++) {
        uint64_t before = *freed;
        worked = work(e, 0, 0, freed);
        if (*freed == before)
            break;
    }
    e->evict->spent_ns += clock_ns() - begin_ns;
    return worked;
}

/* Frees some of what is unlinked. False: nothing is. */
static bool
reclaim_any(struct engine *e)
{
    uint16_t shard;
    if (!open_state(e) || !find_unlinked(e, &shard))
        return false;
    reclaim_some(e, shard);
    return true;
}

/* A short request may take much memory, as BF.RESERVE and SETRANGE do. So above the limit a command
 * makes room for its own bytes, and for what this process's commands before it took beyond theirs.
 * What they took under another limit does not count. */
static int64_t
room_to_make(struct engine *e, uint64_t bytes)
{
    bool same_limit = e->exec.sure_limit == config_number(e, PARAM_MAXMEMORY);
    int64_t debt = same_limit ? e->tx.grown - e->evict->prepaid : 0;
    note_sure(e, 0);
    e->evict->prepaid = (int64_t)bytes;
    return (int64_t)bytes + (debt > 0 ? debt : 0);
}

enum evict_result
evict_make_room(struct engine *e, uint64_t bytes, int64_t *owed)
{
    int64_t owes = *owed;
    uint64_t freed = 0, left;
    if (*owed == 0 && is_sure(e, bytes))
        return EVICT_ENOUGH;
    *owed = 0;
    if (excess_and_left(e, 0, &left) == 0 || exec_keeps_all(e)) {
        note_sure(e, left);
        if (left == 0 && !exec_keeps_all(e))
            /* who fills what was deleted frees as much: it cannot grow without end */
            reclaim_any(e);
        return EVICT_ENOUGH;
    }
    enum worked worked = WORKED_OUT;
    if (evict_has_policy(e) && open_state(e)) {
        owes = owes ? owes : room_to_make(e, bytes);
        worked = work_for(e, bytes <= SMALL_MAX ? (uint64_t)owes : 0, &freed);
    }
    if (worked == WORKED_OUT && usage_counted(e) <= (uint64_t)config_number(e, PARAM_MAXMEMORY))
        return EVICT_ENOUGH; /* no write is refused for fragmentation */
    if (worked == WORKED_OUT && reclaim_any(e)) { /* more of it than was counted */
        *owed = 1;
        return EVICT_LATER;
    }
    if (worked == WORKED_OUT) /* what a snapshot keeps is not counted everywhere: it gives way */
        return shm_cut_make_room(e->region) ? EVICT_ENOUGH : EVICT_NOTHING;
    owes -= (int64_t)freed;
    if (worked == WORKED_ENOUGH || owes <= 0)
        return EVICT_ENOUGH;
    if (bytes <= SMALL_MAX && owes <= SMALL_MAX) {
        e->tx.grown += owes; /* the next command makes the rest */
        return EVICT_ENOUGH;
    }
    *owed = owes;
    return EVICT_LATER;
}

/* May any key go now? */
static bool
may_evict(struct engine *e)
{
    return evict_has_policy(e) && !exec_keeps_all(e) && open_state(e);
}

void
evict_excess(struct engine *e)
{
    uint64_t freed = 0;
    if (e->exec.busy || excess_of(e, 0) == 0 ||
        !may_evict(e)) /* busy: the transaction is a script's */
        return;
    events_look(e);
    work_for(e, 0, &freed);
}

/* ---- the limit of a database ---------------------------------------------------------------- */

/* The group of a database whose limit is in force; else NULL. */
static struct group *
limited_group(struct engine *e, unsigned db)
{
    const struct database_limit *own = open_state(e) ? database_limit_of(&e->exec.limits, db)
                                                     : NULL;
    if (!own || own->bytes == 0 || exec_keeps_all(e))
        return NULL;
    return &e->evict->groups[1 + (own - e->exec.limits.at)];
}

/* As excess_of, for the group's database. One look is good for a part of what is left, as in
 * is_sure. */
static uint64_t
excess_in(struct engine *e, struct group *g, uint64_t free)
{
    uint64_t used = shm_account_live(e->region, g->of->db) + free, limit = g->of->bytes;
    uint64_t left = used < limit ? limit - used : 0;
    g->sure_until = e->tx.live_grown + left / SURE_PART / (e->control->workers + 1u);
    return used > limit ? used - limit : 0;
}

/* As work, for the group's database. It goes on behind the time until `own` bytes are freed, if a
 * few steps do that. Freeing what was unlinked does not replace eviction here, because it may be
 * another database's. */
static enum worked
work_in(struct engine *e, struct group *g, uint64_t free, uint64_t own, int64_t until_ns,
    uint64_t *freed)
{
    unsigned misses = 0, late = 0;
    uint64_t excess;
    uint16_t shard;
    events_look(e); /* who is to know of the keys that go */
    e->evict->group = g;
    while ((excess = excess_in(e, g, free)) > 0) {
        uint64_t goal = *freed + (excess < BETWEEN_LOOKS ? excess : BETWEEN_LOOKS);
        bool unlinked = find_unlinked(e, &shard);
        if (unlinked)
            reclaim_some(e, shard);
        while (*freed < goal) {
            uint64_t before = *freed;
            if (!evict_in_group(e, freed)) {
                if (!unlinked || is_over(e, until_ns))
                    return excess_in(e, g, free) > 0 ? WORKED_OUT : WORKED_ENOUGH;
                break;
            }
            misses = *freed > before ? 0 : misses + 1;
            if (misses > MISSES_MAX ||
                (is_over(e, until_ns) && (*freed >= own || ++late == OWN_STEPS)))
                return WORKED_SOME;
        }
    }
    return WORKED_ENOUGH;
}

/* A limit that was just set applies to all that the database has. So its writers help to count
 * that, within the turn's time, and wait until it is done. */
static bool
is_counted(struct engine *e)
{
    struct evict *v = e->evict;
    if (v->counted || db_usage_uncounted(e) == 0)
        return v->counted = true;
    int64_t begin_ns = clock_ns();
    if (v->spent_ns > time_ns(e))
        return false;
    v->counted = !db_usage_count(e, begin_ns + time_ns(e));
    v->spent_ns += clock_ns() - begin_ns;
    return v->counted;
}

enum evict_result
evict_make_room_in(struct engine *e, unsigned db, uint64_t bytes, int64_t *owed)
{
    struct group *g = limited_group(e, db);
    if (!g)
        return EVICT_ENOUGH;
    if (!is_counted(e)) {
        *owed = (int64_t)bytes + 1;
        return EVICT_LATER;
    }
    /* A short request may take much memory, so the next one makes room for that. */
    uint64_t taken = e->tx.live_grown - g->grown_seen, freed = 0;
    g->grown_seen = e->tx.live_grown;
    if (e->tx.live_grown + bytes < g->sure_until || excess_in(e, g, 0) == 0)
        return EVICT_ENOUGH;
    uint64_t owes = *owed > 0 ? (uint64_t)*owed : bytes > taken ? bytes : taken;
    int64_t begin_ns = clock_ns();
    enum worked worked = work_in(e, g, 0, owes, begin_ns + time_ns(e) - e->evict->spent_ns, &freed);
    e->evict->spent_ns += clock_ns() - begin_ns;
    *owed = worked == WORKED_SOME && freed < owes ? (int64_t)(owes - freed) : 0;
    return worked == WORKED_OUT ? EVICT_NOTHING : *owed > 0 ? EVICT_LATER : EVICT_ENOUGH;
}

bool
evict_is_stuck(struct engine *e, unsigned db)
{
    struct group *g = limited_group(e, db);
    return g && e->tx.live_grown >= g->sure_until && excess_in(e, g, 0) > 0 && !has_choice(e, g);
}

/* The housekeeper keeps a little of each limit free. True: there is more to do. */
static bool
evict_ahead_in_databases(struct engine *e)
{
    bool more = false;
    for (unsigned i = 0; i < db_usage_limits(e)->n; i++) {
        struct group *g = limited_group(e, e->exec.limits.at[i].db);
        uint64_t freed = 0;
        if (g && has_choice(e, g))
            more |= work_in(e, g, g->of->bytes / LIMIT_PART, 0, clock_ns() + AHEAD_NS, &freed) ==
                WORKED_SOME;
    }
    return more;
}

/* ---- a full region -------------------------------------------------------------------------- */

bool
evict_may(struct engine *e)
{
    bool any = false;
    if (!may_evict(e) || room_stream_is_too_long(e))
        return false;
    for (unsigned i = 0; i < e->evict->ngroups && !any; i++)
        any = has_choice(e, &e->evict->groups[i]);
    return any;
}

static bool
has_wide_choice(const struct engine *e, unsigned shard)
{
    uint64_t keys = 0;
    for (unsigned i = 0; i < e->evict->ngroups && shard < e->region->nshards; i++)
        keys += choice_in(e, &e->evict->groups[i], shard);
    return keys >= CHOICE_MIN;
}

uint64_t
evict_of(struct engine *e, unsigned shard, uint64_t bytes, int64_t until_ns)
{
    uint64_t freed = 0;
    if (!may_evict(e))
        return 0;
    events_look(e); /* who is to know of the keys that go */
    bool in_shard = has_wide_choice(e, shard);
    e->evict->for_region = true;
    for (unsigned misses = 0; freed < bytes && misses < MISSES_MAX;) {
        uint64_t before = freed;
        if (!(in_shard ? evict_one_of(e, (uint16_t)shard, &freed) : evict_one(e, &freed)))
            break;
        misses = freed > before ? 0 : misses + 1;
        if (is_over(e, until_ns))
            break;
    }
    e->evict->for_region = false;
    return freed;
}

bool
evict_reclaim(struct engine *e)
{
    return reclaim_any(e);
}

bool
evict_ahead(struct engine *e)
{
    uint64_t freed = 0, free = (uint64_t)config_number(e, PARAM_MAXMEMORY) / LIMIT_PART;
    bool more = db_usage_count(e, clock_ns() + AHEAD_NS);
    more |= evict_ahead_in_databases(e);
    if (excess_of(e, free) == 0 || !may_evict(e))
        return more;
    events_look(e); /* who is to know of the keys that go */
    return work(e, free, clock_ns() + AHEAD_NS, &freed) == WORKED_SOME || more;
}

void
evict_close(struct engine *e)
{
    if (e->evict)
        buf_destroy(&e->evict->name);
    free(e->evict);
    e->evict = NULL;
}
