/* ft_value.c - values of expressions and rows (see ft_value.h). */
#include "search/base/ft_value.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "lib/base/real.h"

/* Lists share their items, so the memory of a work does not bound the time to go through one. */
#define LIST_COST_MAX (FT_MEMORY_MAX / 16)

bool
ft_list(struct ft_value *items, size_t count, struct ft_value *list, struct ft_work *w)
{
    uint32_t depth = 0;
    uint64_t cost = 0;
    for (size_t i = 0; i < count; i++) {
        if (items[i].kind == FT_LIST && items[i].depth > depth)
            depth = items[i].depth;
        if ((cost += ft_value_cost(&items[i])) > LIST_COST_MAX || depth == FT_LIST_DEPTH_MAX)
            return ft_fail(
                w, "A list is too large, or more than %u levels deep", FT_LIST_DEPTH_MAX);
    }
    *list = (struct ft_value){.kind = FT_LIST, .depth = depth + 1, .items = items, .count = count};
    return ft_step(w, cost);
}

size_t
ft_number_write(double number, char text[FT_NUMBER_CHARS])
{
    if (isnan(number))
        return (size_t)snprintf(text, FT_NUMBER_CHARS, "nan");
    if (fabs(number) < 0x1p63 && number == trunc(number))
        return (size_t)snprintf(text, FT_NUMBER_CHARS, "%" PRId64, (int64_t)number);
    return (size_t)snprintf(text, FT_NUMBER_CHARS, "%.12g", number);
}

bool
ft_number_read(struct ft_text text, double *number)
{
    return text.len && real_read(text.bytes, text.len, number);
}

bool
ft_value_to_number(const struct ft_value *v, double *number)
{
    if (v->kind != FT_NUMBER)
        return v->kind == FT_STRING && ft_number_read(v->text, number);
    *number = v->number;
    return true;
}

bool
ft_value_to_text(const struct ft_value *v, struct ft_text *text, struct ft_work *w)
{
    if (v->kind != FT_NUMBER) {
        *text = v->kind == FT_STRING ? v->text : FT_TEXT("");
        return true;
    }
    char digits[FT_NUMBER_CHARS];
    struct ft_text written = {digits, ft_number_write(v->number, digits)};
    if (!ft_keep(w, &written))
        return false;
    *text = written;
    return true;
}

bool
ft_value_is_true(const struct ft_value *v)
{
    switch (v->kind) {
    case FT_NUMBER:
        return v->number != 0;
    case FT_STRING:
        return v->text.len > 0;
    case FT_LIST:
        return v->count > 0;
    default:
        return false;
    }
}

static int
compare_lists(const struct ft_value *a, const struct ft_value *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++) {
        int order = ft_value_compare(&a->items[i], &b->items[i]);
        if (order)
            return order;
    }
    return (a->count > b->count) - (a->count < b->count);
}

int
ft_value_compare(const struct ft_value *a, const struct ft_value *b)
{
    if (a->kind <= FT_NULL && b->kind <= FT_NULL)
        return 0;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->kind == FT_STRING)
        return ft_text_compare(a->text, b->text);
    if (a->kind == FT_LIST)
        return compare_lists(a, b);
    if (isnan(a->number) || isnan(b->number))
        return !isnan(a->number) - !isnan(b->number);
    return (a->number > b->number) - (a->number < b->number);
}

uint64_t
ft_value_hash(const struct ft_value *v, uint64_t seed)
{
    if (v->kind == FT_STRING)
        return ft_text_hash(v->text, seed);
    if (v->kind == FT_LIST) {
        for (size_t i = 0; i < v->count; i++)
            seed = ft_value_hash(&v->items[i], seed);
        return seed + 1;
    }
    /* Adding 0 turns -0 into 0. */
    double number = v->kind == FT_NUMBER && !isnan(v->number) ? v->number + 0.0 : INFINITY;
    return ft_text_hash((struct ft_text){(const char *)&number, sizeof number}, seed);
}

uint64_t
ft_value_cost(const struct ft_value *v)
{
    uint64_t cost = v->kind == FT_STRING ? 1 + v->text.len / 16 : 1;
    for (size_t i = 0; v->kind == FT_LIST && i < v->count; i++)
        cost += ft_value_cost(&v->items[i]);
    return cost;
}
