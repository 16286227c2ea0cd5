/* acl_permit.h - enforces the rights of a session's user, and logs refusals.
 *
 * acl_permit.c also has the checks `login` and `rights` (server/check.h), which refuse requests.
 *
 * Process: workers. Locks: CHANNELS, when users have changed.
 */
#ifndef KVSTASH_ACL_ACL_PERMIT_H
#define KVSTASH_ACL_ACL_PERMIT_H

#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_users.h"
#include "runtime/call/command_databases.h"

/* May the session run this request, by its user as last read? False: `error` has the reply, and ACL
 * LOG has an entry. */
#define ACL_PERMIT_ERROR_MAX 128
bool acl_permit_request(struct engine *e, struct session *s, const struct command_request *q,
    char error[ACL_PERMIT_ERROR_MAX]);
/* May it run this command of EXEC, whose rights may have changed since MULTI? False: an error was
 * replied. */
bool acl_permit_queued(struct cmd *c);
/* The same for a command that a script calls; NULL: it may, else the reason. */
const char *acl_permit_called(struct engine *e, struct session *s, const struct command_row *row,
    int argc, const struct resp_arg *argv);
/* The same, without logging (redis.acl_check_cmd). */
bool acl_permit_would_allow(
    const struct cmd *script, const struct command_row *row, int argc, const struct resp_arg *argv);

/* Does the session's user lack any right? Loaders and the replicator have no user. */
static inline bool
acl_permit_is_limited(const struct session *s)
{
    return s->user && !s->unlimited;
}
/* The check for every command that uses keys which its arguments do not name. It neither replies
 * nor logs. */
bool acl_permit_keys(const struct cmd *c, const struct acl_keys *keys);
/* Notes in ACL LOG and the audit that such a command was refused because of this name. */
void acl_permit_log_key(const struct cmd *c, const char *name, size_t len);
/* May a client that tracks be told that these keys of a database have changed? */
bool acl_permit_tracked(const struct session *s, unsigned db, const struct acl_keys *keys);

/* For commands between nodes that skip the checks of keys: the user must be allowed to run PSYNC,
 * which gives all keys too. False: an error was replied. */
bool acl_permit_node(struct cmd *c);

#endif
