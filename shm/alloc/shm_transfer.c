/* shm_transfer.c - see shm_transfer.h. */
#include "shm/alloc/shm_transfer.h"

#include <sys/mman.h>

#include "lib/base/apart.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_mixed.h"

#define OFFSET_MASK ((1ull << 48) - 8)
#define JOURNAL_BYTES 96u /* for one copied block: its references, its old bit and its new one */

/* ---- counting ---- */

bool
shm_transfer_open(struct shm_transfer *t, struct shm_region *r, unsigned shard)
{
    const uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    /* Straight from the system, so that only the pages with the value's spans cost anything. */
    void *share = mmap(
        NULL, spans * sizeof *t->share, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    xassert(shard < r->nshards);
    *t = (struct shm_transfer){
        .region = r, .shard = shard, .share = share == MAP_FAILED ? NULL : share, .spans = spans};
    return t->share != NULL;
}

void
shm_transfer_close(struct shm_transfer *t)
{
    if (!t->share)
        return;
    munmap(t->share, t->spans * sizeof *t->share);
    t->share = NULL;
    buf_destroy(&t->touched);
    buf_destroy(&t->copies);
}

bool
shm_transfer_has_failed(const struct shm_transfer *t)
{
    return buf_failed(&t->touched) || buf_failed(&t->copies);
}

static APART void
touch_span(struct shm_transfer *t, uint32_t span)
{
    const struct shm_span_meta_sh *m = &t->region->span_metas[span];
    xassert(m->owner == t->shard && m->class <= SHM_CLASS_MIXED && m->class != SHM_CLASS_KEEP);
    t->share[span].is_mixed = m->class == SHM_CLASS_MIXED;
    buf_append(&t->touched, &span, sizeof span);
}

void
shm_transfer_count(struct shm_transfer *t, shm_off block)
{
    const uint64_t span = shm_span_of(t->region, block);
    xassert(span < t->spans);
    struct shm_transfer_share *share = &t->share[span];
    if (__builtin_expect(share->blocks++ == 0, 0))
        touch_span(t, (uint32_t)span);
    if (__builtin_expect(share->is_mixed, 0)) {
        const uint32_t size = shm_mixed_size(t->region, block);
        share->units += (uint16_t)shm_mixed_units(size);
        share->bytes += (uint16_t)size;
    }
}

void
shm_transfer_count_run(struct shm_transfer *t, shm_off run, size_t bytes)
{
    for (size_t at = 0, size = shm_block_size(t->region, run); at < bytes; at += size)
        shm_transfer_count(t, run + at);
}

/* ---- choosing ---- */

static size_t
touched_count(const struct shm_transfer *t)
{
    return t->touched.len / sizeof(uint32_t);
}

static uint32_t
touched_span(const struct shm_transfer *t, size_t i)
{
    return ((const uint32_t *)(const void *)t->touched.data)[i];
}

static uint32_t
bytes_in(const struct shm_transfer *t, uint32_t span)
{
    const struct shm_transfer_share *share = &t->share[span];
    return share->is_mixed ? share->bytes
                           : share->blocks * shm_class_size(t->region->span_metas[span].class);
}

/* Blocks that the running transaction has freed are still in use, so their spans stay. */
static bool
is_alone_in(const struct shm_transfer *t, uint32_t span)
{
    const struct shm_transfer_share *share = &t->share[span];
    const uint32_t used = t->region->span_metas[span].used;
    const uint32_t own = share->is_mixed ? share->units : share->blocks;
    xassert(own <= used);
    return own == used;
}

void
shm_transfer_choose(struct shm_transfer *t)
{
    t->bytes = t->copied_blocks = t->copied_bytes = 0;
    buf_truncate(&t->copies, 0);
    for (size_t i = 0; i < touched_count(t); i++) {
        const uint32_t span = touched_span(t, i), bytes = bytes_in(t, span);
        struct shm_transfer_share *share = &t->share[span];
        share->stays = !is_alone_in(t, span);
        t->bytes += bytes;
        t->copied_blocks += share->stays ? share->blocks : 0;
        t->copied_bytes += share->stays ? bytes : 0;
    }
}

uint64_t
shm_transfer_cost(const struct shm_transfer *t)
{
    return t->copied_bytes + t->copied_blocks * JOURNAL_BYTES;
}

void
shm_transfer_list(struct shm_transfer *t, const struct shm_transfer_copy *copy)
{
    buf_append(&t->copies, copy, sizeof *copy);
}

bool
shm_transfer_is_current(const struct shm_transfer *t)
{
    for (size_t i = 0; i < touched_count(t); i++)
        if (!t->share[touched_span(t, i)].stays && !is_alone_in(t, touched_span(t, i)))
            return false;
    return true;
}

/* ---- applying ---- */

static bool
redirect_ref(struct shm_tx *tx, void *ref, shm_off old, shm_off new)
{
    uint64_t word;
    memcpy(&word, ref, sizeof word);
    xassert((word & OFFSET_MASK) == old);
    word += new - old;
    return shm_tx_write(tx, ref, &word, sizeof word);
}

/* The new block has the old one's size, because some structures take their capacity from it. */
static shm_off
alloc_copy(struct shm_tx *tx, unsigned to, const struct shm_transfer_copy *c)
{
    const unsigned class = tx->region->span_metas[shm_span_of(tx->region, c->block)].class;
    if (c->run_bytes)
        return shm_tx_alloc_run(tx, to, c->run_bytes);
    return shm_class_holds_data(class) ? shm_alloc_like(tx, to, c->block)
                                       : shm_tx_alloc_table(tx, to, shm_class_size(class));
}

/* A parent that is copied too comes later, and so takes the new references along. */
static bool
copy_block(struct shm_tx *tx, unsigned to, const struct shm_transfer_copy *c)
{
    const struct shm_region *r = tx->region;
    const size_t bytes = c->run_bytes ? c->run_bytes : shm_block_size(r, c->block);
    const shm_off new = alloc_copy(tx, to, c);
    if (!new)
        return false;
    memcpy(shm_at(r, new), shm_at(r, c->block), bytes);
    shm_tx_free_run(tx, c->block, bytes);
    for (unsigned i = 0; i <= c->repeats; i++)
        if (!redirect_ref(tx, (char *)c->ref + i * sizeof(uint64_t), c->block, new))
            return false;
    return !c->second_ref || redirect_ref(tx, c->second_ref, c->block, new);
}

/* The blocks that a listed copy stands for. */
static uint64_t
blocks_of(const struct shm_region *r, const struct shm_transfer_copy *c)
{
    const size_t size = shm_block_size(r, c->block);
    return c->run_bytes ? (c->run_bytes + size - 1) / size : 1;
}

bool
shm_transfer_apply(const struct shm_transfer *t, struct shm_tx *tx, unsigned to)
{
    const struct shm_transfer_copy *copies = (const void *)t->copies.data;
    uint64_t copied = 0;
    xassert(!shm_transfer_has_failed(t) && to != t->shard && shm_transfer_is_current(t));
    for (size_t i = 0; i < t->copies.len / sizeof *copies; i++) {
        copied += blocks_of(t->region, &copies[i]);
        if (!copy_block(tx, to, &copies[i]))
            return false;
    }
    xassert(copied == t->copied_blocks); /* both walks have met the same blocks */
    for (size_t i = 0; i < touched_count(t); i++) {
        const uint32_t span = touched_span(t, i);
        if (!t->share[span].stays && !shm_alloc_transfer_span(tx, span, to, bytes_in(t, span)))
            return false;
    }
    return tx->want == SHM_WANT_NOTHING;
}
