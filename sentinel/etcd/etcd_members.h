/* etcd_members.h - adds, replaces and removes etcd members, so that three sentinels run one each.
 *
 * With one member, etcd is lost with its machine; with three it survives the loss of any one. It
 * grows as soon as there are three sentinels. A new member joins as a learner, copies the data, and
 * only then gets a vote, so that it never delays the others. Members run on different machines
 * (except on loopback addresses, for trials). For the few seconds until the third member votes, the
 * failure of either of the first two stops etcd.
 *
 * Members are replaced one at a time:
 *
 *   - by a sentinel without a member, once the member's sentinel has been away for
 *     `engine-member-timeout`;
 *   - after three seconds (ten in a cluster), by a sentinel that started during that absence;
 *   - at once, by the sentinel of the same machine, if its data are lost or its etcd cannot start.
 *
 * A sentinel that returns and finds its member replaced stops it.
 *
 * etcd admits a member only when its voters have been connected for five seconds. If sentinels are
 * replaced faster, the next one delays its exit (etcd_members_may_exit).
 *
 * In a cluster a member also moves to a better node (node/membership/etcd_placement.h): a fourth
 * one joins, then one of the four leaves. The member of a node that shuts down or leaves the
 * cluster moves in the same order.
 *
 * Members reach each other over relays (etcd_transport.h). Members that 0.3.0 created give up
 * their TCP ports one by one (legacy_ports.h).
 *
 * The etcd key `engine` holds the membership record: the members, the sentinel that is about to
 * join, and the member that is about to leave. If the only member wants to leave, any other
 * sentinel may join, wherever it runs. Members leave one at a time.
 *
 * Process: sentinel. Fails: logged; the step is tried again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_MEMBERS_H
#define KVSTASH_SENTINEL_ETCD_MEMBERS_H

#include <jansson.h>

#include "lib/topology/placement.h"
#include "sentinel/sentinel.h"

/* The shutdown of a cluster's node. */
struct etcd_shutdown {
    int64_t since_ms; /* when it began */
    /* So long after that, and at most 15 s, the node waits for another one to take its member.
     * Members that shut down together share this time. */
    int64_t wait_ms;
    bool served_slots;    /* at since_ms */
    bool cluster_goes_on; /* most shards with slots keep a running node, or none has slots */
};

void etcd_members_turn(struct sentinel *s);
/* Is a place free, and will one of the running sentinels take it? */
bool etcd_members_awaits_member(const struct sentinel *s);
/* Does the local member vote, or is this sentinel not about to get a member? A sentinel that has
 * just started also waits for the other members that etcd can get. */
bool etcd_members_are_settled(const struct sentinel *s);
/* Removes the local member so that etcd keeps working: dead members are removed first, and if no
 * other member remains, another node joins first. In a cluster it waits up to 15 s for a node that
 * can take its place. Call it until it returns true. */
bool etcd_members_leave(struct sentinel *s);
/* The node is shutting down, and may never return. Gives its member up if etcd would otherwise lose
 * its majority, or if the node served no slots and another one can take the member. etcd keeps its
 * size unless the cluster goes on, and nothing moves if all nodes shut down. Call it until it
 * returns true. */
bool etcd_members_hand_over(struct sentinel *s, const struct etcd_shutdown *stop);
/* A group's sentinel has been shutting down since since_ms. False while etcd needs its member to
 * admit another one, and while that member moves to a sentinel that has none, or leaves because its
 * server was removed from the group. Call it until it returns true. */
bool etcd_members_may_exit(struct sentinel *s, int64_t since_ms);
/* Like etcd_members_leave, for another node that was asked to leave. A running node removes its
 * member itself. */
bool etcd_members_expel(struct sentinel *s, const char *id);
/* The reason why etcd_members_leave or etcd_members_expel still waits; NULL: none. */
const char *etcd_members_wait_reason(const struct sentinel *s);
/* Cancels etcd_members_leave and etcd_members_expel. A member that has not been removed yet
 * stays. */
void etcd_members_stay(struct sentinel *s);
/* This sentinel has taken the name of sentinel `id`, which is gone, and replaces its member at
 * once. "": it replaces none. */
void etcd_members_replace(struct sentinel *s, const char *id);
/* Does etcd still count on that sentinel, or wait for one that is joining? */
bool etcd_members_wait_for(const struct sentinel *s, const char *id);
/* Asks the local member to join as a fourth one, or to leave as one of four. Applies until the next
 * call. */
void etcd_members_move(struct sentinel *s, enum placement_action step);
/* Of the sentinels that could take a free place, the one with the highest merit does, and among
 * equals the one with the lowest id. A merit is 0 until this is called; NULL stands for all. */
void etcd_members_rate(struct sentinel *s, const char *id, unsigned merit);
bool etcd_members_include(const struct sentinel *s, const char *id);
/* The sentinel whose member waits for another one to join before it leaves; "": none. */
const char *etcd_members_outgoing(const struct sentinel *s);
void etcd_members_set_record(struct sentinel *s, const json_t *value, int64_t revision);
/* The members in the membership record: {"id", "client", "relays"}. */
const json_t *etcd_members_recorded(const struct etcd_cluster *e);
/* Does the record have all three members, with none joining or leaving? */
bool etcd_members_are_stable(const struct etcd_cluster *e);
/* A string field of a member; "": it is missing. */
const char *etcd_members_text(const json_t *m, const char *field);
/* Might this sentinel or its etcd need to reach the member of that sentinel? */
bool etcd_members_need_route(const struct sentinel *s, const char *id);

#endif
