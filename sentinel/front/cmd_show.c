/* cmd_show.c - the SENTINEL subcommands that show primaries, replicas and other sentinels. Fields
 * and their order are redis-sentinel's.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/owner.h"
#include "sentinel/peer.h"

#define FLAGS_MAX 256

/* A map whose fields are counted while they are written. */
struct fields {
    struct resp_out *out;
    struct resp_deferred place;
    size_t n;
};

static struct fields
begin(struct client *c)
{
    struct fields f = {.out = &c->out, .place = resp_out_deferred_begin(&c->out)};
    return f;
}

static void
end(struct fields *f)
{
    resp_out_deferred_map(f->out, f->place, f->n);
}

static void
text(struct fields *f, const char *name, const char *value)
{
    resp_out_bulk_str(f->out, name);
    resp_out_bulk_str(f->out, value);
    f->n++;
}

static void
number(struct fields *f, const char *name, int64_t value)
{
    resp_out_bulk_str(f->out, name);
    resp_out_bulk_int(f->out, value);
    f->n++;
}

/* How long ago; 0: never. */
static void
age(struct fields *f, const char *name, int64_t since_ms)
{
    number(f, name, since_ms ? clock_ms() - since_ms : 0);
}

static void
add_flag(char flags[FLAGS_MAX], bool is, const char *name)
{
    size_t n = strlen(flags);
    if (is)
        snprintf(flags + n, FLAGS_MAX - n, "%s%s", n ? "," : "", name);
}

/* Is the connection usable? Without the right password a server answers every command with an
 * error. */
static bool
is_usable(const struct member *m)
{
    return member_is_connected(m) &&
        (m->answered_ms < m->commands_ms || m->good_ms >= m->commands_ms);
}

static void
put_flags(struct fields *f, const struct member *m)
{
    const struct group *g = m->group;
    const struct failover *c = &g->failover;
    bool is_primary = m == g->primary;
    char flags[FLAGS_MAX] = "";
    add_flag(flags, m->down, "s_down");
    add_flag(flags, is_primary && g->odown, "o_down");
    add_flag(flags, true, is_primary ? "master" : "slave");
    add_flag(flags, !is_usable(m), "disconnected");
    add_flag(flags, is_primary && c->state != FAILOVER_IDLE, "failover_in_progress");
    add_flag(flags, m->promoted, "promoted");
    add_flag(flags, m->move == RECONF_SENT, "reconf_sent");
    add_flag(flags, m->move == RECONF_BEGUN, "reconf_inprog");
    add_flag(flags, m->move == RECONF_DONE, "reconf_done");
    add_flag(flags, is_primary && c->forced, "force_failover");
    add_flag(flags, m->script_killed, "script_kill_sent");
    text(f, "flags", flags);
}

static void
put_primary(struct fields *f, const struct group *g)
{
    number(f, "config-epoch", (int64_t)g->epoch);
    number(f, "num-slaves", member_count(g));
    number(f, "num-other-sentinels", other_count(g));
    number(f, "quorum", g->quorum);
    number(f, "failover-timeout", g->failover_timeout_ms);
    number(f, "parallel-syncs", g->parallel_syncs);
    if (g->notification_script)
        text(f, "notification-script", g->notification_script);
    if (g->reconfig_script)
        text(f, "client-reconfig-script", g->reconfig_script);
}

static void
put_replica(struct fields *f, const struct member *m)
{
    number(f, "master-link-down-time", m->link_down_ms);
    text(f, "master-link-status", m->link_up ? "ok" : "err");
    text(f, "master-host", m->upstream_host[0] ? m->upstream_host : "?");
    number(f, "master-port", m->upstream_port);
    number(f, "slave-priority", m->priority);
    number(f, "slave-repl-offset", (int64_t)m->offset);
    number(f, "replica-announced", m->announced);
}

static void
put_member(struct client *c, const struct member *m)
{
    const struct group *g = m->group;
    bool is_primary = m == g->primary;
    struct fields f = begin(c);
    text(&f, "name", is_primary ? g->name : m->name);
    text(&f, "ip", endpoint_shown(&m->at, c->sentinel->settings.announce_names));
    number(&f, "port", m->at.port);
    text(&f, "runid", m->run_id);
    put_flags(&f, m);
    number(&f, "link-pending-commands", peer_pending(m->commands));
    number(&f, "link-refcount", 1);
    if (is_primary && g->failover.state != FAILOVER_IDLE)
        text(&f, "failover-state", failover_step_name(g->failover.state));
    age(&f, "last-ping-sent", m->waits_ms);
    age(&f, "last-ok-ping-reply", m->good_ms);
    age(&f, "last-ping-reply", m->answered_ms);
    if (m->down)
        age(&f, "s-down-time", m->down_ms);
    if (is_primary && g->odown)
        age(&f, "o-down-time", g->odown_ms);
    number(&f, "down-after-milliseconds", g->down_after_ms);
    age(&f, "info-refresh", m->info_ms);
    text(&f, "role-reported", m->reported == ROLE_PRIMARY ? "master" : "slave");
    age(&f, "role-reported-time", m->reported_ms);
    if (is_primary)
        put_primary(&f, g);
    else
        put_replica(&f, m);
    end(&f);
}

static void
put_other(struct client *c, const struct other_sentinel *o, const struct group *g)
{
    struct fields f = begin(c);
    unsigned groups = 0;
    for (const struct group *x = c->sentinel->groups; x; x = x->next)
        groups += other_watches(o, x->name);
    text(&f, "name", o->id);
    text(&f, "ip", endpoint_shown(&o->at, c->sentinel->settings.announce_names));
    number(&f, "port", o->at.port);
    text(&f, "runid", o->id);
    text(&f, "flags", o->down ? "s_down,sentinel" : "sentinel");
    number(&f, "link-pending-commands", 0);
    number(&f, "link-refcount", groups);
    number(&f, "last-ping-sent", 0);
    age(&f, "last-ok-ping-reply", o->seen_ms);
    age(&f, "last-ping-reply", o->seen_ms);
    if (o->down)
        age(&f, "s-down-time", o->seen_ms);
    number(&f, "down-after-milliseconds", g->down_after_ms);
    age(&f, "last-hello-message", o->seen_ms);
    text(&f, "voted-leader", g->record.by[0] ? g->record.by : "?");
    number(&f, "voted-leader-epoch", (int64_t)g->record.epoch);
    end(&f);
}

struct group *
cmd_group(struct client *c, const char *name)
{
    struct group *g = group_find(c->sentinel, name);
    if (!g)
        resp_out_error(&c->out, "ERR No such master with that name");
    return g;
}

void
cmd_masters(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_array(&c->out, group_count(c->sentinel));
    for (const struct group *g = c->sentinel->groups; g; g = g->next)
        put_member(c, g->primary);
}

void
cmd_master(struct client *c, const struct request *q)
{
    const struct group *g = cmd_group(c, q->argv[2]);
    if (g)
        put_member(c, g->primary);
}

void
cmd_replicas(struct client *c, const struct request *q)
{
    const struct group *g = cmd_group(c, q->argv[2]);
    size_t n = 0;
    if (!g)
        return;
    for (const struct member *m = g->replicas; m; m = m->next)
        n += m->announced;
    resp_out_array(&c->out, n);
    for (const struct member *m = g->replicas; m; m = m->next)
        if (m->announced)
            put_member(c, m);
}

void
cmd_sentinels(struct client *c, const struct request *q)
{
    const struct group *g = cmd_group(c, q->argv[2]);
    if (!g)
        return;
    resp_out_array(&c->out, other_count(g));
    for (const struct other_sentinel *o = c->sentinel->others; o; o = o->next)
        if (other_watches(o, g->name))
            put_other(c, o, g);
}

/* Clients believe the first sentinel that answers. So a sentinel that is cut off from both etcd and
 * the primary closes the connection instead, and they ask another one. */
void
cmd_get_master(struct client *c, const struct request *q)
{
    const struct group *g = group_find(c->sentinel, q->argv[2]);
    if (!g) {
        resp_out_null_array(&c->out);
        return;
    }
    bool lost = !consensus_is_fresh(c->sentinel) && other_count(g) > 0;
    if (g->primary->down && (lost || owner_rival(g))) { /* another one may know better */
        c->ends = true;
        return;
    }
    const struct endpoint *at = group_primary_address(g);
    resp_out_array(&c->out, 2);
    resp_out_bulk_str(&c->out, endpoint_shown(at, c->sentinel->settings.announce_names));
    resp_out_bulk_int(&c->out, at->port);
}

static void
put_cache(struct client *c, const struct member *m)
{
    resp_out_array(&c->out, 2);
    resp_out_int(&c->out, m->info_ms ? clock_ms() - m->info_ms : 0);
    if (m->info)
        resp_out_bulk_str(&c->out, m->info);
    else
        resp_out_null(&c->out);
}

void
cmd_info_cache(struct client *c, const struct request *q)
{
    struct resp_deferred place = resp_out_deferred_begin(&c->out);
    size_t n = 0;
    for (int i = 2; i < q->argc; i++) {
        const struct group *g = group_find(c->sentinel, q->argv[i]);
        if (!g)
            continue;
        resp_out_bulk_str(&c->out, g->name);
        resp_out_array(&c->out, member_count(g) + 1);
        for (struct member *m = NULL; (m = member_next(g, m));)
            put_cache(c, m);
        n += 2;
    }
    resp_out_deferred_array(&c->out, place, n);
}
