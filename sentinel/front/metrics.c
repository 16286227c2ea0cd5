/* metrics.c - the table of the sentinel's metrics (see metrics.h). A row has one value, one value
 * per group, or a function that writes all its values.
 */
#include "sentinel/front/metrics.h"

#include <math.h>
#include <stdio.h>
#include <sys/resource.h>

#include "lib/base/clock.h"
#include "lib/base/version.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/groups/failover_history.h"
#include "sentinel/groups/scripts.h"
#include "sentinel/groups/server_stats.h"
#include "sentinel/tls.h"

#define LABELS_MAX 4

struct row;
/* The state while one metric is written. */
struct scrape {
    struct sentinel *sentinel;
    struct buf *to;
    enum metric_form form;
    const struct row *row;
    bool begun; /* the metric's header has been written */
};

struct row {
    const char *name;
    enum metric_kind kind;
    const char *unit, *help;
    double (*number)(struct sentinel *s);
    double (*of_group)(const struct group *g); /* NAN: it has none */
    void (*each)(struct scrape *l);
};

/* Writes a value with up to three labels; a label without a name ends the list. */
static void
emit(struct scrape *l, double value, const struct metric_label labels[LABELS_MAX])
{
    const struct row *r = l->row;
    if (!l->begun)
        metric_text_head(l->to, l->form, r->name, r->kind, r->unit, r->help);
    l->begun = true;
    metric_text_value(l->to, l->form, r->name, "", labels, NULL, value);
}
#define EMIT(l, value, ...) emit(l, value, (const struct metric_label[LABELS_MAX]){__VA_ARGS__})

static double
seconds(int64_t ms)
{
    return (double)ms / 1000;
}

static void
name_of(const struct member *m, char name[ENDPOINT_TEXT])
{
    endpoint_text(&m->at, m->group->sentinel->settings.announce_names, name);
}

/* ---- this sentinel --------------------------------------------------------------------------- */

static double
started(struct sentinel *s)
{
    return floor(seconds(clock_wall_ms() - (clock_ms() - s->started_ms)));
}

static double
cpu(struct sentinel *s)
{
    struct rusage u;
    (void)s;
    getrusage(RUSAGE_SELF, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
        (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static double
clients(struct sentinel *s)
{
    return s->clients->count;
}

static double
groups(struct sentinel *s)
{
    return group_count(s);
}

static double
tilt(struct sentinel *s)
{
    (void)s;
    return 0; /* times do not depend on the wall clock */
}

static double
running(struct sentinel *s)
{
    return scripts_running(s);
}

static double
queue(struct sentinel *s)
{
    return scripts_count(s);
}

static double
failures(struct sentinel *s)
{
    return s->fails;
}

static void
version(struct scrape *l)
{
    EMIT(l, 1, {"version", KVSTASH_VERSION}, {"id", l->sentinel->id});
}

static void
certificates(struct scrape *l)
{
    const struct tls_expiry expiry = tls_dates(l->sentinel);
    for (enum tls_role role = 0; role < TLS_ROLES; role++)
        if (expiry.at[role])
            EMIT(l, (double)expiry.at[role], {"certificate", tls_role_name(role)});
}

static void
certificate_lifetimes(struct scrape *l)
{
    const struct tls_expiry expiry = tls_dates(l->sentinel);
    for (enum tls_role role = 0; role < TLS_ROLES; role++)
        if (expiry.at[role])
            EMIT(l, (double)expiry.lifetime_s[role], {"certificate", tls_role_name(role)});
}

static void
others(struct scrape *l)
{
    char name[ENDPOINT_TEXT];
    for (const struct other_sentinel *o = l->sentinel->others; o; o = o->next) {
        endpoint_text(&o->at, l->sentinel->settings.announce_names, name);
        EMIT(l, consensus_is_alive(l->sentinel, o), {"sentinel", name}, {"id", o->id});
    }
}

/* ---- etcd ------------------------------------------------------------------------------------ */

static double
etcd_up(struct sentinel *s)
{
    return consensus_is_fresh(s);
}

static void
member_up(struct scrape *l)
{
    const struct etcd_health *all = etcd_health_get(l->sentinel);
    for (unsigned i = 0; i < all->n; i++)
        if (all->member[i].known)
            EMIT(l, all->member[i].up, {"member", all->member[i].url});
}

static void
member_bytes(struct scrape *l)
{
    const struct etcd_health *all = etcd_health_get(l->sentinel);
    for (unsigned i = 0; i < all->n; i++)
        if (all->member[i].up && all->member[i].bytes > 0)
            EMIT(l, (double)all->member[i].bytes, {"member", all->member[i].url});
}

/* ---- groups ---------------------------------------------------------------------------------- */

static double
primary_up(const struct group *g)
{
    return !group_current_primary(g)->down && group_current_primary(g)->commands;
}

static double
changing(const struct group *g)
{
    return g->failover.state != FAILOVER_IDLE || g->record.changing;
}

static double
quorum(const struct group *g)
{
    return (double)g->quorum;
}

static double
token(const struct group *g)
{
    return (double)(g->record.epoch > g->epoch ? g->record.epoch : g->epoch);
}

static double
can_fail_over(const struct group *g)
{
    char text[CKQUORUM_TEXT];
    return cmd_can_fail_over(g, text);
}

static double
lease(const struct group *g)
{
    const struct server_state *o = &group_current_primary(g)->state;
    return g->record.leases && o->at_ms ? seconds(lease_time_left(o)) : NAN;
}

static double
failed(const struct group *g)
{
    return (double)g->history.failed;
}

static double
last_failover(const struct group *g)
{
    const struct failover_history *p = &g->history;
    return p->n ? floor(seconds(p->failover[0].at_ms)) : NAN;
}

static double
last_pause(const struct group *g)
{
    const struct failover_history *p = &g->history;
    return p->n ? seconds(p->failover[0].pause_ms) : NAN;
}

static void
primary(struct scrape *l)
{
    char name[ENDPOINT_TEXT];
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        name_of(group_current_primary(g), name);
        EMIT(l, 1, {"group", g->name}, {"leader", name});
    }
}

static void
each_replica(struct scrape *l, double (*number)(const struct member *m))
{
    char name[ENDPOINT_TEXT];
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        for (struct member *m = NULL; (m = member_next(g, m));) {
            double value = m == group_current_primary(g) ? NAN : number(m);
            name_of(m, name);
            if (!isnan(value))
                EMIT(l, value, {"group", g->name}, {"follower", name});
        }
    }
}

static double
is_up(const struct member *m)
{
    return !m->down && m->commands && m->link_up;
}

static void
replica_up(struct scrape *l)
{
    each_replica(l, is_up);
}

static double
lag_of(const struct member *m)
{
    struct lag lag;
    return server_stats_lag(m, &lag) && !lag.copies ? (double)lag.bytes : NAN;
}

static void
replica_lag(struct scrape *l)
{
    each_replica(l, lag_of);
}

static void
lost(struct scrape *l)
{
    char name[ENDPOINT_TEXT];
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        for (struct member *m = NULL; (m = member_next(g, m));) {
            name_of(m, name);
            if (m->info && m->is_kvstash)
                EMIT(l, (double)server_stats_lost_writes(m), {"group", g->name}, {"server", name});
        }
    }
}

static void
failovers(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next)
        for (unsigned c = 0; c < CAUSES; c++)
            EMIT(l, (double)g->history.made[c], {"group", g->name}, {"reason", cause_name(c)});
}

static void
failover_seconds(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next)
        for (unsigned c = 0; c < CAUSES; c++)
            EMIT(l, seconds(g->history.pause_ms[c]), {"group", g->name}, {"reason", cause_name(c)});
}

/* ---- redis_exporter's metrics ---------------------------------------------------------------- */

static void
emit_master(struct scrape *l, const struct group *g, double value)
{
    char name[ENDPOINT_TEXT];
    name_of(g->primary, name);
    EMIT(l, value, {"master_name", g->name}, {"master_address", name});
}

static void
master_status(struct scrape *l)
{
    char name[ENDPOINT_TEXT];
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        name_of(g->primary, name);
        EMIT(l, !g->primary->down, {"master_name", g->name}, {"master_address", name},
            {"master_status", cmd_status(g)});
    }
}

static void
slaves(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next)
        emit_master(l, g, member_count(g));
}

static void
ok_slaves(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        unsigned n = 0;
        for (const struct member *m = g->replicas; m; m = m->next)
            n += !m->down && member_is_connected(m);
        emit_master(l, g, n);
    }
}

static void
sentinels(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next)
        emit_master(l, g, other_count(g) + 1);
}

static void
ok_sentinels(struct scrape *l)
{
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        unsigned n = 1;
        for (const struct other_sentinel *o = l->sentinel->others; o; o = o->next)
            n += other_watches(o, g->name) && !o->down;
        emit_master(l, g, n);
    }
}

static void
ckquorum(struct scrape *l)
{
    char text[CKQUORUM_TEXT];
    for (const struct group *g = l->sentinel->groups; g; g = g->next) {
        bool can = cmd_can_fail_over(g, text);
        EMIT(l, can, {"master_name", g->name}, {"message", text});
    }
}

/* ---- the table ------------------------------------------------------------------------------- */

#define GAUGE METRIC_GAUGE
#define COUNTER METRIC_COUNTER
static const struct row rows[] = {
    {"kvstash_sentinel_info", GAUGE, NULL, "Version and id of this sentinel", .each = version},
    {"kvstash_sentinel_start_time_seconds", GAUGE, "seconds",
        "Start time of this sentinel, as Unix time", .number = started},
    {"kvstash_sentinel_cpu_seconds_total", COUNTER, "seconds", "CPU time used by this sentinel",
        .number = cpu},
    {"kvstash_sentinel_clients", GAUGE, NULL, "Connected clients", .number = clients},
    {"kvstash_sentinel_tls_certificate_expiry_timestamp_seconds", GAUGE, "seconds",
        "When a certificate in use expires, as Unix time", .each = certificates},
    {"kvstash_sentinel_tls_certificate_lifetime_seconds", GAUGE, "seconds",
        "Whole period of validity of a certificate in use", .each = certificate_lifetimes},
    {"kvstash_sentinel_other_up", GAUGE, NULL,
        "1 if the other sentinel is alive (it is writing to etcd)", .each = others},

    {"kvstash_sentinel_engine_up", GAUGE, NULL,
        "1 if etcd answered within 3 s; otherwise sentinels start no failover", .number = etcd_up},
    {"kvstash_sentinel_engine_member_up", GAUGE, NULL, "1 if this etcd member answers",
        .each = member_up},
    {"kvstash_sentinel_engine_member_bytes", GAUGE, "bytes",
        "Database size of this etcd member; etcd refuses writes at 2 GB", .each = member_bytes},

    {"kvstash_sentinel_leader_up", GAUGE, NULL, "1 if the group's primary answers",
        .of_group = primary_up},
    {"kvstash_sentinel_leader_info", GAUGE, NULL, "Current primary of the group", .each = primary},
    {"kvstash_sentinel_lease_seconds", GAUGE, "seconds",
        "Time left on the primary's lease; absent for a group without leases", .of_group = lease},
    {"kvstash_sentinel_token", GAUGE, NULL, "Epoch of the group; increases with each failover",
        .of_group = token},
    {"kvstash_sentinel_quorum", GAUGE, NULL,
        "Number of sentinels that must consider the primary down to start a failover",
        .of_group = quorum},
    {"kvstash_sentinel_can_change", GAUGE, NULL,
        "1 if the sentinels could fail over now (SENTINEL CKQUORUM)", .of_group = can_fail_over},
    {"kvstash_sentinel_changing", GAUGE, NULL, "1 if a failover is in progress",
        .of_group = changing},
    {"kvstash_sentinel_follower_up", GAUGE, NULL,
        "1 if the replica answers and is connected to its primary", .each = replica_up},
    {"kvstash_sentinel_follower_lag_bytes", GAUGE, "bytes",
        "Replication lag, as reported by the primary within the last 10 s; absent during a full "
        "sync",
        .each = replica_lag},
    {"kvstash_sentinel_lost_writes", GAUGE, NULL,
        "Writes that only this server had when it was replaced as primary; they are saved in "
        "lost-TOKEN.aof in its directory",
        .each = lost},
    {"kvstash_sentinel_failovers_total", COUNTER, NULL, "Failovers run by this sentinel, by reason",
        .each = failovers},
    {"kvstash_sentinel_failover_seconds_total", COUNTER, "seconds",
        "Time without a primary during this sentinel's failovers", .each = failover_seconds},
    {"kvstash_sentinel_failovers_failed_total", COUNTER, NULL,
        "Failover attempts by this sentinel that found no server to promote", .of_group = failed},
    {"kvstash_sentinel_last_failover_timestamp_seconds", GAUGE, "seconds",
        "Time of the last failover by any sentinel, as Unix time", .of_group = last_failover},
    {"kvstash_sentinel_last_failover_pause_seconds", GAUGE, "seconds",
        "Time without a primary during the last failover", .of_group = last_pause},

    {"redis_sentinel_masters", GAUGE, NULL, "Groups that this sentinel watches", .number = groups},
    {"redis_sentinel_tilt", GAUGE, NULL,
        "Always 0: timers do not depend on the wall clock, so there is no TILT mode",
        .number = tilt},
    {"redis_sentinel_running_scripts", GAUGE, NULL, "Scripts running", .number = running},
    {"redis_sentinel_scripts_queue_length", GAUGE, NULL, "Scripts running or queued",
        .number = queue},
    {"redis_sentinel_simulate_failure_flags", GAUGE, NULL, "SENTINEL SIMULATE-FAILURE",
        .number = failures},
    {"redis_sentinel_master_status", GAUGE, NULL,
        "1 if the primary's status is ok, 0 if it is sdown or odown", .each = master_status},
    {"redis_sentinel_master_slaves", GAUGE, NULL, "Followers", .each = slaves},
    {"redis_sentinel_master_ok_slaves", GAUGE, NULL, "Replicas that answer", .each = ok_slaves},
    {"redis_sentinel_master_sentinels", GAUGE, NULL, "Sentinels that watch the group",
        .each = sentinels},
    {"redis_sentinel_master_ok_sentinels", GAUGE, NULL, "Sentinels of the group that are up",
        .each = ok_sentinels},
    {"redis_sentinel_master_ckquorum_status", GAUGE, NULL, "SENTINEL CKQUORUM", .each = ckquorum},
};

void
metrics_write(struct buf *to, struct sentinel *s, enum metric_form form)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct row *r = &rows[i];
        struct scrape l = {.sentinel = s, .to = to, .form = form, .row = r};
        if (r->each)
            r->each(&l);
        else if (r->number)
            EMIT(&l, r->number(s), {NULL, NULL});
        for (const struct group *g = s->groups; r->of_group && g; g = g->next) {
            double value = r->of_group(g);
            if (!isnan(value))
                EMIT(&l, value, {"group", g->name});
        }
    }
    metric_text_end(to, form);
}
