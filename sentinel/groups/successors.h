/* heirs.h - which servers may lead a group next: its record in the engine.
 *
 * A new follower is first told to the leader, whose lease then ends without its acknowledgement, and may lead
 * afterwards. One that is gone for ten minutes may first lead no more, and then the leader hears of that. Each step
 * is a new record (agree.h), written by the sentinel that keeps the group.
 *
 * Process: sentinel. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SUCCESSORS_H
#define KVSTASH_SENTINEL_GROUPS_SUCCESSORS_H

#include "sentinel/sentinel.h"

/* Each turn: takes the group over, or new servers into it. */
void successors_turn(struct group *g);
/* Who may lead next if this one leads; the caller's to free. */
char **successors_of(const struct group *g, const struct member *primary);
/* Have its servers had leases, maybe from an engine that is lost? */
bool successors_are_managed(const struct group *g);
/* Is the leader to go on under the record's token? If it has none of the group's data, only if nobody
 * else has them: each follower has said so, or is away. */
bool successors_primary_may_stay(const struct member *primary);
/* Is the leader a server that has never led nor followed, though its group is older? It has lost its
 * region and its files, or another one was started at its address. Followers would replace their data
 * with its empty copy: it counts as down, and one of them is to lead. */
bool successors_primary_is_blank(const struct member *m);

#endif
