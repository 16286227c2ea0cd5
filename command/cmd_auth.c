/* cmd_auth.c - AUTH, and the log-in that HELLO shares (contract in cmd_auth.h).
 *
 * A user without a password is let in with any, as in Redis.
 */
#include "command/cmd_auth.h"

#include <string.h>

#include "lib/acl/acl_names.h"
#include "runtime/acl/acl_audit.h"
#include "runtime/acl/acl_builtin.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_log.h"
#include "runtime/clients/clients.h"
#include "types/common/cmd_rows.h"

static const struct resp_arg default_name = {.data = ACL_DEFAULT, .len = sizeof ACL_DEFAULT - 1};

/* The password is hashed in any case, so that the time does not tell which users there are.
 * A server that was down while the links' password changed needs those links to learn of that. */
static bool
lets_in(struct engine *e, const struct acl_user *u, const struct resp_arg *name,
    const struct resp_arg *password)
{
    static const struct acl_user nobody = {.flags = ACL_USER_OFF};
    const struct acl_user *who = u ? u : &nobody;
    bool fits = acl_user_has_password(who, password->data, password->len);
    fits = fits ||
        acl_list_is_own_login(e, (struct user_text){name->data, name->len},
            (struct user_text){password->data, password->len});
    return (fits | ((who->flags & ACL_USER_NOPASS) != 0)) && !(who->flags & ACL_USER_OFF);
}

static void
admit_user(struct engine *e, struct session *s, struct acl_user *u, const struct acl_rule *who)
{
    acl_users_become(e, s, u);
    s->flags |= SESSION_AUTHENTICATED;
    acl_audit(e, s, "login", who, NULL);
    clients_update(e, s);
}

bool
cmd_auth_login(struct cmd *c, const struct resp_arg *name, const struct resp_arg *password)
{
    name = name ? name : &default_name;
    const struct acl_rule who = {name->data, name->len};
    struct acl_user *u = acl_users_take(c->engine, name->data, name->len);
    if (!lets_in(c->engine, u, name, password)) {
        acl_users_drop(c->engine, u);
        acl_log_add(c->engine, c->session, ACL_DENIED_AUTH, c->inside ? ACL_IN_MULTI : ACL_TOPLEVEL,
            cmd_arg(c, 0), cmd_arg_len(c, 0), name->data, name->len);
        acl_audit(c->engine, c->session, "login refused", &who, NULL);
        cmd_error(c, "WRONGPASS invalid username-password pair or user is disabled.");
        return false;
    }
    admit_user(c->engine, c->session, u, &who);
    return true;
}

bool
cmd_auth_login_certified(struct engine *e, struct session *s, const char *name, size_t len)
{
    const struct acl_rule who = {name, len};
    const bool is_valid = !memchr(name, 0, len) && !acl_builtin_find(name, len) &&
        !acl_name_is_reserved(name, len);
    struct acl_user *u = is_valid ? acl_users_take(e, name, len) : NULL;
    if (!u || (u->flags & ACL_USER_OFF)) {
        acl_users_drop(e, u);
        acl_audit(e, s, "login refused", &who, NULL);
        return false;
    }
    admit_user(e, s, u, &who);
    return true;
}

void
cmd_auth_log_out(struct cmd *c)
{
    acl_users_become(c->engine, c->session, NULL);
    c->session->flags &= ~(uint64_t)SESSION_AUTHENTICATED;
    if (acl_users_are_open(c->engine))
        c->session->flags |= SESSION_AUTHENTICATED;
}

void
cmd_auth(struct cmd *c)
{
    if (c->argc > 3) {
        cmd_error_syntax(c);
        return;
    }
    if (c->argc == 2 && (acl_users_default(c->engine) & ACL_USER_NOPASS)) {
        cmd_error(c,
            "ERR AUTH <password> called without any password configured for the default user. Are "
            "you sure your "
            "configuration is correct?");
        return;
    }
    if (cmd_auth_login(c, c->argc == 3 ? &c->argv[1] : NULL, &c->argv[c->argc - 1]))
        resp_out_ok(c->out);
}
