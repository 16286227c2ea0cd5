/* acl_permit.h - may the session's user run this? Requests are refused by the checks `login` and
 * `rights` (server/check.h), which stand beside these functions.
 *
 * Process: workers. Locks: CHANNELS, when users have changed.
 */
#ifndef KVSTASH_ACL_ACL_PERMIT_H
#define KVSTASH_ACL_ACL_PERMIT_H

#include "runtime/acl/acl_users.h"
#include "runtime/call/command_databases.h"

/* May it run this request, with the rights of its last look at its user? False: `error` has the
 * reply, and ACL LOG has an entry. */
#define ACL_PERMIT_ERROR_MAX 128
bool acl_permit_request(struct engine *e, struct session *s, const struct command_request *q,
    char error[ACL_PERMIT_ERROR_MAX]);
/* May it run this command of EXEC, whose rights may have changed since MULTI? False: an error was
 * replied. */
bool acl_permit_queued(struct cmd *c);
/* The same for a command that a script calls; NULL: it may, else the reason. */
const char *acl_permit_called(struct engine *e, struct session *s, const struct command_row *row,
    int argc, const struct resp_arg *argv);
/* The same, only asked (redis.acl_check_cmd). */
bool acl_permit_tells(
    const struct cmd *script, const struct command_row *row, int argc, const struct resp_arg *argv);
/* May it run the command, and read any key besides (SORT BY and GET)? */
bool acl_permit_all_keys(const struct cmd *c);
/* For a command that checks keys by itself: tells ACL LOG and the audit that it was refused the key
 * in this argument. */
void acl_permit_log_key(const struct cmd *c, int arg);

#endif
