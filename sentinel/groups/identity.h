/* identity.h - keeps a sentinel away from servers of other groups (topology/group_id.h).
 *
 * Voting servers state their group in INFO, which is the first question on each connection. Until
 * the answer has passed, the sentinel sends no orders and exchanges no hello messages there. A
 * server of another group is disconnected, and so counts as down.
 *
 * The servers own the ID. A sentinel learns it after each start from a server whose list has the
 * members that the sentinel knows, and again if a group with those members was set up from scratch.
 *
 * Process: sentinel. Fails: logged; the connection is tried again every second.
 */
#ifndef KVSTASH_SENTINEL_IDENTITY_H
#define KVSTASH_SENTINEL_IDENTITY_H

#include "sentinel/sentinel.h"

/* Does the sentinel know enough about the group to reject a server? */
bool identity_is_known(const struct group *g);
/* Checks a server's INFO, and learns from it. False: it is in another group. */
bool identity_admits(struct member *m, const char *info);
/* Could the n words of SENTINEL GREET come from a server of this group? */
bool identity_admits_greeting(const struct group *g, char *const words[], int n);

#endif
