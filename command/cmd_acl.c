/* cmd_acl.c - ACL's subcommands that change users or concern the connection's own.
 *
 * SETUSER, DELUSER: the user is read, changed and put back in one transaction under the lock of the
 * users, so two changes at once are one after the other. Then the command waits for all workers
 * (acl_users_await): once it has answered, nobody acts on what was before, and whoever had to be
 * closed is. acl_change.h adds what acl-replicate needs.
 *
 * Process: workers. Locks: CHANNELS. Crash: the transaction's; who was not answered may find
 * either.
 */
#include "command/cmd_acl.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "command/acl_change.h"
#include "runtime/acl/acl_audit.h"
#include "lib/acl/acl_names.h"
#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_users.h"
#include "types/common/cmd_rows.h"

#define PASSWORD_BITS 256
#define PASSWORD_BITS_MAX 4096

/* ---- SETUSER --------------------------------------------------------------------------------- */

/* The rules of a request. */
struct rules {
    int n;
    struct acl_rule *given; /* as errors name them */
    struct acl_rule *
        /* the same without passwords: to hash a long one takes time, and no lock is held yet */
        hashed;
    struct buf joined, hashes;
};

static void
forget_rules(struct rules *r)
{
    free(r->given);
    free(r->hashed);
    buf_destroy(&r->joined);
    buf_destroy(&r->hashes);
}

static void
hash_passwords(struct rules *r)
{
    for (int i = 0; i < r->n; i++) {
        struct acl_rule *rule = &r->hashed[i];
        *rule = r->given[i];
        if (rule->len == 0 || (rule->text[0] != '>' && rule->text[0] != '<'))
            continue;
        char *to = r->hashes.data + r->hashes.len;
        to[0] = rule->text[0] == '>' ? '#' : '!';
        acl_hash(rule->text + 1, rule->len - 1, to + 1);
        *rule = (struct acl_rule){to, 1 + ACL_HASH_DIGITS};
        r->hashes.len += 1 + ACL_HASH_DIGITS;
    }
}

/* Those in the arguments from `first` on. False: an error was replied. */
static bool
take_rules(struct cmd *c, int first, struct rules *r)
{
    int n = c->argc - first, open;
    *r = (struct rules){.given = calloc((size_t)n + 1, sizeof *r->given),
        .hashed = calloc((size_t)n + 1, sizeof *r->hashed)};
    for (int i = 0; i < n && r->given; i++)
        r->given[i] = (struct acl_rule){cmd_arg(c, first + i), cmd_arg_len(c, first + i)};
    bool ok = r->given && r->hashed &&
        buf_reserve(&r->hashes, (size_t)n * (1 + ACL_HASH_DIGITS) + 1);
    r->n = ok ? acl_rules_join(r->given, n, &r->joined, &open) : -2;
    if (r->n >= 0) {
        hash_passwords(r);
        return true;
    }
    if (r->n == -1)
        cmd_error(c, "ERR Unmatched parenthesis in acl selector starting at '%.*s'.",
            (int)cmd_arg_len(c, first + open), cmd_arg(c, first + open));
    else
        cmd_error(c, "ERR out of process memory for the rules");
    forget_rules(r);
    return false;
}

static bool
apply_all(struct cmd *c, struct acl_user *u, const struct rules *r)
{
    bool channels = config_number(c->engine, PARAM_ACL_PUBSUB_DEFAULT) == 0;
    for (int i = 0; i < r->n; i++) {
        enum acl_wrong wrong = acl_rules_apply(u, r->hashed[i].text, r->hashed[i].len, channels);
        if (wrong) {
            cmd_error(c, "ERR Error in ACL SETUSER modifier '%.*s': %s", (int)r->given[i].len,
                r->given[i].text, acl_wrong_text(wrong));
            return false;
        }
        shm_region_progress(c->engine->region); /* each rule is compared with those before it */
    }
    return true;
}

/* The user to be changed, a copy, or a new one; NULL: no memory. */
static struct acl_user *
copy_or_make(struct engine *e, const struct acl_user *was, const struct resp_arg *name)
{
    struct acl_user *u = acl_user_new(
        name->data, name->len, config_number(e, PARAM_ACL_PUBSUB_DEFAULT) == 0);
    if (u && was)
        acl_user_copy(u, was);
    else if (u)
        u->id = acl_store_changes(e);
    return u;
}

/* Changes the user in the transaction that is under way. False: an error was replied, or tx->want.
 * The user is read for this only: the number of this change may yet be undone, and acl_users.c must
 * not rely on it. */
static bool
change(struct cmd *c, const struct resp_arg *name, const struct rules *r, bool *is_new)
{
    struct engine *e = c->engine;
    struct acl_user *was, *u;
    uint64_t seen;
    enum acl_found found = acl_store_read(e, name->data, name->len, &was, &seen);
    *is_new = found == ACL_ABSENT;
    u = found == ACL_NO_MEMORY ? NULL : copy_or_make(e, was, name);
    bool ok = u && apply_all(c, u, r);
    if (!u || u->failed)
        c->tx->want = SHM_WANT_HEAP;
    ok = ok && acl_store_put(e, u);
    acl_user_free(was);
    acl_user_free(u);
    return ok;
}

/* The whole transaction, and nothing but it. False: an error was replied, or tx->want. */
static bool
change_user(struct cmd *c, const struct resp_arg *name, const struct rules *r, bool *must_wait)
{
    struct acl_change tx;
    bool is_new = false;
    if (!acl_change_begin(c, &tx) || !acl_change_end(c, &tx, change(c, name, r, &is_new)))
        return false;
    /* Nobody is logged in as a new user, so no worker has to look at its clients. */
    *must_wait = !is_new || tx.replicates;
    return true;
}

static bool
is_name(const struct resp_arg *a)
{
    for (size_t i = 0; i < a->len; i++)
        if (isspace((unsigned char)a->data[i]) || !a->data[i])
            return false;
    return true;
}

void
cmd_acl_answer(struct cmd *c)
{
    struct session *s = c->session;
    if (!acl_change_await(c))
        return;
    if (s->awaits_reply < 0)
        resp_out_ok(c->out);
    else
        resp_out_int(c->out, s->awaits_reply);
    if (!acl_users_renew(c->engine, s))
        s->flags |= SESSION_CLOSE_AFTER_REPLY;
}

void
cmd_acl_setuser(struct cmd *c)
{
    struct rules r;
    if (c->session->awaits) {
        cmd_acl_answer(c);
        return;
    }
    if (!is_name(&c->argv[2])) {
        cmd_error(c, "ERR Usernames can't contain spaces or null characters");
        return;
    }
    if (acl_name_is_reserved(cmd_arg(c, 2), cmd_arg_len(c, 2))) {
        cmd_error(c, "ERR " ACL_NAME_RESERVED);
        return;
    }
    if (!take_rules(c, 3, &r))
        return;
    bool must_wait, ok = change_user(c, &c->argv[2], &r, &must_wait);
    const struct acl_rule name = {cmd_arg(c, 2), cmd_arg_len(c, 2)};
    if (ok)
        acl_audit_change(c->engine, c->session, &name, r.given, r.n);
    forget_rules(&r);
    if (ok && must_wait)
        cmd_acl_answer(c);
    else if (ok)
        resp_out_ok(c->out);
}

/* ---- DELUSER --------------------------------------------------------------------------------- */

static bool
remove_all(struct cmd *c, int64_t *removed)
{
    bool was;
    *removed = 0;
    for (int i = 2; i < c->argc; i++) {
        if (!acl_store_remove(c->engine, cmd_arg(c, i), cmd_arg_len(c, i), &was))
            return false;
        *removed += was;
        if (was)
            acl_audit(c->engine, c->session, "removed", NULL,
                &(struct acl_rule){cmd_arg(c, i), cmd_arg_len(c, i)});
    }
    return true;
}

void
cmd_acl_deluser(struct cmd *c)
{
    struct acl_change tx;
    if (c->session->awaits) {
        cmd_acl_answer(c);
        return;
    }
    for (int i = 2; i < c->argc; i++)
        if (cmd_arg_len(c, i) == strlen(ACL_DEFAULT) &&
            memcmp(cmd_arg(c, i), ACL_DEFAULT, strlen(ACL_DEFAULT)) == 0) {
            cmd_error(c, "ERR The 'default' user cannot be removed");
            return;
        }
    if (!acl_change_begin(c, &tx))
        return;
    unsigned before = acl_audit_noted();
    const bool ok = remove_all(c, &tx.reply);
    /* The user may be absent by a change that nobody has confirmed yet, so that reply waits too. */
    const bool is_idle = ok && tx.reply == 0 && !tx.replicates;
    if (acl_change_end(c, &tx, ok && !is_idle)) {
        cmd_acl_answer(c);
        return;
    }
    acl_audit_undo(before);
    if (is_idle)
        resp_out_int(c->out, 0);
}

/* ---- the connection's own -------------------------------------------------------------------- */

void
cmd_acl_whoami(struct cmd *c)
{
    const struct acl_user *u = c->session->user;
    resp_out_bulk(c->out, u ? u->name : ACL_DEFAULT, u ? u->name_len : strlen(ACL_DEFAULT));
}

void
cmd_acl_genpass(struct cmd *c)
{
    uint8_t random[PASSWORD_BITS_MAX / 8];
    char digits[PASSWORD_BITS_MAX / 4 + 1];
    int64_t bits = PASSWORD_BITS;
    if (c->argc > 3) {
        cmd_error_subcommand(c);
        return;
    }
    if (c->argc == 3 && !cmd_arg_int(c, 2, &bits))
        return;
    if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
        cmd_error(c,
            "ERR ACL GENPASS argument must be the number of bits for the output password, a "
            "positive number up to %d",
            PASSWORD_BITS_MAX);
        return;
    }
    size_t n = ((size_t)bits + 3) / 4, filled = 0;
    while (filled < sizeof random) { /* more than 256 bytes may come in pieces */
        ssize_t got = getrandom(random + filled, sizeof random - filled, 0);
        filled += got > 0 ? (size_t)got : 0;
    }
    for (size_t i = 0; i < n; i++)
        digits[i] = "0123456789abcdef"[random[i / 2] >> (i % 2 * 4) & 15];
    resp_out_bulk(c->out, digits, n);
}
