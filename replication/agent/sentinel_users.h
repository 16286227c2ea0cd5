/* sentinel_users.h - tells the sentinel of a group's member who the server's users are.
 *
 * The file has a line for each user that is on, with the hashes of its passwords and no rights
 * (sentinel/front/server_users.h). Only its owner can read it.
 *
 * Process: agent. Locks: CHANNELS, to read the users. Fails: logged; a later turn tries again.
 */
#ifndef KVSTASH_AGENT_SENTINEL_USERS_H
#define KVSTASH_AGENT_SENTINEL_USERS_H

#include "runtime/server/engine.h"

/* Writes the file if the users have changed. Call it each turn, before the sentinel may start. */
void sentinel_users_turn(struct engine *e);

#endif
