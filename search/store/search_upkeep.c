/* search_upkeep.c - see search_upkeep.h. */
#include "search/store/search_upkeep.h"

#include "lib/base/clock.h"
#include "search/store/search_changes.h"
#include "search/store/search_merge.h"
#include "search/store/search_segments.h"
#include "search/store/search_suspects.h"
#include "search/store/search_view.h"

#define WRITER_DOCUMENT_BYTES (64u << 10) /* larger documents are left to the indexer */
#define MERGES_MAX 3u                     /* of one index in one turn */
#define TURN_NS 5000000                   /* after so long, further indexes wait for a later turn */
#define PATIENCE_US 1000u

bool
search_catch_up(
    struct engine *e, struct search_index *index, size_t document_bytes_max, struct ft_work *w)
{
    struct search_view view;
    search_view_open(&view, e, index, clock_wall_ms(), w);
    const bool done = search_view_take_batch(&view, document_bytes_max) &&
        search_view_publish(&view);
    search_view_close(&view);
    return done;
}

static void
merge_small(struct engine *e, struct search_index *index)
{
    _Atomic uint32_t *claim = &search_shared(e)->merge_claim;
    bool merged = true;
    if (!search_claim(claim))
        return;
    for (unsigned i = 0; merged && i < MERGES_MAX; i++) {
        struct ft_work work;
        ft_work_begin(&work, NULL, NULL);
        merged = search_merge(e, index, SEARCH_MERGE_SMALL, &work);
        ft_work_end(&work);
    }
    search_unclaim(claim);
}

static void
pay_index(struct engine *e, struct search_index *index)
{
    if (index->noted >= SEARCH_NOTED_DUE) {
        struct ft_work work;
        ft_work_begin(&work, NULL, NULL);
        if (!search_catch_up(e, index, WRITER_DOCUMENT_BYTES, &work) ||
            index->noted > SEARCH_BATCH_KEYS)
            search_wake_indexer(e, index->ordinal);
        ft_work_end(&work);
        index->noted = 0;
    }
    if (index->has_published)
        merge_small(e, index);
    index->has_published = false;
}

void
search_upkeep_owed(struct engine *e)
{
    const uint32_t patience_us = e->exec.patience_us;
    const int64_t end_ns = clock_ns() + TURN_NS;
    size_t i = 0;
    e->exec.patience_us = PATIENCE_US;
    /* A refresh may change the array on the way. The indexer finds what is missed then. */
    for (bool has_time = true; has_time && i < e->search->count; i++) {
        struct search_index *index = e->search->indexes[i];
        if (index->noted < SEARCH_NOTED_DUE && !index->has_published)
            continue;
        search_index_retain(index);
        pay_index(e, index);
        search_index_release(index);
        has_time = clock_ns() < end_ns;
    }
    e->search->owes = i < e->search->count;
    e->exec.patience_us = patience_us;
    e->tx.want = SHM_WANT_NOTHING;
}

/* ---- the part ---- */

static bool
search_key_changed(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    return !c->engine->region->shards[key->shard].search || search_changes_note(c, key, leaving);
}

static bool
search_key_loaded(struct cmd *c, const struct key_ref *key)
{
    return search_key_changed(c, key, NULL);
}

static bool
search_db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    if (shard == PART_ALL)
        atomic_store(&e->control->search_garbage_bytes, 0);
    if (shard != SHM_SEARCH_HOME)
        return true;
    /* In a cluster the other shards may still have documents (search_cluster.h). */
    return e->cluster ? search_catalog_empty_database(e, db) : search_catalog_drop_database(e, db);
}

static bool
search_dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    return shard != SHM_SEARCH_HOME || search_catalog_swap_databases(c->engine, a, b);
}

static void
search_start(struct control_sh *c)
{
    memset(part_shared(c, PART_search), 0, sizeof(struct search_shared_sh));
}

static bool
search_open(struct engine *e)
{
    search_unpin(e); /* the slot's last owner may have died in a query */
    search_suspects_inherit(e);
    return true;
}

const struct part part_search = {.name = "search",
    .shared = sizeof(struct search_shared_sh),
    .start = search_start,
    .open = search_open,
    .close = search_catalog_close,
    .key_changed = search_key_changed,
    .is_index = true,
    .key_loaded = search_key_loaded,
    .db_flushed = search_db_flushed,
    .dbs_swapped = search_dbs_swapped,
    .session = sizeof(struct search_wait)};
