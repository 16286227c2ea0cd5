/* memory.h - what data servers keep of their group, for sentinels that have lost it.
 *
 * Each server has on its disk which engine it belongs to, where the sentinels are that run the engine's
 * members, and which servers may lead (KVSTASH GROUP; KVSTASH STATE tells it). So sentinels may lose
 * their disks, all of them too, and go on with the group:
 *
 *     members    while nobody leads, and when it is new, a sentinel takes over the servers that others
 *                name, and the engine
 *     greetings  a server that no sentinel asks, or that has no leader, tells these sentinels the group's name
 *                and which servers there are: their file may name one that never returns (SENTINEL GREET,
 *                replicator/greet.h). If another one leads, that one is the group's leader (change.c). It also says
 *                where it is itself, since it may have moved
 *     engine     the old one is lost for good when most of the sentinels that ran it use another one
 *                now: it has no majority any more, gives no lease, and changes no leader
 *     silence    if that cannot be seen, because sentinels have other addresses, the group goes over
 *                when all its servers answer here and no sentinel of the old engine has said anything to
 *                any of them for some time. An old engine behind a partition then finds no server that
 *                still belongs to it
 *
 * With neither the group stays as it is, since the old engine may have a leader elsewhere; owner.c says
 * what an administrator can do. Nodes of a cluster have their map instead (node/).
 *
 * Process: sentinel. Fails: a server that does not take it is told again. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_STORED_GROUP_H
#define KVSTASH_SENTINEL_GROUPS_STORED_GROUP_H

#include "sentinel/sentinel.h"

/* Each turn. */
void stored_group_turn(struct sentinel *s);
/* Takes over the server at this address, which another one, a sentinel or the engine names. */
void stored_group_add(struct group *g, const char *address);
/* A data server says where it is, what its group is called, and names all that may lead: n words, MEMORY_GREETS at
 * most. One of an earlier version only does the last. */
#define STORED_GROUP_GREET_WORDS 10
void stored_group_on_greeting(struct sentinel *s, char *const words[], int n);
/* Where this engine's members are, as servers keep it. "": not all are known, or somebody else runs them. */
void stored_group_etcd_at(const struct sentinel *s, char text[STORED_GROUP_TEXT]);
/* Is the engine to which this server belongs lost for good? */
bool stored_group_etcd_is_lost(const struct member *m);
/* Do all servers of the group answer, and has no other engine spoken to them for some time? */
bool stored_group_is_silent(const struct group *g);
/* How many servers the group has, by the longest list that one of them keeps; 0: none keeps any. */
unsigned stored_group_count(const struct group *g);
/* Does that server name the other one as a member of the group, which may lead? */
bool stored_group_lists(const struct member *m, const struct member *other);

#endif
