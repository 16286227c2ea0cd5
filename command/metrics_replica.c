/* metrics_replica.c - metrics of the link to the leader, and of each follower, under the names and
 * labels of redis_exporter (see metrics.h). */
#include <stdio.h>

#include "lib/base/clock.h"
#include "command/metrics.h"
#include "replication/replica/replica_info.h"

#define PORT_MAX 12

static double
seconds_since(int64_t then_ms)
{
    int64_t whole = (clock_ms() - then_ms) / 1000; /* as in INFO */
    return (double)whole;
}

/* ---- a server that follows another one ------------------------------------------------------- */

/* Of a leader there is nothing to give. read_only: one more label; NULL: none. */
static void
give_labelled(struct metrics *r, const struct metric *m, double value, const char *read_only)
{
    const struct replica_role role = replica_role(replica_shared(r->engine->control));
    char port[PORT_MAX];
    snprintf(port, sizeof port, "%u", role.port);
    const struct metric_label labels[] = {{"master_host", role.host}, {"master_port", port},
        {read_only ? "read_only" : NULL, read_only}, {0}};
    if (role.host[0])
        r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = value});
}

static void
give_link(struct metrics *r, const struct metric *m, double value)
{
    give_labelled(r, m, value, NULL);
}

static const struct upstream_sh *
leader(const struct metrics *r)
{
    return &replica_shared(r->engine->control)->upstream;
}

void
metrics_link_up(struct metrics *r, const struct metric *m)
{
    give_link(r, m, replica_info_link(leader(r)) == UPSTREAM_CONNECTED);
}

void
metrics_link_heard(struct metrics *r, const struct metric *m)
{
    bool up = replica_info_link(leader(r)) == UPSTREAM_CONNECTED;
    give_link(r, m, up ? seconds_since(atomic_load(&leader(r)->heard_ms)) : -1);
}

void
metrics_link_copies(struct metrics *r, const struct metric *m)
{
    give_link(r, m, atomic_load(&leader(r)->state) == UPSTREAM_SYNC);
}

void
metrics_link_offset(struct metrics *r, const struct metric *m)
{
    give_link(r, m, (double)leader(r)->applied);
}

/* Without the primary's address as labels: the count goes on when another one leads. */
void
metrics_link_divergences(struct metrics *r, const struct metric *m)
{
    r->give(r->arg, m, &(struct metric_sample){.value = (double)leader(r)->divergences});
}

void
metrics_link_info(struct metrics *r, const struct metric *m)
{
    give_labelled(r, m, 1, config_yes(r->engine, PARAM_REPLICA_READ_ONLY) ? "1" : "0");
}

/* ---- its followers --------------------------------------------------------------------------- */

static void
each_follower(
    struct metrics *r, const struct metric *m, double (*value)(const struct downstream_sh *f))
{
    const struct replica_sh *s = replica_shared(r->engine->control);
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &s->downstream[i];
        uint32_t state = atomic_load(&f->state);
        char port[PORT_MAX];
        snprintf(port, sizeof port, "%u", f->port);
        const struct metric_label labels[] = {{"slave_ip", f->ip}, {"slave_port", port},
            {"slave_state", downstream_state_name(state)}, {0}};
        if (state != DOWNSTREAM_NONE)
            r->give(r->arg, m, &(struct metric_sample){.labels = labels, .value = value(f)});
    }
}

static double
offset(const struct downstream_sh *f)
{
    return (double)atomic_load(&f->acked);
}

static double
lag(const struct downstream_sh *f)
{
    return seconds_since(atomic_load(&f->acked_ms));
}

void
metrics_follower_offset(struct metrics *r, const struct metric *m)
{
    each_follower(r, m, offset);
}

void
metrics_follower_lag(struct metrics *r, const struct metric *m)
{
    each_follower(r, m, lag);
}
