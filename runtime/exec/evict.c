/* evict.c - choosing keys and letting them go (see evict.h).
 *
 * Candidates are found under their shard's lock for reading and are remembered with their access
 * clock. One that was used since is no candidate any more.
 */
#include "runtime/exec/evict.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/probes.h"
#include "runtime/exec/events.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/half_life.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/long_read.h"
#include "runtime/exec/own_write.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/server/usage.h"
#include "shm/shm_cut.h"
#include "shm/shm_reclaim.h"
#include "runtime/value/type_value.h"

const struct part part_evict = {.name = "evict", .close = evict_close};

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

struct evict {
    const struct policy *policy;       /* that the pools were filled by */
    struct pool pool[HALF_LIFE_KINDS]; /* ranks are comparable within a kind of shards */
    struct pool own;                   /* of the one shard that is looked at, */
    bool in_one;                       /* if only one is */
    unsigned reclaim_shard;
    unsigned judged;      /* keys that went since short_is_better was asked for */
    bool short_is_better; /* half_life.h */
    struct buf name;
    int64_t spent_ns; /* in this turn */
    int64_t prepaid;  /* bytes of room that the last command made before it ran */
};

static const struct policy *
policy_of(const struct engine *e)
{
    return &policies[config_number(e, PARAM_MAXMEMORY_POLICY)];
}

/* ---- access clocks -------------------------------------------------------------------- */

void
evict_look(struct engine *e, uint32_t now_s)
{
    /* acquire: the parameters are at least as new; pairs with settle() in config.c */
    e->exec.config_seen = atomic_load_explicit(
        &e->control->config.generation, memory_order_acquire);
    const struct policy *p = policy_of(e);
    uint32_t stamps = p->changes_only ? EVENTS_STAMPED : 0;
    e->exec.events_always = (e->exec.events_always & ~(uint32_t)EVENTS_STAMPED) | stamps;
    e->exec.events |= stamps;
    uint32_t factor = (uint32_t)config_number(e, PARAM_LFU_LOG_FACTOR);
    uint32_t unit_s = 60 * (uint32_t)config_number(e, PARAM_LFU_DECAY_TIME);
    for (unsigned kind = 0; kind < HALF_LIFE_KINDS; kind++) {
        struct shm_clock *c = &e->exec.clock[kind];
        c->kind = p->clock;
        c->changes_only = p->changes_only;
        c->factor = factor;
        c->unit_s = unit_s;
        c->time = half_life_time(e, kind);
        shm_clock_set(c, now_s);
    }
}

bool
evict_counts_uses(const struct engine *e)
{
    return policy_of(e)->clock != SHM_CLOCK_WHEN;
}

bool
evict_saves_clocks(const struct engine *e)
{
    return policy_of(e)->by == BY_CLOCK && policy_of(e)->clock != SHM_CLOCK_BOTH;
}

void
evict_restore(struct engine *e, _Atomic uint16_t *clock, int64_t idle_s, int64_t count)
{
    const struct shm_clock *c = &e->exec.clock[0];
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
rank_of(struct engine *e, unsigned shard, const struct shm_place *at)
{
    const struct policy *p = e->evict->policy;
    if (p->by == BY_EXPIRY)
        return UINT64_MAX - (uint64_t)shm_entry_expiry(at->entry);
    if (p->by == BY_CHANCE)
        return 0;
    return shm_clock_rank(
        exec_clock(&e->exec, shard), atomic_load_explicit(at->clock, memory_order_relaxed));
}

static struct pool *
pool_of(struct evict *v, unsigned shard)
{
    if (v->in_one)
        return &v->own;
    return &v->pool[v->policy->clock == SHM_CLOCK_BOTH ? half_life_of(shard) : 0];
}

/* Remembers the key if it is better than the worst one that is remembered. */
static void
consider(struct engine *e, const struct shm_tree *t, unsigned db, const struct shm_place *at)
{
    struct pool *p = pool_of(e->evict, t->shard);
    uint64_t rank = rank_of(e, t->shard, at);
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
    bool volatile_only = e->evict->policy->volatile_only;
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

/* Looks at a few keys of a tree, from a random place on. Volatile ones may be rare: segments without
 * any say so. */
static unsigned
look_around(struct engine *e, const struct shm_tree *t, unsigned db, unsigned most)
{
    struct rand *random = &e->exec.random;
    const uint64_t chance[2] = {rand_next(random), rand_next(random)};
    struct shm_place at;
    if (!shm_table_random(t, chance, &at))
        return 0;
    struct shm_segment_sh *s = at.segment;
    unsigned n = 0;
    for (unsigned i = 0; i < SEGMENTS_MAX && n == 0; i++) {
        if (!e->evict->policy->volatile_only || s->min_expiry != SHM_NEVER)
            n = look_at(e, t, db, s, most);
        uint64_t next;
        if (!shm_table_behind(t, s, s->buckets - 1u, &next))
            next = (uint64_t)t->shard << 1 << (63 - t->skip_bits); /* round to the shard's first */
        s = shm_table_segment(t, next);
    }
    return n;
}

/* Keys of one database of a shard that may go. */
static uint64_t
choice(const struct engine *e, unsigned shard, unsigned db)
{
    const struct shm_dbroot_sh *root = shm_region_dbroot(e->region, shard, db);
    return policy_of(e)->volatile_only ? *(const volatile uint64_t *)&root->expires
                                       : *(const volatile uint64_t *)&root->tree.count;
}

/* *any: the shard has keys that may go, also if it is too busy to look at them. */
static unsigned
look_into(struct engine *e, uint16_t shard, unsigned most, bool *any)
{
    struct shm_region *r = e->region;
    unsigned n = 0;
    bool some = false;
    for (unsigned db = 0; db < r->databases && !some; db++)
        some = choice(e, shard, db) > 0;
    if (!some)
        return 0;
    *any = true;
    e->tx.patience_us = PATIENCE_US;
    shm_tx_enter_read(&e->tx, &shard, 1);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    for (unsigned db = 0; db < r->databases && e->tx.want == SHM_WANT_NOTHING; db++) {
        struct shm_tree t = shm_tree_of_db(r, shard, db);
        if (choice(e, shard, db) > 0)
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
    unsigned most = e->evict->policy->by == BY_CHANCE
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
        (e->evict->policy->by == BY_CLOCK &&
            atomic_load_explicit(at.clock, memory_order_relaxed) != k->clock) ||
        (e->evict->policy->volatile_only && !(at.entry->flags & SHM_ENTRY_EXPIRES)) ||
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
    PROBE_1(eviction, bytes);
    *freed += bytes;
    return GONE;
}

/* A key of the shard has gone: the time by which they are ranked goes on. */
static void
pass_time(struct engine *e, unsigned shard)
{
    struct evict *v = e->evict;
    uint64_t keys = 1;
    if (v->policy->clock != SHM_CLOCK_BOTH)
        return;
    if (v->judged++ % JUDGED_EVERY == 0)
        v->short_is_better = half_life_judge(e);
    for (unsigned db = 0; db < e->region->databases; db++)
        keys += choice(e, shard, db);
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

/* One key goes. False: none was found that may. */
static bool
evict_one(struct engine *e, uint64_t *freed)
{
    struct pool *pool;
    bool any = look_for_candidates(e, &pool);
    return evict_best(e, pool, freed) || any;
}

/* The same, of one shard. Others' candidates are of no use here, so more of its own are looked at. */
static bool
evict_one_of(struct engine *e, uint16_t shard, uint64_t *freed)
{
    struct evict *v = e->evict;
    unsigned most = (unsigned)config_number(e, PARAM_MAXMEMORY_SAMPLES);
    bool any = false;
    v->in_one = true;
    v->own.n = 0;
    look_into(e, shard, v->policy->by == BY_CHANCE ? 1 : 2 * most, &any);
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
    used = usage_counted(e) + free;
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

static bool
open_state(struct engine *e)
{
    const struct policy *p = policy_of(e);
    if (!e->evict)
        e->evict = calloc(1, sizeof *e->evict);
    if (!e->evict)
        return false;
    if (e->evict->policy != p) {
        e->evict->policy = p;
        for (unsigned kind = 0; kind < HALF_LIFE_KINDS; kind++)
            e->evict->pool[kind].n = 0;
    }
    return true;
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
    if (e->evict)
        e->evict->spent_ns = 0;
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
    if (config_number(e, PARAM_MAXMEMORY_POLICY) != EVICT_NEVER && open_state(e)) {
        owes = owes ? owes : room_to_make(e, bytes);
        worked = work_for(e, bytes <= SMALL_MAX ? (uint64_t)owes : 0, &freed);
    }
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
    return config_number(e, PARAM_MAXMEMORY_POLICY) != EVICT_NEVER && !exec_keeps_all(e) &&
        open_state(e);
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

/* ---- a full region -------------------------------------------------------------------------- */

bool
evict_may(struct engine *e)
{
    bool any = false;
    if (!may_evict(e))
        return false;
    for (unsigned shard = 0; shard < e->region->nshards && !any; shard++)
        for (unsigned db = 0; db < e->region->databases && !any; db++)
            any = choice(e, shard, db) > 0;
    return any;
}

uint64_t
evict_of(struct engine *e, unsigned shard, uint64_t bytes, int64_t until_ns)
{
    uint64_t freed = 0;
    if (!may_evict(e))
        return 0;
    events_look(e); /* who is to know of the keys that go */
    for (unsigned misses = 0; freed < bytes && misses < MISSES_MAX;) {
        uint64_t before = freed;
        if (!(shard < e->region->nshards ? evict_one_of(e, (uint16_t)shard, &freed)
                                         : evict_one(e, &freed)))
            break;
        misses = freed > before ? 0 : misses + 1;
        if (is_over(e, until_ns))
            break;
    }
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
    if (excess_of(e, free) == 0 || !may_evict(e))
        return false;
    events_look(e); /* who is to know of the keys that go */
    return work(e, free, clock_ns() + AHEAD_NS, &freed) == WORKED_SOME;
}

void
evict_close(struct engine *e)
{
    if (e->evict)
        buf_destroy(&e->evict->name);
    free(e->evict);
    e->evict = NULL;
}
