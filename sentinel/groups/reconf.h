/* follow.h - whom servers follow: they get their orders, and those that stray are brought back.
 *
 * Behind a change of leaders the others are told some at a time (parallel-syncs), as each may need a
 * copy of all data. Who does not answer, or begins no copy in time, is passed over, and brought
 * back later.
 *
 * A server strays if it leads by itself, or follows somebody else than the group's leader. But it may
 * also be the one that another sentinel has just promoted: a sentinel reads the engine about once a
 * second. So before it brings a server back it asks the engine whether the group's record is still
 * as it knows it. Whoever changes a leader has changed the record before.
 *
 * One sentinel brings servers back at once. If it lives, and does not reach the server, the others do it
 * some seconds later.
 *
 * Process: sentinel. Fails: without an answer of the engine the server stays as it is.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_RECONF_H
#define KVSTASH_SENTINEL_GROUPS_RECONF_H

#include "sentinel/sentinel.h"

/* By whichever order the server takes. */
void reconf_send(struct member *m, const struct endpoint *primary);
/* Does it say that it follows this one? */
bool reconf_replicates(const struct member *m, const struct endpoint *primary);
/* The chosen one leads, and the others are told. True: nobody is left, or failover-timeout is over. */
bool reconf_replicas(struct group *g);
/* Meanwhile INFO of a follower has come: how far is it? */
void reconf_track_progress(struct member *m);
/* INFO of a follower has come: it is brought back if it strays. */
void reconf_check(struct member *m);

#endif
