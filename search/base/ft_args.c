/* ft_args.c - reads the words of an FT.* command (see ft_args.h). */
#include "search/base/ft_args.h"

#include <stdlib.h>

#include "lib/base/xassert.h"
#include "search/base/ft_value.h"

#define NOT_CONVERTED "Could not convert argument to expected type"
#define NOT_PROVIDED "Expected an argument, but none provided"

struct ft_text
ft_args_peek(const struct ft_args *a)
{
    xassert(a->at < a->count);
    const struct resp_arg *word = &a->words[a->at];
    return (struct ft_text){word->len ? word->data : "", word->len};
}

struct ft_text
ft_args_next(struct ft_args *a)
{
    struct ft_text word = ft_args_peek(a);
    a->at++;
    return word;
}

bool
ft_args_take(struct ft_args *a, const char *keyword)
{
    if (!ft_args_left(a) || !ft_text_is(ft_args_peek(a), keyword))
        return false;
    a->at++;
    return true;
}

bool
ft_args_take_flag(struct ft_args *a, const struct ft_flag *flags)
{
    while (flags->keyword && !ft_args_take(a, flags->keyword))
        flags++;
    if (flags->value)
        *flags->value = true;
    return flags->keyword != NULL;
}

static bool
bad_arguments(struct ft_args *a, const char *option, const char *why)
{
    return ft_fail(a->work, "Bad arguments for %s: %s", option, why);
}

bool
ft_args_text(struct ft_args *a, const char *option, struct ft_text *text)
{
    if (!ft_args_left(a))
        return bad_arguments(a, option, NOT_PROVIDED);
    *text = ft_args_next(a);
    return true;
}

bool
ft_args_number(struct ft_args *a, const char *option, double *number)
{
    struct ft_text word;
    return ft_args_text(a, option, &word) &&
        (ft_number_read(word, number) || bad_arguments(a, option, NOT_CONVERTED));
}

bool
ft_integer_read(struct ft_text text, int64_t *integer)
{
    double number;
    if (!ft_number_read(text, &number) || number <= -0x1p63 || number > 0x1p63)
        return false;
    *integer = number == 0x1p63 ? INT64_MAX : (int64_t)number;
    return (double)*integer == number;
}

bool
ft_args_integer(
    struct ft_args *a, const char *option, int64_t least, int64_t most, int64_t *integer)
{
    struct ft_text word;
    if (!ft_args_text(a, option, &word))
        return false;
    if (!ft_integer_read(word, integer))
        return bad_arguments(a, option, NOT_CONVERTED);
    return (*integer >= least && *integer <= most) ||
        bad_arguments(a, option, "Value is outside acceptable bounds");
}

bool
ft_args_list(struct ft_args *a, const char *option, struct ft_args *list)
{
    int64_t count;
    if (!ft_args_integer(a, option, 0, INT64_MAX, &count))
        return false;
    if ((uint64_t)count > ft_args_left(a))
        return bad_arguments(a, option, NOT_PROVIDED);
    *list = (struct ft_args){a->words + a->at, (size_t)count, 0, a->work};
    a->at += (size_t)count;
    return true;
}

bool
ft_args_try_integer(struct ft_args *a, int64_t least, int64_t most, int64_t *integer)
{
    return ft_args_left(a) && ft_integer_read(ft_args_next(a), integer) && *integer >= least &&
        *integer <= most;
}

int
ft_args_try_choice(struct ft_args *a, const char *const *names)
{
    for (int i = 0; names[i]; i++)
        if (ft_args_take(a, names[i]))
            return i;
    return -1;
}

static int
compare_names(const void *a, const void *b)
{
    return ft_text_compare(((const struct ft_pair *)a)->name, ((const struct ft_pair *)b)->name);
}

bool
ft_args_params(struct ft_args *a, struct ft_params *params)
{
    struct ft_args list;
    if (params->pairs)
        return ft_fail(
            a->work, "Multiple PARAMS are not allowed. Parameters can be defined only once");
    if (!ft_args_list(a, "PARAMS", &list))
        return false;
    if (list.count % 2)
        return ft_fail(a->work, "Parameters must be specified in PARAM VALUE pairs");
    struct ft_pair *pairs = ft_alloc(a->work, list.count / 2, sizeof *pairs);
    if (!pairs)
        return false;
    *params = (struct ft_params){pairs, list.count / 2};
    for (size_t i = 0; i < params->count; i++) {
        pairs[i].name = ft_args_next(&list);
        pairs[i].value = ft_args_next(&list);
    }
    qsort(pairs, params->count, sizeof *pairs, compare_names);
    for (size_t i = 1; i < params->count; i++)
        if (ft_text_equal(pairs[i - 1].name, pairs[i].name))
            return ft_fail(a->work, "Duplicate parameter `%.*s`", FT_SHOW(pairs[i].name));
    return true;
}

bool
ft_params_find(
    const struct ft_params *params, struct ft_text name, struct ft_text *value, struct ft_work *w)
{
    struct ft_pair sought = {.name = name};
    const struct ft_pair *found = params->count
        ? bsearch(&sought, params->pairs, params->count, sizeof sought, compare_names)
        : NULL;
    if (!found)
        return ft_fail(w, "No such parameter `%.*s`", FT_SHOW(name));
    *value = found->value;
    return ft_step(w, 1 + value->len / 16);
}
