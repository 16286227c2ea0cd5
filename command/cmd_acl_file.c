/* cmd_acl_file.c - ACL LOAD and SAVE, and the users' lines for CONFIG REWRITE.
 *
 * The master reads and writes the files (master_request.h). What was read is looked at whole before
 * anything changes, and then takes the place of all users in one transaction. As in Redis the
 * clients of all but the default user are closed by that: their users are others, though they may
 * have the same names.
 *
 * Process: workers. Locks: CHANNELS. Crash: the transaction's.
 */
#include <string.h>

#include "runtime/acl/acl_audit.h"
#include "lib/acl/acl_file.h"
#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_start.h"
#include "runtime/acl/acl_users.h"
#include "command/acl_change.h"
#include "command/cmd_acl.h"
#include "runtime/server/master_request.h"
#include "runtime/server/order.h"

static bool
has_file(struct cmd *c)
{
    if (config_yes(c->engine, PARAM_ACLFILE))
        return true;
    cmd_error(c,
        "ERR This Redis instance is not configured to use an ACL file. You may want to specify "
        "users via the "
        "ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
        "configuration file "
        "set) in order to store users in the Redis configuration.");
    return false;
}

/* ---- SAVE ---- */

bool
cmd_acl_lines(struct cmd *c, struct buf *to)
{
    struct acl_lines l;
    if (!acl_store_list(c->engine, &l))
        return false;
    buf_append(to, &l.changes, sizeof l.changes);
    for (size_t i = 0; i < l.n; i++) {
        buf_append_str(to, "user ");
        buf_append(to, l.line[i].name, l.line[i].name_len);
        buf_append_str(to, " ");
        buf_append(to, l.line[i].rules, l.line[i].rules_len);
        buf_append_str(to, "\n");
    }
    acl_lines_close(&l);
    return !buf_failed(to);
}

void
cmd_acl_save(struct cmd *c)
{
    struct buf text;
    int error;
    if (!has_file(c))
        return;
    buf_init(&text);
    if (!c->session->awaits && !cmd_acl_lines(c, &text))
        cmd_error(c, "ERR out of process memory for the users");
    else if (master_request_run(c, MASTER_REQUEST_SAVE_USERS, &text, &error)) {
        if (error)
            cmd_error(c,
                "ERR There was an error trying to save the ACLs. Please check the server logs for "
                "more information");
        else
            resp_out_ok(c->out);
    }
    buf_destroy(&text);
}

/* ---- LOAD ---- */

/* As at a start: whom the file lets in without a password needs the one of requirepass. */
static void
keep_password(struct engine *e, struct acl_user *first)
{
    char password[PARAM_TEXT_MAX];
    config_read_text(e, PARAM_REQUIREPASS, password);
    if ((first->flags & ACL_USER_NOPASS) && password[0] && !acl_list_is_on(e))
        acl_rules_require(first, password, (size_t)config_number(e, PARAM_REQUIREPASS));
    explicit_bzero(password, sizeof password);
}

/* With acl-replicate the passwords in force count instead, because requirepass may have been set on
 * another server, or before a restart. False: tx->want. */
static bool
keep_replicated_passwords(struct engine *e, struct acl_user *first)
{
    struct acl_user *stored;
    uint64_t seen;
    if (!(first->flags & ACL_USER_NOPASS))
        return true;
    if (acl_store_read(e, ACL_DEFAULT, strlen(ACL_DEFAULT), &stored, &seen) != ACL_FOUND) {
        e->tx.want = SHM_WANT_HEAP; /* it cannot be removed */
        return false;
    }
    if (!(stored->flags & ACL_USER_NOPASS)) /* also with no password, which lets nobody in */
        acl_rules_apply(first, "resetpass", strlen("resetpass"), false);
    for (unsigned i = 0; i < stored->passwords.n; i++)
        first->failed |= !acl_items_add(
            &first->passwords, 0, stored->passwords.at[i]->text, ACL_HASH_DIGITS);
    acl_user_free(stored);
    return true;
}

/* The default user goes on, whoever else is new, whatever his name. */
static bool
put_all(struct engine *e, const struct acl_file *f, const struct acl_user *first)
{
    if (!acl_store_clear(e) || !acl_list_keep_former(e))
        return false;
    for (unsigned i = 0; i < f->n; i++) {
        if (f->user[i] != first)
            f->user[i]->id = acl_store_changes(e);
        if (!acl_store_put(e, f->user[i]))
            return false;
    }
    return acl_file_find(f, ACL_DEFAULT, strlen(ACL_DEFAULT)) || acl_store_put(e, first);
}

/* Puts what was read in force. False: tx->want, or no private memory. */
static bool
take(struct cmd *c, const struct acl_file *f)
{
    struct acl_user *named = acl_file_find(f, ACL_DEFAULT, strlen(ACL_DEFAULT)),
                    *first = named ? named : acl_start_plain();
    if (!first) {
        cmd_error(c, "ERR out of process memory for the users");
        return false;
    }
    first->id = acl_start_find(ACL_DEFAULT, strlen(ACL_DEFAULT))->id;
    keep_password(c->engine, first);
    struct acl_change tx;
    bool ok = acl_change_begin(c, &tx) &&
        acl_change_end(c, &tx,
            (!tx.replicates || keep_replicated_passwords(c->engine, first)) &&
                put_all(c->engine, f, first));
    if (!named)
        acl_user_free(first);
    return ok;
}

/* False: an error was replied, or tx->want. */
static bool
load(struct cmd *c, const struct buf *text)
{
    char name[PARAM_TEXT_MAX];
    struct acl_file f;
    config_read_text(c->engine, PARAM_ACLFILE, name);
    bool ok = acl_file_read(
        &f, text->data, text->len, name, config_number(c->engine, PARAM_ACL_PUBSUB_DEFAULT) == 0);
    if (!ok)
        cmd_error(c,
            "ERR %.*sWARNING: ACL errors detected, no change to the previously active ACL rules "
            "was performed",
            (int)f.errors.len, f.errors.data ? f.errors.data : "");
    ok = ok && take(c, &f);
    acl_file_close(&f);
    return ok;
}

void
cmd_acl_load(struct cmd *c)
{
    struct buf text;
    char name[PARAM_TEXT_MAX];
    int error;
    if (c->session->awaits && order_awaited(c->session) != ORDER_MASTER_REQUEST) {
        cmd_acl_answer(c);
        return;
    }
    if (!has_file(c))
        return;
    buf_init(&text);
    if (master_request_run(c, MASTER_REQUEST_LOAD_USERS, &text, &error)) {
        config_read_text(c->engine, PARAM_ACLFILE, name);
        if (error)
            cmd_error(c, "ERR Error loading ACLs, opening file '%s': %s", name, strerror(error));
        else if (load(c, &text)) {
            acl_audit(
                c->engine, c->session, "loaded", NULL, &(struct acl_rule){name, strlen(name)});
            cmd_acl_answer(c);
        }
    }
    buf_destroy(&text);
}
