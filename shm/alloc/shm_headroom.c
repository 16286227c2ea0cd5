/* shm_headroom.c - see shm_headroom.h. */
#include "shm/alloc/shm_headroom.h"

#include <sys/param.h>

#include "shm/alloc/shm_class.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/tx/shm_mode.h"
#include "shm/alloc/shm_span.h"

#define HEADROOM_PART 16u

static enum shm_rank own_rank;

enum shm_rank
shm_headroom_set_rank(enum shm_rank rank)
{
    const enum shm_rank before = own_rank;
    own_rank = rank;
    return before;
}

uint64_t
shm_headroom_region_spans(const struct shm_region *r)
{
    return atomic_load(&r->header->committed_limit) * SHM_SPANS_PER_EXTENT;
}

uint64_t
shm_headroom_spans(const struct shm_region *r)
{
    return shm_headroom_region_spans(r) / HEADROOM_PART;
}

void
shm_headroom_limit_clients(struct shm_region *r, uint64_t extents)
{
    atomic_store(&shm_hollow_of(r->header)->client_extents, extents);
}

uint64_t
shm_headroom_client_spans(const struct shm_region *r, uint64_t extents)
{
    const uint64_t spans = extents * SHM_SPANS_PER_EXTENT;
    return spans - MIN(spans / HEADROOM_PART + shm_span_reserve(r), spans);
}

static uint64_t
client_floor(const struct shm_region *r)
{
    const uint64_t all = shm_headroom_region_spans(r);
    const uint64_t extents = atomic_load(&shm_hollow_of(r->header)->client_extents);
    const uint64_t usable = extents ? MIN(extents * SHM_SPANS_PER_EXTENT, all) : all;
    return all - usable + shm_span_reserve(r) + usable / HEADROOM_PART;
}

uint64_t
shm_headroom_floor(const struct shm_region *r, enum shm_rank rank)
{
    if (rank == SHM_RANK_CLIENT)
        return client_floor(r);
    const uint64_t reserve = shm_span_reserve(r), headroom = shm_headroom_spans(r);
    if (rank == SHM_RANK_BORROWER)
        return reserve + headroom / 2;
    if (rank == SHM_RANK_INDEX && shm_mode_role(r) != SHM_ROLE_REPLICA)
        return reserve + headroom / 4;
    /* A snapshot begins with a span for each shard. Meanwhile key indexes may take a few. */
    return MAX(reserve / 2, MIN(r->nshards + r->nshards / 8, reserve));
}

bool
shm_headroom_admits(const struct shm_region *r, enum shm_rank rank)
{
    return shm_span_has_more_than(r, shm_headroom_floor(r, rank));
}

/* As shm_search_count, whose module builds on the allocator. */
static bool
has_indexes(const struct shm_region *r)
{
    return __atomic_load_n(&r->shards[0].search_indexes, __ATOMIC_RELAXED) > 0;
}

void
shm_headroom_promise(struct shm_region *r, uint64_t bytes)
{
    if (!has_indexes(r))
        bytes = 0;
    atomic_store(&r->header->promised_spans, (bytes + SHM_SPAN_BYTES - 1) / SHM_SPAN_BYTES);
}

uint64_t
shm_headroom_promised(const struct shm_region *r)
{
    const uint64_t spans = atomic_load(&r->header->promised_spans);
    return spans > 0 && has_indexes(r) ? spans : 0;
}

static bool
is_loading(const struct shm_tx *tx)
{
    return tx->bare && !tx->rest;
}

/* Halfway between the lowest floor for data and the spans that a snapshot begins with. So an entry
 * that got a block usually gets its place in the index too, and the snapshot's walk finds spans. */
static uint64_t
table_floor(const struct shm_region *r)
{
    const uint64_t data = shm_headroom_floor(r, SHM_RANK_SERVER);
    return (data + MIN(r->nshards, data)) / 2;
}

bool
shm_headroom_may_claim(const struct shm_tx *tx, unsigned class)
{
    const bool comes_back = class == SHM_CLASS_WHOLE || class == SHM_CLASS_KEEP;
    if (comes_back || is_loading(tx) || (tx->urgent && own_rank == SHM_RANK_SERVER))
        return true;
    if (!shm_class_holds_data(class))
        return shm_span_has_more_than(tx->region, table_floor(tx->region));
    const enum shm_rank rank = tx->urgent ? SHM_RANK_SERVER : own_rank;
    const uint64_t promised = rank == SHM_RANK_CLIENT ? shm_headroom_promised(tx->region) : 0;
    return shm_span_has_more_than(tx->region, shm_headroom_floor(tx->region, rank) + promised);
}
