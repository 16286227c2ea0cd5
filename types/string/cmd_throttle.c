/* cmd_throttle.c - CL.THROTTLE key max_burst count period [quantity].
 *
 * It is the generic cell rate algorithm (ITU-T I.371, "virtual scheduling"). Each token takes
 * period / count of time. The key holds the theoretical arrival time: when all tokens that were
 * given out are paid for, in nanoseconds since 1970. A request passes if that time then lies no
 * more than max_burst + 1 tokens ahead. The key expires at that time, since a missing key says the
 * same. The log gets a SET, so replicas and files need neither the command nor the same clock.
 *
 * Process: workers. Locks: the key's shard, in a transaction.
 */
#include "types/string/cmd_throttle.h"

#include "runtime/call/cmd_clock.h"
#include "types/string/cmd_string.h"

#define NS_PER_MS 1000000
#define NS_PER_S 1000000000
#define OUT_OF_RANGE "ERR value is not an integer or out of range"

struct throttle {
    int64_t limit;        /* tokens that can be taken at once */
    int64_t interval_ns;  /* for one token; above 0 */
    int64_t tolerance_ns; /* for `limit` tokens */
    int64_t cost_ns;      /* for the tokens of this request */
};

/* False: an error was replied. */
static bool
read_throttle(struct cmd *c, struct throttle *t)
{
    int64_t burst, count, period_s, quantity = 1;
    if (c->argc > 6) {
        cmd_error_arity(c);
        return false;
    }
    if (!cmd_arg_int_range(c, 2, 0, INT64_MAX - 1, &burst, OUT_OF_RANGE) ||
        !cmd_arg_int_range(c, 3, 1, INT64_MAX, &count, OUT_OF_RANGE) ||
        !cmd_arg_int_range(c, 4, 0, INT64_MAX, &period_s, OUT_OF_RANGE) ||
        (c->argc == 6 && !cmd_arg_int_range(c, 5, 0, INT64_MAX, &quantity, OUT_OF_RANGE)))
        return false;
    __int128 interval_ns = (__int128)period_s * NS_PER_S / count;
    if (interval_ns == 0) {
        cmd_error(c, "ERR zero rates are not supported");
        return false;
    }
    *t = (struct throttle){.limit = burst + 1, .interval_ns = (int64_t)interval_ns};
    if (interval_ns > INT64_MAX ||
        __builtin_mul_overflow(t->interval_ns, t->limit, &t->tolerance_ns) ||
        __builtin_mul_overflow(t->interval_ns, quantity, &t->cost_ns)) {
        cmd_error(c, OUT_OF_RANGE);
        return false;
    }
    return true;
}

/* How far the key's arrival time lies ahead; 0 if it is past or absent. False: an error was
 * replied. */
static bool
read_debt(struct cmd *c, const struct key_ref *ref, int64_t now_ns, int64_t *debt_ns)
{
    struct string_view value;
    int64_t arrival_ns = now_ns;
    if (!keyspace_type_ok(c, ref, SHM_TYPE_STRING))
        return false;
    cmd_string_view(c, ref, &value);
    if (keyspace_found(ref) && !type_string_view_int(&value, &arrival_ns)) {
        cmd_error(c, OUT_OF_RANGE);
        return false;
    }
    *debt_ns = arrival_ns > now_ns ? arrival_ns - now_ns : 0;
    return true;
}

static int64_t
divide_up(int64_t n, int64_t by)
{
    return n / by + (n % by > 0);
}

/* False: tx->want. */
static bool
store_arrival(struct cmd *c, struct key_ref *ref, int64_t arrival_ns)
{
    struct string_plan plan;
    int64_t expiry_ms = divide_up(arrival_ns, NS_PER_MS);
    type_string_plan_int(&plan, arrival_ns);
    if (!cmd_string_store(c, ref, &plan, expiry_ms))
        return false;
    keyspace_changed(c, ref, KEYSPACE_STRING, "set", 1);
    keyspace_changed(c, ref, KEYSPACE_GENERIC, "expire", 0);
    cmd_effectf(c, "SET %b %l PXAT %l", ref->name, ref->name_len, arrival_ns, expiry_ms);
    return true;
}

/* debt_ns: with this request's tokens, unless it is limited. */
static void
reply_throttle(struct cmd *c, const struct throttle *t, bool limited, int64_t debt_ns)
{
    int64_t left_ns = t->tolerance_ns - debt_ns;
    bool can_retry = limited && t->cost_ns <= t->tolerance_ns;
    resp_out_array(c->out, 5);
    resp_out_int(c->out, limited);
    resp_out_int(c->out, t->limit);
    resp_out_int(c->out, left_ns > 0 ? left_ns / t->interval_ns : 0);
    resp_out_int(c->out, can_retry ? divide_up(t->cost_ns - left_ns, NS_PER_S) : -1);
    resp_out_int(c->out, divide_up(debt_ns, NS_PER_S));
}

void
cmd_throttle(struct cmd *c)
{
    struct throttle t;
    struct key_ref ref;
    int64_t debt_ns, arrival_ns;
    if (!read_throttle(c, &t))
        return;
    keyspace_write(c, 0, &ref);
    int64_t now_ns = cmd_clock_ns(c); /* under the lock, so never before the last request's */
    if (c->tx->want != SHM_WANT_NOTHING || !read_debt(c, &ref, now_ns, &debt_ns))
        return;
    bool limited = t.cost_ns > t.tolerance_ns - debt_ns;
    if (!limited && t.cost_ns > 0) {
        debt_ns += t.cost_ns;
        if (__builtin_add_overflow(now_ns, debt_ns, &arrival_ns)) {
            cmd_error(c, OUT_OF_RANGE);
            return;
        }
        if (!store_arrival(c, &ref, arrival_ns))
            return;
    }
    reply_throttle(c, &t, limited, debt_ns);
}
