/* status.c - see status.h. */
#include "sentinel/front/status.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/json_put.h"
#include "lib/base/version.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/ready.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/groups/failover_check.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/failover_history.h"
#include "sentinel/groups/server_stats.h"
#include "sentinel/lines.h"
#include "sentinel/tls.h"
#include "sentinel/groups/watch.h"
#include "lib/web/display_text.h"

#define FRESH_MS 900   /* an older INFO is refreshed, or the lag shown could be 10 s old */
#define SILENT_MS 3000 /* clients have noticed by then, whatever down-after-milliseconds is */
#define SECOND_MS 1000

static json_t *
text(const char *value)
{
    return display_text(value, strlen(value), 0);
}

static json_t *
address(const struct endpoint *at, const struct sentinel *s)
{
    char name[ENDPOINT_TEXT];
    endpoint_text(at, s->settings.announce_names, name);
    return text(at->host[0] ? name : "?");
}

static json_int_t
age_s(int64_t since_ms)
{
    return since_ms ? (clock_ms() - since_ms) / SECOND_MS : 0;
}

/* ---- groups ---------------------------------------------------------------------------------- */

/* Describes the current step of a failover for the page. */
static const char *
step_of(const struct group *g)
{
    static const char *const steps[] = {[FAILOVER_CLAIMING] = "claiming the failover in etcd",
        [FAILOVER_SELECTING] = "selecting a replica",
        [FAILOVER_CATCHING_UP] = "waiting for a replica to catch up",
        [FAILOVER_PROMISING] = "waiting until the old primary has stopped serving",
        [FAILOVER_PROMOTING] = "promoting the replica",
        [FAILOVER_RECORDING] = "recording the new primary in etcd",
        [FAILOVER_RECONFIGURING] = "pointing the replicas to the new primary"};
    if (g->failover.state != FAILOVER_IDLE)
        return steps[g->failover.state];
    return g->record.changing ? "another sentinel is running the failover" : "";
}

/* The mechanism that keeps an old primary from serving clients. */
static const char *
guard_of(const struct group *g)
{
    return group_votes(g) ? "votes" : g->record.leases ? "leases" : "none";
}

static bool
is_up(const struct member *m)
{
    const int64_t since_ms = m->waits_ms > m->answered_ms ? m->waits_ms : m->answered_ms;
    return !m->down && m->commands && (m->waits_ms == 0 || clock_ms() - since_ms < SILENT_MS);
}

static bool
info_says(const struct member *m, const char *field, const char *value)
{
    char said[REFUSAL_TEXT];
    lines_copy(m->info, field, said, sizeof said);
    return strcmp(said, value) == 0;
}

/* What the group's clients get, by the primary's own reports; "": they are served. */
static const char *
outage_of(const struct group *g)
{
    const struct member *m = elections_primary(g);
    if (!is_up(m))
        return "no client is served: the primary does not answer";
    if (strncmp(m->refusal, "MISCONF", strlen("MISCONF")) == 0)
        return "writes are refused: the primary cannot write its files";
    if (m->refusal[0])
        return "the primary answers with an error";
    if (m->reported == ROLE_REPLICA && !m->state.primary_token)
        return "no client is served: the primary has stepped down";
    if (info_says(m, "quorum_answers", "0") && m->votes)
        return "no client is served: the primary has no majority of its group";
    if (g->record.leases && m->state.at_ms && m->state.managed && m->state.lease_ms == 0)
        return "no client is served: the primary has no lease";
    if (info_says(m, "write_quorum_state", "waiting"))
        return "writes wait: a replica that write-quorum needs does not answer";
    return m->refused_writes ?: "";
}

static json_t *
server_json(const struct member *m)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    bool is_primary = m == elections_primary(g);
    struct lag lag;
    char fault[FAULT_TEXT];
    json_t *all = json_pack("{s:o, s:b, s:b, s:b, s:I, s:b, s:I, s:I}", "address",
        address(&m->at, g->sentinel), "leads", is_primary, "up", is_up(m), "linked", m->link_up,
        "silent_s", !is_up(m) ? age_s(m->good_ms) : (json_int_t)0, "chosen",
        g->failover.chosen == m, "priority", (json_int_t)m->priority, "lost",
        (json_int_t)server_stats_lost_writes(m));
    if (server_stats_fault(m, fault))
        json_object_set_new(all, "fault", text(fault));
    if (is_primary && g->record.leases && o->at_ms)
        json_object_set_new(all, "lease_ms", json_integer(lease_time_left(o)));
    if (!is_primary && server_stats_lag(m, &lag)) {
        json_object_set_new(all, "behind", json_integer((json_int_t)lag.bytes));
        json_object_set_new(all, "copies", json_boolean(lag.copies));
    }
    return all;
}

static json_t *
replicas_json(const struct group *g)
{
    json_t *all = json_array();
    for (struct member *m = NULL; (m = member_next(g, m));)
        if (m != elections_primary(g) && json_array_size(all) < STATUS_REPLICAS)
            json_array_append_new(all, server_json(m));
    return all;
}

static json_t *
group_json(const struct group *g)
{
    const struct member *primary = elections_primary(g);
    for (struct member *m = NULL; (m = member_next(g, m));)
        if (m == primary && clock_ms() - m->info_ms > FRESH_MS)
            watch_request_info(m);
    return json_pack("{s:o, s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:I}", "name",
        text(g->name), "outage", outage_of(g), "status", cmd_status(g), "step", step_of(g), "guard",
        guard_of(g), "quorum", (json_int_t)g->quorum, "down_after_ms", (json_int_t)g->down_after_ms,
        "lease_ms", (json_int_t)(g->down_after_ms * 4 / 5), "leader", server_json(primary),
        "followers", replicas_json(g), "members", (json_int_t)member_count(g) + 1);
}

static bool
is_in_trouble(const struct group *g)
{
    return outage_of(g)[0] || step_of(g)[0];
}

static json_t *
groups_json(const struct sentinel *s)
{
    json_t *all = json_array();
    for (unsigned pass = 0; pass < 2; pass++)
        for (const struct group *g = s->groups; g; g = g->next)
            if (is_in_trouble(g) == (pass == 0) && json_array_size(all) < STATUS_GROUPS)
                json_array_append_new(all, group_json(g));
    return all;
}

/* The recent failovers of all groups; the page sorts them. */
static json_t *
failovers_json(const struct sentinel *s, const struct elections *elections)
{
    json_t *all = json_array();
    unsigned groups = 0;
    for (unsigned i = 0; i < elections->count; i++) {
        const struct seen_election *x = &elections->past[i];
        json_array_append_new(all,
            json_pack("{s:o, s:I, s:n, s:s, s:o, s:o, s:s}", "group", text(x->group), "at_ms",
                (json_int_t)x->at_ms, "pause_ms", "why", "the servers elected it by themselves",
                "from", text(x->from), "to", text(x->to), "by", ""));
    }
    for (const struct group *g = s->groups; g && groups < STATUS_GROUPS; g = g->next) {
        const struct failover_history *p = &g->history;
        groups += p->n > 0;
        for (unsigned i = 0; i < p->n; i++) {
            const struct failover_entry *x = &p->failover[i];
            json_array_append_new(all,
                json_pack("{s:o, s:I, s:I, s:s, s:o, s:o, s:o}", "group", text(g->name), "at_ms",
                    (json_int_t)x->at_ms, "pause_ms", (json_int_t)x->pause_ms, "why",
                    cause_sentence(x->cause), "from", text(x->from), "to", text(x->to), "by",
                    text(x->by)));
        }
    }
    return all;
}

/* ---- sentinels and etcd ---------------------------------------------------------------------- */

/* Sentinels hear each other only through etcd, so without it `up` is null. */
static json_t *
sentinels_json(const struct sentinel *s)
{
    json_t *all = json_array();
    struct endpoint own = {0};
    hello_own_address(s, own.host, &own.port);
    json_array_append_new(all,
        json_pack("{s:o, s:s, s:b, s:b, s:I}", "address", address(&own, s), "id", s->id, "own", 1,
            "up", 1, "silent_s", (json_int_t)0));
    for (const struct other_sentinel *o = s->others; o && json_array_size(all) < STATUS_OTHERS;
         o = o->next)
        json_array_append_new(all,
            json_pack("{s:o, s:s, s:b, s:o, s:I}", "address", address(&o->at, s), "id", o->id,
                "own", 0, "up",
                consensus_is_fresh(s) ? json_boolean(consensus_is_alive(s, o)) : json_null(),
                "silent_s", age_s(o->seen_ms)));
    return all;
}

static json_t *
etcd_json(struct sentinel *s)
{
    const struct etcd_health *members = etcd_health_get(s);
    json_t *all = json_array();
    for (unsigned i = 0; i < members->n; i++) {
        const struct etcd_member_health *m = &members->member[i];
        json_array_append_new(all,
            json_pack("{s:o, s:b, s:b, s:b, s:I}", "url", text(m->url), "known", m->known, "up",
                m->up, "leads", m->is_raft_leader, "bytes", (json_int_t)m->bytes));
    }
    return json_pack("{s:b, s:b, s:o}", "up", consensus_is_fresh(s), "given",
        etcd_of(s)->is_external, "members", all);
}

/* ---- warnings -------------------------------------------------------------------------------- */

static void add_alarm(json_t *all, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void
add_alarm(json_t *all, const char *format, ...)
{
    char line[1024];
    va_list ap;
    va_start(ap, format);
    vsnprintf(line, sizeof line, format, ap);
    va_end(ap);
    if (json_array_size(all) < STATUS_ALARMS)
        json_array_append_new(all, text(line));
}

static void
add_group_alarms(const struct group *g, json_t *all)
{
    const struct member *primary = elections_primary(g), *rival = owner_rival(g);
    char reason[CKQUORUM_TEXT], fault[FAULT_TEXT];
    for (struct member *m = NULL; (m = member_next(g, m));) {
        const char *role = m == primary ? "primary" : "replica";
        if (server_stats_fault(m, fault)) {
            add_alarm(all, "%s: the %s %s %s", g->name, role, m->name, fault);
        } else if (m->down) {
            server_stats_silence(m, fault);
            add_alarm(all, "%s: the %s %s does not answer%s", g->name, role, m->name, fault);
        } else if (m != primary && !m->link_up && !primary->down) {
            lines_copy(m->info, "master_link_error", fault, sizeof fault);
            if (fault[0]) /* else it is only starting to replicate */
                add_alarm(all, "%s: the replica %s cannot replicate from its primary: %s", g->name,
                    m->name, fault);
        }
        if (server_stats_lost_writes(m) > 0)
            add_alarm(all,
                "%s: %s had %lu writes that no other server has; they are in lost-TOKEN.aof there",
                g->name, m->name, (unsigned long)server_stats_lost_writes(m));
    }
    if (!g->replicas) /* else cmd_can_fail_over reports what the replicas lack */
        add_alarm(all, "%s: there is no replica to fail over to", g->name);
    if (rival)
        add_alarm(all,
            "%s: %s belongs to another etcd cluster, so this sentinel does not manage the group",
            g->name, rival->name);
    else if (consensus_is_fresh(g->sentinel) && !cmd_can_fail_over(g, reason))
        add_alarm(all, "%s: %s: %s", g->name,
            failover_check_servers_elect(g) ? "a failover would be slow"
                                            : "no failover is possible",
            reason);
}

static json_t *
alarms_json(struct sentinel *s)
{
    json_t *all = json_array();
    const struct etcd_health *members = etcd_health_get(s);
    const char *why = ready_why_not(s);
    char ends[TLS_WARNING_TEXT];
    if (why) /* else add_group_alarms reports on each group */
        add_alarm(all, "%s", why);
    if (tls_expiry_warning(s, ends))
        add_alarm(all, "%s", ends);
    for (unsigned i = 0; i < members->n; i++)
        if (members->member[i].known && !members->member[i].up)
            add_alarm(all, "the etcd member %s does not answer", members->member[i].url);
    for (const struct group *g = s->groups; g; g = g->next)
        add_group_alarms(g, all);
    return all;
}

/* ---- the whole document ---------------------------------------------------------------------- */

void
status_write(struct buf *to, struct sentinel *s, const struct elections *elections)
{
    json_int_t port = (json_int_t)(s->settings.port ? s->settings.port : s->settings.tls_port);
    json_put(to,
        json_pack("{s:s, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o}", "version", KVSTASH_VERSION,
            "port", port, "uptime_s", age_s(s->started_ms), "watched", (json_int_t)group_count(s),
            "alarms", alarms_json(s), "groups", groups_json(s), "past",
            failovers_json(s, elections), "sentinels", sentinels_json(s), "engine", etcd_json(s)),
        JSON_COMPACT);
}
