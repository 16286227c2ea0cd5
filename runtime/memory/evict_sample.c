/* evict_sample.c - see evict_sample.h. */
#include "runtime/memory/evict_sample.h"

#include "runtime/exec/change_events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/long/long_read.h"
#include "runtime/memory/lrfu.h"
#include "runtime/server/control.h"
#include "runtime/value/type_value.h"
#include "shm/index/shm_table.h"

#define SEGMENTS_MAX 256u /* searched for volatile keys under one lock */
#define SEGMENT_SLOTS (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS)
#define SAMPLES_MAX (1 << 20) /* more than a segment of every shard holds */
#define LRFU_SAMPLES 3u /* times maxmemory-samples: the large keys that it looks for are rare */
#define INDEX_BYTES 16u /* about what a key takes in the index */
#define BUCKET_KEYS 3u  /* in a bucket that is half full */
#define SHARD_DRAWS 32u /* from one count of all shards, whose lines other processes write */

/* Subtracts the change streams, which are never evicted, from a count of keys. Else a write would
 * wait for ever for the eviction of a stream that is the last key. */
static APART uint64_t
minus_change_streams(
    const struct engine *e, const struct evict_group *g, unsigned shard, unsigned db, uint64_t keys)
{
    const struct change_events *all = e->exec.change_events;
    for (const struct change_target *s = all->streams; s < all->streams + all->nstreams; s++)
        keys -= keys > 0 && s->shard == shard && s->db == db &&
            (g->policy->volatile_only ? s->is_volatile : s->is_there);
    return keys;
}

/* Counts the keys of other nodes' slots, which are never evicted: a move would apply the source's
 * later writes to a missing key, which would then have only a part of its value. */
static inline uint64_t
foreign_keys(const struct engine *e, unsigned shard, unsigned db)
{
    return db == 0 ? exec_cluster_count_elsewhere_in(e, shard) : 0;
}

/* Counts the group's evictable keys in one database of a shard. Nobody counts the foreign keys that
 * expire, so this may be too low. If it were too high, a write could wait for ever. */
static inline uint64_t
evictable_keys(const struct engine *e, const struct evict_group *g, unsigned shard, unsigned db)
{
    const volatile struct shm_dbroot_sh *root = shm_region_dbroot(e->region, shard, db);
    uint64_t keys = g->policy->volatile_only ? root->expires : root->tree.count;
    if (keys == 0)
        return 0;
    const uint64_t foreign = foreign_keys(e, shard, db);
    keys -= foreign < keys ? foreign : keys;
    if (change_events_are_on(e))
        keys = minus_change_streams(e, g, shard, db, keys);
    return database_limit_of(&e->exec.limits, db) == g->of ? keys : 0;
}

uint64_t
evict_sample_count(const struct engine *e, const struct evict_group *g, unsigned shard)
{
    uint64_t keys = 0;
    if (g->policy->by == BY_NOTHING)
        return 0;
    if (g->of)
        return evictable_keys(e, g, shard, g->of->db);
    for (unsigned db = 0; db < e->region->databases; db++)
        keys += evictable_keys(e, g, shard, db);
    return keys;
}

bool
evict_sample_any(const struct engine *e, const struct evict_group *g)
{
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        if (evict_sample_count(e, g, shard) > 0)
            return true;
    return false;
}

/* Draws a shard in proportion to its keys in database 0, the only one of a cluster. */
static unsigned
weighted_shard(struct engine *e)
{
    struct evict *v = e->evict;
    unsigned low = 0, high = e->region->nshards - 1;
    if (v->shard_draws++ % SHARD_DRAWS == 0 || v->keys_through[high] == 0) {
        uint64_t sum = 0;
        for (unsigned shard = 0; shard <= high; shard++)
            v->keys_through[shard] = sum += evictable_keys(e, v->group, shard, 0);
        if (sum == 0)
            return 0;
    }
    const uint64_t nth = rand_below(&e->exec.random, v->keys_through[high]);
    while (low < high) {
        const unsigned middle = (low + high) / 2;
        if (v->keys_through[middle] > nth)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

unsigned
evict_sample_shard(struct engine *e)
{
    if (e->cluster)
        return weighted_shard(e);
    const unsigned shards = e->region->nshards;
    unsigned best = 0;
    uint64_t most = 0;
    for (unsigned i = 0, found = 0; i < shards && found < 2; i++) {
        const unsigned shard = (unsigned)rand_below(&e->exec.random, shards);
        const uint64_t keys = evict_sample_count(e, e->evict->group, shard);
        found += keys > 0;
        if (keys >= most) {
            best = shard;
            most = keys;
        }
    }
    return best;
}

bool
evict_sample_group(struct engine *e, unsigned shard)
{
    struct evict *v = e->evict;
    uint64_t sum = 0;
    for (struct evict_group *g = v->groups; g < v->groups + v->ngroups; g++) {
        uint64_t keys = evict_sample_count(e, g, shard);
        sum += keys;
        if (keys > 0 && rand_below(&e->exec.random, sum) < keys)
            v->group = g;
    }
    return sum > 0;
}

unsigned
evict_sample_size(const struct engine *e)
{
    const struct evict_rule *p = e->evict->group->policy;
    int64_t samples = p->by == BY_CHANCE ? 1 : config_number(e, PARAM_MAXMEMORY_SAMPLES);
    return (unsigned)(samples < SAMPLES_MAX ? samples : SAMPLES_MAX) *
        (p->clock == SHM_CLOCK_BOTH ? LRFU_SAMPLES : 1);
}

/* One database of a locked shard. */
struct sampling {
    struct engine *engine;
    const struct evict_rule *policy;
    struct shm_clock *clock;
    struct shm_tree tree;
    unsigned db;
    uint64_t foreign; /* foreign_keys */
    struct evict_pool *pool;
    unsigned nstreams;
    const struct shm_entry_sh **streams; /* the entries of its change streams */
};

/* Fills g->streams, and notes for minus_change_streams which streams exist. */
static APART void
find_streams(struct sampling *g)
{
    struct change_events *all = g->engine->exec.change_events;
    for (struct change_target *s = all->streams; s < all->streams + all->nstreams; s++) {
        struct shm_place place;
        if (s->shard != g->tree.shard || s->db != g->db)
            continue;
        s->is_there = shm_table_find(&g->tree, s->position, s->name.data, s->name.len, &place);
        s->is_volatile = s->is_there && (place.entry->flags & SHM_ENTRY_EXPIRES);
        if (s->is_there)
            g->streams[g->nstreams++] = place.entry;
    }
}

static inline bool
is_stream(const struct sampling *g, const struct shm_entry_sh *entry)
{
    for (unsigned i = 0; i < g->nstreams; i++)
        if (g->streams[i] == entry)
            return true;
    return false;
}

static inline bool
is_foreign(const struct sampling *g, const struct shm_entry_sh *entry)
{
    return g->foreign > 0 &&
        exec_cluster_is_elsewhere(g->engine, shm_table_key_position(g->tree.region, entry));
}

struct sample {
    const struct shm_entry_sh *entry;
    uint8_t bucket, slot;
};

static uint64_t
rank_by_density(const struct sampling *g, const struct shm_entry_sh *entry, uint16_t clock)
{
    struct engine *e = g->engine;
    uint64_t bytes;
    if (shm_entry_is(entry, SHM_TYPE_STRING) && shm_entry_encoding(entry) != TYPE_STRING_BLOB &&
        shm_entry_encoding(entry) != TYPE_STRING_COLD_BLOB && !(entry->flags & SHM_ENTRY_KEYBLOB))
        bytes = shm_entry_bytes(entry);
    else if (long_read_any(e) &&
        long_read_has(e, g->db, g->tree.position_of(e->region, entry), entry))
        return 0; /* it cannot be evicted now */
    else
        bytes = type_value_memory(e->region, entry, 1);
    return lrfu_sample(e, shm_clock_cohort(g->clock, clock), bytes + INDEX_BYTES);
}

static uint64_t
rank_of(const struct sampling *g, const struct shm_entry_sh *entry, uint16_t clock)
{
    if (g->policy->clock == SHM_CLOCK_BOTH)
        return rank_by_density(g, entry, clock);
    if (g->policy->by == BY_CLOCK)
        return shm_clock_rank(g->clock, clock);
    return g->policy->by == BY_EXPIRY ? UINT64_MAX - (uint64_t)shm_entry_expiry(entry) : 0;
}

/* Lists up to `most` evictable keys of a segment, from a random slot on. Returns how many. */
static unsigned
list_samples(const struct sampling *g, const struct shm_segment_sh *s, unsigned most,
    struct sample to[SEGMENT_SLOTS])
{
    const struct evict_rule policy = *g->policy;
    unsigned slots = s->buckets * SHM_BUCKET_SLOTS, n = 0;
    xassert(slots <= SEGMENT_SLOTS);
    unsigned first = (unsigned)rand_below(&g->engine->exec.random, slots);
    unsigned bucket = first / SHM_BUCKET_SLOTS, slot = first % SHM_BUCKET_SLOTS;
    for (unsigned i = 0; i <= most / BUCKET_KEYS && i < s->buckets; i++)
        __builtin_prefetch(&s->bucket[shm_table_behind_home(bucket, i, s->buckets)]);
    for (; slots > 0 && n < most; slots--, slot++) {
        if (slot == SHM_BUCKET_SLOTS) {
            slot = 0;
            bucket = bucket + 1 < s->buckets ? bucket + 1 : 0;
        }
        uint64_t word = atomic_load_explicit(&s->bucket[bucket].slot[slot], memory_order_relaxed);
        if (!word)
            continue;
        const struct shm_entry_sh *entry = shm_at(g->tree.region, word << 16 >> 16);
        if (policy.clock == SHM_CLOCK_BOTH)
            __builtin_prefetch(entry); /* for its size */
        if ((!policy.volatile_only || (entry->flags & SHM_ENTRY_EXPIRES)) && !is_stream(g, entry) &&
            !is_foreign(g, entry))
            to[n++] = (struct sample){entry, (uint8_t)bucket, (uint8_t)slot};
    }
    return n;
}

static unsigned
sample_segment(const struct sampling *g, const struct shm_segment_sh *s, unsigned most)
{
    struct sample samples[SEGMENT_SLOTS];
    unsigned n = list_samples(g, s, most, samples);
    for (unsigned i = 0; i < n; i++) {
        const struct sample *at = &samples[i];
        const struct shm_bucket_sh *b = &s->bucket[at->bucket];
        uint16_t clock = atomic_load_explicit(&b->clock[at->slot], memory_order_relaxed);
        uint64_t rank = rank_of(g, at->entry, clock);
        if (!evict_pool_wants(g->pool, rank))
            continue;
        const struct evict_candidate k = {.rank = rank,
            .prefix = s->prefix,
            .word = atomic_load_explicit(&b->slot[at->slot], memory_order_relaxed),
            .bucket = at->bucket,
            .slot = at->slot,
            .shard = (uint16_t)g->tree.shard,
            .db = (uint16_t)g->db,
            .clock = clock};
        evict_pool_add(g->pool, &k);
    }
    return n;
}

static double
density_of(const struct shm_segment_sh *s)
{
    return s->count * (double)(1ull << (s->depth < 63 ? s->depth : 63));
}

/* A segment with positions that share their leading `bits` with `first`. The other bits are a hash,
 * so segments should be equally dense. Taking the denser of two keeps them so (see
 * evict_sample_shard). NULL: the tree is empty. */
static const struct shm_segment_sh *
segment_within(const struct sampling *g, uint64_t first, unsigned bits)
{
    struct rand *r = &g->engine->exec.random;
    const struct shm_segment_sh *a = shm_table_segment(&g->tree, first | rand_next(r) >> bits);
    const struct shm_segment_sh *b = shm_table_segment(&g->tree, first | rand_next(r) >> bits);
    return a && b && density_of(b) > density_of(a) ? b : a;
}

static uint32_t
own_keys_of(const struct sampling *g, unsigned slot)
{
    return g->foreign > 0 && exec_cluster_is_elsewhere(g->engine, shm_table_keyslot_begin(slot))
        ? 0
        : g->tree.region->keyslots[slot];
}

/* Draws one of the shard's key slots in proportion to its keys, except foreign ones. */
static unsigned
weighted_keyslot(const struct sampling *g)
{
    const struct shm_region *r = g->tree.region;
    const unsigned slots = SHM_KEYSLOTS / r->nshards, first = g->tree.shard * slots;
    xassert(g->db == 0 && g->tree.sh->count > g->foreign);
    uint64_t nth = rand_below(&g->engine->exec.random, g->tree.sh->count - g->foreign);
    unsigned slot = first;
    for (uint32_t keys; slot < first + slots - 1 && nth >= (keys = own_keys_of(g, slot)); slot++)
        nth -= keys;
    return slot;
}

static bool
lacks_candidates(const struct sampling *g, const struct shm_segment_sh *s)
{
    return g->policy->volatile_only && s->min_expiry == SHM_NEVER;
}

/* In a cluster, a hash tag may put most keys into one key slot. If these have no time to live,
 * they must not hide the shard's volatile keys. */
static const struct shm_segment_sh *
random_segment(const struct sampling *g)
{
    const struct shm_tree *t = &g->tree;
    if (g->engine->cluster && g->db == 0) {
        const uint64_t first = shm_table_keyslot_begin(weighted_keyslot(g));
        const struct shm_segment_sh *s = segment_within(g, first, SHM_KEYSLOT_BITS);
        if (s && !lacks_candidates(g, s))
            return s;
    }
    return segment_within(g, (uint64_t)t->shard << 1 << (63 - t->skip_bits), t->skip_bits);
}

/* Samples a random segment. Volatile keys may be rare, so it tries further segments until one has
 * some. */
static unsigned
sample_tree(const struct sampling *g, unsigned most)
{
    const struct shm_tree *t = &g->tree;
    const struct shm_segment_sh *s = random_segment(g);
    for (unsigned i = 0; s && i < SEGMENTS_MAX; i++) {
        unsigned n = lacks_candidates(g, s) ? 0 : sample_segment(g, s, most);
        if (n > 0)
            return n;
        uint64_t next;
        if (!shm_table_behind(t, s, s->buckets - 1u, &next))
            next = (uint64_t)t->shard << 1 << (63 - t->skip_bits); /* wrap around */
        s = shm_table_segment(t, next);
    }
    /* A key may expire at SHM_NEVER itself. It is counted, so a write waits until it is found. */
    s = s ? random_segment(g) : NULL;
    return s ? sample_segment(g, s, most) : 0;
}

unsigned
evict_sample(struct engine *e, uint16_t shard, unsigned most, struct evict_pool *pool)
{
    const struct evict_group *group = e->evict->group;
    const bool by_density = group->policy->clock == SHM_CLOCK_BOTH;
    unsigned n = 0;
    if (by_density)
        lrfu_learn(e);
    e->tx.patience_us = EVICT_PATIENCE_US;
    shm_tx_enter_read(&e->tx, &shard, 1);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    for (unsigned db = 0; db < e->region->databases && e->tx.want == SHM_WANT_NOTHING; db++) {
        if (evictable_keys(e, group, shard, db) == 0)
            continue;
        const struct shm_entry_sh *streams[CHANGE_RULES_MAX];
        struct sampling g = {.engine = e,
            .policy = group->policy,
            .clock = exec_clock(&e->exec, db),
            .tree = shm_tree_of_db(e->region, shard, db),
            .db = db,
            .foreign = foreign_keys(e, shard, db),
            .pool = pool,
            .streams = streams};
        if (g.foreign >= g.tree.sh->count) /* the map has changed since `evictable_keys` */
            continue;
        if (change_events_are_on(e))
            find_streams(&g);
        if (by_density) /* with a stale time, others' newest keys would look very old */
            lrfu_set_clock(e, g.clock);
        n += sample_tree(&g, most);
    }
    shm_tx_leave_read(&e->tx);
    return n;
}
