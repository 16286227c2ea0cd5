/* groups.c - see groups.h. */
#include "sentinel/groups/groups.h"

#include <jansson.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "lib/topology/rule.h"
#include "sentinel/lines.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"

#define PRIORITY 100         /* replica-priority's default */
#define FIND_MS 3000         /* to rediscover replicas after SENTINEL RESET */
#define SERVER_GROUP_MAX 100 /* servers limit a group name's length and characters */
#define SERVER_GROUP_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

/* ---- members --------------------------------------------------------------------------------- */

void
member_refresh(struct member *m)
{
    int64_t now = clock_ms();
    m->waits_ms = m->commands ? 0 : now; /* the next PING decides */
    m->good_ms = m->answered_ms = m->reported_ms = now;
    m->pinged_ms = m->tried_ms = 0;
    m->reported = m->role;
    m->down = m->script_killed = m->promoted = false;
    m->reboot_ms = 0;
    m->move = RECONF_NONE;
}

static struct member *
make_member(struct group *g, const struct endpoint *at, enum role role)
{
    struct member *m = need(sizeof *m);
    m->group = g;
    m->role = role;
    m->at = *at;
    m->priority = PRIORITY;
    m->announced = true;
    m->upstream_ms = clock_ms();
    endpoint_text(at, g->sentinel->settings.announce_names, m->name);
    member_refresh(m);
    return m;
}

static void
free_member(struct member *m)
{
    member_disconnect(m);
    free(m->info);
    free(m);
}

void
member_disconnect(struct member *m)
{
    peer_close(m->commands);
    peer_close(m->hello);
    m->commands = m->hello = NULL;
}

/* Returns the error for the server's address. NULL: it is valid, or its name may resolve later. */
static const char *
wrong_text(const struct endpoint *at, enum endpoint_status w, bool names)
{
    if (w == ENDPOINT_BAD_PORT)
        return "Invalid port number.";
    return w == ENDPOINT_OK || (names && at->host[0]) ? NULL : "Can't resolve instance hostname.";
}

/* Appends at the end, so that lists keep their order. */
static void
append_replica(struct group *g, struct member *m)
{
    struct member **end = &g->replicas;
    while (*end)
        end = &(*end)->next;
    m->next = NULL;
    m->role = ROLE_REPLICA;
    *end = m;
}

static bool
has_name(const struct endpoint *at)
{
    return strcmp(at->host, at->ip) != 0;
}

/* A name stays when the server moves, so it takes the place of an address. */
static void
take_name(struct member *m, const struct endpoint *same)
{
    xassert(endpoint_is_same(&m->at, same));
    if (has_name(&m->at) || !has_name(same))
        return;
    memcpy(m->at.host, same->host, sizeof m->at.host);
    endpoint_text(&m->at, m->group->sentinel->settings.announce_names, m->name);
}

struct member *
member_add(struct group *g, const char *host, int64_t port, const char **wrong)
{
    struct endpoint at;
    bool names = g->sentinel->settings.resolve;
    *wrong = wrong_text(&at, endpoint_set(&at, host, port, names), names);
    if (*wrong || port == 0)
        return NULL;
    struct member *known = member_find(g, &at);
    if (known) {
        take_name(known, &at);
        return NULL;
    }
    for (const struct member *x = NULL; (x = member_next(g, x));)
        if (x->commands && !x->down && x->alias.port && endpoint_is_same(&x->alias, &at))
            return NULL;
    struct member *m = make_member(g, &at, ROLE_REPLICA);
    append_replica(g, m);
    return m;
}

void
member_address(const struct member *m, char name[ENDPOINT_TEXT])
{
    endpoint_text(&m->at, false, name);
}

bool
member_is_same(const struct member *a, const struct member *b)
{
    return a == b || (a->run_id[0] && strcmp(a->run_id, b->run_id) == 0);
}

bool
member_is_in(char *const *list, const struct member *m)
{
    char name[ENDPOINT_TEXT];
    member_address(m, name);
    return names_have(list, name) || (m->former[0] && names_have(list, m->former));
}

bool
member_has_no_vote(const struct member *m)
{
    size_t len;
    return m->info && !lines_value(m->info, "quorum_members", &len);
}

bool
member_awaits_data(const struct member *m)
{
    return m->votes && m->state.at_ms && m->state.data == 0;
}

struct member *
member_find(const struct group *g, const struct endpoint *at)
{
    for (struct member *m = g->replicas; m; m = m->next)
        if (endpoint_is_same(&m->at, at))
            return m;
    return NULL;
}

/* Unlinks a replica from the group's list. */
static void
take_out(struct member *m)
{
    struct member **place = &m->group->replicas;
    while (*place && *place != m)
        place = &(*place)->next;
    if (*place)
        *place = m->next;
    m->next = NULL;
}

void
member_remove(struct member *m)
{
    take_out(m);
    if (m->group->failover.chosen == m)
        m->group->failover.chosen = NULL;
    if (m->group->failover.wanted == m)
        m->group->failover.wanted = NULL;
    free_member(m);
}

static bool
has_reported_run_id(const struct member *m)
{
    return m->commands && !m->down && m->info_ms >= m->commands_ms && m->run_id[0];
}

/* If one process answers at two addresses, this keeps the primary's entry, or one with a name.
 * Groups with leases keep both, because the record in etcd may name either. */
static bool
merge_by_run_id(struct group *g)
{
    for (struct member *m = g->replicas; m && RULE(ONE_RUN_ID); m = m->next) {
        if (has_name(&m->at) || !m->votes || !has_reported_run_id(m))
            continue;
        for (struct member *kept = NULL; (kept = member_next(g, kept));) {
            if (kept == m || !has_reported_run_id(kept) || !member_is_same(kept, m))
                continue;
            xassert(m != g->primary && g->failover.state == FAILOVER_IDLE);
            kept->alias = m->at;
            member_remove(m);
            return true;
        }
    }
    return false;
}

static bool
merge_by_address(struct group *g)
{
    if (!g->sentinel->settings.resolve || !RULE(ONE_ENTRY))
        return false;
    for (struct member *first = NULL; (first = member_next(g, first));) {
        for (struct member *m = first; (m = member_next(g, m));) {
            /* two names have one address only while a name server is late */
            if (has_name(&first->at) == has_name(&m->at) || !endpoint_is_same(&first->at, &m->at))
                continue;
            xassert(m != g->primary);
            take_name(first, &m->at);
            member_remove(m);
            return true;
        }
    }
    return false;
}

bool
group_merge(struct group *g)
{
    return g->failover.state == FAILOVER_IDLE && (merge_by_address(g) || merge_by_run_id(g));
}

unsigned
member_count(const struct group *g)
{
    unsigned n = 0;
    for (const struct member *m = g->replicas; m; m = m->next)
        n++;
    return n;
}

/* ---- groups ---------------------------------------------------------------------------------- */

/* True for a foreign server at a lost node's address, and for a node that has just left another
 * shard: that still reports its former data as complete. */
static bool
has_other_data(const struct member *m)
{
    const struct node_hooks *hooks = m->group->sentinel->hooks;
    return hooks && (hooks->is_strange(m) || (!m->state.managed && !m->state.restored));
}

/* If other data counted, an empty primary would seem to have lost its own, and no server could be
 * promoted. */
bool
group_is_new(const struct group *g)
{
    if (g->renewal.revision && !g->renewal.begins)
        return false;
    for (const struct member *m = g->replicas; m; m = m->next)
        if (m->state.complete && !has_other_data(m))
            return false;
    return true;
}

bool
member_was_linked(const struct member *m)
{
    return member_is_in(m->group->renewal.linked, m);
}

struct group *
group_find(const struct sentinel *s, const char *name)
{
    for (struct group *g = s->groups; g; g = g->next)
        if (strcmp(g->name, name) == 0)
            return g;
    return NULL;
}

struct group *
group_find_primary(const struct sentinel *s, const char *host, int64_t port)
{
    struct endpoint at;
    endpoint_set(&at, host, port, s->settings.resolve);
    for (struct group *g = s->groups; g; g = g->next)
        if (endpoint_is_same(&g->primary->at, &at))
            return g;
    return NULL;
}

unsigned
group_count(const struct sentinel *s)
{
    unsigned n = 0;
    for (const struct group *g = s->groups; g; g = g->next)
        n++;
    return n;
}

/* The name appears in files, events and JSON. */
static bool
is_name(const char *name)
{
    json_t *text = json_string(name);
    bool good = text && name[0];
    json_decref(text);
    for (; good && *name; name++)
        good = (unsigned char)*name > ' ' && *name != 127 && !strchr("\"',", *name);
    return good;
}

struct group *
group_add(struct sentinel *s, const char *name, const char *host, int64_t port, int64_t quorum,
    const char **wrong)
{
    struct endpoint at;
    bool names = s->settings.resolve;
    *wrong = wrong_text(&at, endpoint_set(&at, host, port, names), names);
    if (!*wrong)
        *wrong = group_find(s, name)        ? "Duplicate master name."
            : strlen(name) > GROUP_NAME_MAX ? "The master name is too long."
            : !is_name(name)
            ? "The master name must not contain spaces, quotes, commas or control characters."
            : NULL;
    if (*wrong)
        return NULL;
    struct group *g = need(sizeof *g), **end = &s->groups;
    while (*end)
        end = &(*end)->next;
    *end = g;
    g->sentinel = s;
    g->name = need_copy(name);
    g->quorum = quorum;
    g->parallel_syncs = 1;
    g->down_after_ms = s->periods.down_after;
    g->failover_timeout_ms = s->periods.failover_timeout;
    g->primary = make_member(g, &at, ROLE_PRIMARY);
    return g;
}

static void
forget_replicas(struct group *g)
{
    for (struct member *m = g->replicas, *next; m; m = next) {
        next = m->next;
        member_remove(m);
    }
}

void
record_clear(struct record *r)
{
    names_clear(&r->members);
    names_clear(&r->others);
    *r = (struct record){0};
}

void
group_remove(struct group *g)
{
    struct group **place = &g->sentinel->groups;
    while (*place != g)
        place = &(*place)->next;
    *place = g->next;
    forget_replicas(g);
    free_member(g->primary);
    while (g->renames)
        group_rename(g, g->renames->from, g->renames->from);
    record_clear(&g->record);
    names_clear(&g->renewal.linked);
    free(g->name);
    free(g->auth_user);
    free(g->auth_pass);
    free(g->notification_script);
    free(g->reconfig_script);
    free(g);
}

void
group_reset(struct group *g)
{
    forget_replicas(g);
    member_disconnect(g->primary);
    member_refresh(g->primary);
    g->primary->run_id[0] = '\0';
    g->primary->info_ms = 0;                    /* ask for the replicas at once; */
    g->renewal.tried_ms = clock_ms() + FIND_MS; /* any not found by then have left */
    g->failover = (struct failover){0};
    g->odown = false;
    g->is_reset = true;
    g->id = 0;
    g->voters[0] = '\0';
}

void
group_switch(struct group *g, const struct endpoint *primary)
{
    struct member *old = g->primary, *next = member_find(g, primary);
    if (endpoint_is_same(&old->at, primary))
        return;
    if (next)
        take_out(next);
    else
        next = make_member(g, primary, ROLE_PRIMARY);
    append_replica(g, old);
    next->role = ROLE_PRIMARY;
    g->primary = next;
    for (struct member *m = g->replicas; m; m = m->next)
        member_refresh(m);
    member_refresh(next);
    g->odown = false;
    g->odown_ms = g->idle_ms = 0;
    g->failover = (struct failover){0};
}

const struct endpoint *
group_primary_address(const struct group *g)
{
    const struct failover *c = &g->failover;
    return c->state >= FAILOVER_RECONFIGURING && c->chosen ? &c->chosen->at : &g->primary->at;
}

struct member *
group_current_primary(const struct group *g)
{
    return g->failover.state >= FAILOVER_RECONFIGURING && g->failover.chosen ? g->failover.chosen
                                                                             : g->primary;
}

bool
group_votes(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->votes)
            return true;
    return false;
}

/* The sentinel logs this once, while servers come and go. So the text does not count them. */
const char *
groups_without_etcd(const struct sentinel *s)
{
    unsigned all = 0, voting = 0;
    for (const struct group *g = s->groups; g; g = g->next, all++)
        voting += s->settings.is_member || group_votes(g);
    if (voting == 0)
        return "no failover is possible";
    return voting == all ? GROUP_ELECTION ", if most of them run"
                         : "only groups with quorum-members fail over, by their servers' vote";
}

const char *
group_name_for_servers(const struct group *g)
{
    size_t n = strlen(g->name);
    return n <= SERVER_GROUP_MAX && strspn(g->name, SERVER_GROUP_CHARS) == n ? g->name : NULL;
}

const char *
group_command(const struct group *g, const char *name)
{
    for (const struct rename *r = g->renames; r; r = r->next)
        if (strcasecmp(r->from, name) == 0)
            return r->to;
    return name;
}

void
group_rename(struct group *g, const char *from, const char *to)
{
    bool same = strcasecmp(from, to) == 0;
    struct rename *added = same ? NULL : need(sizeof *added), **place = &g->renames;
    if (added)
        *added = (struct rename){.from = need_copy(from), .to = need_copy(to)};
    while (*place && strcasecmp((*place)->from, from) != 0)
        place = &(*place)->next;
    struct rename *old = *place;
    if (old) {
        *place = old->next;
        free(old->from);
        free(old->to);
        free(old);
    }
    if (added) {
        added->next = *place;
        *place = added;
    }
}

/* ---- other sentinels ------------------------------------------------------------------------- */

void
sentinel_make_id(char id[SENTINEL_ID + 1])
{
    unsigned char bytes[SENTINEL_ID / 2];
    RAND_bytes(bytes, sizeof bytes);
    for (unsigned i = 0; i < sizeof bytes; i++)
        sprintf(id + 2 * i, "%02x", bytes[i]);
}

struct other_sentinel *
other_find(const struct sentinel *s, const char *id)
{
    for (struct other_sentinel *o = s->others; o; o = o->next)
        if (strcmp(o->id, id) == 0)
            return o;
    return NULL;
}

struct other_sentinel *
other_add(struct sentinel *s, const char *id)
{
    struct other_sentinel **end = &s->others;
    for (; *end; end = &(*end)->next)
        if (strcmp((*end)->id, id) == 0)
            return *end;
    struct other_sentinel *o = *end = need(sizeof *o);
    snprintf(o->id, sizeof o->id, "%s", id);
    o->seen_ms = s->met_ms = clock_ms();
    return o;
}

void
other_remove(struct sentinel *s, struct other_sentinel *o)
{
    struct other_sentinel **place = &s->others;
    while (*place != o)
        place = &(*place)->next;
    *place = o->next;
    names_clear(&o->watches);
    names_clear(&o->holds);
    json_decref(o->report.missed);
    peer_close(o->asked);
    peer_close(o->keepalive.peer);
    free(o);
}

const struct endpoint *
group_older_peer(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m->is_too_old && m->commands && clock_ms() - m->answered_ms < g->down_after_ms)
            return &m->at;
    for (const struct other_sentinel *o = g->sentinel->others; o; o = o->next)
        if (o->is_too_old && !o->down && other_watches(o, g->name))
            return &o->at;
    return NULL;
}

bool
other_watches(const struct other_sentinel *o, const char *group)
{
    return names_have(o->watches, group);
}

bool
other_considers_down(const struct other_sentinel *o, const char *group)
{
    return names_have(o->holds, group);
}

unsigned
other_count(const struct group *g)
{
    unsigned n = 0;
    for (const struct other_sentinel *o = g->sentinel->others; o; o = o->next)
        n += other_watches(o, g->name);
    return n;
}
