/* acl_watcher.h - derives the shared user with which sentinels watch the other servers of their
 * group or cluster.
 *
 * It stands for one of the operator's users, its **sponsor**: `default` in a group with
 * requirepass, and else masteruser. Its password is a hash of requirepass or masterauth, and is
 * valid only while the sponsor is on and accepts that password. It may always watch the server. It
 * may steer the server only as far as the sponsor may, because the right to choose a server's
 * primary is the right to replace its keys, functions and replicated users.
 *
 * Redis and 0.10.0 lack this user, and its password differs between servers during a change. So a
 * sentinel first sends the configured login, which stays in force if the second AUTH fails.
 *
 * Process: workers; the agent reads the password. Locks: CONFIG, and those of acl_users_take.
 */
#ifndef KVSTASH_ACL_ACL_WATCHER_H
#define KVSTASH_ACL_ACL_WATCHER_H

#include "lib/acl/acl_user.h"

struct engine;

/* Its password now; "": the server has no sentinel, or no password. */
void acl_watcher_password(struct engine *e, char password[ACL_HASH_DIGITS + 1]);
/* The user with its present rights, as a new object without references. NULL: it has no password
 * or no sponsor, or there is no memory. */
struct acl_user *acl_watcher_make(struct engine *e);

#endif
