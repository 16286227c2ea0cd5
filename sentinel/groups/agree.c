/* agree.c - see agree.h. */
#include "sentinel/groups/agree.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/change.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/others.h"
#include "sentinel/engine/part.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/identity.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/memory.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/past.h"
#include "sentinel/groups/receipts.h"
#include "sentinel/front/save.h"
#include "sentinel/engine/store.h"
#include "lib/topology/rule.h"

#define PERIOD_MS 1000  /* at least, */
#define EACH_MS 30      /* and for each other sentinel */
#define TROUBLE_MS 200  /* the period while a leader is down */
#define TIMEOUT_MS 3000 /* of a transaction: another member is asked then, over a new connection */
#define LIVES 3         /* in so many periods comes a sign of who lives */
#define SENTINEL_KEY "sentinel/"
#define ENGINE_KEY "engine"

struct agree {
    uint64_t cluster; /* which engine */
    int64_t revision; /* up to which all is known; 0: nothing yet */
    int64_t first_ms; /* since when this sentinel sees what others write */
    int64_t back_ms;  /* since when the engine answers, after a silence */
    int64_t asked_ms, answered_ms;
    int64_t read_ms;   /* asked_ms of the last regular transaction that was answered */
    int64_t hoped_ms;  /* since when this sentinel uses the engine, and could have heard it */
    int64_t turned_ms; /* the last turn */
    int64_t period_ms; /* while there is no trouble */
    bool waits;        /* for an answer */
    bool hurry;
    bool troubled; /* the log was told that the engine does not answer */
};

void
agree_open(struct sentinel *s)
{
    s->agree = need(sizeof *s->agree);
    s->agree->period_ms = PERIOD_MS;
    s->agree->hoped_ms = clock_ms();
    engine_open(s);
}

void
agree_close(struct sentinel *s)
{
    engine_close(s);
    free(s->agree);
    s->agree = NULL;
}

void
agree_hurry(struct sentinel *s)
{
    s->agree->hurry = true;
}

void
agree_hope(struct sentinel *s)
{
    s->agree->hoped_ms = clock_ms();
}

void
agree_restart(struct sentinel *s)
{
    s->agree->revision = 0;
    agree_hope(s);
    if (s->hooks)
        s->hooks->restart(s);
    for (struct group *g = s->groups; g; g = g->next) {
        record_clear(&g->record);
        g->beat.revision = 0;
    }
}

/* ---- how often ------------------------------------------------------------------------------- */

/* For each sentinel that asks what has changed the engine looks through the keys of all. A cluster has
 * many: the more there are, the more seldom each asks. What must be known at once its nodes tell each
 * other (mesh.h). */
static int64_t
calm_period(const struct sentinel *s)
{
    int64_t all = 0;
    for (const struct other *o = s->others; o; o = o->next)
        all += EACH_MS;
    return all > PERIOD_MS ? all : PERIOD_MS;
}

int64_t
agree_period_ms(const struct sentinel *s)
{
    return s->agree->period_ms;
}

/* Without a sign for so long a sentinel, or the engine, counts as gone. */
static int64_t
patience(const struct sentinel *s)
{
    return LIVES * s->agree->period_ms;
}

uint64_t
agree_engine(const struct sentinel *s)
{
    return s->agree->cluster;
}

/* ---- who lives ------------------------------------------------------------------------------- */

bool
agree_is_fresh(const struct sentinel *s)
{
    return s->agree->revision && clock_ms() - s->agree->answered_ms < patience(s);
}

int64_t
agree_silent_ms(const struct sentinel *s)
{
    const struct agree *x = s->agree;
    return clock_ms() - (x->answered_ms > x->hoped_ms ? x->answered_ms : x->hoped_ms);
}

int64_t
agree_read_ms(const struct sentinel *s)
{
    return s->agree->read_ms;
}

int64_t
agree_listened_ms(const struct sentinel *s)
{
    return s->agree->read_ms - s->agree->back_ms;
}

bool
agree_lives(const struct sentinel *s, const struct other *o)
{
    return agree_is_fresh(s) && o->seen_ms && clock_ms() - o->seen_ms < patience(s);
}

int64_t
agree_away_ms(const struct sentinel *s, const char *id)
{
    const struct other *o = other_find(s, id);
    int64_t first = s->agree->first_ms, seen = o ? o->seen_ms : 0;
    if (s->agree->back_ms > first) /* nobody could give a sign before */
        first = s->agree->back_ms;
    return strcmp(id, s->id) == 0 ? 0 : clock_ms() - (seen > first ? seen : first);
}

unsigned
agree_count_down(const struct group *g)
{
    unsigned n = g->leader->down;
    if (g->sentinel->hooks && RULE(VERDICT))
        return n && g->sentinel->hooks->is_down(g);
    for (const struct other *o = g->sentinel->others; o; o = o->next)
        n += agree_lives(g->sentinel, o) && other_holds(o, g->name);
    return n;
}

static bool
is_watched_by_others(const struct group *g)
{
    for (const struct other *o = g->sentinel->others; o; o = o->next)
        if (agree_lives(g->sentinel, o) && other_watches(o, g->name))
            return true;
    return false;
}

bool
agree_is_alone(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    return agree_is_fresh(s) && clock_ms() - s->agree->first_ms > patience(s) &&
        !is_watched_by_others(g);
}

bool
agree_is_keeper(const struct group *g)
{
    for (const struct other *o = g->sentinel->others; o; o = o->next)
        if (agree_lives(g->sentinel, o) && other_watches(o, g->name) &&
            strcmp(o->id, g->sentinel->id) < 0)
            return false;
    return true;
}

bool
agree_lives_at(const struct sentinel *s, const struct endpoint *at)
{
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    if (hello_own_address(s, host, &port)) {
        endpoint_set(&own, host, port, s->settings.resolve);
        if (endpoint_is_same(&own, at))
            return true;
    }
    for (const struct other *o = s->others; o; o = o->next)
        if (agree_lives(s, o) && endpoint_is_same(&o->at, at))
            return true;
    return false;
}

/* A living sentinel has the address of one that is down: that machine was set up anew, and never comes
 * back under this id. */
static void
drop_replaced(struct sentinel *s)
{
    for (struct other *o = s->others, *next; o; o = next) {
        next = o->next;
        if (!o->down || !o->at.host[0] || !agree_lives_at(s, &o->at))
            continue;
        for (const struct group *g = s->groups; g; g = g->next)
            if (other_watches(o, g->name))
                event_other(LOG_LEVEL_NOTICE, "+sentinel-invalid-addr", o, g);
        agree_forget(s, o->id);
        other_remove(s, o);
    }
}

static void
judge_others(struct sentinel *s)
{
    for (struct other *o = s->others; o; o = o->next) {
        int64_t first = s->agree->first_ms, since = o->seen_ms > first ? o->seen_ms : first;
        bool down = agree_is_fresh(s) && clock_ms() - since > 2 * patience(s);
        if (down == o->down)
            continue;
        o->down = down;
        for (const struct group *g = s->groups; g; g = g->next)
            if (other_watches(o, g->name))
                event_other(LOG_LEVEL_WARNING, down ? "+sdown" : "-sdown", o, g);
    }
    drop_replaced(s);
}

/* ---- what others wrote ----------------------------------------------------------------------- */

/* While the leader is down, and perhaps all servers have moved, each sentinel takes over those that others reach. */
static void
take_servers(struct sentinel *s, const json_t *value)
{
    const json_t *all = json_object_get(value, "servers"), *v;
    for (struct group *g = s->groups; g; g = g->next) {
        size_t i;
        json_array_foreach(json_object_get(all, g->name), i, v)
        {
            if (g->leader->down && json_is_string(v))
                memory_add(g, json_string_value(v));
        }
    }
}

/* Returns whether the file is to be written. */
static bool
take_sentinel(struct sentinel *s, const char *id, const json_t *value)
{
    const char *ip = json_string_value(json_object_get(value, "ip"));
    char **before = NULL;
    struct endpoint at;
    if (strlen(id) != SENTINEL_ID || !ip)
        return false;
    if (strcmp(id, s->id) == 0) {
        if (s->agree->revision) /* what a process wrote before this one does not matter */
            part_hear_own(s, value);
        return false;
    }
    struct other *o = other_find(s, id);
    endpoint_set(&at, ip, json_integer_value(json_object_get(value, "port")), s->settings.resolve);
    if (!o && !at.host[0])
        return false; /* it sees no server yet that would tell it its address */
    if (!o)
        o = other_add(s, id);
    else
        for (char **w = o->watches; w && *w; w++)
            names_add(&before, *w);
    if (!at.host[0])
        at = o->at; /* or none any more */
    bool moved = !endpoint_is_same(&at, &o->at);
    o->at = at;
    /* what was there before this sentinel began tells nothing about now */
    o->seen_ms = s->agree->revision ? clock_ms() : 0;
    part_hear(o, value);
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

/* The leader that this sentinel knows, with this epoch. */
static void
name_leader(struct group *g, uint64_t epoch)
{
    struct record next = g->record;
    next.epoch = epoch;
    next.leader = *group_leader(g);
    next.in_sync.count = 0; /* it may be the list of another primary */
    next.changing = false;
    agree_record(g, &next);
}

/* Its own word about the leader counts, with a higher epoch. */
static void
overrule(struct group *g)
{
    uint64_t last = g->sentinel->epoch;
    last = last > g->record.epoch ? last : g->record.epoch;
    g->insists = INSIST_NOT;
    g->contest_ms = 0;
    name_leader(g, g->epoch > g->record.epoch ? g->epoch : last + 1);
}

/* The engine's record counts, unless somebody named another leader while no sentinel watched the
 * group. Whether one does shows within a few seconds. */
static void
weigh(struct group *g)
{
    const struct record *r = &g->record;
    bool same = endpoint_is_same(&r->leader, &g->leader->at);
    bool contested = !same && !r->changing && g->change.state == CHANGE_NONE &&
        (g->insists == INSIST_ORDER || (g->insists == INSIST_FILE && r->epoch == g->epoch));
    if (r->epoch < g->epoch) { /* the engine has lost what it had */
        overrule(g);
    } else if (contested) {
        g->contest_ms = clock_ms();
    } else {
        g->insists = INSIST_NOT;
        g->contest_ms = 0;
        change_recorded(g);
    }
}

static void
settle_contests(struct sentinel *s)
{
    for (struct group *g = s->groups; g; g = g->next) {
        if (!g->contest_ms || clock_ms() - g->contest_ms < patience(s) || !agree_is_fresh(s))
            continue;
        if (!is_watched_by_others(g)) {
            overrule(g);
            continue;
        }
        g->insists = INSIST_NOT;
        weigh(g);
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
    if (engine_of(s)->given && !identity_admits_record(g, group)) {
        refuse_record(g);
        return;
    }
    identity_adopt(g, group);
    record_clear(&g->record);
    g->record = (struct record){.revision = item->revision,
        .epoch = (uint64_t)json_integer_value(json_object_get(value, "epoch")),
        .changing = json_is_true(json_object_get(value, "changing")),
        .leases = json_is_true(json_object_get(value, "leases")),
        .seen_ms = clock_ms()};
    names_read(&g->record.members, json_object_get(value, "members"));
    names_read(&g->record.others, json_object_get(value, "others"));
    in_sync_read(&g->record.in_sync, json_string_value(json_object_get(value, "awaited")) ?: "",
        json_string_value(json_object_get(value, "synced")) ?: "");
    endpoint_set(&g->record.leader, host, json_integer_value(json_object_get(value, "port")), true);
    snprintf(g->record.by, sizeof g->record.by, "%s", by);
    if (strlen(receipts) < sizeof g->record.receipts) /* JSON would not take half a character */
        snprintf(g->record.receipts, sizeof g->record.receipts, "%s", receipts);
    if (strlen(group) < sizeof g->record.group)
        snprintf(g->record.group, sizeof g->record.group, "%s", group);
    if (g->record.epoch > s->epoch) {
        s->epoch = g->record.epoch;
        event_plain(s, LOG_LEVEL_WARNING, "+new-epoch", g, "%" PRIu64, s->epoch);
    }
    weigh(g);
}

static void
take_beat(struct sentinel *s, const struct store_answer *a, const struct store_item *item)
{
    struct group *g = group_find(s, item->key + strlen(BEAT_KEY));
    if (g)
        lease_beat(g, a, item);
}

static void
take_items(struct sentinel *s, const struct store_answer *a)
{
    bool changed = false;
    for (unsigned pass = 0; pass < 2; pass++) { /* first who there is, then what they decided */
        for (unsigned i = 0; i < a->count; i++) {
            const struct store_item *x = &a->items[i];
            if (pass == 0 && strncmp(x->key, SENTINEL_KEY, strlen(SENTINEL_KEY)) == 0)
                changed |= take_sentinel(s, x->key + strlen(SENTINEL_KEY), x->value);
            else if (pass == 0 && strncmp(x->key, BEAT_KEY, strlen(BEAT_KEY)) == 0)
                take_beat(s, a, x);
            if (pass == 1 && strncmp(x->key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
                take_group(s, a, x);
            else if (pass == 1 && strncmp(x->key, PAST_KEY, strlen(PAST_KEY)) == 0)
                past_take(s, x->key + strlen(PAST_KEY), x->value);
            else if (pass == 1 && strcmp(x->key, ENGINE_KEY) == 0)
                grow_take(s, x->value, x->revision);
            if (pass == 1 && s->hooks) /* last: it tells others who leads now */
                s->hooks->take(s, x);
        }
    }
    if (changed)
        save_file(s);
}

/* ---- the engine itself ----------------------------------------------------------------------- */

static void
note_trouble(struct sentinel *s, const char *why)
{
    if (s->agree->troubled || agree_is_fresh(s))
        return;
    s->agree->troubled = true;
    log_warning("etcd does not answer: %s; until it does, %s", why, groups_without_etcd(s));
}

static void
name_key(const char *id, char key[sizeof SENTINEL_KEY + SENTINEL_ID])
{
    snprintf(key, sizeof SENTINEL_KEY + SENTINEL_ID, SENTINEL_KEY "%s", id);
}

/* A restore may raise etcd's revision, as its manual recommends. It still takes away this sentinel's
 * previous heartbeat. Nobody restores the built-in etcd. */
static bool
has_lost_heartbeat(const struct sentinel *s, const struct store_answer *a)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID];
    name_key(s->id, key);
    for (unsigned i = 0; i < a->count; i++)
        if (strcmp(a->items[i].key, key) == 0 && a->items[i].revision >= s->agree->revision)
            return false;
    return engine_of(s)->given;
}

/* Another engine, or one that was restored from a copy: what was known of revisions is void, and all
 * is to be read again. Returns whether it is the one that it was. */
static bool
check_identity(struct sentinel *s, const struct store_answer *a)
{
    struct agree *x = s->agree;
    bool same = a->cluster == x->cluster;
    bool goes_on = same && a->revision >= x->revision && !has_lost_heartbeat(s, a);
    x->cluster = a->cluster;
    if (!x->revision || goes_on)
        return true;
    log_warning("etcd was replaced or restored from a backup: writing this sentinel's state to it");
    owner_restart(s, same);
    agree_restart(s);
    agree_hurry(s);
    return false;
}

static void
take_answer(struct sentinel *s, const struct store_answer *a)
{
    struct agree *x = s->agree;
    if (a->result == STORE_UNKNOWN) {
        note_trouble(s, a->why);
        return;
    }
    if (!agree_is_fresh(s))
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
    return !g->record.changing && g->change.state == CHANGE_NONE && !g->contest_ms &&
        endpoint_is_same(&g->record.leader, &g->leader->at) && agree_is_keeper(g) &&
        (identity_is_unrecorded(g) || receipts_are_unrecorded(g));
}

/* Of the regular transaction, which has read all that changed. */
static void
renewed(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    struct agree *x = s->agree;
    x->waits = false;
    if (a->result != STORE_UNKNOWN && !check_identity(s, a))
        return;
    take_answer(s, a);
    if (a->result == STORE_UNKNOWN)
        return;
    if (!x->revision)
        x->first_ms = clock_ms();
    x->revision = a->revision;
    x->read_ms = x->asked_ms;
    for (struct group *g = s->groups; g; g = g->next)
        if (!g->record.revision)
            name_leader(g, g->epoch);
        else if (should_complete_record(g))
            agree_record(g, &g->record);
}

void
agree_forget(struct sentinel *s, const char *id)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID];
    if (!agree_is_fresh(s))
        return;
    struct store_txn *t = store_begin(engine_store(s));
    name_key(id, key);
    store_drop(t, key);
    store_send(t, TIMEOUT_MS, NULL, NULL); /* if it fails, SENTINEL RESET can be said again */
}

/* A cluster's nodes up to version 0.6.0 take any node's word for it, so a node tells the verdict. */
static bool
tells_down(const struct group *g)
{
    return g->leader->down && g->change.state < CHANGE_RECORDS && agree_count_down(g) > 0;
}

/* Of groups that this sentinel watches; down: whose leader it holds for down. As soon as another one leads
 * that is over: the others may read this long before the next time. */
static json_t *
names_of(const struct sentinel *s, bool down)
{
    json_t *list = needed(json_array());
    for (const struct group *g = s->groups; g; g = g->next)
        if (!g->record.is_foreign && (!down || tells_down(g)))
            json_array_append_new(list, needed(json_string(g->name)));
    return list;
}

/* Followers that this sentinel reaches, of groups whose leader it does not reach. By name if they
 * have one: an address would stay in the others' lists when the server moves again. */
static json_t *
servers_of(const struct sentinel *s)
{
    json_t *all = needed(json_object());
    for (const struct group *g = s->groups; g && !s->node; g = g->next) {
        char name[ENDPOINT_TEXT];
        if (!g->leader->down || g->record.is_foreign)
            continue;
        json_t *list = needed(json_array());
        for (const struct member *m = g->followers; m; m = m->next) {
            endpoint_text(&m->at, s->settings.resolve && RULE(TOLD_NAMES), name);
            if (!m->down && m->info_ms)
                json_array_append_new(list, needed(json_string(name)));
        }
        json_object_set_new(all, g->name, list);
    }
    return all;
}

/* What this sentinel says of itself. */
static void
put_own(struct sentinel *s, struct store_txn *t)
{
    char key[sizeof SENTINEL_KEY + SENTINEL_ID], ip[ENDPOINT_HOST] = "";
    int port;
    hello_own_address(s, ip, &port);
    name_key(s->id, key);
    store_put(t, key,
        needed(json_pack("{s:s, s:i, s:o, s:o, s:o, s:o, s:o*}", "ip", ip, "port", port, "watches",
            names_of(s, false), "holds", names_of(s, true), "servers", servers_of(s), "engine",
            part_tell(s), "node", s->hooks ? s->hooks->write_report(s) : NULL)));
}

static void
renew(struct sentinel *s, struct store *store)
{
    struct store_txn *t = store_begin(store);
    /* First, because another one may have written the own key. That alone has the known revision. */
    store_read(t, "", s->agree->revision + !engine_of(s)->given);
    put_own(s, t);
    s->agree->waits = true;
    s->agree->hurry = false;
    s->agree->asked_ms = clock_ms();
    store_send(t, TIMEOUT_MS, renewed, s);
}

static int64_t
period(const struct sentinel *s)
{
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->leader->down || g->change.state != CHANGE_NONE)
            return TROUBLE_MS;
    return s->agree->period_ms;
}

void
agree_turn(struct sentinel *s)
{
    struct agree *x = s->agree;
    if (clock_ms() - x->turned_ms > PERIOD_MS) /* it stood still: answers wait to be read */
        agree_hope(s);
    x->turned_ms = clock_ms();
    engine_turn(s);
    struct store *store = engine_store(s);
    if (!store)
        return;
    x->period_ms = calm_period(s);
    if (!x->waits && (x->hurry || clock_ms() - x->asked_ms >= period(s)))
        renew(s, store);
    judge_others(s);
    settle_contests(s);
}

/* ---- records --------------------------------------------------------------------------------- */

static void
recorded(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    take_answer(s, a);
    for (const struct group *g = s->groups; g; g = g->next)
        if (g->record.is_foreign && a->result == STORE_REFUSED)
            return; /* each read is followed by another such attempt */
    agree_hurry(s); /* the others' changes up to here are still to be read */
}

/* NULL: the record has no such field. */
static const char *
list_text(const struct record *r, enum in_sync_state least, char text[IN_SYNC_TEXT])
{
    return r->in_sync.count > 0 ? in_sync_write(&r->in_sync, least, text) : NULL;
}

void
agree_record(struct group *g, const struct record *next)
{
    struct sentinel *s = g->sentinel;
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX], group[GROUP_ID_TEXT];
    char awaited[IN_SYNC_TEXT], synced[IN_SYNC_TEXT];
    struct store *store = engine_store(s);
    if (!store)
        return;
    struct store_txn *t = store_begin(store);
    snprintf(key, sizeof key, GROUP_KEY "%s", g->name);
    store_if(t, key, g->record.revision);
    store_put(t, key,
        needed(json_pack("{s:I, s:s, s:i, s:s, s:b, s:b, s:o, s:o, s:s, s:s, s:s*, s:s*}", "epoch",
            (json_int_t)next->epoch, "host",
            endpoint_shown(&next->leader, s->settings.announce_names), "port", next->leader.port,
            "by", s->id, "changing", next->changing, "leases", next->leases || s->node, "members",
            names_json(next->members), "others", names_json(next->others), "group",
            identity_for_record(g, group), "receipts",
            receipts_are_unrecorded(g) ? g->leader->receipts : next->receipts, "awaited",
            list_text(next, IN_SYNC_AWAITED, awaited), "synced",
            list_text(next, IN_SYNC_SYNCED, synced))));
    put_own(s, t); /* others read with the record whether the leader is held for down */
    store_read(t, key, 0);
    snprintf(key, sizeof key, BEAT_KEY "%s", g->name); /* nobody renews behind this */
    store_read(t, key, 0);
    store_send(t, TIMEOUT_MS, recorded, s);
}
