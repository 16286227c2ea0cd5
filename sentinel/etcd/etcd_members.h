/* grow.h - which sentinels run the engine's members: three of them, as soon as there are three.
 *
 * With one member the engine dies with its machine; with three it outlives any one. A new member
 * joins without a vote, copies the data, and votes then, so that the others are never held up.
 * Members are on different machines (a loopback address is for trials). Until the third one votes,
 * the death of either of two stops the engine; that takes some seconds.
 *
 * A member is replaced, one at a time, when its sentinel has been away for long (the directive
 * `engine-member-timeout`) and another one has no member; by a sentinel that came while it was away after
 * three seconds (ten in a cluster); or at once by the sentinel of the same machine, which has lost
 * its data, or whose etcd cannot start. A sentinel that returns and finds its place taken stops
 * its member.
 *
 * etcd admits a member only when its voters have been connected for five seconds. If sentinels are
 * replaced faster, the next one delays its exit (grow_may_exit).
 *
 * In a cluster a member also moves to a better node (node/membership/seats.h): a fourth one joins, then one
 * of the four leaves.
 *
 * Members reach each other over relays (way.h). An engine of an earlier version has ports; its
 * members give them up one by one as soon as no sentinel of that version lives.
 *
 * The engine's key `engine` has its members, the sentinel that is just about to join, and a member
 * that is about to leave. If that is the only one, any other sentinel joins, wherever it runs.
 * Members leave one at a time.
 *
 * Process: sentinel. Fails: logged; it is tried again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_MEMBERS_H
#define KVSTASH_SENTINEL_ETCD_MEMBERS_H

#include <jansson.h>

#include "lib/topology/placement.h"
#include "sentinel/sentinel.h"

void etcd_members_turn(struct sentinel *s);
/* Does the own member vote, or is this sentinel not about to get one? A sentinel that has just
 * started also waits for the other members that etcd can get. */
bool etcd_members_are_settled(const struct sentinel *s);
/* Takes the own member out of the engine, which goes on without it: dead members are taken out before, and if
 * there is no other one, another node gets one first. To be called again until it is true. */
bool etcd_members_leave(struct sentinel *s);
/* The node has been shutting down since since_ms, and may never return. Gives its member up if
 * etcd would otherwise lose its majority, or if the node served no slots and another one can take
 * the member. Nothing moves if all nodes shut down. To be called again until it is true. */
bool etcd_members_hand_over(struct sentinel *s, int64_t since_ms, bool served_slots);
/* A group's sentinel has been shutting down since since_ms. False while etcd needs its member to
 * admit another one, and while that member moves to a sentinel that has none, or leaves because its
 * server was removed from the group. To be called again until it is true. */
bool etcd_members_may_exit(struct sentinel *s, int64_t since_ms);
/* The same as grow_leave for a node that was told to leave. If it lives, it takes its member out itself. */
bool etcd_members_expel(struct sentinel *s, const char *id);
/* What these two wait for; NULL: nothing. */
const char *etcd_members_wait_reason(const struct sentinel *s);
/* They are called no more: a member that is still there stays. */
void etcd_members_stay(struct sentinel *s);
/* This sentinel has the name of that one, which is gone: it takes its member at once. "": of none. */
void etcd_members_replace(struct sentinel *s, const char *id);
/* Does the engine still count on that sentinel, or wait for one that joins? */
bool etcd_members_wait_for(const struct sentinel *s, const char *id);
/* The own member is to join as a fourth one, or to leave as one of four, until the next call. */
void etcd_members_move(struct sentinel *s, enum placement_action step);
/* Of the sentinels that could take a free place, the one with the highest merit does, and among
 * equals the one with the lowest id. A merit is 0 until this is called; NULL stands for all. */
void etcd_members_rate(struct sentinel *s, const char *id, unsigned merit);
bool etcd_members_include(const struct sentinel *s, const char *id);
void etcd_members_set_record(struct sentinel *s, const json_t *value, int64_t revision);
/* The engine's members, as its record has them: {"id", "client", "relays"}. */
const json_t *etcd_members_recorded(const struct etcd_cluster *e);
/* Does the record have all members, and nobody who joins or leaves? */
bool etcd_members_are_stable(const struct etcd_cluster *e);
/* A text of one of them; "": it has none. */
const char *etcd_members_text(const json_t *m, const char *field);
/* May somebody here need to reach the member of that sentinel? */
bool etcd_members_need_route(const struct sentinel *s, const char *id);

#endif
