/* account.c - records the time and outcome of commands in the statistics, slow log and latency
 * monitor (see account.h).
 *
 * The code that runs for every command is inline in the header. This file runs once for each group
 * of commands: it reads the clock, updates the statistics, and rarely adds a slow log entry or
 * latency event. After such an entry the next command reads the clock again, so that no command is
 * charged for writing it. stats.c, slowlog.c and latency.c store the numbers.
 */
#include "runtime/exec/account.h"

#include "lib/base/apart.h"
#include "lib/base/decimal.h"
#include "runtime/call/command_table.h"
#include "runtime/call/request.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/sampling.h"
#include "runtime/observe/admin_log.h"
#include "runtime/observe/hot_keys.h"
#include "runtime/observe/key_costs.h"
#include "runtime/observe/latency.h"
#include "runtime/observe/monitor.h"
#include "runtime/observe/slot_usage.h"
#include "runtime/observe/slowlog.h"
#include "runtime/server/stats.h"

#define ALONE_BELOW_US 1000 /* with a lower slow log threshold, every command is timed alone */

static void
read_parameters(struct engine *e)
{
    struct exec_state *x = &e->exec;
    int64_t slower_us = config_number(e, PARAM_SLOWLOG_LOG_SLOWER_THAN);
    x->slow_ns = slower_us < 0         ? UINT64_MAX
        : slower_us > INT64_MAX / 1000 ? UINT64_MAX
                                       : (uint64_t)slower_us * 1000;
    x->large_request = (uint64_t)config_number(
        e, PARAM_COMMANDLOG_REQUEST_LARGER_THAN); /* -1: none is larger */
    x->large_reply = (uint64_t)config_number(e, PARAM_COMMANDLOG_REPLY_LARGER_THAN);
    uint32_t measures = atomic_load_explicit(&e->control->measures, memory_order_relaxed);
    if (__builtin_expect(measures, 0) && !slot_usage_is_on(e))
        measures &= ~(uint32_t)CONTROL_MEASURE_SLOTS;
    x->measures = (uint8_t)measures;
    x->alone = x->always_alone = measures || (slower_us >= 0 && slower_us < ALONE_BELOW_US);
    x->histogram = config_yes(e, PARAM_LATENCY_TRACKING);
    x->latency = config_yes(e, PARAM_LATENCY_MONITOR_THRESHOLD);
    stats_refresh(e);
    sampling_refresh(e);
}

void
account_batch(struct engine *e)
{
    struct exec_state *x = &e->exec;
    x->ticks = 0;
    x->wall_ms = 0;
    x->group_calls = 0;
    x->waits = e->tx.waits;
    x->ns_per_tick = e->control->ns_per_tick;
    read_parameters(e);
}

/* Ends the group, adds its time to the statistics, and returns that in ns. `waits`: its only call
 * has blocked. */
static uint64_t
close_group(struct engine *e, bool waits)
{
    struct exec_state *x = &e->exec;
    uint64_t now = ticks_now(x->ns_per_tick), ns = ticks_to_ns(x->ns_per_tick, now - x->ticks);
    stats_calls(e, stats_id(x->group_row), x->group_calls, ns, x->histogram && !waits);
    x->command_ns += ns;
    x->ticks = now;
    x->wall_ms = 0;
    x->group_calls = 0;
    x->waits = e->tx.waits;
    return ns;
}

void
account_close_late(struct engine *e)
{
    close_group(e, false);
}

void
account_alone(struct engine *e)
{
    if (e->exec.group_calls)
        close_group(e, false);
    e->exec.alone = true;
}

void
account_together(struct engine *e)
{
    e->exec.alone = e->exec.always_alone;
}

void
account_rest(struct engine *e)
{
    if (e->exec.busy)
        return; /* the time is the script's */
    if (e->exec.group_calls)
        close_group(e, false);
    e->exec.ticks = 0;
}

/* The length of a prefix such as "$5\r ". */
static size_t
prefix_bytes(size_t n)
{
    char digits[DECIMAL_DIGITS];
    return decimal_write((int64_t)n, digits) + 3;
}

static size_t
request_bytes(const struct cmd *c)
{
    size_t n = prefix_bytes((size_t)c->argc);
    for (int i = 0; i < c->argc; i++)
        n += prefix_bytes(c->argv[i].len) + c->argv[i].len + 2;
    return n;
}

/* It finds the keys again: those of a queued command are not known, and code that ran after the
 * command may have reused their array. */
static APART void
note_cost(struct engine *e, const struct cmd *c, uint64_t ns, size_t mark)
{
    size_t in = request_bytes(c), out = c->out->buf->len - mark;
    bool for_slots = e->exec.measures & CONTROL_MEASURE_SLOTS;
    uint32_t requests = e->exec.measures & CONTROL_MEASURE_KEYS
        ? hot_keys_count_measured(c, key_costs_run_number(e), ns, in + out)
        : 0;
    if (!for_slots && requests == 0)
        return;
    struct cmd own = *c;
    struct exec_keys outer = exec_keys_enter(&e->exec);
    if (exec_find_keys(&own, 0) && own.nkeys > 0) {
        if (for_slots)
            slot_usage_add(&own, ns, in, out);
        if (requests > 0)
            key_costs_add(&own, ns * requests, (in + out) * requests);
    }
    exec_keys_leave(&e->exec, outer);
}

void
account_close(struct engine *e, const struct cmd *c, size_t mark)
{
    struct exec_state *x = &e->exec;
    if (c->row->flags & CMD_ADMIN) /* it may have changed them */
        read_parameters(e);
    unsigned calls = x->group_calls;
    bool waits = c->session->flags & SESSION_WAITS;
    uint64_t ns = close_group(e, waits);
    x->request.now.ns = ns / calls;
    if (__builtin_expect(x->measures, 0)) {
        note_cost(e, c, ns, mark);
        x->ticks = 0;
    }
    if (waits) { /* the rest is recorded with its reply */
        c->session->spent_ns = ns / calls;
        return;
    }
    if (__builtin_expect(ns >= x->slow_ns, 0) && !(c->row->flags & CMD_SKIP_SLOWLOG)) {
        x->request.now.notes |= REQUEST_SLOW;
        slowlog_add(e, SLOWLOG_SLOW, c->session, c->row, c->argc, c->argv, ns / 1000);
        x->ticks = 0;
    }
    if (__builtin_expect(x->latency, 0)) {
        latency_add(e, c->row->flags & CMD_FAST ? "fast-command" : "command", ns);
        x->ticks = 0;
    }
}

void
account_large(struct engine *e, const struct session *s, int argc, const struct resp_arg *argv,
    size_t request, size_t reply)
{
    const struct exec_state *x = &e->exec;
    const struct command_row *row = command_find_request(argc, argv);
    if (!row || row->flags & CMD_SKIP_SLOWLOG)
        return;
    if (request > x->large_request)
        slowlog_add(e, SLOWLOG_LARGE_REQUEST, s, row, argc, argv, request);
    if (reply > x->large_reply)
        slowlog_add(e, SLOWLOG_LARGE_REPLY, s, row, argc, argv, reply);
}

void
account_failed(
    struct engine *e, const struct command_row *row, const struct resp_out *out, size_t mark)
{
    const struct buf *b = out->buf;
    stats_error(e, b->data + mark + 1, b->len - mark - 1, row && (row->acl & ACL_SCRIPTING));
    e->exec.errors++;
    e->exec.alone = true; /* the request log needs its time */
    e->exec.request.now.notes |= REQUEST_FAILED;
    if (row)
        stats_failed(e, stats_id(row));
}

void
account_refused(
    struct engine *e, const struct command_row *row, const struct resp_out *out, size_t mark)
{
    if (out->buf->len <= mark)
        return;
    e->exec.request.now.ns = 0;
    account_failed(e, NULL, out, mark);
    if (row)
        stats_rejected(e, stats_id(row));
}

void
account_inside(struct engine *e, const struct cmd *c, size_t mark, uint64_t ns)
{
    struct exec_state *x = &e->exec;
    const struct buf *b = c->out->buf;
    uint32_t notes = x->request.now.notes; /* of the outer command */
    x->commands++;
    stats_calls(e, stats_id(c->row), 1, ns, x->histogram);
    if (x->applies) /* the primary has recorded the rest */
        return;
    if (b->len > mark && b->data[mark] == '-')
        account_failed(e, c->row, c->out, mark);
    if (x->measures)
        note_cost(e, c, ns, mark);
    if (ns >= x->slow_ns && !(c->row->flags & CMD_SKIP_SLOWLOG)) {
        x->request.now.notes |= REQUEST_SLOW;
        slowlog_add(e, SLOWLOG_SLOW, c->session, c->row, c->argc, c->argv, ns / 1000);
    }
    sampling_end_inside(e, c, mark, ns, notes);
    if (x->latency)
        latency_add(e, c->row->flags & CMD_FAST ? "fast-command" : "command", ns);
    if (admin_log_wants(c))
        admin_log(c, mark);
    if (atomic_load_explicit(&monitor_shared(e->control)->watching, memory_order_relaxed) != 0)
        monitor_show(e, c);
}
