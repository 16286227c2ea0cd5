/* search_merge.c - see search_merge.h. */
#include "search/store/search_merge.h"

#include <stdlib.h>

#include "runtime/memory/room.h"
#include "search/store/search_segments.h"
#include "shm/alloc/shm_headroom.h"

#define FAN_IN 4u
#define SOURCES_MAX 32u
#define DEAD_MIN 16u /* fewer dead documents are not worth a merge of their own */
#define SMALL_DOCUMENTS 1024u
#define SMALL_BYTES (1u << 20)
#define SEGMENT_BYTES_MAX (256u << 20) /* and half of the region's headroom */

struct source {
    struct shm_search_segment_sh *sh;
    uint64_t dead, living, living_bytes; /* when the merge began */
    uint64_t stamp;                      /* of its first document */
};

struct merge {
    struct engine *engine;
    struct search_index *index;
    struct ft_work *work;
    bool small;
    uint64_t documents_max, bytes_max;
    struct source *sources;
    uint32_t count;
    uint64_t generation;
    struct ft_segment segments[SOURCES_MAX];
    uint32_t **numbers;
    struct buf bytes;
};

/* ---- which segments ---- */

static int
compare_sizes(const void *a, const void *b)
{
    const struct source *x = a, *y = b;
    return (x->living > y->living) - (x->living < y->living);
}

static unsigned
size_class(const struct source *s)
{
    return (unsigned)(63 - __builtin_clzll(s->living | 1)) / 2;
}

/* How many of the first n may go into one merge. */
static uint32_t
count_fitting(const struct merge *m, const struct source *from, uint32_t n)
{
    uint64_t documents = 0, bytes = 0;
    uint32_t i = 0;
    for (; i < n && i < SOURCES_MAX; i++) {
        documents += from[i].living;
        bytes += from[i].living_bytes;
        if (documents > m->documents_max || bytes > m->bytes_max)
            break;
    }
    return i;
}

/* These three get all candidates, the smallest first, and return how many to merge from *first. */

static uint32_t
choose_alike(const struct merge *m, struct source **first, uint32_t n)
{
    struct source *all = *first;
    for (uint32_t i = 0, alike; i < n; i += alike) {
        for (alike = 1; i + alike < n && size_class(&all[i + alike]) == size_class(&all[i]);)
            alike++;
        const uint32_t fitting = count_fitting(m, all + i, alike);
        if (fitting >= FAN_IN) {
            *first = all + i;
            return fitting;
        }
    }
    return 0;
}

static uint32_t
choose_dead(const struct merge *m, struct source **first, uint32_t n)
{
    for (struct source *s = *first; s < *first + n; s++) {
        const bool due = s->living == 0 || (s->dead >= DEAD_MIN && s->dead * 3 >= s->living);
        if (due && (!m->small || count_fitting(m, s, 1) == 1)) {
            *first = s;
            return 1;
        }
    }
    return 0;
}

/* The largest source is not much larger than the others together, or a trickle of writes would have
 * a whole index rewritten again and again. */
static uint32_t
choose_rested(const struct merge *m, struct source **first, uint32_t n)
{
    uint64_t smaller = 0;
    uint32_t count = 0;
    for (uint32_t i = 0, fitting = count_fitting(m, *first, n); i < fitting; i++) {
        if (i > 0 && (*first)[i].living <= FAN_IN * smaller)
            count = i + 1;
        smaller += (*first)[i].living;
    }
    return count;
}

static bool
list_candidates(struct merge *m, uint32_t *n)
{
    const struct shm_region *r = m->engine->region;
    for (struct shm_search_segment_sh *sh = shm_search_at(r, m->index->sh->segments); sh;
         sh = shm_search_at(r, sh->next)) {
        if (sh->claimed && m->small)
            continue;
        /* An index has one indexer, so that finds only claims of merges that were given up. */
        if (sh->claimed && !shm_tx_set64(&m->engine->tx, &sh->claimed, 0))
            return false;
        m->sources = ft_grow(m->work, m->sources, *n, sizeof *m->sources);
        if (!m->sources)
            return false;
        const uint64_t living = sh->documents - sh->dead;
        m->sources[(*n)++] = (struct source){
            sh, sh->dead, living, sh->bytes.len * living / sh->documents, 0};
    }
    return true;
}

/* With the home shard. It may choose none. */
static bool
choose_sources(struct merge *m, enum search_merge_kind kind)
{
    uint32_t n = 0;
    if (!search_catalog_has(m->engine, m->index) ||
        m->index->sh->format != m->index->schema->format || !list_candidates(m, &n))
        return false;
    if (n == 0)
        return true;
    qsort(m->sources, n, sizeof *m->sources, compare_sizes);
    m->count = choose_alike(m, &m->sources, n);
    if (m->count == 0)
        m->count = choose_dead(m, &m->sources, n);
    if (m->count == 0 && kind == SEARCH_MERGE_RESTED)
        m->count = choose_rested(m, &m->sources, n);
    m->generation = m->index->sh->generation;
    return true;
}

static bool
begin_small(struct merge *m)
{
    if (!search_lock(m->engine, SEARCH_HOME_ONLY))
        return false;
    const bool ok = choose_sources(m, SEARCH_MERGE_SMALL);
    search_pin(m->engine);
    search_unlock(m->engine);
    return ok;
}

/* A pin would keep all segments that others retire during a long merge. Claims keep only these. */
static bool
begin_claimed(struct merge *m, enum search_merge_kind kind)
{
    struct engine *e = m->engine;
    if (!search_begin(e, SEARCH_HOME_ONLY, true))
        return false;
    bool ok = choose_sources(m, kind);
    for (uint32_t i = 0; ok && i < m->count; i++)
        ok = shm_tx_set64(&e->tx, &m->sources[i].sh->claimed, e->slot + 1);
    search_pin_claimed(e);
    return search_end(e, ok);
}

/* ---- the result ---- */

/* Marks the result's documents that have died in source i since the merge began. */
static bool
carry_deaths_over(struct merge *m, uint32_t i, struct shm_search_segment_sh *result)
{
    const struct ft_segment *source = &m->segments[i];
    const uint64_t deaths = m->sources[i].sh->dead - m->sources[i].dead;
    struct ft_segment merged;
    search_segment_open(m->engine->region, result, &merged);
    for (uint64_t d = 0, found = 0; found < deaths; d++) {
        xassert(d < source->head.documents);
        const uint64_t state = ft_segment_state(source, (uint32_t)d);
        if (ft_state_death(state) <= m->generation)
            continue;
        if (!shm_tx_set64(&m->engine->tx, ft_segment_state_word(&merged, m->numbers[i][d]), state))
            return false;
        found++;
    }
    return search_segments_count_dead(m->engine, result, deaths);
}

static bool
replace_sources(struct merge *m, struct search_upload *upload)
{
    struct engine *e = m->engine;
    if (!search_catalog_has(e, m->index))
        return false;
    for (uint32_t i = 0; i < m->count; i++)
        if (m->sources[i].sh->retired || (m->small && m->sources[i].sh->claimed))
            return false; /* another process was faster */
    struct shm_search_segment_sh *result = NULL;
    if (((const struct ft_head *)(const void *)m->bytes.data)->documents > 0 &&
        !(result = search_segments_add(e, m->index->sh, upload)))
        return false;
    for (uint32_t i = 0; i < m->count; i++)
        if ((result && !carry_deaths_over(m, i, result)) ||
            !search_segments_retire(e, m->index->sh, m->sources[i].sh))
            return false;
    search_unpin(e);
    return search_segments_free_retired(e);
}

/* The indexer has much to lose, so it waits for the home shard until its work is stopped. */
static bool
begin_replacing(struct merge *m)
{
    while (!search_begin(m->engine, SEARCH_HOME_ONLY, false))
        if (m->small || m->engine->tx.want != SHM_WANT_LOCK || !ft_work_report(m->work))
            return false;
    return true;
}

static int
compare_ages(const void *a, const void *b)
{
    const struct source *x = a, *y = b;
    return (x->stamp > y->stamp) - (x->stamp < y->stamp);
}

/* The oldest first: equal rows come in that order, so a query finds its rows early. */
static void
open_sources(struct merge *m)
{
    for (uint32_t i = 0; i < m->count; i++) {
        search_segment_open(m->engine->region, m->sources[i].sh, m->segments);
        m->sources[i].stamp = ft_segment_facts(m->segments, 0).stamp;
    }
    qsort(m->sources, m->count, sizeof *m->sources, compare_ages);
    for (uint32_t i = 0; i < m->count; i++)
        search_segment_open(m->engine->region, m->sources[i].sh, &m->segments[i]);
}

static bool
merge_sources(struct merge *m)
{
    struct engine *e = m->engine;
    struct search_upload upload;
    open_sources(m);
    if (!ft_segment_merge(m->index->schema, m->segments, m->count, m->generation, &m->bytes,
            &m->numbers, m->work))
        return false;
    /* A merge frees more than it takes, so it may use more of the headroom than the index. */
    const enum shm_rank rank = shm_headroom_set_rank(SHM_RANK_SERVER);
    const bool done = search_upload_open(&upload, e, &m->bytes) && begin_replacing(m) &&
        search_end(e, replace_sources(m, &upload));
    search_upload_close(&upload);
    shm_headroom_set_rank(rank);
    if (!done && e->tx.want == SHM_WANT_LIMIT)
        room_ask(e, m->bytes.len);
    return done;
}

bool
search_merge(
    struct engine *e, struct search_index *index, enum search_merge_kind kind, struct ft_work *w)
{
    const bool urgent = e->tx.urgent;
    const uint64_t share = shm_headroom_spans(e->region) * SHM_SPAN_BYTES / 2;
    struct merge m = {.engine = e,
        .index = index,
        .work = w,
        .small = kind == SEARCH_MERGE_SMALL,
        .documents_max = UINT32_MAX,
        .bytes_max = share < SEGMENT_BYTES_MAX ? share : SEGMENT_BYTES_MAX};
    if (m.small) {
        m.documents_max = SMALL_DOCUMENTS;
        m.bytes_max = SMALL_BYTES;
    }
    const bool done = (m.small ? begin_small(&m) : begin_claimed(&m, kind)) && m.count > 0 &&
        merge_sources(&m);
    search_unpin(e);
    buf_destroy(&m.bytes);
    e->tx.urgent = urgent;
    return done;
}
