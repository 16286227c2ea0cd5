/* identity.h - checks by the group ID that servers, records and sentinels belong to the watched
 * group (topology/group_id.h).
 *
 * Voting servers report their group in INFO, which the sentinel requests first on each connection.
 * Until the reply has passed the check, it changes no role and exchanges no hello messages there.
 * It disconnects a server of another group, which therefore counts as down.
 *
 * The servers own the ID. A sentinel learns it from a server whose list has the members that the
 * sentinel knows, and again if a group with those members was set up from scratch. It describes the
 * group as "ID|LIST|ADDRESSES THAT IT KNOWS": in the group's record in etcd, in engine.json for its
 * next start, and when it offers its etcd to another sentinel.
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

/* The descriptions of all groups that have an ID, as a JSON object by name. The caller frees it. */
char *identity_of_groups(const struct sentinel *s);
/* Takes the IDs from such a text of an earlier run. */
void identity_recall(struct sentinel *s, const char *groups);
/* Checks such a text of another sentinel. False: one of the names means another group there. */
bool identity_admits_sentinel(const struct sentinel *s, const char *groups);

/* The description for the next write of the group's record; it may lie in `room`. */
const char *identity_for_record(const struct group *g, char room[GROUP_ID_TEXT]);
/* Could a record with this description be the group's, perhaps from before it was set up again? */
bool identity_admits_record(const struct group *g, const char *description);
/* Takes the ID from a description, if none is known yet. */
void identity_adopt(struct group *g, const char *description);
/* Does the primary state an ID that the record lacks? */
bool identity_is_unrecorded(const struct group *g);

#endif
