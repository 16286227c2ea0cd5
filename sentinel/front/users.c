/* users.c - see users.h. */
#include "sentinel/front/users.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/conf/conf.h"
#include "lib/base/glob.h"
#include "sentinel/names.h"
#include "sentinel/need.h"

#define HASH_DIGITS 64
#define WORDS_MAX 1024

/* ---- passwords ------------------------------------------------------------------------------- */

static void
hash(const char *password, char digits[HASH_DIGITS + 1])
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    EVP_Digest(password, strlen(password), sum, &n, EVP_sha256(), NULL);
    for (unsigned i = 0; i < HASH_DIGITS / 2; i++)
        sprintf(digits + 2 * i, "%02x", sum[i]);
}

bool
user_knows(const struct user *u, const char *password)
{
    char digits[HASH_DIGITS + 1];
    bool found = u->nopass;
    hash(password, digits);
    for (char **p = u->passwords; p && *p; p++)
        found |= CRYPTO_memcmp(*p, digits, HASH_DIGITS) == 0;
    return u->on && found;
}

static const char *
set_password(struct user *u, const char *rule)
{
    char digits[HASH_DIGITS + 1];
    bool hashed = rule[0] == '#' || rule[0] == '!';
    if (!hashed)
        hash(rule + 1, digits);
    else if (strlen(rule + 1) == HASH_DIGITS && strspn(rule + 1, "0123456789abcdef") == HASH_DIGITS)
        memcpy(digits, rule + 1, sizeof digits);
    else
        return "The provided password hash must be exactly 64 characters and contain only "
               "lowercase hexadecimal characters";
    if (rule[0] == '<' || rule[0] == '!')
        return names_drop(&u->passwords, digits) ? NULL
                                                 : "The password you are trying to remove from the "
                                                   "user does not exist";
    if (!names_have(u->passwords, digits))
        names_add(&u->passwords, digits);
    u->nopass = false;
    return NULL;
}

/* ---- commands -------------------------------------------------------------------------------- */

bool
command_is_of(const struct command *row, unsigned category)
{
    uint32_t all = row->categories;
    all |= row->flags & COMMAND_ADMIN ? 1u << CATEGORY_ADMIN | 1u << CATEGORY_DANGEROUS : 0;
    all |= row->flags & COMMAND_PUBSUB ? 1u << CATEGORY_PUBSUB : 0;
    all |= 1u << (row->flags & COMMAND_FAST ? CATEGORY_FAST : CATEGORY_SLOW);
    return all >> category & 1;
}

static int
category_find(const char *name)
{
    for (int i = 0; i < CATEGORIES; i++)
        if (strcasecmp(category_names[i], name) == 0)
            return i;
    return -1;
}

/* Does the rule, without its sign, concern the command? */
static bool
concerns(const char *rule, const struct command *row)
{
    size_t n = strlen(row->name);
    if (rule[0] == '@')
        return strcmp(rule, "@all") == 0 || command_is_of(row, (unsigned)category_find(rule + 1));
    if (strncmp(rule, row->name, n) != 0)
        return false;
    return rule[n] == '\0' || (rule[n] == '|' && row->sub && strcmp(rule + n + 1, row->sub) == 0);
}

bool
user_may_run(const struct user *u, const struct command *row)
{
    bool may = false;
    for (char **rule = u->rules; rule && *rule; rule++)
        if (concerns(*rule + 1, row))
            may = (*rule)[0] == '+';
    return may;
}

/* A rule for the same, or for a part of it, that stands before has no effect any more. */
static void
add_rule(struct user *u, const char *rule)
{
    const char *name = rule + 1;
    size_t n = strlen(name);
    if (strcmp(name, "@all") == 0)
        names_clear(&u->rules);
    for (unsigned i = 0; i < names_count(u->rules);) {
        const char *old = u->rules[i] + 1;
        if (strcmp(old, name) == 0 || (strcspn(old, "|") == n && memcmp(old, name, n) == 0))
            names_drop(&u->rules, u->rules[i]);
        else
            i++;
    }
    names_add(&u->rules, rule);
}

static const char *
set_command(struct user *u, const char *rule)
{
    char lower[COMMAND_NAME] = "";
    size_t n = strlen(rule);
    for (size_t i = 0; i <= n && n < sizeof lower; i++)
        lower[i] = (char)tolower((unsigned char)rule[i]);
    bool known = n < sizeof lower &&
        (strcmp(lower + 1, "@all") == 0 ||
            (lower[1] == '@' ? category_find(lower + 2) >= 0
                             : command_by_full_name(lower + 1) != NULL));
    if (!known)
        return "Unknown command or category name in ACL";
    add_rule(u, lower);
    return NULL;
}

/* ---- rules ----------------------------------------------------------------------------------- */

static void
clear(struct user *u)
{
    names_clear(&u->passwords);
    names_clear(&u->rules);
    names_clear(&u->keys);
    names_clear(&u->channels);
    u->on = u->nopass = u->all_keys = u->all_channels = false;
    names_add(&u->rules, "-@all");
}

static const char *
set_pattern(char ***list, bool *all, const char *rule)
{
    if (strpbrk(rule, USERS_NOT_IN_WORDS))
        return "Syntax error";
    if (strcmp(rule, "~*") == 0 || strcmp(rule, "&*") == 0) {
        names_clear(list);
        *all = true;
    } else if (*all) {
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
               "not have any effect. Try 'resetkeys' to start with an empty list of patterns";
    } else if (!names_have(*list, rule)) {
        names_add(list, rule);
    }
    return NULL;
}

static const char *
set_word(struct user *u, const char *rule)
{
    if (strcasecmp(rule, "on") == 0 || strcasecmp(rule, "off") == 0) {
        u->on = tolower((unsigned char)rule[1]) == 'n';
    } else if (strcasecmp(rule, "nopass") == 0 || strcasecmp(rule, "resetpass") == 0) {
        u->nopass = tolower((unsigned char)rule[0]) == 'n';
        names_clear(&u->passwords);
    } else if (strcasecmp(rule, "allkeys") == 0) {
        set_pattern(&u->keys, &u->all_keys, "~*");
    } else if (strcasecmp(rule, "resetkeys") == 0) {
        names_clear(&u->keys);
        u->all_keys = false;
    } else if (strcasecmp(rule, "allchannels") == 0) {
        set_pattern(&u->channels, &u->all_channels, "&*");
    } else if (strcasecmp(rule, "resetchannels") == 0) {
        names_clear(&u->channels);
        u->all_channels = false;
    } else if (strcasecmp(rule, "allcommands") == 0 || strcasecmp(rule, "nocommands") == 0) {
        add_rule(u, tolower((unsigned char)rule[0]) == 'a' ? "+@all" : "-@all");
    } else if (strcasecmp(rule, "reset") == 0) {
        clear(u);
    } else if (strcasecmp(rule, "sanitize-payload") != 0 &&
        strcasecmp(rule, "skip-sanitize-payload") != 0 && strcasecmp(rule, "clearselectors") != 0) {
        return "Syntax error";
    }
    return NULL;
}

static const char *
set_rule(struct user *u, const char *rule)
{
    switch (rule[0]) {
    case '>':
    case '<':
    case '#':
    case '!':
        return set_password(u, rule);
    case '+':
    case '-':
        return set_command(u, rule);
    case '~':
    case '%':
        return set_pattern(&u->keys, &u->all_keys, rule);
    case '&':
        return set_pattern(&u->channels, &u->all_channels, rule);
    case '(':
        return "A sentinel has no keys, so there are no selectors";
    default:
        return set_word(u, rule);
    }
}

/* ---- users ----------------------------------------------------------------------------------- */

struct user *
user_find(const struct sentinel *s, const char *name)
{
    for (struct user *u = s->users->first; u; u = u->next)
        if (strcmp(u->name, name) == 0)
            return u;
    return NULL;
}

static struct user *
make_user(struct sentinel *s, const char *name)
{
    struct user *u = need(sizeof *u), **place = &s->users->first;
    u->name = need_copy(name);
    clear(u);
    while (*place && strcmp((*place)->name, name) < 0)
        place = &(*place)->next;
    u->next = *place;
    *place = u;
    return u;
}

void
users_open(struct sentinel *s)
{
    s->users = need(sizeof *s->users);
    struct user *u = make_user(s, "default");
    u->on = u->nopass = u->all_keys = u->all_channels = true;
    add_rule(u, "+@all");
}

static void
copy_lists(struct user *to, const struct user *from)
{
    char **const lists[] = {from->passwords, from->rules, from->keys, from->channels};
    char ***const places[] = {&to->passwords, &to->rules, &to->keys, &to->channels};
    for (unsigned i = 0; i < 4; i++) {
        *places[i] = NULL;
        for (char **x = lists[i]; x && *x; x++)
            names_add(places[i], *x);
    }
}

static void
free_lists(struct user *u)
{
    names_clear(&u->passwords);
    names_clear(&u->rules);
    names_clear(&u->keys);
    names_clear(&u->channels);
}

const char *
users_set(struct sentinel *s, const char *name, int n, char *const *rules, const char **wrong)
{
    struct user *u = user_find(s, name), empty = {0}, next;
    const char *why = NULL;
    if (!u)
        clear(&empty);
    next = u ? *u : empty;
    copy_lists(&next, u ? u : &empty);
    free_lists(&empty);
    for (int i = 0; i < n && !why; i++) {
        *wrong = rules[i];
        why = set_rule(&next, rules[i]);
    }
    if (why) {
        free_lists(&next);
        return why;
    }
    if (!u)
        u = make_user(s, name);
    free_lists(u);
    next.next = u->next;
    next.name = u->name;
    *u = next;
    s->users->changed = true;
    return NULL;
}

static void
free_user(struct user *u)
{
    free_lists(u);
    free(u->name);
    free(u);
}

bool
users_remove(struct sentinel *s, const char *name)
{
    struct user **place = &s->users->first;
    while (*place && strcmp((*place)->name, name) != 0)
        place = &(*place)->next;
    struct user *u = *place;
    if (!u)
        return false;
    *place = u->next;
    if (s->clients)
        clients_leave(s, u);
    free_user(u);
    s->users->changed = true;
    return true;
}

void
users_require(struct sentinel *s, const char *password)
{
    struct user *u = user_find(s, "default");
    names_clear(&u->passwords);
    u->nopass = !password[0];
    if (password[0]) {
        char digits[HASH_DIGITS + 1];
        hash(password, digits);
        names_add(&u->passwords, digits);
    }
}

bool
user_may_hear(const struct user *u, const char *channel, bool pattern)
{
    if (u->all_channels)
        return true;
    for (char **c = u->channels; c && *c; c++) {
        const char *allowed = *c + 1;
        if (pattern ? strcmp(allowed, channel) == 0
                    : glob_match(allowed, strlen(allowed), channel, strlen(channel)))
            return true;
    }
    return false;
}

/* ---- as text --------------------------------------------------------------------------------- */

static void
join(char *const *words, struct buf *to)
{
    for (unsigned i = 0; words && words[i]; i++)
        buf_printf(to, "%s%s", i ? " " : "", words[i]);
}

void
user_write_commands(const struct user *u, struct buf *to)
{
    join(u->rules, to);
}

void
user_write_keys(const struct user *u, struct buf *to)
{
    buf_append_str(to, u->all_keys ? "~*" : "");
    join(u->keys, to);
}

void
user_write_channels(const struct user *u, struct buf *to)
{
    buf_append_str(to, u->all_channels ? "&*" : "");
    join(u->channels, to);
}

void
user_write(const struct user *u, struct buf *to)
{
    buf_printf(to, "user %s %s", u->name, u->on ? "on" : "off");
    buf_append_str(to, u->nopass ? " nopass" : "");
    for (char **p = u->passwords; p && *p; p++)
        buf_printf(to, " #%s", *p);
    buf_append_str(to, u->all_keys || u->keys ? " " : "");
    user_write_keys(u, to);
    buf_append_str(to, u->all_channels ? " " : u->channels ? " resetchannels " : " resetchannels");
    user_write_channels(u, to);
    buf_append_str(to, " ");
    user_write_commands(u, to);
}

/* One line of an aclfile. */
static bool
load_line(struct sentinel *s, char *line, char *why, size_t size)
{
    char *words[WORDS_MAX], *word;
    const char *wrong = "";
    int n = 0;
    while ((word = strsep(&line, " \t\r")) && n < WORDS_MAX)
        if (word[0])
            words[n++] = word;
    if (n == 0)
        return true;
    if (n < 2 || strcmp(words[0], "user") != 0) {
        snprintf(why, size, "a line does not begin with `user NAME`");
        return false;
    }
    char *name = words[1];
    words[1] = "reset";
    const char *error = users_set(s, name, n - 1, words + 1, &wrong);
    if (error)
        snprintf(why, size, "user %s, rule '%s': %s", name, wrong, error);
    return !error;
}

const char *
users_load(struct sentinel *s, const char *path, char *why, size_t size)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *text = conf_load(path, &n, error);
    if (!text) {
        snprintf(why, size, "%s", error);
        return why;
    }
    struct users *old = s->users;
    unsigned number = 0;
    bool good = true;
    users_open(s);
    for (char *rest = text, *line; good && (line = strsep(&rest, "\n"));) {
        char what[512] = "";
        number++;
        good = load_line(s, line, what, sizeof what);
        if (!good)
            snprintf(why, size, "%s:%u: %s", path, number, what);
    }
    free(text);
    struct users *gone = good ? old : s->users;
    if (!good)
        s->users = old;
    else
        s->users->notes = old->notes;
    for (struct user *u = gone->first, *next; u; u = next) {
        next = u->next;
        if (good && s->clients)
            clients_leave(s, u);
        free_user(u);
    }
    free(gone);
    s->users->changed = false;
    return good ? NULL : why;
}

/* ---- what was refused ------------------------------------------------------------------------ */

static void
free_note(struct users_note *n)
{
    free(n->user);
    free(n->object);
    free(n->client);
    free(n);
}

void
users_note(struct sentinel *s, const char *user, const char *reason, const char *object,
    const struct client *c)
{
    struct users_note *n = s->users->notes;
    if (n && strcmp(n->user, user) == 0 && strcmp(n->object, object) == 0 && n->reason == reason) {
        n->count++;
        n->at_ms = clock_ms();
        return;
    }
    n = need(sizeof *n);
    *n = (struct users_note){.next = s->users->notes,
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
users_forget_notes(struct sentinel *s)
{
    while (s->users->notes) {
        struct users_note *n = s->users->notes;
        s->users->notes = n->next;
        free_note(n);
    }
}
