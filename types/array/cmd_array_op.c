/* cmd_array_op.c - AROP: one number from a range of an array (see cmd_array.h).
 *
 * As in Redis, arithmetic has the precision of long double, and skips elements that are no numbers.
 */
#include <math.h>

#include "types/array/cmd_array.h"

#define OPERATION_ARG 4
#define INTEGERS_PER_STEP 32u
#define PLAIN_MAX 1e17L /* "%.17Lg" writes smaller whole numbers without an exponent */

enum operation { OP_SUM, OP_MIN, OP_MAX, OP_AND, OP_OR, OP_XOR, OP_MATCH, OP_USED, OPERATIONS };

struct total {
    enum operation operation;
    uint64_t count; /* of the elements that took part */
    long double real;
    int64_t bits;
};

static bool
read_operation(struct cmd *c, enum operation *operation)
{
    static const char *const words[OPERATIONS] = {
        "sum", "min", "max", "and", "or", "xor", "match", "used"};
    *operation = OP_SUM;
    while (*operation < OPERATIONS && !cmd_arg_is(c, OPERATION_ARG, words[*operation]))
        ++*operation;
    if (*operation == OPERATIONS)
        cmd_error(c, "ERR unknown operation");
    else if (c->argc == OPERATION_ARG + 1 + (*operation == OP_MATCH))
        return true;
    else if (*operation == OP_MATCH)
        cmd_error(c, "ERR MATCH requires a value argument");
    else
        cmd_error_arity(c);
    return false;
}

static bool
is_bitwise(enum operation operation)
{
    return operation == OP_AND || operation == OP_OR || operation == OP_XOR;
}

static void
add_bits(struct total *t, int64_t bits)
{
    if (t->count++ == 0 || t->operation == OP_OR)
        t->bits |= bits;
    else
        t->bits = t->operation == OP_AND ? t->bits & bits : t->bits ^ bits;
}

static void
add_real(struct total *t, long double real)
{
    if (t->count++ == 0 || (t->operation == OP_MIN && real < t->real) ||
        (t->operation == OP_MAX && real > t->real))
        t->real = real;
    else if (t->operation == OP_SUM)
        t->real += real;
}

static void
add_text(struct total *t, const struct string_view *text)
{
    double stored;
    long double real;
    if (rdb_array_is_double(text->bytes, text->len, &stored))
        real = stored;
    else if (!cmd_view_long_double(text, &real))
        return;
    if (!is_bitwise(t->operation))
        add_real(t, real);
    else if (real >= (long double)INT64_MIN && real <= (long double)INT64_MAX)
        add_bits(t, (int64_t)real);
}

/* False: cmd_step has failed. */
static bool
add_element(struct cmd *c, struct total *t, const struct array_item *item)
{
    struct string_view text;
    if (item->kind == ARRAY_INTEGER && t->operation != OP_MATCH) {
        if (is_bitwise(t->operation))
            add_bits(t, type_array_integer(item));
        else
            add_real(t, (long double)type_array_integer(item));
        return t->count % INTEGERS_PER_STEP != 0 || cmd_step(c, 1);
    }
    type_array_view(&text, c->engine->region, item);
    if (!cmd_step(c, 1 + text.len / CMD_ARRAY_STEP_BYTES))
        return false;
    if (t->operation != OP_MATCH)
        add_text(t, &text);
    else if (text.len == cmd_arg_len(c, OPERATION_ARG + 1))
        t->count += type_string_compare(&text, cmd_arg(c, OPERATION_ARG + 1), text.len) == 0;
    return true;
}

static void
out_total(struct cmd *c, const struct total *t)
{
    if (t->operation == OP_MATCH || t->operation == OP_USED)
        resp_out_int(c->out, (int64_t)t->count);
    else if (t->count == 0)
        resp_out_null(c->out);
    else if (is_bitwise(t->operation))
        resp_out_int(c->out, t->bits);
    else if (isnan(t->real)) /* printf may give it a sign */
        resp_out_bulk_str(c->out, "nan");
    else if (t->real != 0 && fabsl(t->real) < PLAIN_MAX && t->real == (int64_t)t->real)
        resp_out_bulk_int(c->out, (int64_t)t->real);
    else
        resp_out_bulkf(c->out, "%.17Lg", t->real);
}

void
cmd_arop(struct cmd *c)
{
    struct array_key key;
    struct type_array_walk walk;
    struct array_item item;
    struct total total = {0};
    uint64_t a, b;
    if (!cmd_array_arg_index(c, 2, &a) || !cmd_array_arg_index(c, 3, &b) ||
        !read_operation(c, &total.operation) || !cmd_array_open(c, false, &key))
        return;
    const uint64_t low = a < b ? a : b, high = a < b ? b : a;
    if (total.operation == OP_USED) {
        total.count = type_array_rank(&key.value, high + 1) - type_array_rank(&key.value, low);
    } else {
        type_array_walk_begin(&walk, &key.value, a, b); /* rounding depends on the direction */
        while (type_array_walk_next(&walk, &item))
            if (!add_element(c, &total, &item))
                return;
    }
    out_total(c, &total);
}
