/* users.c - see users.h. */
#include "sentinel/front/users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/acl/acl_file.h"
#include "lib/acl/acl_rules.h"
#include "lib/base/clock.h"
#include "lib/base/conf/conf.h"
#include "lib/base/glob.h"
#include "sentinel/need.h"

/* ---- commands -------------------------------------------------------------------------------- */

/* A rule for a container reaches all its subcommands, so it has only the categories that they
 * share: -@admin must leave SENTINEL HELP. */
static uint32_t
shared_categories(const struct command *row)
{
    uint32_t shared = command_categories(row);
    for (const struct command *x = row + 1; !row->sub && x < commands + commands_count && x->sub;
         x++)
        shared &= command_categories(x);
    return shared;
}

/* A command's number is its place in the table. */
static void
add_commands(void)
{
    static char **names;
    int container = -1;
    names = need(commands_count * sizeof *names);
    for (unsigned i = 0; i < commands_count; i++) {
        char name[COMMAND_NAME];
        command_full_name(&commands[i], name);
        names[i] = need_copy(name);
        container = commands[i].sub ? container : (int)i;
        acl_commands_add(
            names[i], shared_categories(&commands[i]), commands[i].sub ? container : -1);
    }
}

/* The sentinels of Redis and Valkey have these, so their users' rules may name them. Any other name
 * is refused: a mistyped denial must not pass. */
static bool
lacks(const char *name, size_t len)
{
    static const char *const names[] = {"@pathhash", "acl|delrole", "acl|digest", "acl|getrole",
        "acl|roles", "acl|setrole", "client|caching", "client|capa", "client|getredir",
        "client|import-source", "client|no-evict", "client|no-touch", "client|pause",
        "client|reply", "client|tracking", "client|trackinginfo", "client|unblock",
        "client|unpause", "command|getkeys", "command|getkeysandflags"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (len == strlen(names[i]) && strncasecmp(name, names[i], len) == 0)
            return true;
    return false;
}

/* Parsing is lenient because released sentinels have accepted files that need it. */
const struct acl_program acl_program = {.add_commands = add_commands,
    .lacks = lacks,
    .is_lenient = true};

/* ---- permissions ----------------------------------------------------------------------------- */

bool
user_accepts_password(const struct acl_user *u, const char *password)
{
    return (u->flags & ACL_USER_ON) &&
        ((u->flags & ACL_USER_NOPASS) ||
            (password && acl_user_has_password(u, password, strlen(password))));
}

static bool
allows_command(const struct acl_selector *s, const struct command *row, const struct request *q)
{
    const bool has_first = q && q->argc > 1;
    return acl_selector_allows(
        s, (unsigned)(row - commands), has_first ? q->argv[1] : NULL, has_first ? q->len[1] : 0);
}

bool
user_may_run(const struct acl_user *u, const struct command *row, const struct request *q)
{
    for (unsigned i = 0; i < u->selectors; i++)
        if (allows_command(&u->selector[i], row, q))
            return true;
    return false;
}

static bool
allows_channel(const struct acl_selector *s, const char *channel, bool pattern)
{
    const size_t len = strlen(channel);
    if (s->flags & ACL_ALL_CHANNELS)
        return true;
    if (pattern)
        return acl_items_find(&s->channels, channel, len) >= 0;
    for (unsigned i = 0; i < s->channels.n; i++)
        if (glob_match(s->channels.at[i]->text, s->channels.at[i]->len, channel, len))
            return true;
    return false;
}

int
user_refused_channel(
    const struct acl_user *u, const struct command *row, const struct request *q, bool patterns)
{
    int furthest = 1;
    for (const struct acl_selector *s = u->selector; s < u->selector + u->selectors; s++) {
        if (!allows_command(s, row, q))
            continue;
        int at = 1;
        while (at < q->argc && allows_channel(s, q->argv[at], patterns))
            at++;
        furthest = at > furthest ? at : furthest;
    }
    return furthest < q->argc ? furthest : 0;
}

/* ---- users ----------------------------------------------------------------------------------- */

/* The index that the user of this name has, or would have. */
static unsigned
place_of(const struct users *all, const char *name)
{
    unsigned i = 0;
    while (i < all->n && strcmp(all->at[i]->name, name) < 0)
        i++;
    return i;
}

struct acl_user *
user_find(const struct sentinel *s, const char *name)
{
    const struct users *all = s->users;
    const unsigned i = place_of(all, name);
    return i < all->n && strcmp(all->at[i]->name, name) == 0 ? all->at[i] : NULL;
}

static struct acl_user *
new_user(const char *name)
{
    return needed(acl_user_new(name, strlen(name), false));
}

static void
copy_user(struct acl_user *to, const struct acl_user *from)
{
    acl_user_copy(to, from);
    needed(to->failed ? NULL : to);
}

/* Creates or overwrites the user of that name with a copy of `like`. Its clients stay logged in. */
static void
put_user(struct sentinel *s, const struct acl_user *like)
{
    struct users *all = s->users;
    struct acl_user *u = user_find(s, like->name);
    if (!u) {
        const unsigned i = place_of(all, like->name);
        all->at = need_more(all->at, (all->n + 1) * sizeof(void *));
        memmove(&all->at[i + 1], &all->at[i], (all->n++ - i) * sizeof(void *));
        u = all->at[i] = new_user(like->name);
    }
    copy_user(u, like);
    /* A sentinel has no RESTORE, and its replies have never shown these flags. */
    u->flags &= ~(uint32_t)(ACL_USER_SANITIZE | ACL_USER_SKIP_SANITIZE);
}

/* Would the rule read back from a `user` line of the configuration file? There quotes join words,
 * and a word that ends with a parenthesis closes its selector. Passwords are saved as hashes. */
static bool
fits_line(const struct acl_rule *rule)
{
    if (rule->len == 0 || strchr("><", rule->text[0]))
        return true;
    return !memchr(rule->text, '"', rule->len) && !memchr(rule->text, '\'', rule->len) &&
        (rule->text[0] != '(' || !memchr(rule->text, ')', rule->len - 1));
}

/* Returns what is wrong, or NULL. */
static const char *
apply_rules(struct acl_user *u, int n, char *const *words, const char **wrong)
{
    static char joined_wrong[257]; /* a rule of several words outlives `joined` here */
    struct acl_rule *rules = need(((size_t)n + 1) * sizeof *rules);
    struct buf joined = {0};
    const char *why = NULL;
    int open;
    for (int i = 0; i < n; i++)
        rules[i] = (struct acl_rule){words[i], strlen(words[i])};
    n = acl_rules_join(rules, n, &joined, &open);
    needed(n == -2 ? NULL : rules);
    if (n == -1) {
        *wrong = words[open];
        why = "Unmatched parenthesis in selector definition";
    }
    for (int i = 0; i < n && !why; i++) {
        enum acl_wrong w = acl_rules_apply(u, rules[i].text, rules[i].len, false);
        if (w == ACL_RIGHT && fits_line(&rules[i]))
            continue;
        why = acl_wrong_text(w == ACL_RIGHT ? ACL_WRONG_SYNTAX : w);
        snprintf(joined_wrong, sizeof joined_wrong, "%.*s", (int)rules[i].len, rules[i].text);
        *wrong = joined_wrong;
    }
    buf_destroy(&joined);
    free(rules);
    return why;
}

const char *
users_set(struct sentinel *s, const char *name, int n, char *const *rules, const char **wrong)
{
    const struct acl_user *now = user_find(s, name);
    struct acl_user *next = new_user(name);
    if (now)
        copy_user(next, now);
    const char *why = apply_rules(next, n, rules, wrong);
    if (!why)
        put_user(s, next);
    acl_user_free(next);
    return why;
}

static void
put_default(struct sentinel *s)
{
    static const char rules[] = "on nopass ~* &* +@all";
    struct acl_user *u = new_user(ACL_DEFAULT);
    acl_rules_apply_text(u, rules, strlen(rules));
    put_user(s, u);
    acl_user_free(u);
}

void
users_open(struct sentinel *s)
{
    s->users = need(sizeof *s->users);
    put_default(s);
}

static void
remove_at(struct sentinel *s, unsigned i)
{
    struct users *all = s->users;
    struct acl_user *u = all->at[i];
    memmove(&all->at[i], &all->at[i + 1], (--all->n - i) * sizeof(void *));
    if (s->clients)
        clients_close_user(s, u);
    acl_user_free(u);
}

bool
users_remove(struct sentinel *s, const char *name)
{
    if (!user_find(s, name))
        return false;
    remove_at(s, place_of(s->users, name));
    return true;
}

void
users_require(struct sentinel *s, const char *password)
{
    acl_rules_require(user_find(s, ACL_DEFAULT), password, strlen(password));
}

static void
replace_users(struct sentinel *s, const struct acl_file *file)
{
    while (s->users->n > 0)
        remove_at(s, s->users->n - 1);
    put_default(s);
    for (unsigned i = 0; i < file->n; i++)
        put_user(s, file->user[i]);
}

const char *
users_load(struct sentinel *s, const char *path, char *why, size_t size)
{
    char error[CONF_ERROR_MAX];
    struct acl_file file;
    size_t n;
    char *text = conf_load(path, &n, error);
    if (!text) {
        snprintf(why, size, "%s", error);
        return why;
    }
    const bool good = acl_file_read(&file, text, n, path, false);
    needed(buf_failed(&file.errors) ? NULL : text);
    if (good)
        replace_users(s, &file);
    else
        snprintf(why, size, "%.*s", (int)buf_pending(&file.errors), buf_head(&file.errors));
    acl_file_close(&file);
    free(text);
    return good ? NULL : why;
}

/* ---- ACL LOG --------------------------------------------------------------------------------- */

static void
free_note(struct users_log_entry *n)
{
    free(n->user);
    free(n->object);
    free(n->client);
    free(n);
}

void
users_log_denial(struct sentinel *s, const char *user, const char *reason, const char *object,
    const struct client *c)
{
    struct users_log_entry *n = s->users->notes;
    if (n && strcmp(n->user, user) == 0 && strcmp(n->object, object) == 0 && n->reason == reason) {
        n->count++;
        n->at_ms = clock_ms();
        return;
    }
    n = need(sizeof *n);
    *n = (struct users_log_entry){.next = s->users->notes,
        .at_ms = clock_ms(),
        .count = 1,
        .user = need_copy(user),
        .object = need_copy(object),
        .client = need_copy(c->peer),
        .reason = reason};
    s->users->notes = n;
    for (unsigned i = 1; n; n = n->next, i++) {
        if (i < USERS_LOG_MAX || !n->next)
            continue;
        free_note(n->next);
        n->next = NULL;
    }
}

void
users_reset_log(struct sentinel *s)
{
    while (s->users->notes) {
        struct users_log_entry *n = s->users->notes;
        s->users->notes = n->next;
        free_note(n);
    }
}
