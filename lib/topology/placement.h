/* placement.h - chooses the nodes of a cluster that run the three etcd members.
 *
 * The members should be in different failure domains, so that one machine's failure never stops
 * two. Within that rule they run on primaries: a cluster needs its primaries anyway, and then no
 * loss of replicas stops it. A member moves in two steps, and only if the result is better: a
 * fourth one joins, then one of the four leaves. So etcd survives the loss of a member at every
 * moment.
 *
 * Process: any. Locks, clocks, sockets and files: none. Fails: asserts its arguments.
 */
#ifndef KVSTASH_TOPOLOGY_PLACEMENT_H
#define KVSTASH_TOPOLOGY_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#define PLACEMENT_MEMBERS 3u

/* How long a server that shuts down waits until others have taken its role and its etcd member.
 * The last fifth of its shutdown-timeout is left for the replicas to get its last writes. */
static inline int64_t
placement_hand_over_ms(int64_t shutdown_timeout_s)
{
    return shutdown_timeout_s * 800;
}

struct placement_node {
    const char *domain; /* nodes with equal texts can fail together */
    bool is_member;
    bool is_master; /* of a shard that has slots */
    bool is_up;     /* it is alive, and can run a member */
};

struct placement_step {
    enum placement_action { PLACEMENT_STAY, PLACEMENT_JOIN, PLACEMENT_LEAVE } action;
    unsigned node; /* that joins or leaves */
};

/* The next step. All nodes get the same one if they list the nodes in the same order. Nothing moves
 * while a member is down or missing: that one is replaced first. */
struct placement_step placement_next(const struct placement_node nodes[], unsigned count);
/* Scores the members together with this node; higher is better. While etcd has fewer than three
 * members, the best node joins first, which avoids later moves. */
unsigned placement_merit(const struct placement_node nodes[], unsigned count, unsigned node);

#endif
