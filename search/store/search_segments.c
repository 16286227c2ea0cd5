/* search_segments.c - see search_segments.h. */
#include "search/store/search_segments.h"

#include <stdlib.h>
#include <time.h>

#include "shm/alloc/shm_epoch.h"
#include "shm/tx/shm_gate.h"

#define UPLOAD_APART_BYTES (256u << 10) /* some 50 us of copying */
#define PIN_CLAIMED UINT64_MAX

_Static_assert(
    FT_LEAF == SHM_BLOB_LEAF && FT_FANOUT == SHM_BLOB_FANOUT && FT_SEGMENT_MAX <= SHM_BLOB_MAX,
    "the library reads a segment as a blob");

static unsigned uploads_apart; /* of this process, open now */

/* ---- memory of the home shard ---- */

void *
search_block_create(struct engine *e, size_t bytes)
{
    void *block = shm_search_at(e->region, shm_tx_alloc(&e->tx, SHM_SEARCH_HOME, bytes));
    return block ? memset(block, 0, bytes) : NULL;
}

static bool
upload_may_go_on(void *arg)
{
    struct shm_region *r = arg;
    shm_region_progress(r);
    return shm_gate_is_open(r);
}

bool
search_upload_open(struct search_upload *u, struct engine *e, const struct buf *bytes)
{
    *u = (struct search_upload){.bytes = bytes};
    if (bytes->len < UPLOAD_APART_BYTES || e->tx.nlocked > 0)
        return true;
    xassert(atomic_load(&search_shared(e)->slot[e->slot].pin) != 0); /* a load waits for it */
    u->apart = malloc(sizeof *u->apart);
    if (!u->apart ||
        !shm_apart_open(
            u->apart, e->region, e->slot, SHM_SEARCH_HOME, upload_may_go_on, e->region)) {
        free(u->apart);
        u->apart = NULL;
        e->tx.want = SHM_WANT_HEAP;
        return false;
    }
    uploads_apart++;
    if (shm_blob_create(&u->apart->tx, SHM_SEARCH_HOME, &u->blob, bytes->data, bytes->len))
        return true;
    e->tx.want = u->apart->tx.want != SHM_WANT_NOTHING ? u->apart->tx.want : SHM_WANT_LOCK;
    return false;
}

bool
search_upload_join(struct search_upload *u, struct engine *e)
{
    if (u->apart)
        return shm_apart_join(u->apart, &e->tx);
    return shm_blob_create(&e->tx, SHM_SEARCH_HOME, &u->blob, u->bytes->data, u->bytes->len);
}

void
search_upload_close(struct search_upload *u)
{
    if (u->apart)
        shm_apart_close(u->apart);
    uploads_apart -= u->apart != NULL;
    free(u->apart);
    u->apart = NULL;
}

/* ---- readers ---- */

/* Relaxed: the home shard's lock orders the store before the look of a process that frees. */
static void
set_pin(struct engine *e, uint64_t epoch)
{
    xassert(shm_tx_holds(&e->tx, SHM_SEARCH_HOME) && epoch != 0);
    atomic_store_explicit(&search_shared(e)->slot[e->slot].pin, epoch, memory_order_relaxed);
}

void
search_pin(struct engine *e)
{
    set_pin(e, atomic_load(&e->region->header->epoch));
}

void
search_pin_claimed(struct engine *e)
{
    set_pin(e, PIN_CLAIMED);
}

void
search_unpin(struct engine *e)
{
    /* A load must not wipe the shards while this process has spans apart from them. */
    xassert(uploads_apart == 0 || shm_tx_holds(&e->tx, SHM_SEARCH_HOME));
    /* release: its reads are over; pairs with the load in pin_of */
    atomic_store_explicit(&search_shared(e)->slot[e->slot].pin, 0, memory_order_release);
}

static uint64_t
pin_of(const struct engine *e, unsigned slot)
{
    return atomic_load_explicit(&search_shared(e)->slot[slot].pin, memory_order_acquire);
}

/* 0: there is none. */
static uint64_t
oldest_pin(const struct engine *e)
{
    uint64_t oldest = 0;
    for (unsigned slot = 0; slot < e->region->nslots; slot++) {
        const uint64_t pin = pin_of(e, slot);
        if (pin != 0 && (oldest == 0 || pin < oldest))
            oldest = pin;
    }
    return oldest;
}

bool
search_has_readers(const struct engine *e)
{
    return oldest_pin(e) != 0;
}

void
search_await_readers(struct engine *e)
{
    xassert(!shm_gate_is_open(e->region));
    while (search_has_readers(e)) { /* readers give up when they see the gate closed */
        shm_region_progress(e->region);
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
}

void
search_segment_open(
    const struct shm_region *r, const struct shm_search_segment_sh *sh, struct ft_segment *segment)
{
    const uint64_t len = sh->bytes.len;
    ft_segment_open(segment,
        (struct ft_storage){.root = shm_at(r, sh->bytes.root),
            .levels = (len > FT_LEAF) + (len > (uint64_t)FT_LEAF * FT_FANOUT),
            .children_offset = offsetof(struct shm_index_sh, child),
            .base = (char *)r->base});
}

/* ---- changes ---- */

static uint64_t
garbage_of(const struct shm_search_segment_sh *sh)
{
    return sh->retired ? sh->bytes.len : sh->bytes.len * sh->dead / sh->documents;
}

/* The control page's copy is not undone; the next change, or the indexer's next turn, mends it. */
static bool
count_garbage(struct engine *e, uint64_t before, uint64_t after)
{
    struct shm_search_sh *root = search_root(e);
    const uint64_t garbage = root->garbage - before + after;
    atomic_store_explicit(&e->control->search_garbage_bytes, garbage, memory_order_relaxed);
    return shm_tx_set64(&e->tx, &root->garbage, garbage);
}

struct shm_search_segment_sh *
search_segments_add(
    struct engine *e, struct shm_search_index_sh *index, struct search_upload *upload)
{
    struct shm_search_segment_sh *sh = search_upload_join(upload, e)
        ? search_block_create(e, sizeof *sh)
        : NULL;
    if (!sh)
        return NULL;
    sh->next = index->segments;
    sh->bytes = upload->blob;
    sh->documents = ((const struct ft_head *)(const void *)upload->bytes->data)->documents;
    xassert(sh->documents > 0);
    return shm_tx_set64(&e->tx, &index->segments, shm_off_of(e->region, sh)) ? sh : NULL;
}

bool
search_segments_count_dead(struct engine *e, struct shm_search_segment_sh *sh, uint64_t n)
{
    const uint64_t before = garbage_of(sh);
    xassert(sh->dead + n <= sh->documents);
    return shm_tx_set64(&e->tx, &sh->dead, sh->dead + n) &&
        count_garbage(e, before, garbage_of(sh));
}

bool
search_segments_retire(
    struct engine *e, struct shm_search_index_sh *index, struct shm_search_segment_sh *sh)
{
    struct shm_tx *tx = &e->tx;
    struct shm_search_sh *root = search_root(e);
    const uint64_t before = garbage_of(sh);
    uint64_t *link = &index->segments;
    for (struct shm_search_segment_sh *at; (at = shm_search_at(e->region, *link)) != sh;)
        link = &at->next;
    return shm_tx_set64(tx, link, sh->next) && shm_tx_set64(tx, &sh->next, root->retired) &&
        shm_tx_set64(tx, &root->retired, shm_off_of(e->region, sh)) &&
        shm_tx_set64(tx, &sh->retired, shm_epoch_raise(e->region)) &&
        count_garbage(e, before, garbage_of(sh));
}

bool
search_segments_retire_all(struct engine *e, struct shm_search_index_sh *index)
{
    while (index->segments)
        if (!search_segments_retire(e, index, shm_at(e->region, index->segments)))
            return false;
    return true;
}

/* A claim outlasts a merge that was given up, but its indexer's pin does not. */
static bool
is_being_merged(const struct engine *e, const struct shm_search_segment_sh *sh)
{
    return sh->claimed != 0 && pin_of(e, (unsigned)sh->claimed - 1) == PIN_CLAIMED;
}

bool
search_segments_free_retired(struct engine *e)
{
    struct shm_tx *tx = &e->tx;
    struct shm_search_sh *root = search_root(e);
    const uint64_t pin = root->retired ? oldest_pin(e) : 0;
    uint64_t freed = 0;
    for (uint64_t *link = &root->retired; *link;) {
        struct shm_search_segment_sh *sh = shm_at(e->region, *link);
        if ((pin != 0 && pin < sh->retired) || is_being_merged(e, sh)) {
            link = &sh->next;
            continue;
        }
        freed += garbage_of(sh);
        shm_tx_free(tx, *link);
        if (!shm_blob_free(tx, SHM_SEARCH_HOME, &sh->bytes) || !shm_tx_set64(tx, link, sh->next))
            return false;
    }
    if (!count_garbage(e, freed, 0))
        return false;
    if (root->indexes || root->retired)
        return true;
    xassert(root->garbage == 0);
    shm_tx_free(tx, shm_off_of(e->region, root));
    return shm_tx_set64(tx, &e->region->shards[SHM_SEARCH_HOME].search, 0);
}
