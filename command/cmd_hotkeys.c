/* cmd_hotkeys.c - HOTKEYS: its arguments, errors and replies, which are those of Redis 8.8.
 *
 * runtime/observe/key_costs.h keeps the numbers. They stand for all commands, so SAMPLE saves no
 * work here. It only scales the reply as Redis's sampling would.
 *
 * Process: workers. Locks: those of key_costs.h. Crash: private memory.
 */
#include "command/cmd_hotkeys.h"

#include <stdlib.h>

#include "replication/cluster/cluster_map.h"
#include "runtime/observe/key_costs.h"

#define COUNT_DEFAULT 10
#define DURATION_MAX_S 1000000
#define IN_PROGRESS "ERR hotkey tracking session already in progress"

/* A replica has the slots of its primary. A server that is no node of a cluster has all. */
static bool
serves_slot(const struct engine *e, unsigned slot)
{
    const struct cluster_map_sh *m = e->map;
    if (!e->cluster || !m)
        return !e->cluster;
    unsigned primary = cluster_map_myself(m)->master;
    return m->owner[slot] == (primary == CLUSTER_NOBODY ? m->myself : primary);
}

/* ---- START ----------------------------------------------------------------------------------- */

static bool
refuse_start(struct cmd *c, const char *error)
{
    cmd_error(c, "%s", error);
    return false;
}

/* These readers move *at past their arguments. False: they have replied with an error. */
static bool
read_metrics(struct cmd *c, int *at, struct key_costs_plan *plan)
{
    static const char *const names[KEY_METRICS] = {"CPU", "NET"};
    int64_t n;
    if (c->argc < 4 || !cmd_arg_is(c, 2, "metrics"))
        return refuse_start(c, "ERR METRICS parameter is required");
    if (!cmd_arg_int_range(c, 3, 1, KEY_METRICS, &n, "ERR METRICS count must be > 0 and <= 2"))
        return false;
    if (4 + n > c->argc)
        return refuse_start(c, "ERR METRICS count does not match number of metric types provided");
    for (*at = 4; *at < 4 + n; ++*at) {
        enum key_metric m = cmd_arg_is(c, *at, "cpu") ? KEY_METRIC_NS : KEY_METRIC_BYTES;
        if (m == KEY_METRIC_BYTES && !cmd_arg_is(c, *at, "net"))
            continue; /* Redis ignores a metric that it does not know */
        if (plan->wants[m]) {
            cmd_error(c, "ERR METRICS %s defined more than once!", names[m]);
            return false;
        }
        plan->wants[m] = true;
    }
    return plan->wants[KEY_METRIC_NS] || plan->wants[KEY_METRIC_BYTES] ||
        refuse_start(c, "ERR METRICS no valid metrics passed. Supported: CPU|NET");
}

static bool
read_slots(struct cmd *c, int *at, struct key_costs_plan *plan)
{
    int64_t n, slot;
    if (!c->engine->cluster)
        return refuse_start(c, "ERR SLOTS parameter cannot be used in non-cluster mode");
    if (plan->has_slots)
        return refuse_start(c, "ERR SLOTS parameter already specified");
    if (!cmd_arg_int_range(
            c, *at + 1, 1, SLOT_SET_SLOTS, &n, "ERR SLOTS count must be between 1 and 16384"))
        return false;
    if (n > c->argc - *at - 2)
        return refuse_start(c, "ERR not enough slot numbers provided");
    plan->has_slots = true;
    for (*at += 2; n-- > 0; ++*at) {
        if (!cmd_arg_int_range(
                c, *at, 0, SLOT_SET_SLOTS - 1, &slot, "ERR Invalid or out of range slot"))
            return false;
        if (!serves_slot(c->engine, (unsigned)slot)) {
            cmd_error(c, "ERR slot %d not handled by this node", (int)slot);
            return false;
        }
        if (slot_set_has(&plan->slots, (unsigned)slot))
            return refuse_start(c, "ERR duplicate slot number");
        slot_set_add(&plan->slots, (unsigned)slot);
    }
    return true;
}

static bool
read_option(struct cmd *c, int *at, struct key_costs_plan *plan)
{
    const int name = *at, value = name + 1;
    int64_t seconds;
    if (value == c->argc)
        return refuse_start(c, "ERR syntax error");
    if (cmd_arg_is(c, name, "slots"))
        return read_slots(c, at, plan);
    *at += 2;
    if (cmd_arg_is(c, name, "count"))
        return cmd_arg_int_range(
            c, value, 1, KEY_COSTS_TOP_MAX, &plan->count, "ERR COUNT must be between 1 and 64");
    if (cmd_arg_is(c, name, "sample"))
        return cmd_arg_int_range(
            c, value, 1, INT32_MAX, &plan->ratio, "ERR SAMPLE ratio must be positive");
    if (!cmd_arg_is(c, name, "duration"))
        return refuse_start(c, "ERR syntax error");
    if (!cmd_arg_int_range(
            c, value, 1, DURATION_MAX_S, &seconds, "ERR DURATION must be between 1 and 1000000"))
        return false;
    plan->duration_ms = seconds * 1000;
    return true;
}

void
cmd_hotkeys_start(struct cmd *c)
{
    struct key_costs_plan plan = {.count = COUNT_DEFAULT, .ratio = 1};
    struct key_costs_run last;
    int at = 0;
    if (key_costs_report(c->engine, &last, NULL) && last.is_active) { /* before all other errors */
        cmd_error(c, IN_PROGRESS);
        return;
    }
    bool ok = read_metrics(c, &at, &plan);
    while (ok && at < c->argc)
        ok = read_option(c, &at, &plan);
    if (!ok)
        return;
    switch (key_costs_start(c->engine, &plan)) {
    case KEY_COSTS_STARTED:
        resp_out_ok(c->out);
        break;
    case KEY_COSTS_IS_ACTIVE:
        cmd_error(c, IN_PROGRESS);
        break;
    case KEY_COSTS_NO_MEMORY:
        cmd_error(c, "ERR there is no memory for HOTKEYS: the region's file system is full");
    }
}

void
cmd_hotkeys_stop(struct cmd *c)
{
    if (key_costs_stop(c->engine))
        resp_out_ok(c->out);
    else
        resp_out_null(c->out);
}

void
cmd_hotkeys_reset(struct cmd *c)
{
    if (key_costs_reset(c->engine))
        resp_out_ok(c->out);
    else
        cmd_error(c, "ERR hotkey tracking session in progress, stop tracking first");
}

/* ---- GET ------------------------------------------------------------------------------------- */

struct report {
    struct resp_out *out;
    size_t pairs;
    struct key_costs_run run;
    struct key_costs_top top;
};

static void
report_name(struct report *r, const char *name)
{
    resp_out_bulk_str(r->out, name);
    r->pairs++;
}

static void
report_number(struct report *r, const char *name, uint64_t number)
{
    report_name(r, name);
    resp_out_int(r->out, (int64_t)number);
}

/* Microseconds are rounded up: a key whose only command took less than one is still reported. */
static uint64_t
in_unit(enum key_metric m, uint64_t cost)
{
    return m == KEY_METRIC_NS ? (cost + 999) / 1000 : cost;
}

static bool
is_selected(const struct engine *e, const struct key_costs_plan *plan, unsigned slot)
{
    return slot < SLOT_SET_SLOTS &&
        (plan->has_slots ? slot_set_has(&plan->slots, slot) : serves_slot(e, slot));
}

/* Ranges as [first, last], and single slots as [slot]. */
static void
report_slots(struct report *r, const struct engine *e)
{
    size_t ranges = 0;
    report_name(r, "selected-slots");
    const struct resp_deferred list = resp_out_deferred_begin(r->out);
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        unsigned first = slot;
        if (!is_selected(e, &r->run.plan, first))
            continue;
        while (is_selected(e, &r->run.plan, slot + 1))
            slot++;
        resp_out_array(r->out, slot > first ? 2 : 1);
        resp_out_int(r->out, first);
        if (slot > first)
            resp_out_int(r->out, slot);
        ranges++;
    }
    resp_out_deferred_array(r->out, list, ranges);
}

static void
report_totals(struct report *r, enum key_metric m)
{
    static const char *const names[KEY_METRICS][3] = {
        {"sampled-commands-selected-slots-us", "all-commands-selected-slots-us",
            "all-commands-all-slots-us"},
        {"net-bytes-sampled-commands-selected-slots", "net-bytes-all-commands-selected-slots",
            "net-bytes-all-commands-all-slots"}};
    const struct key_costs_plan *plan = &r->run.plan;
    uint64_t selected = in_unit(m, r->run.selected[m]);
    if (plan->has_slots && plan->ratio > 1)
        report_number(r, names[m][0], selected / (uint64_t)plan->ratio);
    if (plan->has_slots)
        report_number(r, names[m][1], selected);
    report_number(r, names[m][2], in_unit(m, r->run.all[m]));
}

/* Keys and costs in turn, in an array also with RESP3. */
static void
report_keys(struct report *r, enum key_metric m, const char *name)
{
    const uint64_t ratio = (uint64_t)r->run.plan.ratio;
    const struct key_cost *key = r->top.key[m];
    size_t n = 0;
    if (!r->run.plan.wants[m])
        return;
    while (n < r->top.n[m] && in_unit(m, key[n].cost) >= ratio)
        n++;
    report_name(r, name);
    resp_out_array(r->out, 2 * n);
    for (size_t i = 0; i < n; i++) {
        resp_out_bulk(r->out, key[i].name, key[i].len);
        resp_out_int(r->out, (int64_t)(in_unit(m, key[i].cost) / ratio));
    }
}

static void
report_run(struct report *r, const struct engine *e)
{
    const struct key_costs_run *run = &r->run;
    const uint64_t ratio = (uint64_t)run->plan.ratio;
    resp_out_array(r->out, 1);
    const struct resp_deferred map = resp_out_deferred_begin(r->out);
    report_number(r, "tracking-active", run->is_active);
    report_number(r, "sample-ratio", ratio);
    report_slots(r, e);
    report_totals(r, KEY_METRIC_NS);
    report_totals(r, KEY_METRIC_BYTES);
    report_number(r, "collection-start-time-unix-ms", (uint64_t)run->start_wall_ms);
    report_number(r, "collection-duration-ms", (uint64_t)run->elapsed_ms);
    if (run->plan.wants[KEY_METRIC_NS]) {
        report_number(r, "total-cpu-time-user-ms", run->cpu.user_us / 1000);
        report_number(r, "total-cpu-time-sys-ms", run->cpu.system_us / 1000);
    }
    if (run->plan.wants[KEY_METRIC_BYTES])
        report_number(r, "total-net-bytes", run->selected[KEY_METRIC_BYTES] / ratio);
    report_keys(r, KEY_METRIC_NS, "by-cpu-time-us");
    report_keys(r, KEY_METRIC_BYTES, "by-net-bytes");
    resp_out_deferred_map(r->out, map, r->pairs);
}

void
cmd_hotkeys_get(struct cmd *c)
{
    struct report *r = calloc(1, sizeof *r);
    if (!r) {
        cmd_error(c, "ERR out of process memory");
        return;
    }
    r->out = c->out;
    if (key_costs_report(c->engine, &r->run, &r->top))
        report_run(r, c->engine);
    else
        resp_out_null(c->out);
    free(r);
}
