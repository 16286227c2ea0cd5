/* evict_keys.c - see evict_keys.h. */
#include "runtime/memory/evict_keys.h"

#include "lib/base/probes.h"
#include "runtime/exec/change_events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/write_hold.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "runtime/long/long_read.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/evict_sample.h"
#include "runtime/server/control.h"
#include "runtime/server/restoring.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/alloc/shm_span.h"

#define NAME_KEPT 4096u         /* bytes of private memory for a key's name */
#define RECLAIM_BLOCKS 128u     /* freed in one transaction */
#define BATCH_BYTES (64u << 10) /* end a batch, to bound its time under a lock */
#define BATCH_SHARDS 64u        /* that a batch samples, at most */

struct batch {
    struct evict_pool *pool;
    unsigned keys;        /* that it may still evict */
    uint64_t goal, freed; /* bytes */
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

/* The candidate's entry; NULL if it has moved, gone or been used since. Needs the shard's lock. */
static const struct shm_entry_sh *
find_candidate(const struct engine *e, const struct evict_candidate *k)
{
    const struct evict_rule *p = e->evict->group->policy;
    const struct shm_tree t = shm_tree_of_db(e->region, k->shard, k->db);
    const struct shm_segment_sh *s = shm_table_segment(&t, k->prefix);
    if (!s || k->bucket >= s->buckets)
        return NULL;
    const struct shm_bucket_sh *b = &s->bucket[k->bucket];
    if (atomic_load_explicit(&b->slot[k->slot], memory_order_relaxed) != k->word ||
        (p->by == BY_CLOCK &&
            atomic_load_explicit(&b->clock[k->slot], memory_order_relaxed) != k->clock))
        return NULL;
    const struct shm_entry_sh *entry = shm_at(e->region, k->word << 16 >> 16);
    return !p->volatile_only || (entry->flags & SHM_ENTRY_EXPIRES) ? entry : NULL;
}

/* Deletes a candidate inside the transaction. Returns its bytes, 0 if it stays. */
static uint64_t
delete_candidate(struct cmd *c, const struct evict_candidate *k)
{
    struct engine *e = c->engine;
    const struct shm_entry_sh *entry = find_candidate(e, k);
    struct key_ref ref;
    if (!entry)
        return 0;
    uint64_t position = shm_table_key_position(e->region, entry);
    if (long_read_has(e, k->db, position, entry) || exec_cluster_is_elsewhere(e, position) ||
        restoring_is_building(e->control, k->db, position) || !copy_name(e, entry))
        return 0;
    const struct buf *name = &e->evict->name;
    if (change_events_are_on(e) &&
        (change_events_is_stream(e, k->db, name->data, name->len) || /* sampled before its rule */
            change_events_must_wait(e, k->db, entry, KEYSPACE_EVICTED)))
        return 0;
    uint64_t bytes = type_value_memory(e->region, entry, 1);
    if (!keyspace_find_at(c, k->db, position, name->data, name->len, &ref) ||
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

/* Evicts the batch's candidates in one shard. False: the transaction failed. */
static bool
evict_from_shard(struct engine *e, struct batch *b, uint16_t shard)
{
    struct {
        uint64_t bytes;
        unsigned db;
    } gone[EVICT_BATCH];
    struct evict_candidate k;
    struct cmd c;
    unsigned n = 0;
    uint64_t bytes = 0;
    xassert(b->keys <= EVICT_BATCH);
    if (!own_write_begin(&c, e, &shard, 1, EVICT_PATIENCE_US))
        return false;
    /* The role may have changed since sampling, and a replica keeps all keys of its primary. */
    const bool keeps_all = exec_keeps_keys(e);
    while (e->tx.want == SHM_WANT_NOTHING && b->freed + bytes < b->goal &&
        evict_pool_take(b->pool, shard, b->keys, &k)) {
        uint64_t size = keeps_all ? 0 : delete_candidate(&c, &k);
        /* A stale candidate counts too, or the batch would reach down to keys that should stay. But
         * one key must be evicted. */
        if (size > 0 || b->keys > 1 || b->freed + bytes > 0)
            b->keys--;
        if (size == 0)
            continue;
        gone[n].db = k.db;
        gone[n++].bytes = size;
        bytes += size;
    }
    if (!own_write_commit(&c))
        return false;
    for (unsigned i = 0; i < n; i++) {
        db_usage_note_evicted(e, gone[i].db);
        PROBE_1(eviction, gone[i].bytes);
    }
    e->exec.evicted += n;
    control_gauge_add(&e->control->slot[e->slot].evicted_for[e->evict->reason], n);
    b->freed += bytes;
    if (n > 0)
        e->evict->victim_bytes = bytes / n;
    return true;
}

/* Starts to load what deleting the best candidates will read, so that the cache misses overlap. */
static inline __attribute__((always_inline)) void
prefetch_victims(const struct shm_region *r, const struct batch *b)
{
    for (unsigned i = 0; i < b->keys && i < b->pool->n; i++) {
        const shm_off entry = b->pool->key[b->pool->n - 1 - i].word << 16 >> 16;
        const uint64_t span = shm_span_of(r, entry);
        __builtin_prefetch(r->base + entry);
        __builtin_prefetch(&r->span_words[span]);
        __builtin_prefetch(&r->span_metas[span], 1);
        __builtin_prefetch(r->span_metas[span].bitmap, 1);
    }
}

/* Evicts the best of the pool; at most `earned` keys, for which enough were sampled, or one. */
static void
evict_best(struct engine *e, struct batch *b, unsigned earned)
{
    struct evict_candidate dropped;
    if (b->keys > earned)
        b->keys = earned > 0 ? earned : 1;
    prefetch_victims(e->region, b);
    while (b->keys > 0 && b->freed < b->goal && b->pool->n > 0) {
        uint16_t shard = b->pool->key[b->pool->n - 1].shard;
        if (evict_from_shard(e, b, shard))
            continue;
        /* The next batch tries another shard, and one key, which needs least memory. */
        while (evict_pool_take(b->pool, shard, EVICT_POOL_SIZE, &dropped))
            ;
        e->evict->victim_bytes = 0;
        return;
    }
}

/* Random policies evict single keys: no rank would even out the holes that batches leave. */
static struct batch
plan_batch(const struct evict *v, struct evict_pool *pool, uint64_t goal, uint64_t freed)
{
    xassert(freed < goal);
    uint64_t bytes = goal - freed < BATCH_BYTES ? goal - freed : BATCH_BYTES, keys = 1;
    if (v->victim_bytes > 0 && v->group->policy->by != BY_CHANCE)
        keys += (bytes - 1) / v->victim_bytes;
    return (struct batch){
        .pool = pool, .keys = keys < EVICT_BATCH ? (unsigned)keys : EVICT_BATCH, .goal = bytes};
}

bool
evict_keys_of_group(struct engine *e, uint64_t goal, uint64_t *freed)
{
    struct evict_group *g = e->evict->group;
    struct batch b = plan_batch(e->evict, &g->pool, goal, *freed);
    const unsigned shards = e->region->nshards, each = evict_sample_size(e);
    unsigned from = evict_sample_shard(e), sampled = 0, visited = 0;
    for (unsigned i = 0; i < shards && visited < BATCH_SHARDS && sampled < b.keys * each; i++) {
        uint16_t shard = (uint16_t)((from + i) % shards);
        if (evict_sample_count(e, g, shard) == 0)
            continue;
        visited++;
        sampled += evict_sample(e, shard, b.keys * each - sampled, b.pool);
    }
    const bool any = visited > 0;
    if (any)
        evict_best(e, &b, sampled / each);
    *freed += b.freed;
    return any;
}

bool
evict_keys(struct engine *e, uint64_t goal, uint64_t *freed)
{
    struct evict *v = e->evict;
    unsigned shards = e->region->nshards;
    v->group = v->groups;
    if (v->ngroups == 1)
        return evict_keys_of_group(e, goal, freed);
    unsigned from = (unsigned)rand_below(&e->exec.random, shards);
    for (unsigned i = 0; i < shards; i++)
        if (evict_sample_group(e, (from + i) % shards))
            return evict_keys_of_group(e, goal, freed);
    return false;
}

static void
reclaim_some(struct engine *e, uint16_t shard)
{
    struct cmd c;
    if (!own_write_begin(&c, e, &shard, 1, EVICT_PATIENCE_US))
        return;
    shm_reclaim_step(&e->tx, shard, RECLAIM_BLOCKS);
    own_write_commit(&c);
}

/* Finds a shard with unlinked values that are not freed yet. */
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

bool
evict_reclaim(struct engine *e)
{
    uint16_t shard;
    if ((!e->evict && !evict_state_open(e)) || !find_unlinked(e, &shard))
        return false;
    reclaim_some(e, shard);
    return true;
}
