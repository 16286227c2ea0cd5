/* cmd_auth.h - who is let in, by AUTH, HELLO or a certificate.
 *
 * Process: workers. Locks: CHANNELS while a user is looked up.
 */
#ifndef KVSTASH_COMMAND_CMD_AUTH_H
#define KVSTASH_COMMAND_CMD_AUTH_H

#include "runtime/acl/acl_users.h"
#include "runtime/call/cmd.h"

/* Must this session log in before anything else? */
static inline bool
cmd_auth_is_missing(struct engine *e, const struct session *s)
{
    return !(s->flags & SESSION_AUTHENTICATED) && !acl_users_are_open(e);
}

/* Logs the session in as this user (NULL: "default"). False: an error was replied, and the session is as it was. It takes the
 * same time whatever is wrong. */
bool cmd_auth_login(struct cmd *c, const struct resp_arg *user, const struct resp_arg *password);
/* Logs the session in without a password, as the user that its verified certificate names. False:
 * there is no such user, or it is off. */
bool cmd_auth_login_certified(struct engine *e, struct session *s, const char *name, size_t len);
/* The session is as it was before it logged in. */
void cmd_auth_log_out(struct cmd *c);

#endif
