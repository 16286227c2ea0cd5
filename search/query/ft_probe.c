/* ft_probe.c - distances from the vector of a query (see ft_probe.h). */
#include "search/query/ft_probe.h"

#include <math.h>

#include "search/index/ft_vector.h"
#include "types/vector/type_vectors_dot.h"

_Static_assert(FT_CODE_ALIGNMENT % TYPE_VECTORS_ROW == 0, "a code is a whole number of rows");

struct ft_probe {
    const struct ft_vector_format *format;
    uint32_t vector_bytes, code_bytes;
    double *numbers;
    int8_t *code;
    struct ft_code_scale scale;
    type_vectors_dot_fn *dot;
    char *stored_bytes; /* room for a vector of a document */
    double *stored_numbers;
};

struct ft_probe *
ft_probe_create(const struct ft_vector_format *format, struct ft_text blob, struct ft_work *w)
{
    if (blob.len != ft_vector_bytes(format)) {
        ft_fail(w,
            "Error parsing vector similarity query: query vector blob size (%zu) does not match "
            "index's expected size (%u).",
            blob.len, ft_vector_bytes(format));
        return NULL;
    }
    struct ft_probe *probe = ft_alloc_raw(w, 1, sizeof *probe);
    int8_t *code = ft_alloc_raw(w, ft_code_bytes(format) + FT_CODE_ALIGNMENT, 1);
    if (!probe || !code)
        return NULL;
    *probe = (struct ft_probe){.format = format,
        .vector_bytes = ft_vector_bytes(format),
        .code_bytes = ft_code_bytes(format),
        .numbers = ft_alloc_raw(w, format->dim, sizeof(double)),
        .code = code + -(uintptr_t)code % FT_CODE_ALIGNMENT,
        .dot = type_vectors_dot_bytes(),
        .stored_bytes = ft_alloc_raw(w, blob.len, 1),
        .stored_numbers = ft_alloc_raw(w, format->dim, sizeof(double))};
    if (!probe->numbers || !probe->stored_bytes || !probe->stored_numbers)
        return NULL;
    ft_vector_decode(format, blob.bytes, probe->numbers);
    if (!ft_vector_is_finite(format, probe->numbers)) {
        ft_fail(w, "Error parsing vector similarity query: the query vector has NaN or infinity");
        return NULL;
    }
    if (probe->code_bytes)
        probe->scale = ft_code_make(format, probe->numbers, probe->code);
    return ft_step(w, format->dim) ? probe : NULL;
}

/* Codes are aligned, so each leaf has a whole number of rows of one. */
static double
lower_bound(const struct ft_probe *probe, const struct ft_segment *s,
    const struct ft_column *column, uint32_t item)
{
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
    return ft_code_bound(probe->format, &scale, &probe->scale, product);
}

double
ft_probe_distance(struct ft_probe *probe, const struct ft_segment *s,
    const struct ft_column *column, uint32_t document, double limit, struct ft_work *w)
{
    double nearest = NAN;
    struct ft_span span = ft_column_span(s, column, document);
    for (uint32_t item = span.first; item < span.end && ft_step(w, 2 + probe->code_bytes / 64);
         item++) {
        if (probe->code_bytes && limit < INFINITY && lower_bound(probe, s, column, item) > limit)
            continue;
        ft_segment_copy(s, column->items + item * probe->vector_bytes, probe->vector_bytes,
            probe->stored_bytes);
        ft_vector_decode(probe->format, probe->stored_bytes, probe->stored_numbers);
        double distance = ft_vector_distance(probe->format, probe->stored_numbers, probe->numbers);
        if (distance <= limit)
            nearest = limit = distance;
        ft_step(w, 4 + probe->format->dim / 4);
    }
    return nearest;
}
