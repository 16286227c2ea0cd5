/* cmd_sentinel.c - SENTINEL FAILOVER, MONITOR, REMOVE, RESET, CKQUORUM and smaller subcommands.
 * Also PUBLISH, with which redis-sentinels send each other hello messages.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/glob.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/keepalive.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/failover_result.h"
#include "sentinel/groups/failover_check.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/front/config_save.h"
#include "sentinel/groups/scripts.h"
#include "sentinel/groups/unwatch.h"

#define FAILOVER_MS 4500 /* SENTINEL FAILOVER replies within this time */

void
cmd_save_and_reply(struct client *c)
{
    if (config_save_file(c->sentinel))
        resp_out_ok(&c->out);
    else
        resp_out_error(&c->out, "ERR Failed to save config file. Check server logs.");
}

void
cmd_publish(struct client *c, const struct request *q)
{
    if (strcmp(q->argv[1], HELLO_CHANNEL) != 0) {
        resp_out_error(&c->out, "ERR Only HELLO messages are accepted by Sentinel instances.");
        return;
    }
    hello_take(c->sentinel, q->argv[2]);
    resp_out_int(&c->out, 1);
}

void
cmd_myid(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_bulk_str(&c->out, c->sentinel->id);
}

void
cmd_keepalive(struct client *c, const struct request *q)
{
    if (keepalive_take(c->sentinel, q->argv[2], q->argv[3]))
        cmd_myid(c, q);
    else
        resp_out_null(&c->out);
}

void
cmd_flushconfig(struct client *c, const struct request *q)
{
    (void)q;
    cmd_save_and_reply(c);
}

void
cmd_pending_scripts(struct client *c, const struct request *q)
{
    (void)q;
    scripts_list(c->sentinel, &c->out);
}

/* Answers redis-sentinels that watch the same group. They get no vote, because failovers are
 * decided in etcd. */
void
cmd_is_master_down(struct client *c, const struct request *q)
{
    int64_t port, epoch;
    if (!decimal_read(q->argv[3], q->len[3], &port) ||
        !decimal_read(q->argv[4], q->len[4], &epoch)) {
        resp_out_error(&c->out, "ERR value is not an integer or out of range");
        return;
    }
    const struct group *g = group_find_primary(c->sentinel, q->argv[2], port);
    resp_out_array(&c->out, 3);
    resp_out_int(&c->out, g && g->primary->down);
    resp_out_bulk_str(&c->out, "*");
    resp_out_int(&c->out, 0);
}

/* A group forms its etcd within this time after its sentinels have met. What it lacks after that
 * may never come. */
#define FORMING_MS 60000

static bool
is_forming(const struct sentinel *s)
{
    return clock_ms() - (s->met_ms ?: s->started_ms) < FORMING_MS;
}

/* Each server of a new `group` should run a sentinel, even if this one has not met it yet. */
static bool
has_three_sentinels(const struct group *g)
{
    unsigned words = 0;
    for (const char *c = g->sentinel->settings.listed; c && *c; c++)
        words += *c == ' ';
    return other_count(g) >= 2 || (words / 2 >= 3 && is_forming(g->sentinel));
}

/* NULL: etcd has all members that it can get. */
static const char *
why_etcd_is_small(const struct group *g)
{
    const struct etcd_cluster *e = etcd_of(g->sentinel);
    if (e->is_external || !has_three_sentinels(g))
        return NULL;
    if (is_forming(g->sentinel) && etcd_members_awaits_member(g->sentinel))
        return "The etcd cluster does not have its three members yet: wait some seconds";
    if (json_array_size(etcd_members_recorded(e)) <= 1)
        return "The etcd cluster has only one member and would be lost with its machine: run three "
               "sentinels on three machines to get three members";
    return NULL;
}

bool
cmd_can_fail_over(const struct group *g, char text[CKQUORUM_TEXT])
{
    const struct sentinel *s = g->sentinel;
    char why[FAILOVER_CHECK_TEXT];
    int usable = 1;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        usable += other_watches(o, g->name) && consensus_is_alive(s, o);
    bool few = usable < g->quorum;
    bool alone = !consensus_is_fresh(s); /* etcd decides, not the number of known sentinels */
    bool good = failover_check_passes(g, why);
    const char *small = good && !alone ? why_etcd_is_small(g) : NULL;
    if (small) {
        snprintf(why, sizeof why, "%s", small);
        good = false;
    }
    if (!few && !alone && good)
        snprintf(text, CKQUORUM_TEXT,
            "OK %d usable Sentinels. Quorum and failover authorization can be reached", usable);
    else if (!few && !alone)
        snprintf(text, CKQUORUM_TEXT, "NOQUORUM %d usable Sentinels. %s", usable, why);
    else
        snprintf(text, CKQUORUM_TEXT, "NOQUORUM %d usable Sentinels. %s%s%s%s%s", usable,
            few ? "Not enough available Sentinels to reach the specified quorum for this master"
                : "",
            few && alone ? ". " : "",
            alone ? "Not enough available Sentinels to reach the majority and authorize a "
                    "failover, or etcd does not answer: see the log"
                  : "",
            good ? "" : ". ", why); /* sentinels discover each other through the servers */
    bool can = !few && !alone && good;
    size_t n = strlen(text);
    if (!can && failover_check_servers_elect(g))
        snprintf(text + n, CKQUORUM_TEXT - n, ". Meanwhile " GROUP_ELECTION);
    return can;
}

void
cmd_greet(struct client *c, const struct request *q)
{
    if (q->argc - 2 > STORED_GROUP_GREET_WORDS) {
        resp_out_errorf(
            &c->out, "ERR SENTINEL GREET takes %d arguments at most", STORED_GROUP_GREET_WORDS);
        return;
    }
    stored_group_on_greeting(c->sentinel, q->argv + 2, q->argc - 2);
    resp_out_ok(&c->out);
}

void
cmd_ckquorum(struct client *c, const struct request *q)
{
    const struct group *g = cmd_group(c, q->argv[2]);
    char text[CKQUORUM_TEXT];
    if (!g)
        return;
    if (cmd_can_fail_over(g, text))
        resp_out_simple(&c->out, text);
    else
        resp_out_error(&c->out, text);
}

/* The state of a client that waits in SENTINEL FAILOVER or REMOVE. */
struct failover_order {
    char group[GROUP_NAME_MAX + 1];
    uint64_t epoch;
    int64_t since_ms;
};

static void
await_failover(struct client *c, const struct group *g, bool (*reply)(struct client *c))
{
    struct failover_order *o = need(sizeof *o);
    *o = (struct failover_order){.epoch = g->failover.epoch, .since_ms = clock_ms()};
    snprintf(o->group, sizeof o->group, "%s", g->name);
    c->awaited = o;
    c->awaits = reply;
    wire_pause_reads(&c->wire, true);
}

static bool
reply_outcome(struct client *c)
{
    const struct failover_order *o = c->awaited;
    const struct group *g = group_find(c->sentinel, o->group);
    char why[FAILOVER_RESULT_TEXT];
    enum failover_result outcome = g ? failover_result_of(g, o->epoch, why)
                                     : FAILOVER_RESULT_FAILED;
    if (outcome == FAILOVER_RESULT_RUNNING && clock_ms() - o->since_ms < FAILOVER_MS)
        return false;
    if (!g)
        resp_out_error(&c->out, "ERR No such master with that name");
    else if (outcome == FAILOVER_RESULT_DONE)
        resp_out_ok(&c->out);
    else if (outcome == FAILOVER_RESULT_RUNNING)
        resp_out_errorf(&c->out, "INPROG The failover is still in progress: %s", why);
    else
        resp_out_errorf(&c->out, "NOGOODSLAVE The primary was not changed: %s", why);
    return true;
}

/* Waits for the failover before it replies. redis-sentinel replies OK before it starts, so its
 * client may still find the old primary. */
void
cmd_failover(struct client *c, const struct request *q)
{
    const bool force = q->argc == 4 && strcasecmp(q->argv[3], "force") == 0;
    if (q->argc > 3 && !force) {
        resp_out_error(&c->out, "ERR wrong number of arguments for 'sentinel|failover' command");
        return;
    }
    struct group *g = cmd_group(c, q->argv[2]);
    struct member *wanted = g && force && g->record.leases ? candidates_newest(g) : NULL;
    const char *wrong = g ? failover_request(g, wanted, force) : NULL;
    if (wrong)
        resp_out_error(&c->out, wrong);
    else if (g)
        await_failover(c, g, reply_outcome);
}

void
cmd_reset(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    int64_t n = 0;
    for (struct group *g = s->groups; g; g = g->next) {
        if (!glob_match(q->argv[2], q->len[2], g->name, strlen(g->name)))
            continue;
        failover_reset(g);
        for (struct other_sentinel *o = s->others, *next; o; o = next) {
            next = o->next;
            if (consensus_is_alive(s, o) || !names_drop(&o->watches, g->name) ||
                names_count(o->watches) > 0)
                continue;
            consensus_forget(s, o->id);
            other_remove(s, o);
        }
        event_member(LOG_LEVEL_WARNING, "+reset-master", g->primary);
        n++;
    }
    resp_out_int(&c->out, n);
}

void
cmd_monitor(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    struct endpoint at;
    const char *wrong;
    int64_t quorum, port;
    if (!decimal_read(q->argv[5], q->len[5], &quorum) || quorum > INT32_MAX) {
        resp_out_error(&c->out, "ERR Invalid quorum");
    } else if (!decimal_read(q->argv[4], q->len[4], &port)) {
        resp_out_error(&c->out, "ERR Invalid port");
    } else if (quorum <= 0) {
        resp_out_error(&c->out, "ERR Quorum must be 1 or greater.");
    } else if (endpoint_set(&at, q->argv[3], 1, s->settings.resolve) != ENDPOINT_OK) {
        resp_out_error(&c->out, "ERR Invalid IP address or hostname specified");
    } else {
        struct group *g = group_add(s, q->argv[2], q->argv[3], port, quorum, &wrong);
        if (!g) {
            resp_out_errorf(&c->out, "ERR %s", wrong);
            return;
        }
        g->overrides = OVERRIDE_COMMAND;
        cmd_save_and_reply(c);
        event_member_text(LOG_LEVEL_WARNING, "+monitor", g->primary, " quorum %d", (int)quorum);
        consensus_sync_now(s);
    }
}

static void
remove_and_reply(struct client *c, struct group *g)
{
    event_member(LOG_LEVEL_WARNING, "-monitor", g->primary);
    unwatch_begin(g);
    cmd_save_and_reply(c);
    consensus_sync_now(c->sentinel);
}

static bool
remove_after_failover(struct client *c)
{
    const struct failover_order *o = c->awaited;
    struct group *g = cmd_group(c, o->group);
    if (g && unwatch_should_wait(g) && clock_ms() - o->since_ms < FAILOVER_MS)
        return false;
    if (g && unwatch_must_wait(g))
        resp_out_error(&c->out,
            "INPROG The servers would have no primary, because a failover is still in progress: "
            "try again, and check that etcd answers");
    else if (g)
        remove_and_reply(c, g);
    return true;
}

void
cmd_remove(struct client *c, const struct request *q)
{
    struct group *g = cmd_group(c, q->argv[2]);
    if (g && unwatch_should_wait(g))
        await_failover(c, g, remove_after_failover);
    else if (g)
        remove_and_reply(c, g);
}

void
cmd_simulate_failure(struct client *c, const struct request *q)
{
    unsigned fails = 0;
    c->sentinel->fails = 0;
    for (int i = 2; i < q->argc; i++) {
        if (strcasecmp(q->argv[i], "crash-after-election") == 0) {
            fails |= FAIL_AFTER_ELECTION;
        } else if (strcasecmp(q->argv[i], "crash-after-promotion") == 0) {
            fails |= FAIL_AFTER_PROMOTION;
        } else if (strcasecmp(q->argv[i], "help") == 0) {
            resp_out_array(&c->out, 2);
            resp_out_bulk_str(&c->out, "crash-after-election");
            resp_out_bulk_str(&c->out, "crash-after-promotion");
            return;
        } else {
            resp_out_error(&c->out, "ERR Unknown failure simulation specified");
            return;
        }
    }
    c->sentinel->fails = fails;
    log_warning("Failure simulation: this sentinel will exit in the middle of its next failover");
    resp_out_ok(&c->out);
}
