/* search_publish.c - makes a view's private segment everybody's (see search_view.h).
 *
 * One transaction holds the home shard and the shards whose keys the view has read. It goes ahead
 * only if no other process has published keys of these shards since. Then the documents that the
 * view replaces are still alive, although a merge may have moved them.
 *
 * A replaced document gets the next generation as that of its death, so it lives on for readers
 * that have copied the manifest before.
 */
#include "runtime/memory/room.h"
#include "search/store/search_segments.h"
#include "search/store/search_suspects.h"
#include "search/store/search_view.h"
#include "shm/alloc/shm_headroom.h"

static bool
is_first(const struct search_view *v)
{
    const struct shm_region *r = v->engine->region;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        if (search_shards_have(&v->shards, shard) &&
            shm_search_list(r, v->index->sh, shard)->publishes != v->seen[shard].publishes)
            return false;
    return v->manifest.format == v->index->schema->format;
}

/* Where a merge has put the key's living document. */
static struct shm_search_segment_sh *
find_moved(const struct search_view *v, struct ft_text key, uint64_t **state)
{
    const struct shm_region *r = v->engine->region;
    for (struct shm_search_segment_sh *sh = shm_search_at(r, v->index->sh->segments); sh;
         sh = shm_search_at(r, sh->next)) {
        struct ft_segment segment;
        search_segment_open(r, sh, &segment);
        const uint32_t d = ft_segment_find(&segment, key);
        if (d != FT_NO_DOCUMENT && ft_state_death(ft_segment_state(&segment, d)) == 0) {
            *state = ft_segment_state_word(&segment, d);
            return sh;
        }
    }
    never_reached("a merge keeps every living document");
}

/* Changes `next`, which is the manifest to be. */
static bool
kill_old_document(
    struct search_view *v, const struct search_change *change, struct shm_search_index_sh *next)
{
    struct engine *e = v->engine;
    struct shm_search_segment_sh *sh = v->stored[change->old_segment];
    uint64_t *state = ft_segment_state_word(
        &v->segments[change->old_segment], change->old_document);
    if (sh->retired)
        sh = find_moved(v, change->key, &state);
    xassert(ft_state_death(*state) == 0);
    next->documents--;
    next->length_sum -= ft_state_length(*state);
    if (!shm_tx_set64(&e->tx, state, ft_state_died(*state, next->generation)) ||
        !search_segments_count_dead(e, sh, 1))
        return false;
    return sh->dead < sh->documents || sh->claimed || search_segments_retire(e, v->index->sh, sh);
}

static bool
change_manifest(struct search_view *v, struct search_upload *upload)
{
    struct shm_tx *tx = &v->engine->tx;
    struct shm_search_index_sh *sh = v->index->sh, next = *sh;
    next.generation++;
    for (const struct search_change *c = v->changes; c < v->changes + v->change_count; c++)
        if (c->old_document != FT_NO_DOCUMENT && !kill_old_document(v, c, &next))
            return false;
    if (v->bytes.len > 0) {
        const struct ft_head *head = &v->segments[v->stored_count].head;
        next.documents += head->documents;
        next.length_sum += head->length_sum;
        if (!search_segments_add(v->engine, sh, upload))
            return false;
    }
    if (v->failures > 0 &&
        !(shm_tx_set64(tx, &sh->failures, sh->failures + v->failures) &&
            shm_tx_write(
                tx, &sh->last_failure, &v->manifest.last_failure, sizeof sh->last_failure)))
        return false;
    return shm_tx_set64(tx, &sh->generation, next.generation) &&
        shm_tx_set64(tx, &sh->documents, next.documents) &&
        shm_tx_set64(tx, &sh->length_sum, next.length_sum);
}

static bool
remove_records(struct search_view *v)
{
    struct engine *e = v->engine;
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        if (search_shards_have(&v->shards, shard) &&
            !search_changes_remove(
                e, shm_search_list(e->region, v->index->sh, shard), shard, &v->seen[shard]))
            return false;
    return true;
}

bool
search_view_publish(struct search_view *v)
{
    struct engine *e = v->engine;
    struct search_shards locks = v->shards;
    struct search_upload upload;
    const bool urgent = e->tx.urgent;
    if (v->change_count == 0 && !v->has_swept)
        return false;
    search_shards_add(&locks, SHM_SEARCH_HOME);
    const enum shm_rank rank = shm_headroom_set_rank(SHM_RANK_INDEX);
    const bool done = search_upload_open(&upload, e, &v->bytes) &&
        search_begin(e, &locks, v->bytes.len == 0) &&
        search_end(e,
            search_catalog_has(e, v->index) && is_first(v) && change_manifest(v, &upload) &&
                remove_records(v) && search_segments_free_retired(e));
    search_upload_close(&upload);
    shm_headroom_set_rank(rank);
    if (!done && e->tx.want == SHM_WANT_LIMIT)
        room_ask(e, v->bytes.len);
    if (done || e->tx.want == SHM_WANT_LIMIT)
        search_set_starved(e, !done);
    for (uint32_t i = 0; done && i < v->change_count; i++)
        search_suspects_forget(e, search_suspect(v->index, v->changes[i].position));
    e->tx.want = SHM_WANT_NOTHING;
    e->tx.urgent = urgent;
    v->index->has_published |= done;
    e->search->owes |= done;
    return done;
}
