/* formation.c - see formation.h. */
#include "lib/topology/formation.h"

#include <limits.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "lib/topology/node_list.h"
#include "lib/topology/rule.h"

struct formation_step
formation_next(const enum listed_state states[], unsigned count, unsigned self)
{
    xassert(self < count && states[self] != LISTED_IN_CLUSTER);
    if (states[self] != LISTED_EMPTY && RULE(ONLY_EMPTY))
        return (struct formation_step){FORMATION_WAIT, self};
    for (unsigned i = 0; i < count; i++)
        if (states[i] == LISTED_IN_CLUSTER)
            return (struct formation_step){FORMATION_JOIN, i};
    for (unsigned i = 0; i < count; i++)
        if (states[i] != LISTED_EMPTY && RULE(ALL_ANSWER))
            return (struct formation_step){FORMATION_WAIT, i};
    if (self != 0 && RULE(FIRST_FOUNDS))
        return (struct formation_step){FORMATION_WAIT, 0};
    return (struct formation_step){FORMATION_FOUND, self};
}

/* A primary without a token would seem to have lost its data if its replica has one, and the shard
 * could then promote neither. */
bool
formation_has_joined(const struct joiner_facts *node)
{
    return node->lives && node->is_alone && (node->has_lease || !RULE(FIRST_LEASE));
}

/* The first node of the list that is in the same domain as this one. */
static unsigned
first_in_domain(const char *const domains[], unsigned node)
{
    unsigned first = 0;
    while (first < node && (strcmp(domains[first], domains[node]) != 0 || !RULE(SHARD_SPREAD)))
        first++;
    return first;
}

unsigned
formation_assign(
    const char *const domains[], unsigned count, unsigned replicas, unsigned master_of[])
{
    xassert(count > 0 && count <= NODE_LIST_MAX);
    unsigned shards = replicas < count ? count / (1 + replicas) : 1, dealt = 0;
    unsigned domain_of[NODE_LIST_MAX], shard_of[NODE_LIST_MAX], masters_in[NODE_LIST_MAX] = {0};
    for (unsigned i = 0; i < count; i++)
        domain_of[i] = first_in_domain(domains, i);

    /* Round-robin, one domain after the other: neighbours in that order get different shards. */
    for (unsigned domain = 0; domain < count; domain++)
        for (unsigned i = domain; i < count; i++)
            if (domain_of[i] == domain)
                shard_of[i] = dealt++ % shards;
    xassert(dealt == count);

    for (unsigned shard = 0; shard < shards; shard++) {
        unsigned master = UINT_MAX;
        for (unsigned i = 0; i < count; i++)
            if (shard_of[i] == shard &&
                (master == UINT_MAX || masters_in[domain_of[i]] < masters_in[domain_of[master]]))
                master = i;
        xassert(master < count);
        masters_in[domain_of[master]]++;
        for (unsigned i = 0; i < count; i++)
            if (shard_of[i] == shard)
                master_of[i] = master;
    }
    for (unsigned i = 0; i < count; i++)
        xassert(master_of[master_of[i]] == master_of[i]);
    return shards;
}

int
formation_shard_for(const struct formation_shard shards[], unsigned count, unsigned replicas)
{
    const struct formation_shard *best = NULL;
    for (const struct formation_shard *s = shards; s < shards + count; s++) {
        xassert(s->nodes > 0);
        if (s->nodes > replicas)
            continue;
        if (!best || s->nodes < best->nodes ||
            (s->nodes == best->nodes && best->shares_domain && !s->shares_domain))
            best = s;
    }
    return best ? (int)(best - shards) : -1;
}

enum succession
formation_replace(const struct predecessor_facts *old)
{
    if (!old->is_silent && RULE(SILENT_NAME))
        return SUCCESSION_WAIT_FOR_SILENCE;
    if (old->etcd_is_weak && RULE(MEMBER_FIRST))
        return SUCCESSION_WAIT_FOR_ETCD;
    if (old->has_other_primary)
        return SUCCESSION_REPLICATE;
    if ((!old->all_replaced && RULE(ALL_REPLACED)) || (old->may_have_lease && RULE(OLD_LEASE)))
        return SUCCESSION_WAIT_FOR_PRIMARY;
    return SUCCESSION_TAKE_SLOTS;
}
