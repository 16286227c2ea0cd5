/* search_view.c - taking a view (see search_view.h). */
#include "search/store/search_view.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "search/store/search_key.h"
#include "search/store/search_segments.h"
#include "search/store/search_suspects.h"

/* A batch ends when its documents have so many times the bytes that one of them may have. */
#define BATCH_LARGE_DOCUMENTS 4u

#ifdef KVSTASH_CRASH_POINTS /* such a build has documents that kill, for the test of that */
#define DIE_IF(condition) ((condition) ? (void)raise(SIGKILL) : (void)0)
#else
#define DIE_IF(condition) ((void)0)
#endif

/* What may still go into the view. */
struct budget {
    uint64_t records;
    size_t bytes, document_bytes;
};

void
search_view_open(struct search_view *v, struct engine *e, struct search_index *index,
    int64_t now_ms, struct ft_work *w)
{
    *v = (struct search_view){
        .ft = {.schema = index->schema, .now_ms = now_ms}, .engine = e, .index = index, .work = w};
}

void
search_view_pin(struct search_view *v)
{
    search_pin(v->engine);
    v->pinned = true;
}

void
search_view_close(struct search_view *v)
{
    if (v->pinned)
        search_unpin(v->engine);
    for (unsigned word = 0; word < SHM_SHARDS_MAX / 64; word++)
        for (uint64_t bits = v->claimed.bits[word]; bits; bits &= bits - 1)
            search_unclaim(
                &search_shared(v->engine)->shard_claim[word * 64 + __builtin_ctzll(bits)]);
    buf_destroy(&v->bytes);
    v->pinned = false;
    v->claimed = (struct search_shards){0};
}

static struct shm_search_list_sh *
list_of(const struct search_view *v, unsigned shard)
{
    return shm_search_list(v->engine->region, v->index->sh, shard);
}

bool
search_view_is_behind(const struct search_view *v, unsigned shard)
{
    return list_of(v, shard)->noted != v->seen[shard].published + v->seen[shard].changes;
}

/* A changed key has a record until a publish marks its document dead, and that needs the key's
 * shard. A retired segment gets no more marks. */
bool
search_view_is_current(
    const struct search_view *v, uint64_t position, uint32_t segment, uint32_t document)
{
    const struct shm_region *r = v->engine->region;
    return segment < v->stored_count &&
        __atomic_load_n(&v->stored[segment]->retired, __ATOMIC_RELAXED) == 0 &&
        ft_state_death(ft_segment_state(&v->segments[segment], document)) == 0 &&
        !search_changes_may_have(r, list_of(v, shm_region_shard(r, position)), position);
}

/* ---- locks ---- */

static bool
check_index(struct search_view *v)
{
    if (search_catalog_has(v->engine, v->index))
        return true;
    v->outdated = v->engine->tx.want == SHM_WANT_NOTHING;
    return ft_fail_owner(v->work);
}

static bool
lock_home(struct search_view *v)
{
    if (!search_lock(v->engine, SEARCH_HOME_ONLY))
        return ft_fail_owner(v->work);
    if (check_index(v))
        return true;
    search_unlock(v->engine);
    return false;
}

/* With the home shard. Returns the list's unpublished changes. */
static uint64_t
see_list(struct search_view *v, unsigned shard)
{
    const struct shm_search_list_sh *list = list_of(v, shard);
    v->seen[shard] = (struct search_seen){list->published, list->publishes, .end = list->start};
    return search_changes_count(list);
}

/* Adds the shards whose lists have changes. False: it had all of them. */
static bool
add_pending_shards(struct search_view *v)
{
    bool grown = false;
    v->backlog = 0;
    for (unsigned shard = 0; shard < v->engine->region->nshards; shard++) {
        const uint64_t count = see_list(v, shard);
        v->backlog += count;
        if (count == 0 || search_shards_have(&v->shards, shard))
            continue;
        search_shards_add(&v->shards, shard);
        grown = true;
    }
    return grown;
}

/* While the view waits for a lock, a transaction may commit in that shard and in one that seemed to
 * have no records. So it looks again, and takes all shards if it has missed one. */
static bool
lock_pending_shards(struct search_view *v, uint64_t backlog_max)
{
    struct engine *e = v->engine;
    struct search_shards all = {0};
    if (!lock_home(v))
        return false;
    if (!add_pending_shards(v) && v->stale_count == 0)
        return true;
    if (v->backlog > backlog_max) {
        search_unlock(e);
        return false;
    }
    if (!search_lock(e, &v->shards))
        return ft_fail_owner(v->work);
    if (!add_pending_shards(v))
        return true;
    search_unlock(e);
    for (unsigned shard = 0; shard < e->region->nshards; shard++)
        search_shards_add(&all, shard);
    if (!search_lock(e, &all))
        return ft_fail_owner(v->work);
    if (!check_index(v)) {
        search_unlock(e);
        return false;
    }
    add_pending_shards(v);
    return true;
}

/* Claims shards with about a batch of records. Each call begins at another shard. */
static void
claim_shards(struct search_view *v)
{
    const struct shm_region *r = v->engine->region;
    const uint64_t first = v->index->sh->generation * 37 + v->engine->slot;
    uint64_t records = 0;
    for (unsigned i = 0; i < r->nshards && records < SEARCH_BATCH_KEYS; i++) {
        const unsigned shard = (unsigned)((first + i) % r->nshards);
        const uint64_t count = see_list(v, shard);
        if (count == 0 || atomic_load(&r->locks[shard].state) != SHM_SHARD_ON ||
            (records > 0 && records + count > SEARCH_BATCH_KEYS) ||
            !search_claim(&search_shared(v->engine)->shard_claim[shard]))
            continue;
        search_shards_add(&v->claimed, shard);
        records += count;
    }
    v->shards = v->claimed;
}

/* ---- under the locks ---- */

static bool
copy_manifest(struct search_view *v)
{
    const struct shm_region *r = v->engine->region;
    v->manifest = *v->index->sh;
    /* Another program has written them; the indexer is about to build the index anew. */
    const shm_off first = v->manifest.format == v->index->schema->format ? v->manifest.segments : 0;
    uint32_t count = 0;
    for (const struct shm_search_segment_sh *sh = shm_search_at(r, first); sh;
         sh = shm_search_at(r, sh->next))
        count++;
    v->stored = ft_alloc_raw(v->work, count + 1, sizeof(struct shm_search_segment_sh *));
    v->segments = ft_alloc_raw(v->work, count + 1, sizeof *v->segments);
    if (!v->stored || !v->segments)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        v->stored[i] = shm_at(r, i == 0 ? first : v->stored[i - 1]->next);
        search_segment_open(r, v->stored[i], &v->segments[i]);
        v->segments[i].all_live = v->stored[i]->dead == 0;
    }
    v->ft.segments = v->segments;
    v->ft.segment_count = v->stored_count = count;
    v->ft.generation = v->manifest.generation;
    v->ft.documents = v->manifest.documents;
    v->ft.length_sum = v->manifest.length_sum;
    search_view_pin(v);
    return true;
}

/* Tells which document the library works on. */
static void
enter_document(void *view, const struct ft_document *d)
{
    struct search_view *v = view;
    search_suspects_enter(v->engine, d ? d->label : 0);
    DIE_IF(d && ft_text_equal(d->key, FT_TEXT("k:dies-in-building")));
}

static bool
make_room_for_changes(struct search_view *v, uint64_t records_max)
{
    uint64_t count = 0, slots = 2;
    for (unsigned shard = 0; shard < v->engine->region->nshards; shard++)
        if (search_shards_have(&v->shards, shard))
            count += search_changes_count(list_of(v, shard));
    count = (count < records_max ? count : records_max) + v->stale_count;
    while (slots < 2 * count)
        slots *= 2;
    v->batch = (struct ft_batch){.schema = v->index->schema, .enter = enter_document, .arg = v};
    v->change_count = 0;
    v->changes = ft_alloc_raw(v->work, count + 1, sizeof *v->changes);
    v->table = ft_alloc(v->work, slots, sizeof *v->table);
    v->table_mask = (uint32_t)(slots - 1);
    return v->changes && v->table;
}

/* The table's slot that has the key's change, or the empty one for it. */
static uint32_t *
slot_of(const struct search_view *v, struct ft_text key, uint64_t position)
{
    for (uint32_t i = (uint32_t)position;; i++) {
        uint32_t *slot = &v->table[i & v->table_mask];
        if (*slot == 0 || ft_text_equal(v->changes[*slot - 1].key, key))
            return slot;
    }
}

/* Copies the key's indexed values, if it is there. False: as for read_key. */
static bool
read_values(struct search_view *v, struct search_change *change, struct budget *budget)
{
    const size_t before = v->batch.bytes;
    const uint64_t suspect = search_suspect(v->index, change->position);
    struct search_key key;
    change->set_aside = search_suspects_is_set_aside(v->engine, suspect);
    if (change->set_aside ||
        !search_key_open(
            &key, v->engine, v->index, change->key, change->position, v->ft.now_ms, v->work))
        return true;
    key.is_for_index = true;
    search_suspects_enter(v->engine, suspect);
    DIE_IF(ft_text_equal(change->key, FT_TEXT("k:dies-in-reading")));
    struct ft_document *d = ft_batch_add(
        &v->batch, change->key, change->stamp, key.expiry_ms, &key.source, v->work);
    search_suspects_enter(v->engine, 0);
    search_key_close(&key);
    if (!d || v->work->stop != FT_STOP_NONE)
        return false;
    const size_t bytes = v->batch.bytes - before;
    d->label = suspect;
    d->skip = bytes > budget->document_bytes;
    if (d->skip)
        return false;
    budget->bytes -= bytes < budget->bytes ? bytes : budget->bytes;
    change->document = v->batch.count - 1;
    return true;
}

/* Adds the key's change, unless the view has it. False: the work has stopped, or the document is
 * too large for the budget. */
static bool
read_key(struct search_view *v, struct ft_text name, uint64_t position, uint64_t stamp,
    struct budget *budget)
{
    uint32_t *slot = slot_of(v, name, position);
    struct search_change change = {
        name, position, stamp, .document = FT_NO_DOCUMENT, .old_document = FT_NO_DOCUMENT};
    if (*slot != 0) {
        uint64_t *known = &v->changes[*slot - 1].stamp;
        *known = stamp > *known ? stamp : *known;
        return true;
    }
    if (!read_values(v, &change, budget))
        return false;
    v->changes[v->change_count++] = change;
    *slot = v->change_count;
    return true;
}

static bool
read_list(struct search_view *v, unsigned shard, struct budget *budget)
{
    const struct shm_search_list_sh *list = list_of(v, shard);
    struct search_seen *seen = &v->seen[shard];
    while (seen->end < list->records.len && budget->records > 0 && budget->bytes > 0) {
        struct shm_search_record_sh record;
        struct ft_text name;
        uint64_t end = seen->end;
        if (!ft_step(v->work, 100) ||
            !search_changes_read(v->engine->region, list, &end, &record, &name, v->work) ||
            !read_key(v, name, record.position, record.stamp, budget))
            break;
        seen->end = end;
        seen->changes++;
        budget->records--;
    }
    return v->work->stop == FT_STOP_NONE;
}

/* Adds the documents whose keys have gone from these shards. False: it has not looked at all. */
static bool
sweep_segment(struct search_view *v, const struct ft_segment *s, const struct search_shards *shards,
    struct budget *budget)
{
    for (uint32_t d = 0; d < s->head.documents; d++) {
        struct ft_text name;
        if (!ft_state_lives(ft_segment_state(s, d), v->ft.generation))
            continue;
        if (budget->records == 0 || !ft_step(v->work, 8) || !ft_segment_key(s, d, &name, v->work))
            return false;
        const uint64_t position = search_key_position(v->engine, name);
        if (!search_shards_have(shards, shm_region_shard(v->engine->region, position)) ||
            search_key_find(v->engine, v->index, name, position) ||
            *slot_of(v, name, position) != 0)
            continue;
        if (!ft_keep(v->work, &name) || !read_key(v, name, position, 0, budget))
            return false;
        budget->records--;
    }
    return true;
}

/* Takes the deletions that have no record. That costs a look at each document. */
static void
sweep(struct search_view *v, struct budget *budget)
{
    const unsigned nshards = v->engine->region->nshards;
    struct search_shards shards = {0};
    v->has_swept = false;
    for (unsigned shard = 0; shard < nshards; shard++) {
        if (search_shards_have(&v->shards, shard) && list_of(v, shard)->unrecorded > 0) {
            search_shards_add(&shards, shard);
            v->has_swept = true;
        }
    }
    for (uint32_t i = 0; v->has_swept && i < v->stored_count; i++)
        v->has_swept = sweep_segment(v, &v->segments[i], &shards, budget);
    for (unsigned shard = 0; v->has_swept && shard < nshards; shard++) {
        if (search_shards_have(&shards, shard)) {
            v->seen[shard].unrecorded = list_of(v, shard)->unrecorded;
            v->seen[shard].changes += v->seen[shard].unrecorded;
        }
    }
}

static bool
copy_under_locks(struct search_view *v, struct budget budget)
{
    if (!copy_manifest(v) || !make_room_for_changes(v, budget.records))
        return false;
    for (unsigned shard = 0; shard < v->engine->region->nshards; shard++)
        if (search_shards_have(&v->shards, shard) && !read_list(v, shard, &budget))
            return false;
    for (size_t i = 0; i < v->stale_count; i++)
        if (!read_key(v, v->stale[i].key, v->stale[i].position, 0, &budget))
            return false;
    if (budget.document_bytes == SIZE_MAX)
        sweep(v, &budget);
    return v->work->stop == FT_STOP_NONE;
}

/* ---- without the locks ---- */

/* A field of a hash is gone when its time is over, before anything deletes it and notes the key.
 * This adds such documents to v->stale, unless the view has read their keys. */
static bool
find_stale(struct search_view *v, const struct ft_segment *s)
{
    for (uint32_t d = 0; (d = ft_segment_next_stale(s, d, v->ft.now_ms)) != FT_NO_DOCUMENT; d++) {
        struct ft_text key;
        if (!ft_state_lives(ft_segment_state(s, d), v->ft.generation))
            continue;
        if (!ft_segment_key(s, d, &key, v->work))
            return false;
        const uint64_t position = search_key_position(v->engine, key);
        if (*slot_of(v, key, position) != 0)
            continue;
        v->stale = ft_grow(v->work, v->stale, v->stale_count, sizeof *v->stale);
        if (!v->stale || !ft_keep(v->work, &key))
            return false;
        v->stale[v->stale_count++] = (struct search_stale){key, position};
        search_shards_add(&v->shards, shm_region_shard(v->engine->region, position));
    }
    return true;
}

static void
find_old_document(const struct search_view *v, struct search_change *change)
{
    for (uint32_t i = 0; i < v->stored_count; i++) {
        const uint32_t d = ft_segment_find(&v->segments[i], change->key);
        if (d != FT_NO_DOCUMENT &&
            ft_state_lives(ft_segment_state(&v->segments[i], d), v->ft.generation)) {
            change->old_segment = i;
            change->old_document = d;
            return;
        }
    }
}

static void
count_failure(struct search_view *v, struct ft_text key, const char *reason)
{
    struct shm_search_failure_sh *last = &v->manifest.last_failure;
    v->failures++;
    v->manifest.failures++;
    snprintf(last->key, sizeof last->key, "%.*s", FT_SHOW(key));
    snprintf(last->reason, sizeof last->reason, "%s", reason);
}

/* Decides what becomes of the key's old document and its new one. True: the new one is needed. */
static bool
compare_with_old(struct search_view *v, struct search_change *change)
{
    find_old_document(v, change);
    if (change->set_aside)
        count_failure(v, change->key, SEARCH_SET_ASIDE);
    if (change->document == FT_NO_DOCUMENT)
        return false;
    struct ft_document *d = &v->batch.documents[change->document];
    d->facts.stamp = change->stamp;
    if (d->verdict == FT_MISFIT)
        count_failure(v, d->key, d->reason);
    if (d->verdict != FT_FITS || change->old_document == FT_NO_DOCUMENT)
        return d->verdict == FT_FITS;
    const struct ft_facts old = ft_segment_facts(
        &v->segments[change->old_segment], change->old_document);
    if (old.stamp > d->facts.stamp) /* the key was walked, not written */
        d->facts.stamp = old.stamp;
    d->skip = old.fingerprint == d->facts.fingerprint && old.expiry_ms == d->facts.expiry_ms &&
        old.field_expiry_ms == d->facts.field_expiry_ms &&
        old.stamp >= v->index->schema->synonyms_since;
    if (d->skip)
        change->old_document = FT_NO_DOCUMENT;
    return !d->skip;
}

static bool
build_private_segment(struct search_view *v)
{
    bool needed = false;
    for (uint32_t i = 0; i < v->change_count; i++) {
        if (!ft_step(v->work, 10 * v->stored_count))
            return false;
        needed |= compare_with_old(v, &v->changes[i]);
    }
    if (!needed)
        return true;
    if (!ft_segment_build(&v->batch, &v->bytes, v->work))
        return false;
    struct ft_segment *segment = &v->segments[v->ft.segment_count++];
    ft_segment_open(segment, (struct ft_storage){.root = v->bytes.data});
    v->ft.documents += segment->head.documents;
    v->ft.length_sum += segment->head.length_sum;
    return true;
}

static int
compare_numbers(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static bool
hide_old_documents(struct search_view *v)
{
    uint32_t *hidden = ft_alloc_raw(v->work, v->change_count + 1, sizeof *hidden);
    for (uint32_t s = 0; hidden && s < v->stored_count; s++) {
        struct ft_segment *segment = &v->segments[s];
        for (const struct search_change *c = v->changes; c < v->changes + v->change_count; c++) {
            if (c->old_document == FT_NO_DOCUMENT || c->old_segment != s)
                continue;
            hidden[segment->hidden_count++] = c->old_document;
            v->ft.documents--;
            v->ft.length_sum -= ft_state_length(ft_segment_state(segment, c->old_document));
        }
        qsort(hidden, segment->hidden_count, sizeof *hidden, compare_numbers);
        segment->hidden = hidden;
        hidden += segment->hidden_count;
    }
    return hidden != NULL;
}

/* ---- the kinds of views ---- */

static bool
make_room_for_lists(struct search_view *v)
{
    v->seen = ft_alloc_raw(v->work, v->engine->region->nshards, sizeof *v->seen);
    return v->seen != NULL;
}

static bool
copy_everything(struct search_view *v, uint64_t backlog_max)
{
    const struct budget unlimited = {UINT64_MAX, SIZE_MAX, SIZE_MAX};
    if (v->engine->tx.nlocked > 0) {
        xassert(v->engine->tx.nlocked >= v->engine->region->nshards);
        if (!check_index(v))
            return false;
        add_pending_shards(v);
        return copy_under_locks(v, unlimited);
    }
    if (!lock_pending_shards(v, backlog_max))
        return false;
    bool ok = copy_under_locks(v, unlimited);
    search_unlock(v->engine);
    return ok;
}

static int
compare_positions(const void *a, const void *b)
{
    const struct search_stale *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

bool
search_view_take(struct search_view *v, uint64_t backlog_max, size_t stale_max)
{
    size_t known;
    if (!make_room_for_lists(v))
        return false;
    do { /* again only for documents that had a field expire before now_ms, so this ends */
        known = v->stale_count;
        if (!copy_everything(v, backlog_max))
            return false;
        for (uint32_t i = 0; i < v->stored_count; i++)
            if (!find_stale(v, &v->segments[i]))
                return false;
        if (v->stale_count > stale_max && v->engine->tx.nlocked == 0) {
            qsort(v->stale, v->stale_count, sizeof *v->stale, compare_positions);
            return false;
        }
    } while (v->stale_count > known);
    return v->change_count == 0 || (build_private_segment(v) && hide_old_documents(v));
}

/* The view holds the home shard, and has chosen its other shards. */
static bool
take_chosen_shards(struct search_view *v, size_t document_bytes_max)
{
    const size_t largest = document_bytes_max < (1u << 20) ? document_bytes_max : 1u << 20;
    const struct budget budget = {
        SEARCH_BATCH_KEYS, BATCH_LARGE_DOCUMENTS * largest, document_bytes_max};
    if (!search_lock(v->engine, &v->shards))
        return ft_fail_owner(v->work);
    bool ok = copy_under_locks(v, budget);
    search_unlock(v->engine);
    return ok && build_private_segment(v);
}

bool
search_view_take_batch(struct search_view *v, size_t document_bytes_max)
{
    if (!make_room_for_lists(v) || !lock_home(v))
        return false;
    claim_shards(v);
    return take_chosen_shards(v, document_bytes_max);
}

bool
search_view_take_stale(struct search_view *v, struct search_stale *stale, size_t count)
{
    if (!make_room_for_lists(v) || !lock_home(v))
        return false;
    v->stale = stale;
    v->stale_count = count;
    for (size_t i = 0; i < count; i++) {
        const unsigned shard = shm_region_shard(v->engine->region, stale[i].position);
        if (search_shards_have(&v->shards, shard))
            continue;
        see_list(v, shard);
        search_shards_add(&v->shards, shard);
        if (search_claim(&search_shared(v->engine)->shard_claim[shard]))
            search_shards_add(&v->claimed, shard);
    }
    return take_chosen_shards(v, SIZE_MAX);
}
