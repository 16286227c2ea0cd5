/* node_leaders.c - see node_leaders.h. */
#include "sentinel/node/node_leaders.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "sentinel/engine/store.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/home.h"
#include "sentinel/node/mesh.h"

struct leading *
node_leading(const struct node *n, const char *group)
{
    for (struct leading *l = n->leading; l; l = l->next)
        if (strcmp(l->group, group) == 0)
            return l;
    return NULL;
}

void
node_leaders_take(struct sentinel *s, const char *group, const struct store_item *item)
{
    struct node *n = s->node;
    struct leading *l = node_leading(n, group);
    const char *host = json_string_value(json_object_get(item->value, "host"));
    if (!host || strlen(group) != SENTINEL_ID || (l && l->revision >= item->revision))
        return;
    if (!l) {
        l = need(sizeof *l);
        snprintf(l->group, sizeof l->group, "%s", group);
        l->next = n->leading;
        n->leading = l;
    }
    l->revision = item->revision;
    l->epoch = (uint64_t)json_integer_value(json_object_get(item->value, "epoch"));
    endpoint_set(&l->at, host, json_integer_value(json_object_get(item->value, "port")), false);
    const char *by = json_string_value(json_object_get(item->value, "by"));
    if (by && strcmp(by, s->id) == 0)
        mesh_tell(s, 0);
    if (l->epoch > s->epoch)
        s->epoch = l->epoch; /* tokens of groups are comparable: nodes go from one to another */
    home_touch(s);
}

void
node_leaders_beat(const struct node *n, const char *group, const json_t *value)
{
    struct leading *l = node_leading(n, group);
    if (!l)
        return; /* the next one is soon there */
    l->beat_ms = clock_ms();
    l->lasts_ms = json_integer_value(json_object_get(value, "ms"));
}

/* Clocks may differ in speed, and this node sees a renewal only when it looks. */
bool
node_has_lease(const struct sentinel *s, const char *group)
{
    const struct leading *l = node_leading(s->node, group);
    return l && l->beat_ms &&
        clock_ms() - l->beat_ms < l->lasts_ms * 5 / 4 + 2 * agree_period_ms(s);
}

static int
port_of(const struct sentinel *s, const struct roster_node *n)
{
    return s->settings.tls_links ? n->tls_port : n->port;
}

void
node_endpoint(const struct sentinel *s, const struct roster_node *n, struct endpoint *at)
{
    endpoint_set(at, n->ip, port_of(s, n), false);
}

bool
node_is_at(const struct sentinel *s, const struct roster_node *n, const struct endpoint *at)
{
    return port_of(s, n) == at->port && strcmp(n->ip, at->ip) == 0;
}

const char *
node_group_in(const struct sentinel *s, const struct roster *r)
{
    const struct roster_node *own = roster_find(r, s->id);
    return own ? own->group : s->id;
}

const char *
node_own_group(const struct sentinel *s)
{
    return node_group_in(s, &s->node->roster);
}

const struct roster_node *
node_leader(const struct sentinel *s, const char *group)
{
    const struct roster *r = &s->node->roster;
    const struct leading *l = node_leading(s->node, group);
    const struct endpoint *at = l ? &l->at : NULL;
    const struct roster_node *first = NULL;
    const struct group *own = s->groups;
    /* a change of the roster may have read a newer record of the own group */
    if (own && strcmp(own->name, group) == 0 && !(l && l->revision > own->record.revision))
        at = group_leader(own);
    for (unsigned i = 0; i < r->count; i++) {
        const struct roster_node *n = &r->nodes[i];
        if (strcmp(n->group, group) != 0)
            continue;
        if (at && node_is_at(s, n, at))
            return n;
        if (!first || strcmp(n->id, group) == 0) /* its founder, until there is a record */
            first = n;
    }
    return first;
}

bool
node_leads(const struct sentinel *s)
{
    const struct roster_node *own = roster_find(&s->node->roster, s->id);
    return own && node_leader(s, own->group) == own;
}

int64_t
node_record_of(const struct sentinel *s, const char *group)
{
    const struct leading *l = node_leading(s->node, group);
    return l ? l->revision : 0;
}

uint64_t
node_epoch_of(const struct sentinel *s, const char *group)
{
    const struct leading *l = node_leading(s->node, group);
    return l ? l->epoch : strcmp(group, s->id) == 0 ? s->node->epoch : 0;
}

void
node_leaders_restart(struct sentinel *s)
{
    for (struct leading *l = s->node->leading; l; l = l->next)
        l->revision = 0;
}

/* ---- who lives ------------------------------------------------------------------------------- */

bool
node_is_down(const struct sentinel *s, const struct roster_node *n, bool agent)
{
    enum verdict verdict = strcmp(n->id, s->id) == 0 ? VERDICT_UP : down_verdict(s, n);
    return verdict == VERDICT_SILENT ||
        (!agent && verdict_is_failure(verdict) && !down_has_successor(s, n));
}

uint64_t
node_signs(const struct sentinel *s)
{
    const struct roster *r = &s->node->roster;
    const struct roster_node *own = roster_find(r, s->id);
    const struct roster_node *leader = own ? node_leader(s, own->group) : NULL;
    uint64_t sum = crc64(0, &s->epoch, sizeof s->epoch);
    sum = leader ? crc64(sum, leader->id, sizeof leader->id) : sum;
    for (unsigned i = 0; i < r->count; i++) {
        const struct roster_node *n = &r->nodes[i];
        enum verdict verdict = down_verdict(s, n);
        unsigned down[] = {verdict, verdict != VERDICT_UP && down_has_successor(s, n)};
        sum = crc64(sum, down, sizeof down);
    }
    return sum;
}
