/* cmd_acl.c - the sentinel's ACL command and its subcommands (users.h). */
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/acl/acl_text.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/config_save.h"
#include "sentinel/front/users.h"

#define PASSWORD_BITS 256
#define PASSWORD_BITS_MAX 4096

static void
put_commands_of(struct client *c, unsigned category)
{
    struct resp_deferred place = resp_out_deferred_begin(&c->out);
    size_t n = 0;
    for (unsigned i = 0; i < commands_count; i++) {
        char name[COMMAND_NAME];
        if (!((uint64_t)command_categories(&commands[i]) >> category & 1))
            continue;
        command_full_name(&commands[i], name);
        resp_out_bulk_str(&c->out, name);
        n++;
    }
    resp_out_deferred_array(&c->out, place, n);
}

void
cmd_acl_cat(struct client *c, const struct request *q)
{
    if (q->argc == 2) {
        resp_out_array(&c->out, CATEGORIES);
        for (unsigned i = 0; i < CATEGORIES; i++)
            resp_out_bulk_str(&c->out, acl_category_name(i));
        return;
    }
    for (unsigned i = 0; q->argc == 3 && i < CATEGORIES; i++) {
        if (strcasecmp(acl_category_name(i), q->argv[2]) == 0) {
            put_commands_of(c, i);
            return;
        }
    }
    if (q->argc == 3)
        resp_out_errorf(&c->out, "ERR Unknown category '%.128s'", q->argv[2]);
    else
        resp_out_error(&c->out, "ERR wrong number of arguments for 'acl|cat' command");
}

/* Saves the users in the configuration file. With an aclfile, only ACL SAVE saves them. */
static void
save_users(struct sentinel *s)
{
    if (!s->settings.aclfile)
        config_save_file(s);
}

void
cmd_acl_deluser(struct client *c, const struct request *q)
{
    int64_t gone = 0;
    for (int i = 2; i < q->argc; i++) {
        if (strcmp(q->argv[i], "default") == 0) {
            resp_out_error(&c->out, "ERR The 'default' user cannot be removed");
            return;
        }
    }
    for (int i = 2; i < q->argc; i++) /* first, because the client may remove its own user */
        if (user_find(c->sentinel, q->argv[i]))
            audit_client(c, "removed", NULL, q->argv[i]);
    for (int i = 2; i < q->argc; i++)
        gone += users_remove(c->sentinel, q->argv[i]);
    resp_out_int(&c->out, gone);
    save_users(c->sentinel);
}

void
cmd_acl_dryrun(struct client *c, const struct request *q)
{
    const struct acl_user *u = user_find(c->sentinel, q->argv[2]);
    const struct command *row = command_find(q->argv[3], NULL), *sub = NULL;
    char name[COMMAND_NAME];
    if (!u) {
        resp_out_errorf(&c->out, "ERR User '%.128s' not found", q->argv[2]);
        return;
    }
    if (row && q->argc > 4)
        sub = command_find(q->argv[3], q->argv[4]);
    row = sub ? sub : row;
    if (!row) {
        resp_out_errorf(&c->out, "ERR Command '%.128s' not found", q->argv[3]);
        return;
    }
    command_full_name(row, name);
    if (user_may_run(u, row, &(struct request){q->argc - 3, q->argv + 3, q->len + 3}))
        resp_out_ok(&c->out);
    else
        resp_out_bulkf(&c->out, "This user has no permissions to run the '%s' command", name);
}

void
cmd_acl_genpass(struct client *c, const struct request *q)
{
    int64_t bits = PASSWORD_BITS;
    unsigned char bytes[PASSWORD_BITS_MAX / 8];
    char digits[PASSWORD_BITS_MAX / 4 + 1];
    if (q->argc > 3 ||
        (q->argc == 3 &&
            (!decimal_read(q->argv[2], q->len[2], &bits) || bits < 1 ||
                bits > PASSWORD_BITS_MAX))) {
        resp_out_errorf(&c->out,
            "ERR ACL GENPASS argument must be the number of bits for the output password, a "
            "positive number up to %d",
            PASSWORD_BITS_MAX);
        return;
    }
    size_t n = (size_t)(bits + 3) / 4;
    RAND_bytes(bytes, sizeof bytes);
    for (size_t i = 0; i < n; i++)
        digits[i] = "0123456789abcdef"[bytes[i / 2] >> (i % 2 * 4) & 15];
    resp_out_bulk(&c->out, digits, n);
}

static void
put_part(struct client *c, const char *name, const struct acl_selector *s, acl_text_fn *write)
{
    struct buf b;
    buf_init(&b);
    write(&b, s);
    resp_out_bulk_str(&c->out, name);
    resp_out_bulk(&c->out, b.data, b.len);
    buf_destroy(&b);
}

/* Three pairs of a map. */
static void
put_selector(struct client *c, const struct acl_selector *s)
{
    put_part(c, "commands", s, acl_text_commands_given);
    put_part(c, "keys", s, acl_text_keys);
    put_part(c, "channels", s, acl_text_channels);
}

void
cmd_acl_getuser(struct client *c, const struct request *q)
{
    const struct acl_user *u = user_find(c->sentinel, q->argv[2]);
    if (!u) {
        resp_out_null(&c->out);
        return;
    }
    resp_out_map(&c->out, 6);
    resp_out_bulk_str(&c->out, "flags");
    resp_out_set(&c->out, (size_t)__builtin_popcount(u->flags));
    for (unsigned i = 0; i < ACL_USER_FLAGS; i++)
        if (u->flags >> i & 1)
            resp_out_bulk_str(&c->out, acl_text_flags[i]);
    resp_out_bulk_str(&c->out, "passwords");
    resp_out_array(&c->out, u->passwords.n);
    for (unsigned i = 0; i < u->passwords.n; i++)
        resp_out_bulk_str(&c->out, u->passwords.at[i]->text);
    put_selector(c, &u->selector[0]);
    resp_out_bulk_str(&c->out, "selectors");
    resp_out_array(&c->out, u->selectors - 1);
    for (unsigned i = 1; i < u->selectors; i++) {
        resp_out_map(&c->out, 3);
        put_selector(c, &u->selector[i]);
    }
}

void
cmd_acl_list(struct client *c, const struct request *q)
{
    const struct users *all = c->sentinel->users;
    struct buf b;
    (void)q;
    buf_init(&b);
    resp_out_array(&c->out, all->n);
    for (unsigned i = 0; i < all->n; i++) {
        buf_clear(&b, SIZE_MAX);
        acl_text_line(&b, all->at[i]);
        resp_out_bulk(&c->out, b.data, b.len);
    }
    buf_destroy(&b);
}

static bool
has_file(struct client *c)
{
    if (c->sentinel->settings.aclfile)
        return true;
    resp_out_error(&c->out,
        "ERR This Redis instance is not configured to use an ACL file. You may want to specify "
        "users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a "
        "Redis configuration file set) in order to store users in the Redis configuration.");
    return false;
}

void
cmd_acl_load(struct client *c, const struct request *q)
{
    char why[1024], who[128];
    (void)q;
    if (!has_file(c))
        return;
    snprintf(who, sizeof who, "%s", c->user->name); /* the load frees that user */
    if (users_load(c->sentinel, c->sentinel->settings.aclfile, why, sizeof why)) {
        resp_out_errorf(&c->out, "ERR %s", why);
        return;
    }
    audit_client(c, "loaded", who, c->sentinel->settings.aclfile);
    resp_out_ok(&c->out);
}

void
cmd_acl_save(struct client *c, const struct request *q)
{
    struct buf b;
    (void)q;
    if (!has_file(c))
        return;
    buf_init(&b);
    for (unsigned i = 0; i < c->sentinel->users->n; i++) {
        acl_text_line(&b, c->sentinel->users->at[i]);
        buf_append_str(&b, "\n");
    }
    if (config_save_text(c->sentinel->settings.aclfile, &b))
        resp_out_ok(&c->out);
    else
        resp_out_error(&c->out,
            "ERR There was an error trying to save the ACLs. Please check the "
            "server logs for more information");
    buf_destroy(&b);
}

static void
put_log_entry(struct client *c, const struct users_log_entry *n)
{
    resp_out_map(&c->out, 7);
    resp_out_bulk_str(&c->out, "count");
    resp_out_int(&c->out, (int64_t)n->count);
    resp_out_bulk_str(&c->out, "reason");
    resp_out_bulk_str(&c->out, n->reason);
    resp_out_bulk_str(&c->out, "context");
    resp_out_bulk_str(&c->out, "toplevel");
    resp_out_bulk_str(&c->out, "object");
    resp_out_bulk_str(&c->out, n->object);
    resp_out_bulk_str(&c->out, "username");
    resp_out_bulk_str(&c->out, n->user);
    resp_out_bulk_str(&c->out, "age-seconds");
    resp_out_double(&c->out, (double)(clock_ms() - n->at_ms) / 1000);
    resp_out_bulk_str(&c->out, "client-info");
    resp_out_bulk_str(&c->out, n->client);
}

void
cmd_acl_log(struct client *c, const struct request *q)
{
    int64_t most = 10;
    if (q->argc == 3 && strcasecmp(q->argv[2], "reset") == 0) {
        users_reset_log(c->sentinel);
        audit_client(c, "log reset", NULL, "");
        resp_out_ok(&c->out);
        return;
    }
    if (q->argc > 3 || (q->argc == 3 && !decimal_read(q->argv[2], q->len[2], &most))) {
        resp_out_error(&c->out, "ERR value is not an integer or out of range");
        return;
    }
    struct resp_deferred place = resp_out_deferred_begin(&c->out);
    size_t n = 0;
    for (const struct users_log_entry *x = c->sentinel->users->notes; x && (int64_t)n < most;
         x = x->next, n++)
        put_log_entry(c, x);
    resp_out_deferred_array(&c->out, place, n);
}

void
cmd_acl_setuser(struct client *c, const struct request *q)
{
    const char *wrong = "";
    if (q->len[2] == 0 || strcspn(q->argv[2], USERS_NOT_IN_WORDS) != q->len[2]) {
        resp_out_error(&c->out, "ERR Usernames can't contain spaces or null characters");
        return;
    }
    const char *why = users_set(c->sentinel, q->argv[2], q->argc - 3, q->argv + 3, &wrong);
    if (why) {
        resp_out_errorf(&c->out, "ERR Error in ACL SETUSER modifier '%.256s': %s", wrong, why);
        return;
    }
    audit_change(c, q);
    resp_out_ok(&c->out);
    save_users(c->sentinel);
}

void
cmd_acl_users(struct client *c, const struct request *q)
{
    const struct users *all = c->sentinel->users;
    (void)q;
    resp_out_array(&c->out, all->n);
    for (unsigned i = 0; i < all->n; i++)
        resp_out_bulk_str(&c->out, all->at[i]->name);
}

void
cmd_acl_whoami(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_bulk_str(&c->out, c->user->name);
}
