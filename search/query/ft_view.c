/* ft_view.c - counts the documents of a view, and lists its tags (see ft_view.h). */
#include "search/query/ft_view.h"

#include "search/query/ft_matches.h"

/* Only segments in which some time is over need a look. */
bool
ft_view_count(const struct ft_view *v, uint64_t *count, struct ft_work *w)
{
    struct ft_view timeless = *v;
    timeless.now_ms = INT64_MIN;
    *count = v->documents;
    for (uint32_t i = 0; i < v->segment_count; i++) {
        const struct ft_segment *s = &v->segments[i];
        if (!s->head.expiries || v->now_ms <= s->head.first_expiry_ms)
            continue;
        for (uint32_t d = 0; d < s->head.documents && ft_step(w, 1); d++)
            *count -= !ft_view_sees(v, s, d) && ft_view_sees(&timeless, s, d);
    }
    return !w->stop;
}

static bool
has_living_document(const struct ft_view *v, const struct ft_list *lists, struct ft_work *w)
{
    for (uint32_t i = 0; i < v->segment_count; i++) {
        struct ft_postings p;
        ft_postings_open(&p, &v->segments[i], lists[i], 0);
        for (; p.document != FT_NO_DOCUMENT && ft_step(w, 1); ft_postings_next(&p))
            if (ft_view_sees(v, &v->segments[i], p.document))
                return true;
    }
    return false;
}

bool
ft_view_tags(const struct ft_view *v, struct ft_text name, struct ft_text **tags, size_t *count,
    struct ft_work *w)
{
    const struct ft_field *field = ft_schema_field(v->schema, name);
    if (!field || field->type != FT_TYPE_TAG)
        return ft_fail(w, field ? "Not a tag field" : "No such field");
    char head[3];
    struct ft_text prefix = {head, ft_term_begin(head, FT_TERM_TAG, field)};
    struct ft_arena mark = w->scratch;
    struct ft_walk walk;
    *tags = NULL;
    *count = 0;
    bool done = ft_walk_begin(&walk, v->segments, v->segment_count, prefix, w);
    while (done && ft_step(w, 8 + walk.count) && ft_walk_next(&walk)) {
        struct ft_text tag = {walk.term.bytes + prefix.len, walk.term.len - prefix.len};
        if (!has_living_document(v, walk.lists, w))
            continue;
        done = (field->case_sensitive ? ft_keep : ft_keep_unfolded)(w, &tag) &&
            (*tags = ft_grow(w, *tags, *count, sizeof tag));
        if (done)
            (*tags)[(*count)++] = tag;
    }
    ft_scratch_release(w, mark);
    return !w->stop;
}
