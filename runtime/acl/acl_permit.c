/* acl_permit.c - checks requests, queued commands and scripts' calls (see acl_permit.h). */
#include "runtime/acl/acl_permit.h"

#include <stdio.h>
#include <string.h>

#include "lib/format/restore_pieces.h"
#include "runtime/acl/acl_audit.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_log.h"
#include "runtime/call/command_table.h"
#include "runtime/server/check.h"
#include "runtime/server/restoring.h"

static struct command_request
request_in(const struct engine *e, unsigned db, const struct command_row *row, int argc,
    const struct resp_arg *argv)
{
    return (struct command_request){row, argc, argv, db, e->region->databases};
}

/* Does the tool of a restore build a value that its user could send in one RESTORE? Replies such
 * as XCLAIM's show data that the user may not read, so the former data must be gone. */
static bool
is_piece_of_restore(
    const struct engine *e, const struct session *s, const struct command_request *q)
{
    static const char *const names[] = {RESTORE_PIECES_COMMANDS, NULL};
    const char *const *name = names;
    if (!restoring_has_cleared(e->control) || !restoring_admits(e->control, s->id))
        return false;
    while (*name && strcmp(*name, q->row->name) != 0)
        name++;
    if (!*name || (!(q->row->flags & CMD_WRITE) && q->argc != 2)) /* EXISTS takes several keys */
        return false;
    const struct resp_arg key = q->argv[strchr(*name, '|') ? 2 : 1], zero = {.data = "0", .len = 1};
    const struct resp_arg argv[] = {{.data = "restore", .len = 7}, key, zero, zero};
    const struct command_request whole = request_in(
        e, q->db, command_find_row("restore", 7), 4, argv);
    int at;
    return acl_check(s->user, &whole, &at) == ACL_ALLOWED;
}

/* Uses the session's user as last read. A session that has none yet is not limited. */
static enum acl_denied
check_and_log(
    struct engine *e, struct session *s, enum acl_context context, const struct command_request *q)
{
    static const char *const events[] = {[ACL_DENIED_DATABASE] = "refused database",
        [ACL_DENIED_COMMAND] = "refused command",
        [ACL_DENIED_KEY] = "refused key",
        [ACL_DENIED_CHANNEL] = "refused channel"};
    int at;
    enum acl_denied denied = acl_permit_is_limited(s) ? acl_check(s->user, q, &at) : ACL_ALLOWED;
    if (!denied || is_piece_of_restore(e, s, q))
        return ACL_ALLOWED;
    struct acl_rule what = {q->row->name, strlen(q->row->name)};
    if (at > 0)
        what = (struct acl_rule){q->argv[at].data, q->argv[at].len};
    acl_log_add(e, s, denied, context, what.text, what.len, NULL, 0);
    acl_audit(e, s, events[denied], NULL, &what);
    return denied;
}

bool
check_login(const struct check_request *q)
{
    if (acl_users_are_open(q->engine))
        return false;
    resp_out_error(q->out, "NOAUTH Authentication required.");
    return true;
}

/* Runs unless acl_users_is_unlimited is true. If the user is gone, the client is closed without a
 * reply. */
bool
check_rights(const struct check_request *q)
{
    struct session *s = q->session;
    if (!acl_users_is_current(q->engine, s) && !acl_users_renew(q->engine, s)) {
        s->end = SESSION_END_USER;
        s->flags |= SESSION_CLOSE_NOW;
        return true;
    }
    char error[ACL_PERMIT_ERROR_MAX];
    const struct command_request r = request_in(q->engine, q->db, q->row, q->argc, q->argv);
    if (acl_permit_request(q->engine, s, &r, error))
        return false;
    resp_out_error(q->out, error);
    return true;
}

bool
acl_permit_request(struct engine *e, struct session *s, const struct command_request *q,
    char error[ACL_PERMIT_ERROR_MAX])
{
    enum acl_denied denied = check_and_log(e, s, s->multi ? ACL_IN_MULTI : ACL_TOPLEVEL, q);
    if (denied == ACL_DENIED_DATABASE)
        snprintf(error, ACL_PERMIT_ERROR_MAX, "NOPERM No permissions to access database");
    else if (denied == ACL_DENIED_KEY || denied == ACL_DENIED_CHANNEL)
        snprintf(error, ACL_PERMIT_ERROR_MAX,
            "NOPERM this user has no permissions to access one of the %s used as arguments",
            denied == ACL_DENIED_KEY ? "keys" : "channels");
    else if (denied)
        snprintf(error, ACL_PERMIT_ERROR_MAX,
            "NOPERM this user has no permissions to run the '%s' command", q->row->name);
    return !denied;
}

bool
acl_permit_queued(struct cmd *c)
{
    static const char *const reasons[] = {
        [ACL_DENIED_DATABASE] = "no permission to access the database",
        [ACL_DENIED_COMMAND] = "no permission to execute the command or subcommand",
        [ACL_DENIED_KEY] = "no permission to touch the specified keys",
        [ACL_DENIED_CHANNEL] = "no permission to access one of the channels used as arguments"};
    const struct command_request q = request_in(
        c->engine, c->session->db, c->row, c->argc, c->argv);
    enum acl_denied denied = check_and_log(c->engine, c->session, ACL_IN_MULTI, &q);
    if (denied)
        cmd_error(c,
            "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
            "EXEC call. This "
            "command is no longer allowed for the following reason: %s",
            reasons[denied]);
    return !denied;
}

const char *
acl_permit_called(struct engine *e, struct session *s, const struct command_row *row, int argc,
    const struct resp_arg *argv)
{
    static const char key[] = "The user executing the script can't access at least one of the keys "
                              "mentioned in the command arguments";
    static const char *const reasons[] = {[ACL_ALLOWED] = NULL,
        [ACL_DENIED_DATABASE] = "ACL failure in script: No permissions to access database",
        [ACL_DENIED_COMMAND] = "The user executing the script can't run this command or subcommand",
        [ACL_DENIED_KEY] = key,
        [ACL_DENIED_CHANNEL] =
            "The user executing the script can't publish to the channel mentioned in the command"};
    const struct command_request q = request_in(e, s->db, row, argc, argv);
    return reasons[check_and_log(e, s, ACL_IN_SCRIPT, &q)];
}

bool
acl_permit_keys(const struct cmd *c, const struct acl_keys *keys)
{
    const struct command_request q = request_in(c->engine, c->db, c->row, c->argc, c->argv);
    return !acl_permit_is_limited(c->session) || acl_check_keys(c->session->user, &q, keys);
}

bool
acl_permit_tracked(const struct session *s, unsigned db, const struct acl_keys *keys)
{
    return !acl_permit_is_limited(s) ||
        acl_check_keys(s->user, &(struct command_request){.db = db}, keys);
}

bool
acl_permit_would_allow(
    const struct cmd *script, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    const struct session *s = script->session;
    const struct command_request q = request_in(script->engine, s->db, row, argc, argv);
    int at;
    return !s->user || acl_check(s->user, &q, &at) == ACL_ALLOWED;
}

void
acl_permit_log_key(const struct cmd *c, const char *name, size_t len)
{
    struct engine *e = c->engine;
    const struct acl_rule key = {name, len};
    const enum acl_context context = e->exec.in_script ? ACL_IN_SCRIPT
        : c->inside                                    ? ACL_IN_MULTI
                                                       : ACL_TOPLEVEL;
    acl_log_add(e, c->session, ACL_DENIED_KEY, context, key.text, key.len, NULL, 0);
    acl_audit(e, c->session, "refused key", NULL, &key);
}

bool
acl_permit_node(struct cmd *c)
{
    static const struct resp_arg psync[] = {
        {.data = "psync", .len = 5}, {.data = "?", .len = 1}, {.data = "-1", .len = 2}};
    if (!acl_permit_is_limited(c->session) ||
        acl_permit_would_allow(c, command_find_row("psync", 5), 3, psync))
        return true;
    cmd_error(c, "NOPERM this command needs the permission to run PSYNC");
    return false;
}
