/* server_users.h - the users of a group's server, who may ask its sentinel for the primary.
 *
 * The server writes their names and passwords into a file (replication/agent/sentinel_users.h).
 * Whatever their rights there, here they get only the commands that find the primary and its
 * replicas. The sentinel's ACL commands and pages do not know them.
 *
 * Process: sentinel, as a group's member. Fails: logged; the former users stay.
 */
#ifndef KVSTASH_SENTINEL_SERVER_USERS_H
#define KVSTASH_SENTINEL_SERVER_USERS_H

#include "lib/acl/acl_user.h"
#include "sentinel/sentinel.h"

/* Reads the file if it has changed, and closes the clients of users that are gone. */
void server_users_turn(struct sentinel *s);
/* NULL: the server has no such user that is on. Only a client may keep the result beyond a turn. */
const struct acl_user *server_users_find(const struct sentinel *s, const char *name);

#endif
