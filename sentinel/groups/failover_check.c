/* failover_check.c - see failover_check.h. */
#include "sentinel/groups/failover_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/server_stats.h"
#include "sentinel/lines.h"

#define LASTS_MS 5000 /* a quick restart is not worth a log line */

static void add(char text[FAILOVER_CHECK_TEXT], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void
add(char text[FAILOVER_CHECK_TEXT], const char *format, ...)
{
    size_t n = strlen(text);
    va_list ap;
    va_start(ap, format);
    vsnprintf(text + n, FAILOVER_CHECK_TEXT - n, format, ap);
    va_end(ap);
}

/* A server counts as reachable until the first attempt to connect. */
static bool
answers(const struct member *m)
{
    char fault[FAULT_TEXT];
    return !m->down && (m->commands || !m->tried_ms) && !server_stats_fault(m, fault);
}

/* Appends what the operator must do to make this server usable. */
static void
add_remedy(char text[FAILOVER_CHECK_TEXT], const struct member *m)
{
    char fault[FAULT_TEXT];
    const char * or = text[0] ? " or " : "";
    if (server_stats_fault(m, fault)) {
        add(text, "%sfix %s, which %s", or, m->name, fault);
    } else {
        server_stats_silence(m, fault);
        add(text, "%sstart %s%s", or, m->name, fault);
    }
}

/* Servers that vote need a majority without the old primary. This uses the group size that they
 * report, because the sentinel lists a server that has moved twice. */
static void
check_voters(const struct group *g, char text[FAILOVER_CHECK_TEXT])
{
    unsigned all = 0, here = 0;
    char away[FAILOVER_CHECK_TEXT] = "";
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        unsigned said = m->down ? 0 : (unsigned)lines_number(m->info, "quorum_members");
        if (said > all)
            all = said;
        if (m == group_current_primary(g) || member_has_no_vote(m))
            continue;
        if (!answers(m))
            add_remedy(away, m);
        else if (member_awaits_data(m))
            add(away, "%swait until %s has a primary's data", away[0] ? " or " : "", m->name);
        else
            here++;
    }
    unsigned needed = all / 2 + 1;
    if (here >= needed)
        return;
    add(text,
        "Without the primary %u of %u servers would be left, and a majority of %u is needed: %s",
        here, all, needed,
        away[0]       ? away
            : all < 3 ? "add a third one to quorum-members"
                      : "start the other servers in quorum-members"); /* not known here */
}

bool
failover_check_servers_elect(const struct group *g)
{
    char lacks[FAILOVER_CHECK_TEXT] = "";
    if (!g->replicas || !group_votes(g))
        return false;
    check_voters(g, lacks);
    return !lacks[0];
}

static void
check_replicas(const struct group *g, char text[FAILOVER_CHECK_TEXT])
{
    char away[FAILOVER_CHECK_TEXT] = "";
    const struct member *behind = NULL;
    for (const struct member *m = NULL; (m = member_next(g, m));) {
        if (m == group_current_primary(g))
            continue;
        if (answers(m) && m->priority != 0 && !candidates_is_out_of_sync(m))
            return;
        if (!answers(m))
            add_remedy(away, m);
        else if (m->priority != 0)
            behind = m;
    }
    if (behind)
        add(text, "No replica is in sync: wait until %s has caught up, or repair its link",
            behind->name);
    else if (away[0])
        add(text, "No reachable server could replace the primary: %s", away);
    else
        add(text,
            "No server may replace the primary: set replica-priority above 0 on one that is not "
            "shutting down");
}

/* A server rejects commands with a lower token than its own. */
static uint64_t
highest_token(const struct group *g)
{
    uint64_t token = 1;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->state.token > token)
            token = m->state.token;
    return token;
}

bool
failover_check_passes(const struct group *g, char text[FAILOVER_CHECK_TEXT])
{
    const struct member *rival = owner_rival(g);
    const struct endpoint *older = group_older_peer(g);
    char fault[FAULT_TEXT];
    text[0] = '\0';
    if (older)
        add(text, "%s:%d " VERSION_TOO_OLD, older->host, older->port);
    else if (g->record.is_foreign)
        add(text, "Another group uses the name %s in this etcd: see the log", g->name);
    else if (rival)
        add(text,
            "%s belongs to another etcd cluster, which may have a primary elsewhere. If that etcd "
            "cluster is lost, run on each server, the primary first: KVSTASH ROLE %lu free",
            rival->name, (unsigned long)highest_token(g));
    else if (!g->replicas && server_stats_fault(g->primary, fault))
        add(text, "%s %s", g->primary->name, fault);
    else if (g->primary->down && !consensus_is_fresh(g->sentinel) &&
        !failover_check_servers_elect(g))
        add(text,
            "Cannot reach %s or enough of the other sentinels: start them. If all addresses have "
            "changed, give one sentinel the servers' addresses: SENTINEL GREET %s HOST:PORT ...",
            g->primary->name, g->name);
    else if (!g->replicas && g->primary->down && !g->primary->info_ms)
        add(text, "%s has never answered, and no other server of %s is known here: start it",
            g->primary->name, g->name);
    else if (!g->replicas && g->primary->down && g->primary->reported == ROLE_REPLICA)
        add(text,
            "%s is not a primary but a replica of %s:%d: run SENTINEL REMOVE %s, then SENTINEL "
            "MONITOR with that primary",
            g->primary->name, g->primary->upstream_host, g->primary->upstream_port, g->name);
    else if (g->replicas && group_votes(g))
        check_voters(g, text);
    else if (g->replicas && !candidates_explain_wait(g, text, FAILOVER_CHECK_TEXT))
        check_replicas(g, text);
    return !text[0];
}

static void
log_if_changed(struct group *g)
{
    char text[FAILOVER_CHECK_TEXT];
    int64_t now = clock_ms();
    bool bad = !failover_check_passes(g, text);
    uint64_t crc = crc64(0, text, strlen(text));
    if (crc == g->failover_check_crc) {
        g->failover_check_ms = 0;
        return;
    }
    if (!g->failover_check_ms)
        g->failover_check_ms = now;
    if (now - g->failover_check_ms < LASTS_MS)
        return;
    g->failover_check_crc = crc;
    g->failover_check_ms = 0;
    if (bad)
        log_warning("%s: no failover is possible. %s", g->name, text);
    else
        log_notice("%s: failover is possible again", g->name);
}

void
failover_check_turn(struct sentinel *s)
{
    for (struct group *g = s->groups; g && !s->node; g = g->next)
        log_if_changed(g);
}
