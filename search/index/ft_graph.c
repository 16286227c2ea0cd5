/* ft_graph.c - members' names, and the counts of linked documents (see ft_graph.h). */
#include "search/index/ft_graph.h"

#include "lib/base/xassert.h"
#include "search/index/ft_vector.h"

#define ITEM_MAX (FT_CODED_DIM * sizeof(double))
#define PREFETCHED_MIN 1024u /* vectors; the table of fewer stays in the cache */

static uint32_t *
linked_word(const struct ft_vectors *v)
{
    const size_t at = v->field->number * sizeof v->column + offsetof(struct ft_column, linked);
    return (void *)ft_segment_at(v->segment, v->segment->head.columns + (uint32_t)at);
}

struct ft_vectors
ft_vectors_open(const struct ft_segment *s, const struct ft_field *field)
{
    struct ft_vectors v = {s, field, ft_segment_column(s, field), s->head.documents};
    if (v.column.count > 0) /* pairs with the release in ft_vectors_set_linked */
        v.linked = __atomic_load_n(linked_word(&v), __ATOMIC_ACQUIRE);
    return v;
}

void
ft_vectors_set_linked(const struct ft_vectors *v, uint32_t documents)
{
    xassert(v->column.count > 0 && documents <= v->segment->head.documents);
    __atomic_store_n(linked_word(v), documents, __ATOMIC_RELEASE);
}

static struct ft_text
copy_item(const struct ft_vectors *v, uint32_t item, char bytes[ITEM_MAX])
{
    const uint32_t len = ft_column_item_bytes(v->field);
    xassert(len <= ITEM_MAX);
    ft_segment_copy(v->segment, v->column.items + item * len, len, bytes);
    return (struct ft_text){bytes, len};
}

void
ft_vectors_read(const struct ft_vectors *v, uint32_t item, double *numbers)
{
    const struct ft_vector_format *format = &v->field->vector;
    char bytes[FT_GRAPH_DIM_MAX];
    if (!v->column.codes) {
        ft_vector_decode(format, copy_item(v, item, bytes).bytes, numbers);
        return;
    }
    const double step = FT_ITEM(v->segment, double, v->column.scales, 3 * item);
    xassert(format->dim <= sizeof bytes);
    ft_segment_copy(v->segment, v->column.codes + item * ft_code_bytes(format), format->dim, bytes);
    for (uint32_t i = 0; i < format->dim; i++)
        numbers[i] = (int8_t)bytes[i] * step;
}

uint64_t
ft_graph_name(const struct ft_vectors *v, uint32_t item)
{
    char bytes[ITEM_MAX];
    return ft_vector_hash(copy_item(v, item, bytes));
}

/* The first of these places whose hash is above `name`, or with `or_equal` not below it. */
static uint32_t
first_hash_above(const struct ft_vectors *v, struct ft_span places, uint64_t name, bool or_equal)
{
    while (places.first < places.end) {
        const uint32_t middle = places.first + (places.end - places.first) / 2;
        const uint64_t hash = FT_ITEM(v->segment, uint64_t, v->column.hashes, middle);
        if (hash > name || (or_equal && hash == name))
            places.end = middle;
        else
            places.first = middle + 1;
    }
    return places.first;
}

struct ft_span
ft_graph_find(const struct ft_vectors *v, uint64_t name)
{
    if (v->column.count == 0)
        return (struct ft_span){0, 0};
    xassert(v->column.buckets != 0);
    const uint32_t bucket = ft_column_bucket(&v->column, name);
    struct ft_span places = {FT_ITEM(v->segment, uint32_t, v->column.buckets, bucket),
        FT_ITEM(v->segment, uint32_t, v->column.buckets, bucket + 1)};
    places.first = first_hash_above(v, places, name, true);
    places.end = first_hash_above(v, places, name, false);
    return places;
}

void
ft_graph_prefetch(const struct ft_vectors *v, const uint64_t *names, uint32_t count)
{
    const struct ft_column *c = &v->column;
    if (c->count < PREFETCHED_MIN)
        return;
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(
            &FT_ITEM(v->segment, uint32_t, c->buckets, ft_column_bucket(c, names[i])));
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t place = FT_ITEM(
            v->segment, uint32_t, c->buckets, ft_column_bucket(c, names[i]));
        if (place == c->count)
            continue;
        __builtin_prefetch(&FT_ITEM(v->segment, uint64_t, c->hashes, place));
        __builtin_prefetch(&FT_ITEM(v->segment, uint32_t, c->owners, place));
    }
}

void
ft_graph_carry_over(const struct ft_schema *schema, const struct ft_segment *sources, uint32_t n,
    uint32_t *const *numbers, struct buf *result)
{
    struct ft_segment merged;
    ft_segment_open(&merged, (struct ft_storage){.root = result->data});
    for (const struct ft_field *f = schema->fields; f < schema->fields + schema->field_count; f++) {
        if (!ft_field_has_graph(f))
            continue;
        uint32_t linked = merged.head.documents;
        for (uint32_t i = 0; i < n; i++)
            for (uint32_t d = ft_vectors_open(&sources[i], f).linked; d < sources[i].head.documents;
                 d++)
                linked = numbers[i][d] < linked ? numbers[i][d] : linked;
        const struct ft_vectors to = ft_vectors_open(&merged, f);
        if (to.column.count > 0)
            ft_vectors_set_linked(&to, linked);
    }
}
