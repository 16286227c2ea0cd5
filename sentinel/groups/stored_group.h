/* stored_group.h - stores a group's membership on its data servers, and recovers it for sentinels
 * that have lost their state.
 *
 * Each server stores on its disk which etcd it belongs to, the addresses of the sentinels that run
 * etcd's members, and which servers may be the primary (KVSTASH GROUP writes this; KVSTASH STATE
 * reports it). So the group survives even if all sentinels lose their disks.
 *
 * Members: after its start, and while there is no primary, a sentinel adds the servers that other
 * servers or etcd list.
 *
 * Greetings: a server that no sentinel polls, or that has no primary, sends these sentinels the
 * group's name and its servers, because their files may name a server that never returns (SENTINEL
 * GREET, replicator/greet.h). If another server acts as the primary, they accept it (failover.c).
 * The sender adds its own address, since it may have moved.
 *
 * Lost etcd: the old etcd is lost for good when most of the sentinels that ran it use another one.
 * Without a majority it allows no lease and no failover.
 *
 * Silence: sentinels with new addresses cannot detect that. Then the group moves to this etcd when
 * all its servers answer here, and no sentinel of the old etcd has contacted any of them for some
 * time. An old etcd across a partition then finds no server that still belongs to it.
 *
 * If neither applies, the group stays as it is, since the old etcd may have a primary elsewhere;
 * owner.h describes what an administrator can do. Cluster nodes use the cluster map instead
 * (node/).
 *
 * Process: sentinel. Fails: it repeats a command that a server does not accept. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_STORED_GROUP_H
#define KVSTASH_SENTINEL_GROUPS_STORED_GROUP_H

#include "sentinel/sentinel.h"

/* Each turn. */
void stored_group_turn(struct sentinel *s);
/* Adds the server at this address, which another server, a sentinel or etcd has listed. */
void stored_group_add(struct group *g, const char *address);
/* SENTINEL GREET: a data server sends its address, its group's name, and all servers that may be
 * the primary, in n words, at most STORED_GROUP_GREET_WORDS. */
#define STORED_GROUP_GREET_WORDS 10
void stored_group_on_greeting(struct sentinel *s, char *const words[], int n);
/* Writes the addresses of the sentinels that run etcd, as servers store them. "": some are unknown,
 * or etcd is external. */
void stored_group_etcd_at(const struct sentinel *s, char text[STORED_GROUP_TEXT]);
/* Is the etcd to which this server belongs lost for good? */
bool stored_group_etcd_is_lost(const struct member *m);
/* Do all servers of the group answer, and has no sentinel of another etcd contacted them for some
 * time? */
bool stored_group_is_silent(const struct group *g);
/* The number of servers in the longest member list that any server stores; 0: none has a list. */
unsigned stored_group_count(const struct group *g);
/* Does the member list that `m` stores contain `other`? */
bool stored_group_lists(const struct member *m, const struct member *other);

#endif
