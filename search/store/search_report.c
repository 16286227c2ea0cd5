/* search_report.c - see search_report.h. */
#include "search/store/search_report.h"

#include "search/store/search_changes.h"
#include "search/store/search_graph.h"
#include "shm/alloc/shm_headroom.h"

#define SAMPLE_DOCUMENTS 1000u /* are enough to estimate an index's size, */
#define SAMPLE_PROGRESS 0.06   /* or this part of its walk */

static void
add_segments(const struct shm_region *r, shm_off first, struct search_figures *f)
{
    for (const struct shm_search_segment_sh *sh = shm_search_at(r, first); sh;
         sh = shm_search_at(r, sh->next)) {
        f->segments += !sh->retired;
        f->bytes += sh->bytes.len;
    }
}

static void
add_index(const struct shm_region *r, const struct search_index *index, struct search_figures *f)
{
    const struct shm_search_index_sh *sh = index->sh;
    f->unlinked += search_graph_unlinked(r, index);
    f->bytes += search_graph_bytes(r, sh);
    f->documents += sh->documents;
    f->noted += search_changes_total(r, sh);
    f->failures += sh->failures;
    f->walking += sh->walking;
    add_segments(r, sh->segments, f);
    for (const struct shm_search_cursor_sh *cursor = shm_search_at(r, sh->cursors); cursor;
         cursor = shm_search_at(r, cursor->next))
        f->bytes += cursor->rows.len;
}

static struct search_listed
list_index(const struct shm_region *r, const struct search_index *index)
{
    struct search_listed one = {.name_len = (uint32_t)index->name.len,
        .db = index->db,
        .progress = search_walk_progress(index->sh)};
    memcpy(one.name, index->name.bytes,
        index->name.len < sizeof one.name ? index->name.len : sizeof one.name);
    add_index(r, index, &one.figures);
    return one;
}

/* Estimates what the indexes of a load still need, from the part that is built. */
static void
correct_promise(struct engine *e)
{
    double bytes = 0;
    for (size_t i = 0; i < e->search->count; i++) {
        const struct search_listed one = list_index(e->region, e->search->indexes[i]);
        const struct search_figures *f = &one.figures;
        const bool has_sample = f->documents >= SAMPLE_DOCUMENTS ||
            (one.progress >= SAMPLE_PROGRESS && (f->documents > 0 || f->noted == 0));
        if (f->walking && (one.progress <= 0 || !has_sample))
            return;
        const double all = (double)(f->documents + f->noted) / (f->walking ? one.progress : 1);
        const double each = (double)f->bytes / (double)(f->documents + 1);
        bytes += each * (all - (double)f->documents) + (double)f->walking; /* 0 would end it */
    }
    const double most = (double)e->region->bytes;
    shm_headroom_promise(e->region, (uint64_t)(bytes < most ? bytes : most));
}

void
search_report_promise_rebuild(struct engine *e, const struct search_index *index)
{
    const uint64_t others = shm_headroom_promised(e->region) * SHM_SPAN_BYTES;
    shm_headroom_promise(e->region, others + list_index(e->region, index).figures.bytes);
}

void
search_report_write(struct engine *e)
{
    struct search_report *report = &search_shared(e)->report;
    struct search_figures total = {0};
    for (size_t i = 0; i < e->search->count; i++) {
        add_index(e->region, e->search->indexes[i], &total);
        if (i < SEARCH_REPORT_INDEXES)
            report->listed[i] = list_index(e->region, e->search->indexes[i]);
    }
    if (search_root(e))
        add_segments(e->region, search_root(e)->retired, &total);
    if (shm_headroom_promised(e->region) > 0)
        correct_promise(e);
    report->total = total;
    report->listed_count = e->search->count < SEARCH_REPORT_INDEXES ? e->search->count
                                                                    : SEARCH_REPORT_INDEXES;
}

const struct search_report *
search_report_read(const struct engine *e)
{
    static const struct search_report none;
    return shm_search_is_used(e->region) ? &search_shared(e)->report : &none;
}
