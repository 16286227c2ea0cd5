/* access.c - see access.h.
 */
#include "telemetry/exporter/access.h"

#include <string.h>

#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_users.h"
#include "runtime/call/command_table.h"

/* Without a password, protected-mode admits only clients on this machine. */
static bool
is_protected(struct engine *e, const struct reader *r)
{
    return config_yes(e, PARAM_PROTECTED_MODE) && (acl_users_default(e) & ACL_USER_NOPASS) &&
        !r->here;
}

static bool
may_run(const struct acl_user *u, const char *const command[2])
{
    int arg, argc = command[1] ? 2 : 1;
    struct resp_arg argv[2];
    const struct command_row *row = command_find_row(command[0], strlen(command[0]));
    for (int i = 0; i < argc; i++)
        argv[i] = (struct resp_arg){.data = command[i], .len = strlen(command[i])};
    if (row && command[1])
        row = command_find_sub(row, argv[1].data, argv[1].len);
    const struct command_request q = {row, argc, argv, 0, SHM_DATABASES_MAX};
    return row && acl_check(u, &q, &arg) == ACL_ALLOWED;
}

/* proven: by a certificate, which stands for the password. */
static enum access
access_of_user(
    const struct acl_user *u, bool proven, const char *password, const char *const command[2])
{
    bool known = u && (u->flags & ACL_USER_ON) &&
        (proven || (u->flags & ACL_USER_NOPASS) ||
            (password && acl_user_has_password(u, password, strlen(password))));
    if (!known)
        return ACCESS_UNKNOWN;
    return may_run(u, command) ? ACCESS_GIVEN : ACCESS_DENIED;
}

enum access
access_of(struct engine *e, const struct reader *r, const char *const command[2])
{
    if (!r->proven && is_protected(e, r))
        return ACCESS_PROTECTED;
    const char *who = r->name && r->name[0] ? r->name : ACL_DEFAULT;
    struct acl_user *u = acl_users_take(e, who, strlen(who));
    enum access access = access_of_user(u, r->proven && !r->name, r->password, command);
    acl_users_drop(e, u);
    return access;
}
