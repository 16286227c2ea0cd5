/* pool.c - how large the reserve is, and keeping it so (see pool.h). Fails: refused memory lowers the region's limit. */
#include "worker/housekeeper/pool.h"

#include <sys/mman.h>
#include <sys/param.h>

#include "shm/alloc/shm_back.h"
#include "shm/tx/shm_gate.h"
#include "shm/log/shm_ring_back.h"
#include "shm/alloc/shm_span.h"

#define POOL_MIN (32u << 20)
#define POOL_CHURN (2 * POOL_MIN) /* the reserve, and the spans that come and go */
#define POOL_LOADING (8u << 20)
#define POOL_MAX (256u << 20)
#define POOL_REST (1u << 19) /* so that one extent is enough for an empty server */
#define POOL_REST_PART 256u
#define GROWN_SPANS 16u                /* so many more in use: the data grow */
#define REST_NS (2 * SECOND_NS)
#define LARGE_EXTENTS 768u             /* from here on the front has huge pages: their 15 MB are then 1 % */
#define BEYOND_PART 25u                /* of maxmemory may be committed ahead beyond it */
#define SPANS(bytes) ((uint64_t)(bytes) / SHM_SPAN_BYTES)
#define STEP_EXTENTS 4u
#define SECOND_NS 1000000000LL
#define SURPLUS_NS SECOND_NS
#define NEEDED_NS (30 * SECOND_NS) /* longer than a union of millions of members reads before it needs memory again */

void
pool_init(struct pool *p, struct shm_region *r, unsigned slot)
{
    *p = (struct pool){.region = r, .slot = slot, .ahead_bytes = POOL_MAX, .reserve = SPANS(POOL_REST)};
    shm_hollow_count(r);
}

bool
pool_grows(const struct pool *p, int64_t now_ns)
{
    return p->grown_ns != 0 && now_ns - p->grown_ns < REST_NS;
}

/* The least that is kept: little while the data rest. */
static uint64_t
least(const struct pool *p, uint64_t used, int64_t now_ns)
{
    if (pool_grows(p, now_ns))
        return SPANS(POOL_MIN);
    uint64_t part = used / POOL_REST_PART;
    return part < SPANS(POOL_REST) ? SPANS(POOL_REST) : part < SPANS(POOL_MIN) ? part : SPANS(POOL_MIN);
}

/* The reserve follows what was used, upwards at once, downwards each second. A load needs little: loaders wait for memory, and
 * what is committed beyond the data would only be given back. */
static void
adapt(struct pool *p, uint64_t used, int64_t now_ns)
{
    const bool was_loading = p->is_loading; /* then the growth since the last turn is the end of the load */
    p->is_loading = atomic_load(&p->region->header->state) == SHM_REGION_LOADING;
    if (p->is_loading || was_loading) {
        p->grown_ns = 0;
        p->used_before = used;
        p->reserve = MAX(least(p, used, now_ns), SPANS(POOL_LOADING));
        return;
    }
    if (used > p->used_before + GROWN_SPANS && p->second_ns != 0)
        p->grown_ns = now_ns;
    uint64_t min = least(p, used, now_ns);
    if (p->reserve < min)
        p->reserve = min;
    if (now_ns - p->second_ns < SECOND_NS)
        return;
    uint64_t quarter = used > p->used_before ? (used - p->used_before) / 4 : 0;
    uint64_t wanted = quarter < min ? min : quarter > SPANS(POOL_MAX) ? SPANS(POOL_MAX) : quarter;
    p->reserve = wanted > p->reserve || min < SPANS(POOL_MIN) ? wanted : p->reserve - (p->reserve - wanted + 1) / 2;
    p->used_before = used;
    p->second_ns = now_ns;
}

/* So many free spans, or as many as the limit of the data and the memory limit allow. `spare` are free now. */
static uint64_t
limited(const struct pool *p, uint64_t used, uint64_t spare, uint64_t spans)
{
    int64_t ahead = (int64_t)spare + p->ahead_bytes / (int64_t)SHM_SPAN_BYTES;
    spans = MIN(spans, (uint64_t)MAX(ahead, (int64_t)SHM_SPANS_PER_EXTENT));
    uint64_t limit = SPANS(p->limit + p->limit / BEYOND_PART);
    uint64_t most = limit > used + SHM_SPANS_PER_EXTENT ? limit - used : SHM_SPANS_PER_EXTENT;
    return p->limit != 0 && spans > most ? most : spans;
}

/* Has the kernel zero a huge page, which it then gives to the next who wants one: shm_region_commit.
 *
 * There it would be zeroed without a pause for whom the core is wanted by: 0.3 ms, and 4 ms in a virtual machine whose host gives memory
 * when it is first touched. The first touch of private memory makes way. Writers of new keys on the housekeeper's core, 150,000 a second,
 * had a p99 of 3.0 ms without this, of 0.25 ms with it (Linux 6.18). */
static void
ready_huge_page(void)
{
    size_t room = 2 * SHM_EXTENT_BYTES - 4096; /* one huge page lies in it, wherever it begins */
    char *p = mmap(NULL, room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return;
    madvise(p, room, MADV_HUGEPAGE);
    *(volatile char *)(p + SHM_EXTENT_BYTES - 4096) = 1;
    munmap(p, room);
}

/* One extent, between those who want the core. Nobody is served while files are loaded: then the page would be zeroed twice in vain. */
static bool
commit_extent(struct pool *p)
{
    slice_yield(&p->work);
    if (p->region->header->page_kind == SHM_PAGES_THP && shm_gate_is_open(p->region))
        ready_huge_page();
    return shm_region_commit(p->region, 1) == 1;
}

/* Commits what `lacking` spans need, a few extents at a time: first those that have given their memory back in part. */
static bool
commit(struct pool *p, uint64_t lacking, int64_t now_ns)
{
    struct shm_header_sh *h = p->region->header;
    uint64_t extents = (lacking + SHM_SPANS_PER_EXTENT - 1) / SHM_SPANS_PER_EXTENT;
    unsigned step = extents < STEP_EXTENTS ? (unsigned)extents : STEP_EXTENTS;
    if (p->refused_ns && now_ns - p->refused_ns <= SECOND_NS)
        return false;
    while (step > 0 && shm_hollow_fill(p->region, &p->hollow))
        step--;
    if (step > 0 && atomic_load(&h->committed_extents) >= atomic_load(&h->allowed_extents))
        return false;
    while (step > 0 && commit_extent(p))
        step--;
    p->refused_ns = step == 0 ? 0 : now_ns;
    atomic_store(&h->committed_limit, atomic_load(step == 0 ? &h->allowed_extents : &h->committed_extents));
    return step == 0;
}

/* Gives back a piece of what has been too much for a while: the last extents, or while the data rest free spans before them. */
static void
give_back(struct pool *p, uint64_t surplus, int64_t now_ns)
{
    uint64_t extents = surplus / SHM_SPANS_PER_EXTENT;
    p->stuck = extents < p->stuck ? extents : p->stuck;
    if (extents == 0) {
        p->surplus_ns = 0;
        return;
    }
    if (p->surplus_ns == 0)
        p->surplus_ns = now_ns;
    if (now_ns - p->surplus_ns < SURPLUS_NS)
        return;
    unsigned n = extents < SHM_RETURN_EXTENTS_MAX ? (unsigned)extents : SHM_RETURN_EXTENTS_MAX;
    bool gives = shm_return_begin(p->region, p->slot, &p->giving, n) > 0;
    p->stuck = extents - p->giving.n;
    uint64_t between = surplus < SHM_HOLLOW_MAX ? surplus : SHM_HOLLOW_MAX;
    if (!gives && !pool_grows(p, now_ns))
        gives = shm_hollow_begin(p->region, p->slot, &p->hollow, (unsigned)between) > 0;
    if (!gives)
        p->surplus_ns = now_ns; /* the last extent is in use: look again later */
}

/* Twice what a large command had claimed, so that its next try gets on, till it has ended. */
static uint64_t
needed(struct pool *p, int64_t now_ns)
{
    _Atomic uint64_t *told = &p->region->header->spans_needed;
    uint64_t n = atomic_load(told) ? atomic_exchange(told, 0) : 0;
    if (n > 0 && n >= p->needed / 2) {
        p->needed = n > p->needed ? n : p->needed;
        p->needed_ns = now_ns;
    } else if (now_ns - p->needed_ns > NEEDED_NS) {
        p->needed = 0;
    }
    return 2 * p->needed;
}

/* In a nearly full file system the log's rings get all their memory, before the data take it. */
static void
secure_rings(struct pool *p)
{
    unsigned slots = atomic_load(&p->region->header->ring_slots);
    shm_ring_back_watch(p->region, slots);
    if (shm_ring_back_is_sparse(p->region)) {
        p->whole_rings = 0;
    } else if (p->whole_rings < slots) {
        p->whole_rings = slots;
        shm_ring_back_all(p->region, slots);
    }
}

/* Must data move below a lowered limit, where nearly all their room has given its memory back? The
 * reserve does not help them, because it lies in the spans that they have left. */
static bool
lacks_room_in_front(const struct pool *p, uint64_t used)
{
    if (p->beyond == 0 || p->ahead_bytes < (int64_t)SHM_EXTENT_BYTES)
        return false;
    const uint64_t extents = atomic_load(&p->region->header->committed_extents);
    const uint64_t front = extents - MIN(p->beyond, extents);
    uint64_t spare = 0;
    for (uint64_t i = 0; i < front && spare < SPANS(POOL_REST); i++)
        spare += atomic_load_explicit(&p->region->extent_hints[i], memory_order_relaxed);
    return spare < SPANS(POOL_REST) && used + SPANS(POOL_REST) < front * SHM_SPANS_PER_EXTENT;
}

bool
pool_step(struct pool *p, int64_t now_ns, bool reclaiming)
{
    struct shm_header_sh *h = p->region->header;
    uint64_t wanted = atomic_load(&h->commit_wanted);
    bool missed = wanted != p->wanted_before;
    p->wanted_before = wanted;
    secure_rings(p);
    if (!shm_return_finish(p->region, p->slot, &p->giving)) {
        if (!missed)
            return false;
        shm_return_cancel(p->region, &p->giving);
    }
    if (!shm_hollow_finish(p->region, p->slot, &p->hollow)) {
        if (!missed)
            return false;
        shm_hollow_cancel(p->region, &p->hollow);
    }
    uint64_t spare = shm_span_count_free(p->region);
    uint64_t all = atomic_load(&h->committed_extents) * SHM_SPANS_PER_EXTENT - shm_hollow_spans(h);
    if (missed)
        p->grown_ns = now_ns;
    uint64_t used = all > spare ? all - spare : 0;
    adapt(p, used, now_ns);
    p->reserve = limited(p, used, spare, p->reserve);
    uint64_t reused = churn_note(&p->churn, used, shm_region_used(p->region), now_ns) ? limited(p, used, spare, SPANS(POOL_CHURN)) : 0;
    uint64_t enough = reclaiming && !missed && p->reserve > SPANS(POOL_MIN) / 2 ? SPANS(POOL_MIN) / 2 : p->reserve;
    uint64_t large = needed(p, now_ns);
    if (!p->has_huge_front && all / SHM_SPANS_PER_EXTENT >= LARGE_EXTENTS) {
        p->has_huge_front = true;
        shm_back_huge(p->region);
    }
    enough = large > enough ? large : enough;
    if (spare < enough) {
        p->stuck = 0;
        return commit(p, enough - spare, now_ns);
    }
    if (lacks_room_in_front(p, used)) {
        p->hollow.filled = 0; /* the search begins there */
        shm_hollow_fill(p->region, &p->hollow);
    }
    /* Spans that have given their memory back are no surplus, but they still count for the limit. */
    if (p->beyond > 0 && shm_hollow_spans(h) > 0 &&
        shm_return_begin(p->region, p->slot, &p->giving, (unsigned)MIN(p->beyond, SHM_RETURN_EXTENTS_MAX)) > 0)
        return false;
    uint64_t kept = MAX(MAX(large, reused), p->reserve);
    give_back(p, spare > kept ? spare - kept : 0, now_ns);
    return false;
}
