/* shm_wipe.c - the keyspace emptied without looking at it (see shm_wipe.h). */
#include "shm/shm_wipe.h"

#include <string.h>

#include "shm/alloc/shm_class.h"
#include "shm/shm_cut_abort.h"
#include "shm/shm_damage.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_upgrade.h"

static void
free_span(struct shm_region *r, uint64_t span, uint64_t word)
{
    if (r->span_metas[span].class > SHM_CLASS_MIXED) /* damage, on which the next call would assert */
        r->span_metas[span].class = shm_span_word_class(word);
    bool waits = shm_span_needs_quarantine(r, span, word);
    if (waits)
        shm_span_retire(r, span);
    shm_span_swap(r, span, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, waits ? SHM_SPAN_QUARANTINE : SHM_SPAN_FREE));
}

/* Those of the shards first .. last. */
static void
free_spans(struct shm_region *r, unsigned first, unsigned last)
{
    uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = 0; s < end; s++) {
        uint64_t word = atomic_load_explicit(&r->span_words[s], memory_order_relaxed);
        unsigned owner = shm_span_word_owner(word);
        if (shm_span_word_state(word) == SHM_SPAN_USED && owner >= first && owner <= last)
            free_span(r, s, word);
    }
}

static void
empty_shard(struct shm_region *r, unsigned shard)
{
    struct shm_shard_sh *s = &r->shards[shard];
    s->used_bytes = s->reclaim_head = s->keeps = s->kept_bytes = s->unlinked_bytes = s->observers = s->timed = 0;
    s->awaited = s->awaited_needed = 0;
    s->series_labels = 0;
    s->search = 0;
    r->locks[shard].observers = 0;
    s->search_indexes = 0;
    s->db_bytes = 0;
    memset(s->room, 0, sizeof s->room);
    memset(s->mixed, 0, sizeof s->mixed);
    atomic_store(&r->locks[shard].state, SHM_SHARD_ON);
    atomic_store(&r->locks[shard].faults, 0);
}

void
shm_wipe(struct shm_region *r)
{
    xassert_debug(atomic_load(&r->header->state) == SHM_REGION_LOADING); /* no start trusts what a death here leaves */
    shm_cut_abort_any(r); /* what a snapshot still needs goes too */
    shm_damage_forget(r);
    for (unsigned i = 0; i < r->nshards; i++)
        empty_shard(r, i);
    memset(r->dbroots, 0, (size_t)r->nshards * r->trees * sizeof *r->dbroots);
    memset(r->keyslots, 0, SHM_KEYSLOTS * sizeof *r->keyslots);
    const struct shm_cold_sh cold = r->header->cold;
    if (shm_upgrade_allows_cold(r))
        r->header->cold = (struct shm_cold_sh){.additions = cold.additions, .removals = cold.removals + 1, .flushes = cold.flushes + 1};
    free_spans(r, 0, r->nshards - 1);
}

void
shm_wipe_common(struct shm_region *r)
{
    unsigned common = shm_region_common(r);
    empty_shard(r, common);
    memset(shm_region_dbroot(r, common, 0), 0, SHM_COMMON_TREES * sizeof *r->dbroots);
    free_spans(r, common, common);
}
