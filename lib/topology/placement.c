/* placement.c - see placement.h. */
#include "lib/topology/placement.h"

#include <string.h>

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define SET_MAX 9u /* members; etcd never has nearly as many */
#define NONE SET_MAX

struct member_set {
    const struct placement_node *node[SET_MAX];
    unsigned count;
};

/* Scores the set without the member at this index. A domain is worth more than all primaries. */
static unsigned
score_without(const struct member_set *set, unsigned without)
{
    unsigned domains = 0, masters = 0;
    for (unsigned i = 0; i < set->count; i++) {
        if (i == without)
            continue;
        bool is_new = true;
        for (unsigned k = 0; k < i; k++)
            is_new &= k == without || strcmp(set->node[k]->domain, set->node[i]->domain) != 0;
        domains += is_new && RULE(MEMBER_SPREAD);
        masters += set->node[i]->is_master && RULE(AT_MASTERS);
    }
    return domains * (SET_MAX + 1) + masters;
}

/* The index of the member whose removal costs least. */
static unsigned
find_spare(const struct member_set *set)
{
    unsigned spare = 0;
    for (unsigned i = 1; i < set->count; i++)
        if (score_without(set, i) > score_without(set, spare))
            spare = i;
    return spare;
}

/* The node that improves the set most when it replaces a member. */
static struct placement_step
find_joiner(const struct placement_node nodes[], unsigned count, struct member_set set)
{
    struct placement_step step = {PLACEMENT_STAY, 0};
    unsigned best = score_without(&set, NONE);
    xassert(set.count == PLACEMENT_MEMBERS);
    set.count++;
    for (unsigned i = 0; i < count; i++) {
        if (nodes[i].is_member || !nodes[i].is_up)
            continue;
        set.node[PLACEMENT_MEMBERS] = &nodes[i];
        unsigned spare = find_spare(&set), score = score_without(&set, spare);
        if (score <= best)
            continue;
        best = score;
        step = RULE(JOIN_FIRST)
            ? (struct placement_step){PLACEMENT_JOIN, i}
            : (struct placement_step){PLACEMENT_LEAVE, (unsigned)(set.node[spare] - nodes)};
    }
    return step;
}

static struct placement_step
find_step(const struct placement_node nodes[], unsigned count)
{
    const struct placement_step stay = {PLACEMENT_STAY, 0};
    struct member_set set = {.count = 0};
    for (unsigned i = 0; i < count; i++) {
        if (!nodes[i].is_member)
            continue;
        if (!nodes[i].is_up || set.count == SET_MAX)
            return stay;
        set.node[set.count++] = &nodes[i];
    }
    if (set.count > PLACEMENT_MEMBERS)
        return (struct placement_step){
            PLACEMENT_LEAVE, (unsigned)(set.node[find_spare(&set)] - nodes)};
    return set.count == PLACEMENT_MEMBERS ? find_joiner(nodes, count, set) : stay;
}

struct placement_step
placement_next(const struct placement_node nodes[], unsigned count)
{
    const struct placement_step step = find_step(nodes, count);
    if (step.action == PLACEMENT_STAY)
        return step;
    xassert(step.node < count && nodes[step.node].is_up);
    xassert(nodes[step.node].is_member == (step.action == PLACEMENT_LEAVE));
    return step;
}

unsigned
placement_merit(const struct placement_node nodes[], unsigned count, unsigned node)
{
    struct member_set set = {.node = {&nodes[node]}, .count = 1};
    xassert(node < count);
    for (unsigned i = 0; i < count && set.count < SET_MAX; i++)
        if (nodes[i].is_member && i != node)
            set.node[set.count++] = &nodes[i];
    return score_without(&set, NONE);
}
