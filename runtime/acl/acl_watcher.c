/* acl_watcher.c - derives the shared user's password and rights (see acl_watcher.h). */
#include "runtime/acl/acl_watcher.h"

#include <stdio.h>
#include <string.h>

#include "lib/acl/acl_names.h"
#include "lib/base/crc.h"
#include "lib/base/xassert.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_users.h"
#include "runtime/call/command_table.h"

#define HELLO_CHANNEL "__sentinel__:hello"
#define WATCHING "&" HELLO_CHANNEL " +ping +info +subscribe +client|setname +kvstash|state"

/* The user gets each of these rights if its sponsor has it. */
static const struct steering {
    const char *command, *subcommand;
    bool comes_with_role; /* in a cluster KVSTASH ROLE will do, which stops writes too */
} steering[] = {{"publish", NULL, false}, {"multi", NULL, false}, {"exec", NULL, false},
    {"slaveof", NULL, false}, {"script", "kill", false}, {"client", "kill", false},
    {"client", "pause", true}, {"client", "unpause", true}, {"kvstash", "role", false},
    {"kvstash", "lease", false}, {"kvstash", "engine", false}, {"kvstash", "group", false},
    {"kvstash", "in-sync", false}};

struct sponsor {
    char name[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    bool is_masteruser;
};

static void
read_sponsor(struct engine *e, struct sponsor *s)
{
    const bool has_group = config_value(&e->control->config.live, PARAM_GROUP) != 0;
    s->name[0] = s->password[0] = '\0';
    if (has_group)
        config_read_text(e, PARAM_REQUIREPASS, s->password);
    s->is_masteruser = !s->password[0];
    if (s->is_masteruser && (has_group || config_yes(e, PARAM_CLUSTER_ENABLED)))
        config_read_login(e, s->name, s->password);
    if (!s->name[0])
        snprintf(s->name, sizeof s->name, "%s", ACL_DEFAULT);
}

/* The prefix keeps the result different from the hash that ACL LIST shows for that password. */
static void
derive_password(const struct sponsor *s, char password[ACL_HASH_DIGITS + 1])
{
    char text[sizeof SENTINEL_SHARED_USER + PARAM_TEXT_MAX];
    snprintf(text, sizeof text, SENTINEL_SHARED_USER "%s", s->password);
    memset(password, 0, ACL_HASH_DIGITS + 1);
    if (s->password[0])
        acl_hash(text, strlen(text), password);
    explicit_bzero(text, sizeof text);
}

void
acl_watcher_password(struct engine *e, char password[ACL_HASH_DIGITS + 1])
{
    struct sponsor s;
    read_sponsor(e, &s);
    derive_password(&s, password);
    explicit_bzero(&s, sizeof s);
}

/* The channel is the argument of PUBLISH; the other commands' rights do not depend on it. */
static bool
may_run(const struct engine *e, const struct acl_user *u, const char *command, const char *sub)
{
    const char *second = sub ?: HELLO_CHANNEL;
    const struct resp_arg argv[] = {
        {.data = command, .len = strlen(command)}, {.data = second, .len = strlen(second)}};
    const struct command_row *row = command_find_row(command, strlen(command));
    if (row && sub)
        row = command_find_sub(row, sub, strlen(sub));
    xassert(row);
    const struct command_request q = {row, 2, argv, 0, e->region->databases};
    int at;
    return acl_check(u, &q, &at) == ACL_ALLOWED;
}

/* False: the sponsor lacks one of the rights. */
static bool
append_steering(struct engine *e, const struct acl_user *sponsor, struct buf *rules)
{
    const bool sets_roles = config_yes(e, PARAM_CLUSTER_ENABLED) &&
        may_run(e, sponsor, "kvstash", "role");
    bool has_all = true;
    for (size_t i = 0; i < sizeof steering / sizeof steering[0]; i++) {
        const struct steering *r = &steering[i];
        if (may_run(e, sponsor, r->command, r->subcommand) || (r->comes_with_role && sets_roles))
            buf_printf(
                rules, " +%s%s%s", r->command, r->subcommand ? "|" : "", r->subcommand ?: "");
        else
            has_all = false;
    }
    return has_all;
}

static bool
accepts_password(const struct acl_user *u, const char *password)
{
    return !(u->flags & ACL_USER_OFF) &&
        ((u->flags & ACL_USER_NOPASS) || acl_user_has_password(u, password, strlen(password)));
}

static struct acl_user *
make_shared_user(struct engine *e, const struct sponsor *s, const struct acl_user *sponsor)
{
    char password[ACL_HASH_DIGITS + 1], hash[ACL_HASH_DIGITS + 1] = "";
    struct buf rules = {0};
    derive_password(s, password);
    acl_hash(password, ACL_HASH_DIGITS, hash);
    explicit_bzero(password, sizeof password);
    buf_printf(&rules, "#%s " WATCHING, hash);
    /* A restricted `default` must not replace the sentinel's login as a stronger masteruser. */
    const bool is_useful = append_steering(e, sponsor, &rules) || s->is_masteruser;
    const bool is_on = is_useful && accepts_password(sponsor, s->password);
    buf_append_str(&rules, is_on ? " on" : " off");
    struct acl_user *u = buf_failed(&rules)
        ? NULL
        : acl_store_make_user(SENTINEL_SHARED_USER, strlen(SENTINEL_SHARED_USER), buf_head(&rules),
              buf_pending(&rules));
    if (u) /* its connections end with their sponsor, and never get another one's rights */
        u->id = crc64(sponsor->id, sponsor->name, sponsor->name_len);
    buf_destroy(&rules);
    return u;
}

struct acl_user *
acl_watcher_make(struct engine *e)
{
    struct sponsor s;
    read_sponsor(e, &s);
    const bool has_one = s.password[0] && !acl_name_is_reserved(s.name, strlen(s.name));
    struct acl_user *sponsor = has_one ? acl_users_take(e, s.name, strlen(s.name)) : NULL;
    struct acl_user *u = sponsor ? make_shared_user(e, &s, sponsor) : NULL;
    acl_users_drop(e, sponsor);
    explicit_bzero(&s, sizeof s);
    return u;
}
