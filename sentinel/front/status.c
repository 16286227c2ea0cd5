/* status.c - see status.h. */
#include "sentinel/front/status.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/json_put.h"
#include "lib/base/version.h"
#include "sentinel/groups/agree.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/ready.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/engine/members.h"
#include "sentinel/groups/outlook.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/past.h"
#include "sentinel/groups/told.h"
#include "sentinel/lines.h"
#include "sentinel/tls.h"
#include "sentinel/groups/watch.h"
#include "lib/web/shown.h"

#define FRESH_MS 900 /* who looks sees how the followers are now, not 10 s ago */
#define SECOND_MS 1000

static json_t *
text(const char *value)
{
    return shown(value, strlen(value), 0);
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

/* What a change of leaders does in this state, for people. */
static const char *
step_of(const struct group *g)
{
    static const char *const steps[] = {[CHANGE_CLAIMS] = "claiming the failover in etcd",
        [CHANGE_SELECTS] = "selecting a replica",
        [CHANGE_CATCHES] = "waiting for a replica to catch up",
        [CHANGE_HOLDS] = "waiting until the old primary has stopped serving",
        [CHANGE_PROMOTES] = "promoting the replica",
        [CHANGE_RECORDS] = "recording the new primary in etcd",
        [CHANGE_FOLLOWS] = "pointing the replicas to the new primary"};
    if (g->change.state != CHANGE_NONE)
        return steps[g->change.state];
    return g->record.changing ? "another sentinel is running the failover" : "";
}

/* Who sees to it that an old leader answers nobody. */
static const char *
guard_of(const struct group *g)
{
    return group_votes(g) ? "votes" : g->record.leases ? "leases" : "none";
}

static json_t *
tell_server(const struct member *m)
{
    const struct group *g = m->group;
    const struct orders *o = &m->orders;
    bool leads = m == group_leading(g);
    struct lag lag;
    char fault[FAULT_TEXT];
    json_t *all = json_pack("{s:o, s:b, s:b, s:b, s:I, s:b, s:I, s:I}", "address",
        address(&m->at, g->sentinel), "leads", leads, "up", !m->down && m->commands != NULL,
        "linked", m->link_up, "silent_s", m->down ? age_s(m->good_ms) : (json_int_t)0, "chosen",
        g->change.chosen == m, "priority", (json_int_t)m->priority, "lost",
        (json_int_t)told_lost(m));
    if (told_fault(m, fault))
        json_object_set_new(all, "fault", text(fault));
    if (leads && g->record.leases && o->at_ms)
        json_object_set_new(all, "lease_ms", json_integer(lease_time_left(o)));
    if (!leads && told_lag(m, &lag)) {
        json_object_set_new(all, "behind", json_integer((json_int_t)lag.bytes));
        json_object_set_new(all, "copies", json_boolean(lag.copies));
    }
    return all;
}

static json_t *
tell_followers(const struct group *g)
{
    json_t *all = json_array();
    for (struct member *m = NULL; (m = member_next(g, m));)
        if (m != group_leading(g) && json_array_size(all) < STATUS_FOLLOWERS)
            json_array_append_new(all, tell_server(m));
    return all;
}

static json_t *
tell_group(const struct group *g)
{
    struct member *leader = group_leading(g);
    if (clock_ms() - leader->info_ms > FRESH_MS)
        watch_ask(leader);
    return json_pack("{s:o, s:s, s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:I}", "name", text(g->name),
        "status", cmd_status(g), "step", step_of(g), "guard", guard_of(g), "quorum",
        (json_int_t)g->quorum, "down_after_ms", (json_int_t)g->down_after_ms, "lease_ms",
        (json_int_t)(g->down_after_ms * 4 / 5), "leader", tell_server(leader), "followers",
        tell_followers(g), "members", (json_int_t)member_count(g) + 1);
}

static bool
is_in_trouble(const struct group *g)
{
    return group_leading(g)->down || step_of(g)[0];
}

static json_t *
tell_groups(const struct sentinel *s)
{
    json_t *all = json_array();
    for (unsigned pass = 0; pass < 2; pass++)
        for (const struct group *g = s->groups; g; g = g->next)
            if (is_in_trouble(g) == (pass == 0) && json_array_size(all) < STATUS_GROUPS)
                json_array_append_new(all, tell_group(g));
    return all;
}

/* Of all groups; the page sorts them. */
static json_t *
tell_past(const struct sentinel *s)
{
    json_t *all = json_array();
    unsigned groups = 0;
    for (const struct group *g = s->groups; g && groups < STATUS_GROUPS; g = g->next) {
        const struct past *p = &g->past;
        groups += p->n > 0;
        for (unsigned i = 0; i < p->n; i++) {
            const struct past_change *x = &p->change[i];
            json_array_append_new(all,
                json_pack("{s:o, s:I, s:I, s:s, s:o, s:o, s:o}", "group", text(g->name), "at_ms",
                    (json_int_t)x->at_ms, "pause_ms", (json_int_t)x->pause_ms, "why",
                    cause_sentence(x->cause), "from", text(x->from), "to", text(x->to), "by",
                    text(x->by)));
        }
    }
    return all;
}

/* ---- sentinels, engine ----------------------------------------------------------------------- */

static json_t *
tell_sentinels(const struct sentinel *s)
{
    json_t *all = json_array();
    struct endpoint own = {0};
    hello_own_address(s, own.host, &own.port);
    json_array_append_new(all,
        json_pack("{s:o, s:s, s:b, s:b, s:I}", "address", address(&own, s), "id", s->id, "own", 1,
            "up", 1, "silent_s", (json_int_t)0));
    for (const struct other *o = s->others; o && json_array_size(all) < STATUS_OTHERS; o = o->next)
        json_array_append_new(all,
            json_pack("{s:o, s:s, s:b, s:b, s:I}", "address", address(&o->at, s), "id", o->id,
                "own", 0, "up", !o->down, "silent_s", age_s(o->seen_ms)));
    return all;
}

static json_t *
tell_engine(struct sentinel *s)
{
    const struct members *members = members_look(s);
    json_t *all = json_array();
    for (unsigned i = 0; i < members->n; i++) {
        const struct engine_member *m = &members->member[i];
        json_array_append_new(all,
            json_pack("{s:o, s:b, s:b, s:b, s:I}", "url", text(m->url), "known", m->known, "up",
                m->up, "leads", m->leads, "bytes", (json_int_t)m->bytes));
    }
    return json_pack(
        "{s:b, s:b, s:o}", "up", agree_is_fresh(s), "given", engine_of(s)->given, "members", all);
}

/* ---- what somebody should look at ------------------------------------------------------------ */

static void ring(json_t *all, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void
ring(json_t *all, const char *format, ...)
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
look_at_group(const struct group *g, json_t *all)
{
    const struct member *leader = group_leading(g), *rival = owner_rival(g);
    char said[CKQUORUM_TEXT], fault[FAULT_TEXT];
    for (struct member *m = NULL; (m = member_next(g, m));) {
        const char *role = m == leader ? "primary" : "replica";
        if (told_fault(m, fault)) {
            ring(all, "%s: the %s %s %s", g->name, role, m->name, fault);
        } else if (m->down) {
            told_silence(m, fault);
            ring(all, "%s: the %s %s does not answer%s", g->name, role, m->name, fault);
        } else if (m != leader && !m->link_up && !leader->down) {
            lines_copy(m->info, "master_link_error", fault, sizeof fault);
            if (fault[0]) /* else it begins to follow */
                ring(all, "%s: the replica %s cannot replicate from its primary: %s", g->name,
                    m->name, fault);
        }
        if (told_lost(m) > 0)
            ring(all,
                "%s: %s had %lu writes that no other server has; they are in lost-TOKEN.aof there",
                g->name, m->name, (unsigned long)told_lost(m));
    }
    if (!g->followers) /* else cmd_can_change tells what they lack */
        ring(all, "%s: there is no replica to fail over to", g->name);
    if (rival)
        ring(all,
            "%s: %s belongs to another etcd cluster, so this sentinel does not manage the group",
            g->name, rival->name);
    else if (agree_is_fresh(g->sentinel) && !cmd_can_change(g, said))
        ring(all, "%s: %s: %s", g->name,
            outlook_servers_elect(g) ? "a failover would be slow" : "no failover is possible",
            said);
}

static json_t *
tell_alarms(struct sentinel *s)
{
    json_t *all = json_array();
    const struct members *members = members_look(s);
    const char *why = ready_why_not(s);
    char ends[TLS_ENDS_TEXT];
    if (why) /* else look_at_group tells of each group */
        ring(all, "%s", why);
    if (tls_ends(s, ends))
        ring(all, "%s", ends);
    for (unsigned i = 0; i < members->n; i++)
        if (members->member[i].known && !members->member[i].up)
            ring(all, "the etcd member %s does not answer", members->member[i].url);
    for (const struct group *g = s->groups; g; g = g->next)
        look_at_group(g, all);
    return all;
}

/* ---- all ------------------------------------------------------------------------------------- */

void
status_write(struct buf *to, struct sentinel *s)
{
    json_int_t port = (json_int_t)(s->settings.port ? s->settings.port : s->settings.tls_port);
    json_put(to,
        json_pack("{s:s, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o}", "version", KVSTASH_VERSION,
            "port", port, "uptime_s", age_s(s->started_ms), "watched", (json_int_t)group_count(s),
            "alarms", tell_alarms(s), "groups", tell_groups(s), "past", tell_past(s), "sentinels",
            tell_sentinels(s), "engine", tell_engine(s)),
        JSON_COMPACT);
}
