/* ft_counts.c - see ft_counts.h. */
#include "search/query/ft_counts.h"

#include "lib/base/xassert.h"
#include "search/query/ft_lookup.h"
#include "search/query/ft_pack.h"

static uint64_t
count_visible(const struct ft_view *v, const struct ft_term *term, struct ft_work *w)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < v->segment_count; i++) {
        const struct ft_segment *s = &v->segments[i];
        struct ft_postings p;
        if (term->lists[i].count == 0 || (s->all_live && !s->hidden_count)) {
            count += term->lists[i].count;
            continue;
        }
        ft_postings_open(&p, s, term->lists[i], 0);
        for (; p.document != FT_NO_DOCUMENT && ft_step(w, 1); ft_postings_next(&p))
            count += ft_view_sees(v, s, p.document);
    }
    return count;
}

static bool
append_count(struct ft_counts *counts, struct ft_term_count term, struct ft_work *w)
{
    if (!(counts->terms = ft_grow(w, counts->terms, counts->term_count, sizeof term)))
        return false;
    counts->terms[counts->term_count++] = term;
    return ft_step(w, 4);
}

bool
ft_counts_take(
    const struct ft_query *q, const struct ft_view *v, struct ft_counts *counts, struct ft_work *w)
{
    xassert(v->shard);
    const struct ft_lookup *lookups = ft_lookup_all(q, v, w);
    struct ft_view timeless = *v; /* v->documents includes expired ones until they are deleted */
    timeless.now_ms = INT64_MIN;
    *counts = (struct ft_counts){.documents = v->documents, .length_sum = v->length_sum};
    for (uint32_t i = 0; lookups && i < q->node_count; i++) {
        for (uint32_t k = 0; k < lookups[i].count; k++) {
            const struct ft_term *term = &lookups[i].terms[k];
            const struct ft_term_count count = {term->id, count_visible(&timeless, term, w)};
            if (count.documents > 0 && !append_count(counts, count, w))
                return false;
        }
    }
    return !w->stop;
}

void
ft_counts_pack(struct buf *out, const struct ft_counts *counts)
{
    pack_number(out, counts->documents);
    pack_number(out, counts->length_sum);
    for (size_t i = 0; i < counts->term_count; i++) {
        pack_number(out, counts->terms[i].id);
        pack_number(out, counts->terms[i].documents);
    }
}

bool
ft_counts_unpack(struct unpack *in, struct ft_counts *counts, struct ft_work *w)
{
    counts->documents += unpack_number(in);
    counts->length_sum += unpack_number(in);
    while (in->left > 0) {
        struct ft_term_count term = {.id = unpack_number(in)};
        term.documents = unpack_number(in);
        if (!append_count(counts, term, w))
            return false;
    }
    return ft_unpack_end(in, w);
}

static int
compare_ids(const void *p, const void *q, void *arg)
{
    const struct ft_term_count *a = p, *b = q;
    (void)arg;
    return (a->id > b->id) - (a->id < b->id);
}

bool
ft_counts_sum(struct unpack *parts, size_t n, struct ft_counts *sum, struct ft_work *w)
{
    size_t kept = 0;
    *sum = (struct ft_counts){0};
    for (size_t i = 0; i < n; i++)
        if (!ft_counts_unpack(&parts[i], sum, w))
            return false;
    if (!ft_sort(w, sum->terms, sum->term_count, sizeof *sum->terms, compare_ids, NULL))
        return false;
    for (size_t i = 0; i < sum->term_count; i++) {
        if (kept > 0 && sum->terms[kept - 1].id == sum->terms[i].id)
            sum->terms[kept - 1].documents += sum->terms[i].documents;
        else
            sum->terms[kept++] = sum->terms[i];
    }
    sum->term_count = kept;
    return true;
}

uint64_t
ft_counts_of_term(const struct ft_counts *sum, uint64_t id)
{
    for (size_t low = 0, high = sum->term_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (sum->terms[middle].id == id)
            return sum->terms[middle].documents;
        if (sum->terms[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return 1;
}
