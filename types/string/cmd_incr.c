/* cmd_incr.c - counters: INCR and its relatives, INCRBYFLOAT, and INCREX with bounds and an expiry.
 *
 * A counter is a string that happens to be a number; it is read as one, changed, and stored as one, its expiry kept. Floats are
 * C's long double written as Redis writes them, and replicated as the SET of what came out, so that no other machine has to
 * compute the same.
 *
 * Process: workers. Locks: exec.c took the key's. Crash: changes are the transaction's.
 */
#include <math.h>

#include "types/common/cmd_rows.h"
#include "types/string/cmd_string.h"
#include "types/string/string_options.h"

/* Looks the key up for writing. A value as an integer: absent is 0. */
static bool
int_value(struct cmd *c, struct key_ref *ref, int64_t *value)
{
    struct string_view v;
    bool found = keyspace_write(c, 0, ref);
    *value = 0;
    if (!keyspace_type_ok(c, ref, SHM_TYPE_STRING))
        return false;
    if (!found)
        return true;
    type_string_view(&v, c->engine->region, ref->place.entry);
    if (type_string_view_int(&v, value))
        return true;
    cmd_error(c, "ERR value is not an integer or out of range");
    return false;
}

static void
increment(struct cmd *c, int64_t by)
{
    struct key_ref ref;
    struct string_plan plan;
    int64_t value;
    if (!int_value(c, &ref, &value))
        return;
    if (__builtin_add_overflow(value, by, &value)) {
        cmd_error(c, "ERR increment or decrement would overflow");
        return;
    }
    type_string_plan_int(&plan, value);
    if (!cmd_string_store(c, &ref, &plan, cmd_string_expiry(&ref)))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "incrby", 1);
    resp_out_int(c->out, value);
}

void
cmd_incr(struct cmd *c)
{
    increment(c, 1);
}

void
cmd_decr(struct cmd *c)
{
    increment(c, -1);
}

void
cmd_incrby(struct cmd *c)
{
    int64_t by;
    if (cmd_arg_int(c, 2, &by))
        increment(c, by);
}

void
cmd_decrby(struct cmd *c)
{
    int64_t by;
    if (!cmd_arg_int(c, 2, &by))
        return;
    if (by == INT64_MIN)
        cmd_error(c, "ERR decrement would overflow");
    else
        increment(c, -by);
}

/* A value as a float: absent is 0. */
static bool
float_value(struct cmd *c, const struct key_ref *ref, long double *value)
{
    struct string_view v;
    int64_t number;
    *value = 0;
    if (!keyspace_found(ref))
        return true;
    type_string_view(&v, c->engine->region, ref->place.entry);
    if (type_string_view_int(&v, &number)) {
        *value = number;
        return true;
    }
    if (cmd_view_long_double(&v, value))
        return true;
    cmd_error(c, "ERR value is not a valid float");
    return false;
}

/* What a float's text is stored as: never as "int", whatever it looks like. */
static void
plan_float(struct string_plan *plan, const char *text, size_t n, const struct key_ref *ref)
{
    type_string_plan_raw(plan, text, n, type_string_key_part(ref->name_len));
    if (n <= TYPE_STRING_EMBSTR_MAX)
        plan->encoding = TYPE_STRING_EMBSTR;
}

void
cmd_incrbyfloat(struct cmd *c)
{
    struct key_ref ref;
    long double value, by;
    char text[CMD_LONG_DOUBLE_MAX];
    struct string_plan plan;
    keyspace_write(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING) || !float_value(c, &ref, &value) || !cmd_arg_long_double(c, 2, &by))
        return;
    value += by;
    if (isnan(value) || isinf(value)) {
        cmd_error(c, "ERR increment would produce NaN or Infinity");
        return;
    }
    size_t n = cmd_render_long_double(value, text);
    plan_float(&plan, text, n, &ref);
    if (!cmd_string_store(c, &ref, &plan, cmd_string_expiry(&ref)))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "incrbyfloat", 1);
    cmd_effectf(c, "SET %b %b KEEPTTL", ref.name, ref.name_len, text, n);
    resp_out_bulk(c->out, text, n);
}

/* ---- INCREX --------------------------------------------------------------------------------------------------- */

/* Stores a counter's new value, with the expiry that the options say. */
static bool
store_counter(struct cmd *c, struct key_ref *ref, const struct string_options *o, int64_t when_ms,
    const struct string_plan *plan)
{
    int64_t old_ms = cmd_string_expiry(ref);
    bool sets = o->time && !((o->flags & STRING_ENX) && old_ms != -1);
    bool ends = (o->flags & STRING_PERSIST) && old_ms != -1;
    int64_t new_ms = sets ? when_ms : ends ? -1 : old_ms;
    char digits[TYPE_STRING_DIGITS];
    const char *text = plan->bytes;
    size_t n = plan->len;
    if (plan->encoding == TYPE_STRING_INT)
        n = type_string_render_int(plan->number, digits), text = digits;
    if (!cmd_string_store(c, ref, plan, new_ms))
        return false;
    keyspace_changed(
        c, ref, KEYSPACE_STRING, o->flags & STRING_BYFLOAT ? "incrbyfloat" : "incrby", 1);
    if (sets || ends)
        keyspace_changed(c, ref, KEYSPACE_GENERIC, sets ? "expire" : "persist", 0);
    if (new_ms == -1)
        cmd_effectf(c, "SET %b %b", ref->name, ref->name_len, text, n);
    else
        cmd_effectf(c, "SET %b %b PXAT %l", ref->name, ref->name_len, text, n, new_ms);
    return true;
}

static bool
bounds_ok(struct cmd *c, bool ok)
{
    if (!ok)
        cmd_error(c, "ERR LBOUND can't be greater than UBOUND");
    return ok;
}

static void
increx_int(struct cmd *c, const struct string_options *o, int64_t when_ms)
{
    struct key_ref ref;
    struct string_plan plan;
    int64_t value, by = 1, lower = INT64_MIN, upper = INT64_MAX, applied;
    if ((o->by && !cmd_arg_int_range(c, o->by, INT64_MIN, INT64_MAX, &by,
                      "ERR Increment is not an integer or out of range")) ||
        (o->lower && !cmd_arg_int(c, o->lower, &lower)) ||
        (o->upper && !cmd_arg_int(c, o->upper, &upper)) || !bounds_ok(c, lower <= upper) ||
        !int_value(c, &ref, &value))
        return;
    __int128 sum = (__int128)value + by;
    int64_t result = (int64_t)(sum < lower ? lower : sum > upper ? upper : sum);
    bool refused = result != sum && !(o->flags & STRING_SATURATE);
    if (refused) {
        result = value;
        applied = 0;
    } else if (__builtin_sub_overflow(result, value, &applied)) {
        cmd_error(c, "ERR applied increment would overflow");
        return;
    } else {
        type_string_plan_int(&plan, result);
        if (!store_counter(c, &ref, o, when_ms, &plan))
            return;
    }
    resp_out_array(c->out, 2);
    resp_out_int(c->out, result);
    resp_out_int(c->out, applied);
}

static void
reply_float(struct cmd *c, long double v)
{
    char text[CMD_LONG_DOUBLE_MAX];
    resp_out_double_text(c->out, text, cmd_render_long_double(v, text));
}

static void
increx_float(struct cmd *c, const struct string_options *o, int64_t when_ms)
{
    struct key_ref ref;
    struct string_plan plan;
    char text[CMD_LONG_DOUBLE_MAX];
    long double value, by, lower = -HUGE_VALL, upper = HUGE_VALL;
    if (!cmd_arg_long_double(c, o->by, &by) ||
        (o->lower && !cmd_arg_long_double(c, o->lower, &lower)) ||
        (o->upper && !cmd_arg_long_double(c, o->upper, &upper)) || !bounds_ok(c, lower <= upper))
        return;
    keyspace_write(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING) || !float_value(c, &ref, &value))
        return;
    long double result = value + by;
    if (isnan(result) || isinf(result)) {
        cmd_error(c, "ERR increment would produce NaN or Infinity");
        return;
    }
    bool outside = result < lower || result > upper;
    bool refused = outside && !(o->flags & STRING_SATURATE);
    if (outside) {
        result = refused ? value : result < lower ? lower : upper;
        by = result - value;
    }
    if (!refused) {
        plan_float(&plan, text, cmd_render_long_double(result, text), &ref);
        if (!store_counter(c, &ref, o, when_ms, &plan))
            return;
    }
    resp_out_array(c->out, 2);
    reply_float(c, result);
    reply_float(c, by);
}

void
cmd_increx(struct cmd *c)
{
    struct string_options o;
    int64_t when_ms;
    if (!string_options_read(c, 2, STRING_OF_INCREX, &o))
        return;
    if ((o.flags & STRING_ENX) && !o.time) {
        cmd_error(c, "ERR ENX flag requires an expiration");
        return;
    }
    if (!string_options_time(c, &o, &when_ms))
        return;
    if (o.flags & STRING_BYFLOAT)
        increx_float(c, &o, when_ms);
    else
        increx_int(c, &o, when_ms);
}
