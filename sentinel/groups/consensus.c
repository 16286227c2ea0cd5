/* consensus.c - see consensus.h. */
#include "sentinel/groups/consensus.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/failover.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/identity.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/failover_history.h"
#include "sentinel/groups/receipts.h"
#include "sentinel/front/config_save.h"
#include "sentinel/etcd/store.h"
#include "lib/topology/rule.h"

#define PERIOD_MS 1000     /* the shortest normal period */
#define EACH_MS 30         /* the period per other sentinel */
#define TROUBLE_MS 200     /* the period while a primary is down */
#define TIMEOUT_MS 3000    /* then the next request uses a new connection to another member */
#define LIVENESS_PERIODS 3 /* a live sentinel's heartbeat arrives within this many periods */
#define PROBE_MS 5000      /* only a write shows that etcd is full, or that a disk hangs */
#define SUSPECT_MS 500     /* a PING that has waited for so long may end in a failover */
#define SENTINEL_KEY "sentinel/"
#define ETCD_KEY "engine"

struct consensus {
    uint64_t cluster; /* etcd's cluster ID */
    int64_t revision; /* this sentinel has read up to here; 0: nothing yet */
    int64_t first_ms; /* when it first read the others' writes */
    int64_t back_ms;  /* when etcd answered again after an outage */
    int64_t asked_ms, answered_ms;
    int64_t read_ms;   /* asked_ms of the last regular transaction that was answered */
    int64_t hoped_ms;  /* since when this sentinel could have received an answer */
    int64_t turned_ms; /* the last turn */
    int64_t period_ms; /* while there is no trouble */
    bool waits;        /* for an answer */
    bool hurry;
    bool troubled; /* it has logged that etcd does not answer */

    /* ---- its heartbeat ---- */
    json_t *written; /* the content that etcd has, or is about to get; NULL: not known */
    char stamp[SENTINEL_ID + 1];   /* of that content (keepalive.h) */
    int64_t changed_ms;            /* when it last found that anybody had written to etcd */
    bool owes_keepalive, is_heard; /* see consensus_take_stamp and consensus_set_heard */
    bool only_reads; /* the last regular transaction has left the heartbeat as it was */
};

void
consensus_open(struct sentinel *s)
{
    s->consensus = need(sizeof *s->consensus);
    s->consensus->period_ms = PERIOD_MS;
    s->consensus->hoped_ms = clock_ms();
    etcd_cluster_open(s);
}

/* The next regular transaction then writes it, with a new stamp. */
static void
forget_heartbeat(struct consensus *x)
{
    json_decref(x->written);
    x->written = NULL;
    x->owes_keepalive = false;
}

void
consensus_close(struct sentinel *s)
{
    etcd_cluster_close(s);
    forget_heartbeat(s->consensus);
    free(s->consensus);
    s->consensus = NULL;
}

void
consensus_sync_now(struct sentinel *s)
{
    s->consensus->hurry = true;
}

void
consensus_reset_silence(struct sentinel *s)
{
    s->consensus->hoped_ms = clock_ms();
}

void
consensus_restart(struct sentinel *s)
{
    s->consensus->revision = 0;
    forget_heartbeat(s->consensus);
    consensus_reset_silence(s);
    if (s->hooks)
        s->hooks->restart(s);
    for (struct group *g = s->groups; g; g = g->next) {
        record_clear(&g->record);
        g->renewal.revision = 0;
    }
}

/* ---- the heartbeat period -------------------------------------------------------------------- */

/* etcd scans the keys of all sentinels for each one that asks for changes. So the more sentinels a
 * cluster has, the less often each asks. Nodes send urgent news directly to each other
 * (peer_links.h). */
static int64_t
normal_period(const struct sentinel *s)
{
    int64_t all = 0;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        all += EACH_MS;
    return all > PERIOD_MS ? all : PERIOD_MS;
}

int64_t
consensus_period_ms(const struct sentinel *s)
{
    return s->consensus->period_ms;
}

/* A sentinel, or etcd, counts as gone after a silence of this length. */
static int64_t
liveness_timeout_ms(const struct sentinel *s)
{
    return LIVENESS_PERIODS * s->consensus->period_ms;
}

uint64_t
consensus_etcd_id(const struct sentinel *s)
{
    return s->consensus->cluster;
}

/* ---- liveness -------------------------------------------------------------------------------- */

bool
consensus_is_fresh(const struct sentinel *s)
{
    return s->consensus->revision &&
        clock_ms() - s->consensus->answered_ms < liveness_timeout_ms(s);
}

int64_t
consensus_silent_ms(const struct sentinel *s)
{
    const struct consensus *x = s->consensus;
    return clock_ms() - (x->answered_ms > x->hoped_ms ? x->answered_ms : x->hoped_ms);
}

int64_t
consensus_read_ms(const struct sentinel *s)
{
    return s->consensus->read_ms;
}

int64_t
consensus_listened_ms(const struct sentinel *s)
{
    return s->consensus->read_ms - s->consensus->back_ms;
}

bool
consensus_is_alive(const struct sentinel *s, const struct other_sentinel *o)
{
    return consensus_is_fresh(s) && o->seen_ms && clock_ms() - o->seen_ms < liveness_timeout_ms(s);
}

int64_t
consensus_away_ms(const struct sentinel *s, const char *id)
{
    const struct other_sentinel *o = other_find(s, id);
    int64_t first = s->consensus->first_ms, seen = o ? o->seen_ms : 0;
    if (s->consensus->back_ms > first) /* no sentinel could write a heartbeat earlier */
        first = s->consensus->back_ms;
    return strcmp(id, s->id) == 0 ? 0 : clock_ms() - (seen > first ? seen : first);
}

unsigned
consensus_count_down(const struct group *g)
{
    unsigned n = g->primary->down;
    if (g->sentinel->hooks && RULE(VERDICT))
        return n && g->sentinel->hooks->is_down(g);
    for (const struct other_sentinel *o = g->sentinel->others; o; o = o->next)
        n += consensus_is_alive(g->sentinel, o) && other_considers_down(o, g->name);
    return n;
}

static bool
is_watched_by_others(const struct group *g)
{
    for (const struct other_sentinel *o = g->sentinel->others; o; o = o->next)
        if (consensus_is_alive(g->sentinel, o) && other_watches(o, g->name))
            return true;
    return false;
}

bool
consensus_is_alone(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    return consensus_is_fresh(s) && clock_ms() - s->consensus->first_ms > liveness_timeout_ms(s) &&
        !is_watched_by_others(g);
}

bool
consensus_is_coordinator(const struct group *g)
{
    for (const struct other_sentinel *o = g->sentinel->others; o; o = o->next)
        if (consensus_is_alive(g->sentinel, o) && other_watches(o, g->name) &&
            strcmp(o->id, g->sentinel->id) < 0)
            return false;
    return true;
}

bool
consensus_is_alive_at(const struct sentinel *s, const struct endpoint *at)
{
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    if (hello_own_address(s, host, &port)) {
        endpoint_set(&own, host, port, s->settings.resolve);
        if (endpoint_is_same(&own, at))
            return true;
    }
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (consensus_is_alive(s, o) && endpoint_is_same(&o->at, at))
            return true;
    return false;
}

/* Removes a sentinel that is down if a live one has its address: that machine was reinstalled, and
 * the old ID never returns. */
static void
drop_replaced(struct sentinel *s)
{
    for (struct other_sentinel *o = s->others, *next; o; o = next) {
        next = o->next;
        if (!o->down || !o->at.host[0] || !consensus_is_alive_at(s, &o->at))
            continue;
        for (const struct group *g = s->groups; g; g = g->next)
            if (other_watches(o, g->name))
                event_other(LOG_LEVEL_NOTICE, "+sentinel-invalid-addr", o, g);
        consensus_forget(s, o->id);
        other_remove(s, o);
    }
}

static void
update_others_down(struct sentinel *s)
{
    for (struct other_sentinel *o = s->others; o; o = o->next) {
        int64_t first = s->consensus->first_ms, since = o->seen_ms > first ? o->seen_ms : first;
        bool down = consensus_is_fresh(s) && clock_ms() - since > 2 * liveness_timeout_ms(s);
        if (down == o->down)
            continue;
        o->down = down;
        for (const struct group *g = s->groups; g; g = g->next)
            if (other_watches(o, g->name))
                event_other(LOG_LEVEL_WARNING, down ? "+sdown" : "-sdown", o, g);
    }
    drop_replaced(s);
}

/* ---- reading the other sentinels' keys ------------------------------------------------------- */

/* While the primary is down, all servers may have moved. So each sentinel adds the servers that the
 * others reach. */
static void
take_servers(struct sentinel *s, const json_t *value)
{
    const json_t *all = json_object_get(value, "servers"), *v;
    for (struct group *g = s->groups; g; g = g->next) {
        size_t i;
        json_array_foreach(json_object_get(all, g->name), i, v)
        {
            if (g->primary->down && json_is_string(v))
                stored_group_add(g, json_string_value(v));
        }
    }
}

/* Returns whether the caller must save the configuration file. */
static bool
take_sentinel(struct sentinel *s, const char *id, const json_t *value)
{
    const char *ip = json_string_value(json_object_get(value, "ip"));
    char **before = NULL;
    struct endpoint at;
    if (strlen(id) != SENTINEL_ID || !ip)
        return false;
    if (strcmp(id, s->id) == 0) {
        if (s->consensus->revision) { /* ignore the heartbeat of an earlier process */
            advert_check_own(s, value);
            forget_heartbeat(s->consensus); /* a copy, or a late transaction, has replaced it */
        }
        return false;
    }
    struct other_sentinel *o = other_find(s, id);
    endpoint_set(&at, ip, json_integer_value(json_object_get(value, "port")), s->settings.resolve);
    if (!o && !at.host[0]) {            /* it learns its address only by connecting to a server */
        forget_heartbeat(s->consensus); /* no keepalive reaches it */
        return false;
    }
    if (!o)
        o = other_add(s, id);
    else
        for (char **w = o->watches; w && *w; w++)
            names_add(&before, *w);
    if (!at.host[0])
        at = o->at; /* it has lost those connections */
    bool moved = !endpoint_is_same(&at, &o->at);
    o->at = at;
    /* a heartbeat found by the first read may be of any age */
    o->seen_ms = s->consensus->revision ? clock_ms() : 0;
    snprintf(
        o->stamp, sizeof o->stamp, "%s", json_string_value(json_object_get(value, "stamp")) ?: "");
    advert_read(o, value);
    if (s->hooks)
        s->hooks->read_report(s, &o->report, json_object_get(value, "node"));
    if (o->seen_ms)
        take_servers(s, value);
    names_read(&o->watches, json_object_get(value, "watches"));
    names_read(&o->holds, json_object_get(value, "holds"));
    bool changed = moved;
    for (const struct group *g = s->groups; g; g = g->next) {
        if (!other_watches(o, g->name) || names_have(before, g->name))
            continue;
        event_other(LOG_LEVEL_NOTICE, "+sentinel", o, g);
        changed = true;
    }
    names_clear(&before);
    return changed;
}

/* Records the primary that this sentinel knows, with this epoch. */
static void
record_primary(struct group *g, uint64_t epoch)
{
    struct record next = g->record;
    next.epoch = epoch;
    next.primary = *group_primary_address(g);
    next.in_sync.count = 0; /* it may be the list of another primary */
    next.changing = false;
    consensus_write_record(g, &next);
}

/* Overwrites the record with the primary that this sentinel knows, and a higher epoch. */
static void
overrule(struct group *g)
{
    uint64_t last = g->sentinel->epoch;
    last = last > g->record.epoch ? last : g->record.epoch;
    g->overrides = OVERRIDE_NONE;
    g->contest_ms = 0;
    record_primary(g, g->epoch > g->record.epoch ? g->epoch : last + 1);
}

/* The record in etcd wins, unless an operator configured another primary and no other sentinel
 * watches the group. Heartbeats show within a few seconds whether one does. */
static void
reconcile_record(struct group *g)
{
    const struct record *r = &g->record;
    bool same = endpoint_is_same(&r->primary, &g->primary->at);
    bool contested = !same && !r->changing && g->failover.state == FAILOVER_IDLE &&
        (g->overrides == OVERRIDE_COMMAND ||
            (g->overrides == OVERRIDE_FILE && r->epoch == g->epoch));
    if (r->epoch < g->epoch) { /* etcd has lost data */
        overrule(g);
    } else if (contested) {
        g->contest_ms = clock_ms();
    } else {
        g->contest_ms = 0;
        failover_on_record(g);
        /* A hello may still disprove the file's primary (failover.c). Without an epoch this may
         * not even be the group's etcd. */
        if (g->overrides != OVERRIDE_FILE || (g->epoch != 0 && !r->changing))
            g->overrides = OVERRIDE_NONE;
    }
}

static void
resolve_conflicts(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next) {
        if (!g->contest_ms || clock_ms() - g->contest_ms < liveness_timeout_ms(s) ||
            !consensus_is_fresh(s))
            continue;
        if (!is_watched_by_others(g)) {
            overrule(g);
            continue;
        }
        g->overrides = OVERRIDE_NONE;
        reconcile_record(g);
    }
}

/* Without a revision this sentinel can write the key only after somebody has deleted it. */
static void
refuse_record(struct group *g)
{
    if (!g->record.is_foreign)
        log_warning(
            "etcd has another group named %s, so this sentinel cannot fail over: rename one "
            "group, or, if the other one is gone, delete the etcd key that ends in " GROUP_KEY "%s",
            g->name, g->name);
    record_clear(&g->record);
    g->record.is_foreign = true;
}

/* A sentinel of 0.10.0 would obey a list under the names of a cluster's, but could never change it. */
static const char *
list_field(const struct sentinel *s, enum in_sync_state least)
{
    if (s->node)
        return least == IN_SYNC_SYNCED ? "synced" : "awaited";
    return least == IN_SYNC_SYNCED ? "synced_servers" : "awaited_servers";
}

static void
take_group(struct sentinel *s, const struct store_answer *a, const struct store_item *item)
{
    const char *name = item->key + strlen(GROUP_KEY);
    const json_t *value = item->value;
    struct group *g = group_find(s, name);
    const char *host = json_string_value(json_object_get(value, "host"));
    const char *by = json_string_value(json_object_get(value, "by"));
    const char *group = json_string_value(json_object_get(value, "group")) ?: "";
    const char *receipts = json_string_value(json_object_get(value, "receipts")) ?: "";
    if (!g || !host || !by || !store_is_news(a, item, g->record.revision))
        return;
    /* an etcd that sentinels run was checked when they offered it */
    if (etcd_of(s)->is_external && !identity_admits_record(g, group)) {
        refuse_record(g);
        return;
    }
    identity_adopt(g, group);
    s->hurries |= g->record.in_sync.count > 0; /* clients may wait for the next list */
    record_clear(&g->record);
    g->record = (struct record){.revision = item->revision,
        .epoch = consensus_epoch_in(value),
        .changing = json_is_true(json_object_get(value, "changing")),
        .leases = json_is_true(json_object_get(value, "leases")),
        .seen_ms = clock_ms()};
    names_read(&g->record.members, json_object_get(value, "members"));
    names_read(&g->record.others, json_object_get(value, "others"));
    in_sync_read(&g->record.in_sync,
        json_string_value(json_object_get(value, list_field(s, IN_SYNC_AWAITED))) ?: "",
        json_string_value(json_object_get(value, list_field(s, IN_SYNC_SYNCED))) ?: "");
    endpoint_set(
        &g->record.primary, host, json_integer_value(json_object_get(value, "port")), true);
    snprintf(g->record.by, sizeof g->record.by, "%s", by);
    if (strlen(receipts) < sizeof g->record.receipts) /* JSON would not take half a character */
        snprintf(g->record.receipts, sizeof g->record.receipts, "%s", receipts);
    if (strlen(group) < sizeof g->record.group)
        snprintf(g->record.group, sizeof g->record.group, "%s", group);
    if (g->record.epoch > s->epoch) {
        s->epoch = g->record.epoch;
        event_plain(s, LOG_LEVEL_WARNING, "+new-epoch", g, "%" PRIu64, s->epoch);
    }
    reconcile_record(g);
}

static void
take_renewal(struct sentinel *s, const struct store_answer *a, const struct store_item *item)
{
    struct group *g = group_find(s, item->key + strlen(RENEWAL_KEY));
    if (g)
        lease_take_renewal(g, a, item);
}

static void
take_items(struct sentinel *s, const struct store_answer *a)
{
    bool changed = false;
    for (unsigned pass = 0; pass < 2; pass++) { /* heartbeats and leases before records */
        for (unsigned i = 0; i < a->count; i++) {
            const struct store_item *x = &a->items[i];
            if (pass == 0 && strncmp(x->key, SENTINEL_KEY, strlen(SENTINEL_KEY)) == 0)
                changed |= take_sentinel(s, x->key + strlen(SENTINEL_KEY), x->value);
            else if (pass == 0 && strncmp(x->key, RENEWAL_KEY, strlen(RENEWAL_KEY)) == 0)
                take_renewal(s, a, x);
            if (pass == 1 && strncmp(x->key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
                take_group(s, a, x);
            else if (pass == 1 &&
                strncmp(x->key, FAILOVER_HISTORY_KEY, strlen(FAILOVER_HISTORY_KEY)) == 0)
                failover_history_take(s, x->key + strlen(FAILOVER_HISTORY_KEY), x->value);
            else if (pass == 1 && strcmp(x->key, ETCD_KEY) == 0)
                etcd_members_set_record(s, x->value, x->revision);
            if (pass == 1 && s->hooks) /* last, because it announces the primary */
                s->hooks->take(s, x);
        }
    }
    if (changed)
        config_save_file(s);
}

/* ---- the heartbeat transaction --------------------------------------------------------------- */

static void
log_outage(struct sentinel *s, const char *why)
{
    if (s->consensus->troubled || consensus_is_fresh(s))
        return;
    s->consensus->troubled = true;
    log_warning("etcd does not answer: %s; until it does, %s", why, groups_without_etcd(s));
}

static void
name_key(const char *id, char key[sizeof SENTINEL_KEY + SENTINEL_ID])
{
    snprintf(key, sizeof SENTINEL_KEY + SENTINEL_ID, SENTINEL_KEY "%s", id);
}

/* A restore may raise etcd's revision, as its manual recommends. It still takes away this
 * sentinel's previous heartbeat. Nobody restores the built-in etcd. */
static bool
has_lost_heartbeat(const struct sentinel *s, const struct store_answer *a)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID];
    name_key(s->id, key);
    for (unsigned i = 0; i < a->count; i++)
        if (strcmp(a->items[i].key, key) == 0 && a->items[i].revision >= s->consensus->revision)
            return false;
    return etcd_of(s)->is_external;
}

/* Returns false if etcd was replaced, or restored from a backup. Then all known revisions are
 * invalid, and this sentinel reads everything again. */
static bool
check_identity(struct sentinel *s, const struct store_answer *a)
{
    struct consensus *x = s->consensus;
    bool same = a->cluster == x->cluster;
    bool goes_on = same && a->revision >= x->revision && !has_lost_heartbeat(s, a);
    x->cluster = a->cluster;
    if (!x->revision || goes_on)
        return true;
    log_warning("etcd was replaced or restored from a backup: writing this sentinel's state to it");
    owner_restart(s, same);
    consensus_restart(s);
    consensus_sync_now(s);
    return false;
}

static void
take_answer(struct sentinel *s, const struct store_answer *a)
{
    struct consensus *x = s->consensus;
    if (a->result == STORE_UNKNOWN) {
        forget_heartbeat(x);
        log_outage(s, a->why);
        return;
    }
    if (!consensus_is_fresh(s))
        x->back_ms = clock_ms();
    x->answered_ms = clock_ms();
    if (x->troubled)
        log_notice("etcd answers again");
    x->troubled = false;
    take_items(s, a);
}

/* A write would make a concurrent failover start over, so it waits for a quiet moment. */
static bool
should_complete_record(const struct group *g)
{
    return !g->record.changing && g->failover.state == FAILOVER_IDLE && !g->contest_ms &&
        endpoint_is_same(&g->record.primary, &g->primary->at) && consensus_is_coordinator(g) &&
        (identity_is_unrecorded(g) || receipts_are_unrecorded(g));
}

/* Handles the reply to the heartbeat transaction, which has read all changes. */
static void
on_heartbeat_reply(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    struct consensus *x = s->consensus;
    x->waits = false;
    if (a->result != STORE_UNKNOWN && !check_identity(s, a))
        return;
    take_answer(s, a);
    if (a->result == STORE_UNKNOWN)
        return;
    if (!x->revision)
        x->first_ms = clock_ms();
    if (x->revision != a->revision)
        x->changed_ms = clock_ms();
    x->revision = a->revision;
    x->read_ms = x->asked_ms;
    x->owes_keepalive = x->written != NULL;
    s->hurries |= x->owes_keepalive;
    for (struct group *g = s->groups; g; g = g->next)
        if (!g->record.revision)
            record_primary(g, g->epoch);
        else if (should_complete_record(g))
            consensus_write_record(g, &g->record);
}

void
consensus_forget(struct sentinel *s, const char *id)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID];
    if (!consensus_is_fresh(s))
        return;
    struct store_txn *t = store_begin(etcd_store(s));
    name_key(id, key);
    store_drop(t, key);
    store_send(t, TIMEOUT_MS, NULL, NULL); /* on failure, repeat SENTINEL RESET */
}

/* Other nodes trust a primary's report about itself (health/down.c), so a node reports only its
 * verdict. */
static bool
reports_down(const struct group *g)
{
    return g->primary->down && g->failover.state < FAILOVER_RECORDING &&
        consensus_count_down(g) > 0;
}

/* The names of the watched groups. down: only those whose primary this sentinel considers down. It
 * omits a group as soon as that has a new primary, because the others may use this heartbeat for
 * long. */
static json_t *
names_of(const struct sentinel *s, bool down)
{
    json_t *list = needed(json_array());
    for (const struct group *g = s->groups; g; g = g->next)
        if (!g->record.is_foreign && (!down || reports_down(g)))
            json_array_append_new(list, needed(json_string(g->name)));
    return list;
}

/* The replicas that this sentinel reaches, for each group whose primary is down. It prefers host
 * names: an IP address would stay in the others' lists when the server moves again. */
static json_t *
servers_of(const struct sentinel *s)
{
    json_t *all = needed(json_object());
    for (const struct group *g = s->groups; g && !s->node; g = g->next) {
        char name[ENDPOINT_TEXT];
        if (!g->primary->down || g->record.is_foreign)
            continue;
        json_t *list = needed(json_array());
        for (const struct member *m = g->replicas; m; m = m->next) {
            endpoint_text(&m->at, s->settings.resolve && RULE(TOLD_NAMES), name);
            if (!m->down && m->info_ms)
                json_array_append_new(list, needed(json_string(name)));
        }
        json_object_set_new(all, g->name, list);
    }
    return all;
}

/* The content of this sentinel's heartbeat, as a new object. */
static json_t *
build_heartbeat(struct sentinel *s)
{
    char ip[ENDPOINT_HOST] = "";
    int port;
    hello_own_address(s, ip, &port);
    return needed(json_pack("{s:s, s:i, s:o, s:o, s:o, s:o, s:o*}", "ip", ip, "port", port,
        "watches", names_of(s, false), "holds", names_of(s, true), "servers", servers_of(s),
        "engine", advert_build(s), "node", s->hooks ? s->hooks->write_report(s) : NULL));
}

/* A node's report has its clock and its offset, and others date its server's lease by it. A restore
 * of an external etcd shows only in the heartbeat's revision (has_lost_heartbeat). */
static bool
sends_keepalives(const struct sentinel *s)
{
    return !s->node && !etcd_of(s)->is_external;
}

/* Adds the heartbeat to the transaction, which takes ownership of it. */
static void
put_heartbeat(struct sentinel *s, struct store_txn *t, json_t *heartbeat)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID];
    name_key(s->id, key);
    advert_add_uptime(s, heartbeat);
    store_put(t, key, heartbeat);
}

/* Notes that this heartbeat goes to etcd, and adds its stamp. */
static void
stamp_heartbeat(struct consensus *x, json_t *heartbeat)
{
    if (!json_equal(heartbeat, x->written)) {
        forget_heartbeat(x);
        x->written = needed(json_deep_copy(heartbeat));
        sentinel_make_id(x->stamp);
    }
    json_object_set_new(heartbeat, "stamp", needed(json_string(x->stamp)));
}

const char *
consensus_take_stamp(struct sentinel *s)
{
    struct consensus *x = s->consensus;
    const bool is_due = x->owes_keepalive;
    x->owes_keepalive = false;
    return is_due ? x->stamp : NULL;
}

void
consensus_set_heard(struct sentinel *s, bool is_heard)
{
    s->consensus->is_heard = is_heard;
}

static int64_t
period(const struct sentinel *s)
{
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->primary->down || g->failover.state != FAILOVER_IDLE)
            return TROUBLE_MS;
    return s->consensus->period_ms;
}

/* If the disk of etcd's Raft leader hangs, only a write makes etcd elect another one. That should
 * happen before a failover needs etcd. */
static bool
expects_failover(const struct sentinel *s)
{
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->primary->waits_ms && clock_ms() - g->primary->waits_ms > SUSPECT_MS)
            return true;
    return period(s) == TROUBLE_MS;
}

/* A failover would wait for etcd to replace a Raft leader whose disk hangs, unless an earlier write
 * has made it do so. One write serves the whole group, so the lowest ID goes first. */
static bool
is_probe_due(const struct sentinel *s)
{
    bool is_first = true;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        is_first &= strcmp(o->id, s->id) > 0 || !consensus_is_alive(s, o);
    return clock_ms() - s->consensus->changed_ms >= (is_first ? PROBE_MS : 2 * PROBE_MS);
}

/* Must the heartbeat go to etcd even if its content is the same? */
static bool
must_write(const struct sentinel *s)
{
    const struct consensus *x = s->consensus;
    return !x->written || !consensus_is_fresh(s) || is_probe_due(s) || expects_failover(s) ||
        !x->is_heard;
}

static void
send_heartbeat(struct sentinel *s, struct store *store)
{
    struct consensus *x = s->consensus;
    struct store_txn *t = store_begin(store);
    json_t *heartbeat = build_heartbeat(s);
    /* Read before writing, because another sentinel may have written this one's key. Only that key
     * has the last known revision. */
    store_read(t, "", x->revision + !etcd_of(s)->is_external);
    x->only_reads = !must_write(s) && json_equal(heartbeat, x->written);
    if (x->only_reads) {
        json_decref(heartbeat);
    } else {
        if (sends_keepalives(s))
            stamp_heartbeat(x, heartbeat);
        put_heartbeat(s, t, heartbeat);
    }
    x->waits = true;
    x->hurry = false;
    x->asked_ms = clock_ms();
    store_send(t, TIMEOUT_MS, on_heartbeat_reply, s);
}

void
consensus_turn(struct sentinel *s)
{
    struct consensus *x = s->consensus;
    if (clock_ms() - x->turned_ms > PERIOD_MS) /* this process stalled: replies may be unread */
        consensus_reset_silence(s);
    x->turned_ms = clock_ms();
    etcd_cluster_turn(s);
    struct store *store = etcd_store(s);
    if (!store)
        return;
    x->period_ms = normal_period(s);
    x->hurry |= x->only_reads && must_write(s);
    if (!x->waits && (x->hurry || clock_ms() - x->asked_ms >= period(s)))
        send_heartbeat(s, store);
    update_others_down(s);
    resolve_conflicts(s);
}

/* ---- records --------------------------------------------------------------------------------- */

static void
on_record_reply(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    take_answer(s, a);
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->record.is_foreign && a->result == STORE_REFUSED)
            return;        /* no hurry: each read would cause another refused write */
    consensus_sync_now(s); /* read the others' changes up to this revision */
}

/* NULL: the record has no such field. */
static const char *
list_text(const struct record *r, enum in_sync_state least, char text[IN_SYNC_TEXT])
{
    return r->in_sync.count > 0 ? in_sync_write(&r->in_sync, least, text) : NULL;
}

void
consensus_write_record(struct group *g, const struct record *next)
{
    struct sentinel *s = g->sentinel;
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX], group[GROUP_ID_TEXT];
    char awaited[IN_SYNC_TEXT], synced[IN_SYNC_TEXT];
    struct store *store = etcd_store(s);
    if (!store)
        return;
    struct store_txn *t = store_begin(store);
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    store_if(t, key, g->record.revision);
    store_put(t, key,
        needed(json_pack("{s:I, s:s, s:i, s:s, s:b, s:b, s:o, s:o, s:s, s:s, s:s*, s:s*}", "epoch",
            (json_int_t)next->epoch, "host",
            endpoint_shown(&next->primary, s->settings.announce_names), "port", next->primary.port,
            "by", s->id, "changing", next->changing, "leases", next->leases || s->node, "members",
            names_json(next->members), "others", names_json(next->others), "group",
            identity_for_record(g, group), "receipts",
            receipts_are_unrecorded(g) ? g->primary->receipts : next->receipts,
            list_field(s, IN_SYNC_AWAITED), list_text(next, IN_SYNC_AWAITED, awaited),
            list_field(s, IN_SYNC_SYNCED), list_text(next, IN_SYNC_SYNCED, synced))));
    /* others must see with the record whether the primary is down */
    put_heartbeat(s, t, build_heartbeat(s));
    forget_heartbeat(s->consensus);
    store_read(t, key, 0);
    snprintf(key, sizeof key, RENEWAL_KEY "%s", g->name); /* no renewal can come after this */
    store_read(t, key, 0);
    store_send(t, TIMEOUT_MS, on_record_reply, s);
}
