/* series_filter.c - see series_filter.h. */
#include "types/series/series_filter.h"

#include <stdlib.h>

#include "lib/base/sort_steps.h"

static int
compare_texts(const void *left, const void *right)
{
    const struct series_text *a = left, *b = right;
    int order = memcmp(a->bytes, b->bytes, a->len < b->len ? a->len : b->len);
    return order ? order : (a->len > b->len) - (a->len < b->len);
}

int
series_compare_texts(const void *a, const void *b, void *unused)
{
    (void)unused;
    return compare_texts(a, b);
}

size_t
series_sort_unique(struct cmd *c, void *items, size_t n, size_t size)
{
    char *all = items;
    size_t kept = 1;
    if (n < 2)
        return n;
    sort_steps(items, n, size, series_compare_texts, NULL, cmd_progress_callback, c);
    for (size_t i = 1; i < n; i++)
        if (compare_texts(all + (kept - 1) * size, all + i * size) != 0)
            memmove(all + kept++ * size, all + i * size, size);
    return kept;
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool
read_values(struct cmd *c, struct series_text text, bool is_list, struct series_filter *f)
{
    struct buf values = {0};
    for (const char *end = text.bytes + text.len; text.bytes < end;) {
        const char *comma = is_list ? memchr(text.bytes, ',', (size_t)(end - text.bytes)) : NULL;
        text.len = (size_t)((comma ? comma : end) - text.bytes);
        if (!cmd_step(c, 1))
            break;
        buf_append(&values, &text, sizeof text);
        text.bytes = comma ? comma + 1 : end;
    }
    f->values = (struct series_text *)(void *)values.data;
    if (!series_has_memory(c, &values) || series_failed(c))
        return false;
    f->count = series_sort_unique(c, f->values, values.len / sizeof text, sizeof text);
    return true;
}

static bool
read_filter(struct cmd *c, struct series_text text, struct series_filter *f)
{
    const char *equals = memchr(text.bytes, '=', text.len);
    if (!equals)
        return series_error(c, "failed parsing labels");
    size_t at = (size_t)(equals - text.bytes);
    struct series_text value = {equals + 1, text.len - at - 1};
    bool unequal = at > 0 && equals[-1] == '!';
    bool is_list = value.len > 0 && value.bytes[0] == '(';
    f->name = (struct series_text){text.bytes, at - unequal};
    if (f->name.len == 0 || (is_list && value.bytes[value.len - 1] != ')'))
        return series_error(c, "failed parsing labels");
    f->any_value = value.len == 0;
    f->negated = unequal != f->any_value;
    if (is_list)
        value = (struct series_text){value.bytes + 1, value.len - 2};
    return read_values(c, value, is_list, f);
}

bool
series_filters_read(struct cmd *c, int from, int to, struct series_filters *filters)
{
    bool has_matcher = false;
    *filters = (struct series_filters){0};
    if (from >= to)
        return series_error(c, "missing labels for filter argument");
    filters->all = calloc((size_t)(to - from), sizeof *filters->all);
    if (!filters->all) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    for (int i = from; i < to; i++) {
        struct series_filter *f = &filters->all[filters->count++];
        if (!read_filter(c, series_arg(c, i), f))
            return false;
        has_matcher |= series_filter_is_matcher(f);
    }
    return has_matcher || series_error(c, "please provide at least one matcher");
}

void
series_filters_free(struct series_filters *filters)
{
    for (size_t i = 0; i < filters->count; i++)
        free(filters->all[i].values);
    free(filters->all);
    *filters = (struct series_filters){0};
}

/* ---- matching -------------------------------------------------------------------------------- */

static bool
has_label(const struct series_filter *f, struct series_text labels)
{
    for (struct series_label label; series_next_label(&labels, &label);)
        if (series_text_equal(label.name, f->name) &&
            (f->any_value ||
                (f->count > 0 &&
                    bsearch(&label.value, f->values, f->count, sizeof *f->values, compare_texts))))
            return true;
    return false;
}

bool
series_filters_pass(const struct series_filters *filters, struct series_text labels)
{
    for (size_t i = 0; i < filters->count; i++)
        if (has_label(&filters->all[i], labels) == filters->all[i].negated)
            return false;
    return true;
}
