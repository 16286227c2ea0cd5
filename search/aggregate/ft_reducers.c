/* ft_reducers.c - the functions behind REDUCE (see ft_reducers.h). */
#include "search/aggregate/ft_reducers.h"

#include <math.h>

#define SAMPLE_MAX 1000

/* One reducer over one group. */
struct reduction {
    const struct ft_reducer *reducer;
    struct ft_value *const *rows;
    size_t row_count;
    /* Of the input, in scratch memory, as the kind of reducer wants them. */
    struct ft_value *values;
    size_t count;
    struct ft_value result;
    struct ft_work *work;
};

enum input { NO_INPUT, ROWS, NUMBERS, VALUES, ITEMS /* values, with lists taken apart */ };

struct ft_reducer_kind {
    const char *name;
    enum input input;
    bool (*run)(struct reduction *);
    double parameter_max; /* 0: it has no parameter */
};

int
ft_sort_key_compare(struct ft_sort_key key, const struct ft_value *a, const struct ft_value *b)
{
    a += key.slot;
    b += key.slot;
    if ((a->kind <= FT_NULL) != (b->kind <= FT_NULL))
        return a->kind <= FT_NULL ? 1 : -1;
    return key.descending ? ft_value_compare(b, a) : ft_value_compare(a, b);
}

static bool
reduce_count(struct reduction *r)
{
    r->result = ft_number((double)r->row_count);
    return true;
}

/* ---- numbers; of none the result is NaN, but for MIN, MAX and STDDEV ---- */

static bool
reduce_sum(struct reduction *r)
{
    r->result = ft_number(r->count ? 0 : NAN);
    for (size_t i = 0; i < r->count; i++)
        r->result.number += r->values[i].number;
    return true;
}

static bool
reduce_average(struct reduction *r)
{
    reduce_sum(r);
    r->result.number /= r->count ? (double)r->count : 1;
    return true;
}

static bool
reduce_min(struct reduction *r)
{
    r->result = ft_number(INFINITY);
    for (size_t i = 0; i < r->count; i++)
        r->result.number = fmin(r->result.number, r->values[i].number);
    return true;
}

static bool
reduce_max(struct reduction *r)
{
    r->result = ft_number(-INFINITY);
    for (size_t i = 0; i < r->count; i++)
        r->result.number = fmax(r->result.number, r->values[i].number);
    return true;
}

/* Of a sample: the squares are divided by one less than their count. */
static bool
reduce_deviation(struct reduction *r)
{
    double squares = 0;
    reduce_average(r);
    for (size_t i = 0; i < r->count; i++)
        squares += pow(r->values[i].number - r->result.number, 2);
    r->result = ft_number(r->count > 1 ? sqrt(squares / (double)(r->count - 1)) : 0);
    return true;
}

static int
compare_values(const void *a, const void *b, void *work)
{
    ft_step(work, ft_value_cost(a));
    return ((struct ft_work *)work)->stop ? 0 : ft_value_compare(a, b);
}

static bool
sort_values(struct reduction *r)
{
    return ft_sort(r->work, r->values, r->count, sizeof *r->values, compare_values, r->work);
}

/* By the nearest rank. */
static bool
reduce_quantile(struct reduction *r)
{
    if (!sort_values(r))
        return false;
    size_t rank = (size_t)ceil(r->reducer->parameter * (double)r->count);
    r->result = r->count ? r->values[rank ? rank - 1 : 0] : ft_number(NAN);
    return true;
}

/* ---- any values ---- */

static bool
keep_distinct(struct reduction *r)
{
    size_t count = r->count;
    if (!sort_values(r))
        return false;
    r->count = 0;
    for (size_t i = 0; i < count; i++)
        if (!r->count || ft_value_compare(&r->values[r->count - 1], &r->values[i]))
            r->values[r->count++] = r->values[i];
    return true;
}

static bool
reduce_distinct(struct reduction *r)
{
    bool done = keep_distinct(r);
    r->result = ft_number((double)r->count);
    return done;
}

static bool
keep_as_list(struct reduction *r)
{
    struct ft_value *items = ft_alloc_raw(r->work, r->count, sizeof *items);
    return items &&
        ft_list(memcpy(items, r->values, r->count * sizeof *items), r->count, &r->result, r->work);
}

static bool
reduce_list(struct reduction *r)
{
    return keep_distinct(r) && keep_as_list(r);
}

/* The first steps of a shuffle by Fisher and Yates. */
static bool
reduce_sample(struct reduction *r)
{
    size_t taken = 0;
    for (; taken < r->count && taken < (size_t)r->reducer->parameter; taken++) {
        struct ft_value *drawn = &r->values[taken + ft_hash_seed() % (r->count - taken)],
                        value = *drawn;
        *drawn = r->values[taken];
        r->values[taken] = value;
    }
    r->count = taken;
    return keep_as_list(r);
}

static bool
reduce_first(struct reduction *r)
{
    const struct ft_value *first = r->rows[0];
    struct ft_sort_key by = r->reducer->by;
    for (size_t i = 1; by.slot != FT_NO_SLOT && i < r->row_count; i++) {
        if (!ft_step(r->work, ft_value_cost(&first[by.slot])))
            return false;
        if (ft_sort_key_compare(by, r->rows[i], first) < 0)
            first = r->rows[i];
    }
    if (first[r->reducer->input].kind != FT_ABSENT)
        r->result = first[r->reducer->input];
    return true;
}

static const struct ft_reducer_kind kinds[] = {
    {"COUNT", NO_INPUT, reduce_count, 0},
    {"SUM", NUMBERS, reduce_sum, 0},
    {"AVG", NUMBERS, reduce_average, 0},
    {"MIN", NUMBERS, reduce_min, 0},
    {"MAX", NUMBERS, reduce_max, 0},
    {"STDDEV", NUMBERS, reduce_deviation, 0},
    {"QUANTILE", NUMBERS, reduce_quantile, 1},
    {"COUNT_DISTINCT", VALUES, reduce_distinct, 0},
    {"COUNT_DISTINCTISH", VALUES, reduce_distinct, 0},
    {"TOLIST", ITEMS, reduce_list, 0},
    {"RANDOM_SAMPLE", VALUES, reduce_sample, SAMPLE_MAX},
    {"FIRST_VALUE", ROWS, reduce_first, 0},
};

/* ---- running ---- */

static void
take_input(struct reduction *r, const struct ft_value *v)
{
    double number;
    if (r->reducer->kind->input != NUMBERS) {
        if (v->kind > FT_NULL)
            r->values[r->count++] = *v;
    } else if (ft_value_to_number(v, &number)) {
        r->values[r->count++] = ft_number(number);
    }
}

static bool
gather_inputs(struct reduction *r)
{
    bool flattens = r->reducer->kind->input != VALUES;
    size_t room = 0;
    for (size_t i = 0; i < r->row_count; i++) {
        const struct ft_value *v = &r->rows[i][r->reducer->input];
        room += flattens && v->kind == FT_LIST ? v->count : 1;
    }
    if (!(r->values = ft_scratch(r->work, room, sizeof *r->values)))
        return false;
    for (size_t i = 0; i < r->row_count && ft_step(r->work, 2); i++) {
        const struct ft_value *v = &r->rows[i][r->reducer->input];
        bool is_list = flattens && v->kind == FT_LIST;
        for (size_t k = 0; k < (is_list ? v->count : 1); k++)
            take_input(r, is_list ? &v->items[k] : v);
    }
    return ft_step(r->work, room);
}

bool
ft_reducer_can_combine(const struct ft_reducer *r)
{
    bool (*const run)(struct reduction *) = r->kind->run;
    return run == reduce_count || run == reduce_sum || run == reduce_average || run == reduce_min ||
        run == reduce_max;
}

/* A list of two numbers: the result, for AVG the sum; and how many values it stands for. */
static bool
reduce_partially(struct reduction *r)
{
    const struct ft_reducer_kind *kind = r->reducer->kind;
    struct ft_value *pair = ft_alloc_raw(r->work, 2, sizeof *pair);
    if (!pair || !(kind->run == reduce_average ? reduce_sum : kind->run)(r))
        return false;
    pair[0] = r->result;
    pair[1] = ft_number((double)(kind->input == NO_INPUT ? r->row_count : r->count));
    return ft_list(pair, 2, &r->result, r->work);
}

static bool
combine_partials(struct reduction *r)
{
    bool (*const run)(struct reduction *) = r->reducer->kind->run;
    double total = 0;
    if (!(r->values = ft_scratch(r->work, r->row_count, sizeof *r->values)))
        return false;
    for (size_t i = 0; i < r->row_count; i++) {
        const struct ft_value *pair = &r->rows[i][r->reducer->input];
        if (pair->kind != FT_LIST || pair->count != 2 || pair->items[0].kind != FT_NUMBER ||
            pair->items[1].kind != FT_NUMBER)
            return ft_fail(r->work, "ERR a shard's result of REDUCE is damaged");
        if (pair->items[1].number > 0)
            r->values[r->count++] = pair->items[0];
        total += pair->items[1].number;
    }
    if (run == reduce_min || run == reduce_max)
        return run(r);
    reduce_sum(r);
    r->result.number /= run == reduce_average && total > 0 ? total : 1;
    return true;
}

bool
ft_reducer_run(const struct ft_reducer *r, struct ft_value *const *rows, size_t count,
    struct ft_value *result, struct ft_work *w)
{
    struct reduction reduction = {r, rows, count, NULL, 0, {.kind = FT_NULL}, w};
    struct ft_arena mark = w->scratch;
    bool done = r->phase == FT_COMBINE ? combine_partials(&reduction)
                                       : (r->kind->input <= ROWS || gather_inputs(&reduction)) &&
            (r->phase == FT_PARTIAL ? reduce_partially : r->kind->run)(&reduction);
    ft_scratch_release(w, mark);
    *result = reduction.result;
    return done && ft_step(w, 4);
}

/* ---- reading ---- */

/* As RediSearch's: the name, and the arguments between commas, in lower case. */
static bool
generate_alias(struct ft_reducer *r, struct ft_work *w)
{
    struct buf alias = {0};
    buf_printf(&alias, "__generated_alias%s", r->kind->name);
    for (struct ft_args list = r->arguments; ft_args_left(&list);) {
        buf_append_str(&alias, list.at ? "," : "");
        struct ft_text word = ft_args_next(&list);
        size_t at = ft_text_begins(word, FT_TEXT("@"));
        buf_append(&alias, word.bytes + at, word.len - at);
    }
    r->alias = (struct ft_text){alias.data, alias.len};
    bool done = buf_failed(&alias) ? ft_fail_memory(w) : ft_keep_lower(w, &r->alias);
    buf_destroy(&alias);
    return done;
}

static bool
read_input(
    const struct ft_reducer *r, struct ft_args *list, const struct ft_scope *scope, uint32_t *slot)
{
    struct ft_text name;
    return ft_args_text(list, r->kind->name, &name) && scope->resolve(scope->arg, name, slot);
}

static bool
read_arguments(struct ft_reducer *r, struct ft_args list, const struct ft_scope *scope)
{
    const struct ft_reducer_kind *kind = r->kind;
    if (kind->input == NO_INPUT)
        return !list.count || ft_fail(list.work, "Count accepts 0 values only");
    if (!read_input(r, &list, scope, &r->input) ||
        (kind->parameter_max && !ft_args_number(&list, kind->name, &r->parameter)))
        return false;
    if (r->parameter < 0 || r->parameter > kind->parameter_max)
        return ft_fail(list.work, "Bad arguments for %s: the number must be between 0 and %g",
            kind->name, kind->parameter_max);
    if (kind->run == reduce_quantile && ft_args_left(&list))
        ft_args_next(&list); /* the resolution of an estimate */
    if (kind->input == ROWS && ft_args_take(&list, "BY")) {
        if (!read_input(r, &list, scope, &r->by.slot))
            return false;
        r->by.descending = !ft_args_take(&list, "ASC") && ft_args_take(&list, "DESC");
    }
    return !ft_args_left(&list) ||
        ft_fail(list.work, "Bad arguments for %s: too many arguments", kind->name);
}

bool
ft_reducer_compile(struct ft_reducer *r, const struct ft_scope *scope, struct ft_work *w)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (ft_text_is(r->function, kinds[i].name))
            r->kind = &kinds[i];
    if (ft_text_is(r->function, "COLLECT"))
        return ft_fail_unsupported(w, "REDUCE COLLECT");
    if (!r->kind)
        return ft_fail(w, "No such reducer: %.*s", FT_SHOW(r->function));
    r->input = r->by.slot = FT_NO_SLOT;
    return read_arguments(r, r->arguments, scope) && (r->alias.bytes || generate_alias(r, w));
}
