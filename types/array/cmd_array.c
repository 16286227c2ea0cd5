/* cmd_array.c - arguments and replies of the commands on arrays (see cmd_array.h). */
#include "types/array/cmd_array.h"

#include <ctype.h>

/* As strtoull reads a whole C string: with blanks, a sign or zeros in front. Redis accepts these
 * forms and sends them to its replicas as they came. */
static bool
read_loosely(const char *at, size_t n, uint64_t *number)
{
    const char *end = at + strnlen(at, n);
    while (at < end && isspace((unsigned char)*at))
        at++;
    const bool is_negative = at < end && *at == '-';
    at += is_negative || (at < end && *at == '+');
    if (at == end)
        return false;
    for (*number = 0; at < end; at++)
        if (!isdigit((unsigned char)*at) || __builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, *at - '0', number))
            return false;
    *number = is_negative ? -*number : *number;
    return true;
}

static bool
read_unsigned(const struct resp_arg *arg, uint64_t *number)
{
    int64_t usual;
    if (!decimal_read(arg->data, arg->len, &usual))
        return read_loosely(arg->data, arg->len, number);
    *number = (uint64_t)usual;
    return usual >= 0;
}

static bool
arg_up_to(struct cmd *c, int i, uint64_t max, uint64_t *number)
{
    if (read_unsigned(&c->argv[i], number) && *number <= max)
        return true;
    cmd_error(c, "ERR invalid array index");
    return false;
}

bool
cmd_array_arg_index(struct cmd *c, int i, uint64_t *index)
{
    return arg_up_to(c, i, TYPE_ARRAY_INDEX_MAX, index);
}

bool
cmd_array_arg_cursor(struct cmd *c, int i, uint64_t *cursor)
{
    return arg_up_to(c, i, UINT64_MAX, cursor);
}

bool
cmd_array_check_indexes(struct cmd *c, int step)
{
    uint64_t index;
    for (int i = 2; i < c->argc; i += step)
        if (!cmd_step(c, 1) || !cmd_array_arg_index(c, i, &index))
            return false;
    return true;
}

uint64_t
cmd_array_checked_index(const struct cmd *c, int i)
{
    uint64_t index = 0;
    const bool is_index = read_unsigned(&c->argv[i], &index);
    xassert(is_index);
    return index;
}

bool
cmd_array_arg_limit(struct cmd *c, int i, int64_t *limit)
{
    if (!cmd_arg_int(c, i, limit))
        return false;
    if (*limit <= 0)
        cmd_error(c, "ERR LIMIT must be positive");
    return *limit > 0;
}

bool
cmd_array_write_args(struct cmd *c, struct type_array_writer *w, uint64_t index, int first, int n)
{
    for (int i = first; i < first + n; i++) {
        if (i % CMD_STEP_BATCH <= 1) /* ARMSET's values have odd numbers */
            cmd_progress(c);
        if (!type_array_write(w, index++, cmd_arg(c, i), cmd_arg_len(c, i)))
            return false;
    }
    return true;
}

void
cmd_array_out_index(struct cmd *c, uint64_t index)
{
    char digits[DECIMAL_CHARS_MAX];
    if (index <= INT64_MAX)
        resp_out_int(c->out, (int64_t)index);
    else
        resp_out_bignum(c->out, digits, decimal_write_unsigned(index, digits));
}

bool
cmd_array_out_value(struct cmd *c, const struct array_item *item)
{
    struct string_view view;
    type_array_view(&view, c->engine->region, item);
    if (!cmd_step(c, 1 + view.len / CMD_ARRAY_STEP_BYTES))
        return false;
    cmd_out_view(c, &view);
    return true;
}

bool
cmd_array_out_pair(struct cmd *c, const struct array_item *item)
{
    resp_out_array(c->out, 2);
    cmd_array_out_index(c, item->index);
    return cmd_array_out_value(c, item);
}
