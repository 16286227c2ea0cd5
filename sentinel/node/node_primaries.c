/* node_primaries.c - see node_primaries.h. */
#include "sentinel/node/node_primaries.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "sentinel/etcd/store.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/peer_links.h"

struct shard_primary *
node_primary_record(const struct node *n, const char *group)
{
    for (struct shard_primary *l = n->primaries; l; l = l->next)
        if (strcmp(l->group, group) == 0)
            return l;
    return NULL;
}

void
node_primaries_take(struct sentinel *s, const char *group, const struct store_item *item)
{
    struct node *n = s->node;
    struct shard_primary *l = node_primary_record(n, group);
    const char *host = json_string_value(json_object_get(item->value, "host"));
    if (!host || strlen(group) != SENTINEL_ID || (l && l->revision >= item->revision))
        return;
    if (!l) {
        l = need(sizeof *l);
        snprintf(l->group, sizeof l->group, "%s", group);
        l->next = n->primaries;
        n->primaries = l;
    }
    l->revision = item->revision;
    l->epoch = consensus_epoch_in(item->value);
    endpoint_set(&l->at, host, json_integer_value(json_object_get(item->value, "port")), false);
    snprintf(l->id, sizeof l->id, "%.*s", (int)SENTINEL_ID, /* the list begins with the primary */
        json_string_value(json_object_get(item->value, "synced")) ?: "");
    const char *by = json_string_value(json_object_get(item->value, "by"));
    if (by && strcmp(by, s->id) == 0)
        peer_links_notify(s, 0);
    if (l->epoch > s->epoch)
        s->epoch = l->epoch; /* nodes move between shards, so tokens must be comparable */
    own_server_update_map(s);
}

void
node_primaries_take_renewal(const struct node *n, const char *group, const json_t *value)
{
    struct shard_primary *l = node_primary_record(n, group);
    if (!l)
        return; /* the next renewal comes soon */
    l->renewed_ms = clock_ms();
    l->lease_ms = json_integer_value(json_object_get(value, "ms"));
}

/* Clocks may differ in speed, and this node sees a renewal only when it reads etcd. */
bool
node_has_lease(const struct sentinel *s, const char *group)
{
    const struct shard_primary *l = node_primary_record(s->node, group);
    return l && l->renewed_ms &&
        clock_ms() - l->renewed_ms < l->lease_ms * 5 / 4 + 2 * consensus_period_ms(s);
}

static int
port_of(const struct sentinel *s, const struct stored_node *n)
{
    return s->settings.tls_links ? n->tls_port : n->port;
}

void
node_endpoint(const struct sentinel *s, const struct stored_node *n, struct endpoint *at)
{
    endpoint_set(at, n->ip, port_of(s, n), false);
}

bool
node_is_at(const struct sentinel *s, const struct stored_node *n, const struct endpoint *at)
{
    return port_of(s, n) == at->port && strcmp(n->ip, at->ip) == 0;
}

const char *
node_group_in(const struct sentinel *s, const struct stored_map *r)
{
    const struct stored_node *own = stored_map_find(r, s->id);
    return own ? own->group : s->id;
}

const char *
node_own_group(const struct sentinel *s)
{
    return node_group_in(s, &s->node->map);
}

const struct stored_node *
node_primary(const struct sentinel *s, const char *group)
{
    const struct stored_map *r = &s->node->map;
    const struct shard_primary *l = node_primary_record(s->node, group);
    const struct endpoint *at = l ? &l->at : NULL;
    const struct stored_node *first = NULL;
    const struct group *own = s->groups;
    /* a map edit may have read a newer record of this node's shard */
    if (own && strcmp(own->name, group) == 0 && !(l && l->revision > own->record.revision))
        at = group_primary_address(own);
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *n = &r->nodes[i];
        if (strcmp(n->group, group) != 0)
            continue;
        if (at && node_is_at(s, n, at))
            return n;
        /* a primary that has moved; or the shard's creator, until etcd has a record */
        if (!first || strcmp(n->id, l && l->id[0] ? l->id : group) == 0)
            first = n;
    }
    return first;
}

bool
node_is_primary(const struct sentinel *s)
{
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    return own && node_primary(s, own->group) == own;
}

int64_t
node_record_revision(const struct sentinel *s, const char *group)
{
    const struct shard_primary *l = node_primary_record(s->node, group);
    return l ? l->revision : 0;
}

uint64_t
node_epoch_of(const struct sentinel *s, const char *group)
{
    const struct shard_primary *l = node_primary_record(s->node, group);
    return l ? l->epoch : strcmp(group, s->id) == 0 ? s->node->epoch : 0;
}

void
node_primaries_restart(struct sentinel *s)
{
    for (struct shard_primary *l = s->node->primaries; l; l = l->next)
        l->revision = 0;
}

/* ---- which nodes are down -------------------------------------------------------------------- */

bool
node_is_down(const struct sentinel *s, const struct stored_node *n, bool agent)
{
    enum verdict verdict = strcmp(n->id, s->id) == 0 ? VERDICT_UP : down_verdict(s, n);
    return verdict == VERDICT_SILENT ||
        (!agent && verdict_is_failure(verdict) && !down_has_successor(s, n));
}

uint64_t
node_status_digest(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    const struct stored_node *own = stored_map_find(r, s->id);
    const struct stored_node *primary = own ? node_primary(s, own->group) : NULL;
    uint64_t sum = crc64(0, &s->epoch, sizeof s->epoch);
    sum = primary ? crc64(sum, primary->id, sizeof primary->id) : sum;
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *n = &r->nodes[i];
        enum verdict verdict = down_verdict(s, n);
        unsigned down[] = {verdict, verdict != VERDICT_UP && down_has_successor(s, n)};
        sum = crc64(sum, down, sizeof down);
    }
    return sum;
}
