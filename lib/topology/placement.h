/* placement.h - which nodes of a cluster run the three members of its engine.
 *
 * The members are to be in different failure domains, so that no machine takes two with it. Within
 * that rule they run at masters: a cluster needs its masters anyway, and then no loss of replicas
 * stops it. A member moves in two steps, and only if the result is better: a fourth one joins,
 * then one of the four leaves. So the engine survives the loss of a member at every moment.
 *
 * Process: any. Locks, clocks, sockets and files: none. Fails: asserts its arguments.
 */
#ifndef KVSTASH_TOPOLOGY_PLACEMENT_H
#define KVSTASH_TOPOLOGY_PLACEMENT_H

#include <stdbool.h>

#define PLACEMENT_MEMBERS 3u

struct placement_node {
    const char *domain; /* nodes with equal texts can fail together */
    bool is_member;
    bool is_master; /* of a shard that has slots */
    bool is_up;     /* it lives, and can run a member */
};

struct placement_step {
    enum placement_action { PLACEMENT_STAY, PLACEMENT_JOIN, PLACEMENT_LEAVE } action;
    unsigned node; /* that joins or leaves */
};

/* The next step. All nodes get the same one if they list the nodes in the same order. Nothing
 * moves while a member is down or missing: the engine replaces that one first. */
struct placement_step placement_next(const struct placement_node nodes[], unsigned count);
/* How good the members would be together with that node; more is better. While the engine has
 * fewer than three members, the best node joins first, which spares later moves. */
unsigned placement_merit(const struct placement_node nodes[], unsigned count, unsigned node);

#endif
