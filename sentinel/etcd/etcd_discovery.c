/* etcd_discovery.c - see etcd_discovery.h. */
#include "sentinel/etcd/etcd_discovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/identity.h"
#include "sentinel/groups/watch.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "sentinel/tls.h"
#include "sentinel/front/protected_mode.h"

#define ASK_MS 1000         /* between requests to another sentinel */
#define COMPARE_MS 10000    /* the same, once this sentinel has an etcd */
#define DISCOVERED_MAX 100u /* any client that may publish can announce sentinels */

/* Another sentinel, which may have an etcd cluster. */
struct discovered {
    struct discovered *next;
    struct sentinel *sentinel;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    struct peer *peer; /* during a request */
    int64_t heard_ms, asked_ms;
    int64_t empty_ms;    /* when it replied that it has no etcd to offer */
    bool needs;          /* it has none at all; else it waits for a silent one */
    bool is_unfit;       /* it cannot create an etcd cluster */
    bool runs_voter;     /* it runs a voting member of this sentinel's etcd */
    unsigned voters;     /* the number of voters that it reports */
    bool is_redis;       /* it is a redis-sentinel */
    bool is_other_group; /* it watches another group of the same name */
    bool failure_logged; /* a failed request has been logged */
};

/* ---- requests -------------------------------------------------------------------------------- */

const char *
etcd_discovery_field(const struct resp_value *map, const char *name)
{
    for (size_t i = 0; i + 1 < map->count; i += 2)
        if (map->child[i].type == RESP_BULK && strcmp(map->child[i].text, name) == 0 &&
            map->child[i + 1].type == RESP_BULK)
            return map->child[i + 1].text;
    return "";
}

static void
end_request(struct discovered *m)
{
    peer_close(m->peer);
    m->peer = NULL;
}

/* Logs a failure once. While a sentinel does not reply, this one creates no etcd cluster, or there
 * could be two. */
static void
log_failure(struct discovered *m, const char *why)
{
    if (!m->failure_logged)
        log_warning("cannot get the etcd address from the sentinel at %s:%d: %s", m->at.host,
            m->at.port, why);
    m->failure_logged = true;
}

static void
take_etcd(void *arg, const struct resp_value *v)
{
    struct discovered *m = arg;
    struct sentinel *s = m->sentinel;
    const char *part = etcd_discovery_field(v, "part");
    m->is_unfit = strcmp(part, "unfit") == 0;
    m->is_other_group = !identity_admits_sentinel(s, etcd_discovery_field(v, "groups"));
    if (m->is_other_group) {
        log_failure(m,
            "it monitors another group of the same name; rename one group, or, if both sentinels "
            "should monitor the same servers, correct `sentinel monitor` on the wrong one");
    } else if (v->type == RESP_ERROR && strstr(v->text, "unknown subcommand")) {
        if (!m->is_redis)
            log_warning(
                "the sentinel at %s:%d is a redis-sentinel: stop it, or both will run failovers",
                m->at.host, m->at.port);
        m->is_redis = true;
    } else if (v->type == RESP_ERROR) {
        log_failure(m, v->text);
    } else if (!etcd_discovery_field(v, "urls")[0]) {
        m->empty_ms = clock_ms();
        m->needs = v->type == RESP_NULL || m->is_unfit;
    } else {
        etcd_cluster_consider(s, v);
    }
    m->runs_voter = strcmp(part, "yes") == 0 && etcd_cluster_is_same(s, v);
    m->voters = (unsigned)strtoul(etcd_discovery_field(v, "voters"), NULL, 10);
    end_request(m);
}

/* The address may have passed to a sentinel of another group, whose etcd this one must not join. */
static void
take_id(void *arg, const struct resp_value *v)
{
    struct discovered *m = arg;
    if (v->type == RESP_BULK && strcmp(v->text, m->id) != 0)
        end_request(m);
}

static void
lose(void *arg, const char *why)
{
    struct discovered *m = arg;
    if (!m->sentinel->etcd->store)
        log_failure(m, why);
    end_request(m);
}

struct peer *
etcd_discovery_connect(
    struct sentinel *s, const struct endpoint *at, const struct peer_callbacks *callbacks)
{
    const struct settings *x = &s->settings;
    const char *password = protected_mode_own_password(s);
    const char *user = x->sentinel_pass && x->sentinel_user ? x->sentinel_user : "default";
    struct peer *p = peer_open(
        s->loop, at, x->source ? x->source : "", tls_sentinels(s), callbacks);
    if (password)
        peer_ask(p, NULL, NULL, "AUTH", user, password, NULL);
    return p;
}

static void
ask(struct discovered *m)
{
    struct sentinel *s = m->sentinel;
    end_request(m);
    m->asked_ms = clock_ms();
    if (s->settings.resolve) /* DNS may have learned its new address late */
        endpoint_renew(&m->at);
    m->peer = etcd_discovery_connect(s, &m->at, &(struct peer_callbacks){.lost = lose, .arg = m});
    peer_ask(m->peer, take_id, m, "SENTINEL", "MYID", NULL);
    peer_ask(m->peer, take_etcd, m, "SENTINEL", "ENGINE", NULL);
}

void
etcd_discovery_add(struct sentinel *s, const char *id, const char *ip, int port)
{
    struct discovered **place = &s->etcd->discovered;
    unsigned n = 0;
    for (; *place && strcmp((*place)->id, id) != 0; n++)
        place = &(*place)->next;
    struct discovered *m = *place;
    if (!m && n >= DISCOVERED_MAX)
        return;
    if (!m) {
        m = *place = need(sizeof *m);
        m->sentinel = s;
        snprintf(m->id, sizeof m->id, "%s", id);
        for (struct group *g = s->groups; g; g = g->next)
            watch_hello(g); /* a new sentinel finds etcd only after a hello */
    }
    if (strcmp(m->at.host, ip) != 0 || m->at.port != port)
        endpoint_set(&m->at, ip, port, s->settings.resolve);
    /* it was out of reach: etcd needs seconds to find it again, and to elect */
    if (clock_ms() - m->heard_ms > ETCD_DISCOVERY_QUIET_MS && transport_is_known(s, id))
        consensus_reset_silence(s);
    m->heard_ms = clock_ms();
    transport_set_address(s, id, ip, port);
}

bool
etcd_discovery_knows(const struct sentinel *s, const char *ip)
{
    if (transport_knows_address(s, ip))
        return true;
    for (struct discovered *m = s->etcd->discovered; m; m = m->next) {
        if (s->settings.resolve && clock_ms() - m->heard_ms < ETCD_DISCOVERY_QUIET_MS)
            endpoint_renew(&m->at);
        if (strcmp(m->at.ip, ip) == 0)
            return true;
    }
    return false;
}

/* Of two sentinels without an etcd cluster, is the other one to create it? */
static bool
creates_first(const struct discovered *m, const struct sentinel *s)
{
    bool is_unfit = advert_is_unfit(s);
    return m->is_unfit != is_unfit ? is_unfit : strcmp(m->id, s->id) < 0;
}

bool
etcd_discovery_poll(struct sentinel *s)
{
    int64_t now = clock_ms();
    bool waits = false;
    for (struct discovered *m = s->etcd->discovered; m; m = m->next) {
        const struct other_sentinel *o = other_find(s, m->id);
        bool known = s->etcd->store && o && consensus_is_alive(s, o);
        int64_t pause = s->etcd->store && !s->etcd->is_refused ? COMPARE_MS : ASK_MS;
        if (m->is_redis || known || now - m->heard_ms > ETCD_DISCOVERY_QUIET_MS)
            continue;
        if (now - m->asked_ms > pause)
            ask(m);
        bool empty = m->empty_ms && now - m->empty_ms < ETCD_DISCOVERY_QUIET_MS;
        waits |= !m->is_other_group && (!empty || creates_first(m, s));
    }
    return waits;
}

bool
etcd_discovery_any_without(const struct sentinel *s)
{
    for (const struct discovered *m = s->etcd->discovered; m; m = m->next)
        if (m->needs && clock_ms() - m->empty_ms < ETCD_DISCOVERY_QUIET_MS &&
            clock_ms() - m->heard_ms < ETCD_DISCOVERY_QUIET_MS)
            return true;
    return false;
}

unsigned
etcd_discovery_count_members(const struct etcd_cluster *e, unsigned *voters)
{
    unsigned n = 0;
    for (const struct discovered *m = e->discovered; m; m = m->next) {
        if (!m->runs_voter || clock_ms() - m->heard_ms >= ETCD_DISCOVERY_QUIET_MS)
            continue;
        *voters = m->voters > *voters ? m->voters : *voters;
        n++;
    }
    return n;
}

void
etcd_discovery_close(struct sentinel *s)
{
    for (struct discovered *m = s->etcd->discovered, *next; m; m = next) {
        next = m->next;
        end_request(m);
        free(m);
    }
}
