/* ft_long_tag.c - see ft_long_tag.h. */
#include "search/query/ft_long_tag.h"

#include "search/query/ft_property.h"

struct tag_check {
    const struct ft_evaluation *evaluation;
    const struct ft_node *node;
    bool has_tag;
};

static struct ft_text
take_folded_character(struct ft_text *rest, char folded[FT_WORD_MAX])
{
    const char *first = rest->bytes;
    ft_character_next(rest);
    const struct ft_text written = {first, (size_t)(rest->bytes - first)};
    return (struct ft_text){folded, ft_tag_fold(written, folded)};
}

static bool
is_same_tag(const struct ft_field *field, struct ft_text a, struct ft_text b, struct ft_work *w)
{
    char x[FT_WORD_MAX], y[FT_WORD_MAX];
    const bool is_equal = ft_text_equal(a, b);
    if (is_equal || field->case_sensitive)
        return is_equal;
    while (a.len && b.len && ft_step(w, 4))
        if (!ft_text_equal(take_folded_character(&a, x), take_folded_character(&b, y)))
            return false;
    return a.len == 0 && b.len == 0;
}

static bool
has_tag(const struct ft_node *node, struct ft_text rest, struct ft_work *w)
{
    const struct ft_field *field = node->field;
    struct ft_text tag, separators = {&field->separator, field->separator != 0};
    while (ft_text_split(&rest, separators, &tag) && ft_step(w, 1))
        if (is_same_tag(field, field->separator ? ft_text_trim(tag) : tag, node->uncut, w))
            return true;
    return false;
}

/* As a document of an index with this one field, in memory that ends here. */
static bool
check_key(void *arg, const struct ft_source *source)
{
    struct tag_check *check = arg;
    struct ft_work *w = check->evaluation->work, brief;
    struct ft_field field = *check->node->field;
    const struct ft_schema schema = {.on_json = source->json, .fields = &field, .field_count = 1};
    struct ft_batch batch = {.schema = &schema};
    ft_work_begin(&brief, w->report, w->arg);
    const struct ft_document *d = ft_batch_add(&batch, FT_TEXT(""), 0, 0, source, &brief);
    if (!d)
        ft_fail_as(w, &brief);
    for (uint32_t i = 0; d && d->verdict == FT_FITS && i < d->values->count; i++)
        check->has_tag = check->has_tag || has_tag(check->node, d->values->texts[i], w);
    ft_work_end(&brief);
    return ft_step(w, batch.bytes / 64);
}

bool
ft_long_tag_filter(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set)
{
    const uint32_t count = set->count;
    set->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct ft_match match = {.segment = e->segment_number, .document = set->documents[i]};
        struct tag_check check = {e, node, false};
        if (ft_view_sees(e->view, e->segment, match.document) &&
            !ft_match_read_key(e->view, &match, check_key, &check, e->work))
            return false;
        if (check.has_tag)
            ft_set_append(set, match.document, set->scores[i]);
    }
    return true;
}
