/* cmd_cluster_stats.c - CLUSTER SLOT-STATS: how many keys are in each slot of this shard, and what
 * the commands on them cost.
 *
 * The region counts the keys of each slot anyway (shm_layout.h), so no lock is taken. A count may
 * be that of a moment ago. CPU time and network bytes are only counted with
 * cluster-slot-stats-enabled (observe/slot_usage.h).
 *
 * Process: workers. Locks: none.
 */
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cmd_cluster.h"
#include "runtime/call/cmd.h"
#include "runtime/observe/slot_usage.h"

enum metric { KEYS, CPU, BYTES_IN, BYTES_OUT, METRICS };

static const char *const names[METRICS] = {
    "key-count", "cpu-usec", "network-bytes-in", "network-bytes-out"};

struct stat {
    uint32_t slot;
    uint64_t value;
};

static uint64_t
value_of(const struct engine *e, unsigned slot, enum metric metric)
{
    const struct slot_usage *u = slot_usage_of(e, slot);
    switch (metric) {
    case CPU:
        return atomic_load_explicit(&u->ns, memory_order_relaxed) / 1000;
    case BYTES_IN:
        return atomic_load_explicit(&u->bytes_in, memory_order_relaxed);
    case BYTES_OUT:
        return atomic_load_explicit(&u->bytes_out, memory_order_relaxed);
    default:
        return *(volatile uint32_t *)&e->region->keyslots[slot];
    }
}

/* Collects the slots from `from` to `to` that this node or its primary owns, lowest first. Returns
 * how many. */
static size_t
collect(const struct cmd *c, const struct cluster_map_sh *m, unsigned from, unsigned to,
    enum metric metric, struct stat stats[CLUSTER_SLOTS])
{
    const struct cluster_node_sh *own = cluster_map_myself(m);
    unsigned master = own->master == CLUSTER_NOBODY ? m->myself : own->master;
    size_t n = 0;
    for (unsigned slot = from; slot <= to; slot++)
        if (m->owner[slot] == master)
            stats[n++] = (struct stat){slot, value_of(c->engine, slot, metric)};
    return n;
}

static void
reply_stats(struct cmd *c, const struct stat *stats, size_t n)
{
    unsigned metrics = slot_usage_is_on(c->engine) ? METRICS : KEYS + 1;
    resp_out_array(c->out, n);
    for (size_t i = 0; i < n; i++) {
        resp_out_array(c->out, 2);
        resp_out_int(c->out, stats[i].slot);
        resp_out_map(c->out, metrics);
        for (enum metric m = KEYS; m < metrics; m++) {
            resp_out_bulk_str(c->out, names[m]);
            resp_out_int(c->out, (int64_t)value_of(c->engine, stats[i].slot, m));
        }
    }
}

/* ---- SLOTSRANGE ------------------------------------------------------------------------------ */

static void
show_range(struct cmd *c, const struct cluster_map_sh *m)
{
    static const char wrong[] = "ERR Invalid or out of range slot";
    struct stat stats[CLUSTER_SLOTS];
    int64_t from, to;
    if (!cmd_arg_int_range(c, 3, 0, CLUSTER_SLOTS - 1, &from, wrong) ||
        !cmd_arg_int_range(c, 4, 0, CLUSTER_SLOTS - 1, &to, wrong))
        return;
    if (from > to)
        cmd_error(
            c, "ERR Start slot number %d is greater than end slot number %d", (int)from, (int)to);
    else
        reply_stats(c, stats, collect(c, m, (unsigned)from, (unsigned)to, KEYS, stats));
}

/* ---- ORDERBY --------------------------------------------------------------------------------- */

struct order {
    int64_t limit;
    bool ascends;
};

/* [LIMIT n] [ASC | DESC], each once. */
static bool
read_order(struct cmd *c, struct order *o)
{
    unsigned limits = 0, orders = 0;
    *o = (struct order){.limit = CLUSTER_SLOTS};
    for (int i = 4; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "limit") && i + 1 < c->argc) {
            if (!cmd_arg_int_range(c, ++i, 1, CLUSTER_SLOTS, &o->limit,
                    "ERR Limit has to lie in between 1 and 16384 (maximum number of slots)."))
                return false;
            limits++;
        } else if (cmd_arg_is(c, i, "asc") || cmd_arg_is(c, i, "desc")) {
            o->ascends = cmd_arg_is(c, i, "asc");
            orders++;
        } else {
            cmd_error_syntax(c);
            return false;
        }
        if (limits > 1 || orders > 1) {
            cmd_error(c, "ERR Multiple filters of the same type are disallowed.");
            return false;
        }
    }
    return true;
}

/* For equal values the lower slot comes first, in both directions. */
static int
compare_up(const void *one, const void *two)
{
    const struct stat *a = one, *b = two;
    if (a->value != b->value)
        return a->value < b->value ? -1 : 1;
    return a->slot < b->slot ? -1 : 1;
}

static int
compare_down(const void *one, const void *two)
{
    const struct stat *a = one, *b = two;
    return a->value != b->value ? compare_up(two, one) : compare_up(one, two);
}

static void
show_order(struct cmd *c, const struct cluster_map_sh *m)
{
    struct stat stats[CLUSTER_SLOTS];
    struct order o;
    unsigned metrics = slot_usage_is_on(c->engine) ? METRICS : KEYS + 1;
    enum metric metric = KEYS;
    while (metric < metrics && !cmd_arg_is(c, 3, names[metric]))
        metric++;
    if (metric == metrics) {
        cmd_error(c, "ERR Unrecognized sort metric for ORDERBY.");
        return;
    }
    if (!read_order(c, &o))
        return;
    size_t n = collect(c, m, 0, CLUSTER_SLOTS - 1, metric, stats);
    qsort(stats, n, sizeof stats[0], o.ascends ? compare_up : compare_down);
    reply_stats(c, stats, n < (size_t)o.limit ? n : (size_t)o.limit);
}

void
cmd_cluster_slotstats(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    if (!m)
        return;
    if (c->argc == 5 && cmd_arg_is(c, 2, "slotsrange"))
        show_range(c, m);
    else if (cmd_arg_is(c, 2, "orderby"))
        show_order(c, m);
    else
        cmd_error_subcommand(c);
}
