/* ft_probe.c - distances from the vector of a query (see ft_probe.h). */
#include "search/query/ft_probe.h"

#include <math.h>

#include "search/query/ft_matches.h"
#include "types/vector/type_vectors_dot.h"

#define CACHE_LINE 64u
#define PREFETCH_MAX 512u /* bytes of a code; the processor goes on by itself */

_Static_assert(FT_CODE_ALIGNMENT % TYPE_VECTORS_ROW == 0, "a code is a whole number of rows");

struct ft_probe {
    const struct ft_field *field;
    uint32_t code_bytes;
    double *numbers, *stored_numbers; /* of the query; room for those of a document */
    int8_t *code;
    struct ft_code_scale scale;
    type_vectors_dot_fn *dot;
    const struct ft_view *view;
    const struct ft_segment *segment;
    struct ft_column column;
};

struct ft_probe *
ft_probe_create(const struct ft_field *field, struct ft_text blob, struct ft_work *w)
{
    const struct ft_vector_format *format = &field->vector;
    if (blob.len != ft_vector_bytes(format)) {
        ft_fail(w,
            "Error parsing vector similarity query: query vector blob size (%zu) does not match "
            "index's expected size (%u).",
            blob.len, ft_vector_bytes(format));
        return NULL;
    }
    struct ft_probe *probe = ft_alloc_raw(w, 1, sizeof *probe);
    int8_t *code = ft_alloc_raw(w, ft_code_bytes(format) + FT_CODE_ALIGNMENT, 1);
    double *numbers = ft_alloc_raw(w, format->dim, 2 * sizeof *numbers);
    if (!probe || !code || !numbers)
        return NULL;
    *probe = (struct ft_probe){.field = field,
        .code_bytes = ft_code_bytes(format),
        .numbers = numbers,
        .stored_numbers = numbers + format->dim,
        .code = code + -(uintptr_t)code % FT_CODE_ALIGNMENT,
        .dot = type_vectors_dot_bytes()};
    ft_vector_decode(format, blob.bytes, numbers);
    if (!ft_vector_is_finite(format, numbers)) {
        ft_fail(w, "Error parsing vector similarity query: the query vector has NaN or infinity");
        return NULL;
    }
    if (probe->code_bytes)
        probe->scale = ft_code_make(format, numbers, probe->code);
    return ft_step(w, format->dim) ? probe : NULL;
}

const double *
ft_probe_numbers(const struct ft_probe *probe)
{
    return probe->numbers;
}

void
ft_probe_enter(struct ft_probe *probe, const struct ft_view *v, const struct ft_segment *s)
{
    probe->view = v;
    probe->segment = s;
    probe->column = ft_segment_column(s, probe->field);
}

static double
distance_of(struct ft_probe *probe, const char *vector, struct ft_work *w)
{
    const struct ft_vector_format *format = &probe->field->vector;
    ft_step(w, 4 + format->dim / 4);
    ft_vector_decode(format, vector, probe->stored_numbers);
    return ft_vector_distance(format, probe->stored_numbers, probe->numbers);
}

/* ---- from the segment ---- */

void
ft_probe_prefetch(const struct ft_probe *probe, uint32_t document)
{
    const struct ft_span span = ft_column_span(probe->segment, &probe->column, document);
    if (!probe->code_bytes || span.first == span.end)
        return;
    const char *code = ft_segment_at(
        probe->segment, probe->column.codes + span.first * probe->code_bytes);
    for (uint32_t at = 0; at < probe->code_bytes && at < PREFETCH_MAX; at += CACHE_LINE)
        __builtin_prefetch(code + at);
    __builtin_prefetch(&FT_ITEM(probe->segment, double, probe->column.scales, 3 * span.first));
}

/* Codes are aligned, so each leaf has a whole number of rows of one. */
static struct ft_bounds
bounds_by_code(const struct ft_probe *probe, uint32_t item)
{
    const struct ft_segment *s = probe->segment;
    const struct ft_column *column = &probe->column;
    int32_t product = 0;
    for (uint32_t done = 0, n; done < probe->code_bytes; done += n) {
        uint32_t offset = column->codes + item * probe->code_bytes + done;
        n = FT_LEAF - offset % FT_LEAF;
        n = n < probe->code_bytes - done ? n : probe->code_bytes - done;
        product += probe->dot(ft_segment_at(s, offset), probe->code + done, n);
    }
    struct ft_code_scale scale = {FT_ITEM(s, double, column->scales, 3 * item),
        FT_ITEM(s, double, column->scales, 3 * item + 1),
        FT_ITEM(s, double, column->scales, 3 * item + 2)};
    return ft_code_bounds(&probe->field->vector, &scale, &probe->scale, product);
}

static struct ft_bounds
bounds_by_numbers(struct ft_probe *probe, uint32_t item, struct ft_work *w)
{
    char vector[FT_CODED_DIM * sizeof(double)];
    const uint32_t len = ft_vector_bytes(&probe->field->vector);
    ft_segment_copy(probe->segment, probe->column.items + item * len, len, vector);
    const double distance = distance_of(probe, vector, w);
    return (struct ft_bounds){distance, distance};
}

struct ft_bounds
ft_probe_bounds(struct ft_probe *probe, uint32_t document, struct ft_work *w)
{
    const struct ft_span span = ft_column_span(probe->segment, &probe->column, document);
    struct ft_bounds least = {NAN, NAN};
    for (uint32_t item = span.first; item < span.end; item++) {
        const struct ft_bounds one = probe->code_bytes ? bounds_by_code(probe, item)
                                                       : bounds_by_numbers(probe, item, w);
        least.low = least.low <= one.low ? least.low : one.low;
        least.high = least.high <= one.high ? least.high : one.high;
        ft_step(w, 2 + probe->code_bytes / 64);
    }
    return least;
}

/* ---- from the key ---- */

struct reading {
    struct ft_probe *probe;
    struct ft_span span;
    double distance; /* NaN: the key does not have the document's vectors */
    struct ft_work *work;
};

static void
compare_vectors(struct reading *r, const struct ft_text *vectors, uint32_t count)
{
    struct ft_probe *probe = r->probe;
    double nearest = INFINITY;
    if (count != r->span.end - r->span.first)
        return;
    for (uint32_t i = 0; i < count; i++) {
        if (vectors[i].len != ft_vector_bytes(&probe->field->vector) ||
            ft_vector_hash(vectors[i]) !=
                FT_ITEM(probe->segment, uint64_t, probe->column.items, r->span.first + i))
            return;
        nearest = fmin(nearest, distance_of(probe, vectors[i].bytes, r->work));
    }
    r->distance = nearest;
}

/* As a document of an index with this one field, in memory that ends here. */
static bool
read_json(struct reading *r, const struct ft_source *source)
{
    struct ft_field field = *r->probe->field;
    const struct ft_schema schema = {.on_json = true, .fields = &field, .field_count = 1};
    struct ft_batch batch = {.schema = &schema};
    struct ft_work brief;
    ft_work_begin(&brief, r->work->report, r->work->arg);
    const struct ft_document *d = ft_batch_add(&batch, FT_TEXT(""), 0, 0, source, &brief);
    if (!d)
        ft_fail_as(r->work, &brief);
    else if (d->verdict == FT_FITS)
        compare_vectors(r, d->values->texts, d->values->count);
    ft_work_end(&brief);
    return d && ft_step(r->work, 4 * (uint64_t)field.vector.dim);
}

static bool
read_vectors(void *reading, const struct ft_source *source)
{
    struct reading *r = reading;
    struct ft_text vector;
    int64_t expiry_ms = 0;
    if (source->json)
        return read_json(r, source);
    if (source->field(source->arg, r->probe->field->locator.identifier, &vector, &expiry_ms))
        compare_vectors(r, &vector, 1);
    return true;
}

static double
read_distance(struct ft_probe *probe, uint32_t document, struct ft_work *w)
{
    const struct ft_view *v = probe->view;
    struct reading r = {probe, ft_column_span(probe->segment, &probe->column, document), NAN, w};
    struct ft_text key;
    if (!ft_step(w, 64) || !ft_segment_key(probe->segment, document, &key, w))
        return NAN;
    if (!v->read_key(v->arg, key, read_vectors, &r))
        ft_fail_owner(w);
    else if (isnan(r.distance))
        ft_view_fail_outdated(v, w);
    return r.distance;
}

double
ft_probe_distance(struct ft_probe *probe, uint32_t document, double limit, struct ft_work *w)
{
    double distance = ft_probe_bounds(probe, document, w).low;
    if (distance <= limit && probe->code_bytes)
        distance = read_distance(probe, document, w);
    return distance <= limit ? distance : NAN;
}

bool
ft_probe_is_within(struct ft_probe *probe, uint32_t document, double radius, struct ft_work *w)
{
    const struct ft_bounds bounds = ft_probe_bounds(probe, document, w);
    return bounds.low <= radius && ft_view_sees(probe->view, probe->segment, document) &&
        (bounds.high <= radius || read_distance(probe, document, w) <= radius);
}
