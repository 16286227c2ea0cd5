/* acl_rules.c - see acl_rules.h.
 *
 * A rule without a value is a word, looked up in a table; any other is recognized by its first
 * character. A rule that does not concern the user itself applies to its first selector.
 */
#include "lib/acl/acl_rules.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *
acl_wrong_text(enum acl_wrong w)
{
    static const char *const texts[] = {
        [ACL_RIGHT] = "",
        [ACL_WRONG_SYNTAX] = "Syntax error",
        [ACL_WRONG_NAME] = "Unknown command or category name in ACL",
        [ACL_WRONG_KEY] =
            "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
            "not have any effect. Try 'resetkeys' to start with an empty list of patterns",
        [ACL_WRONG_CHANNEL] =
            "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
            "does not have "
            "any effect. Try 'resetchannels' to start with an empty list of channels",
        [ACL_WRONG_PASSWORD] = "The password you are trying to remove from the user does not exist",
        [ACL_WRONG_HASH] =
            "The password hash must be exactly 64 characters and contain only lowercase "
            "hexadecimal characters",
        [ACL_WRONG_SUB_ARGUMENT] = "Allowing first-arg of a subcommand is not supported",
        [ACL_WRONG_DATABASE] = "The provided database ID is out of range",
        [ACL_WRONG_MEMORY] = "out of process memory",
    };
    return texts[w];
}

static bool
is_word(const char *rule, size_t len, const char *word)
{
    return len == strlen(word) && strncasecmp(rule, word, len) == 0;
}

static bool
has_blank(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (isspace((unsigned char)text[i]) || text[i] == '\0')
            return true;
    return false;
}

static enum acl_wrong
result_of_add(bool ok)
{
    return ok ? ACL_RIGHT : ACL_WRONG_MEMORY;
}

/* ---- words of a selector --------------------------------------------------------------------- */

static void
set_all_commands(struct acl_selector *s, bool allow)
{
    memset(&s->commands, allow ? 0xFF : 0, sizeof s->commands);
    s->flags = allow ? s->flags | ACL_ALL_COMMANDS : s->flags & ~(uint32_t)ACL_ALL_COMMANDS;
    acl_items_clear(&s->firsts);
    acl_items_clear(&s->rules);
}

static void
set_all_keys(struct acl_selector *s, bool allow)
{
    s->flags = allow ? s->flags | ACL_ALL_KEYS : s->flags & ~(uint32_t)ACL_ALL_KEYS;
    acl_items_clear(&s->keys);
}

static void
set_all_channels(struct acl_selector *s, bool allow)
{
    s->flags = allow ? s->flags | ACL_ALL_CHANNELS : s->flags & ~(uint32_t)ACL_ALL_CHANNELS;
    acl_items_clear(&s->channels);
}

static void
set_all_databases(struct acl_selector *s, bool allow)
{
    s->flags = allow ? s->flags | ACL_ALL_DATABASES : s->flags & ~(uint32_t)ACL_ALL_DATABASES;
    acl_items_clear(&s->databases);
}

static const struct {
    const char *word;
    void (*set)(struct acl_selector *s, bool allow);
    bool allow;
} words[] = {
    {"allkeys", set_all_keys, true},
    {"~*", set_all_keys, true},
    {"resetkeys", set_all_keys, false},
    {"allchannels", set_all_channels, true},
    {"&*", set_all_channels, true},
    {"resetchannels", set_all_channels, false},
    {"alldbs", set_all_databases, true},
    {"resetdbs", set_all_databases, false},
    {"allcommands", set_all_commands, true},
    {"+@all", set_all_commands, true},
    {"nocommands", set_all_commands, false},
    {"-@all", set_all_commands, false},
};

/* ---- patterns -------------------------------------------------------------------------------- */

/* Parses ~pattern, or %R~, %W~, %RW~ and a pattern. Returns the rights, or 0 for a syntax error,
 * and sets *begin to the start of the pattern. */
static uint32_t
key_rights(const char *rule, size_t len, size_t *begin)
{
    uint32_t rights = 0;
    *begin = 1;
    if (rule[0] == '~')
        return ACL_KEY_READ | ACL_KEY_WRITE;
    for (; *begin < len && rule[*begin] != '~'; ++*begin) {
        int letter = toupper((unsigned char)rule[*begin]);
        uint32_t right = letter == 'R' ? ACL_KEY_READ : letter == 'W' ? ACL_KEY_WRITE : 0;
        if (!right || (rights & right))
            return 0;
        rights |= right;
    }
    *begin += *begin < len;
    return rights;
}

static enum acl_wrong
add_keys(struct acl_selector *s, const char *rule, size_t len)
{
    size_t begin;
    if (s->flags & ACL_ALL_KEYS)
        return ACL_WRONG_KEY;
    uint32_t rights = key_rights(rule, len, &begin);
    if (has_blank(rule, len))
        return ACL_WRONG_SYNTAX;
    if (!rights) /* such a pattern could not be listed (CVE-2024-31227, CVE-2024-51741) */
        return acl_program.is_lenient ? ACL_RIGHT : ACL_WRONG_SYNTAX;
    int at = acl_items_find(&s->keys, rule + begin, len - begin);
    if (at < 0)
        return result_of_add(acl_items_add(&s->keys, rights, rule + begin, len - begin));
    s->keys.at[at]->what |= rights;
    return ACL_RIGHT;
}

static enum acl_wrong
add_channels(struct acl_selector *s, const char *rule, size_t len)
{
    if (s->flags & ACL_ALL_CHANNELS)
        return ACL_WRONG_CHANNEL;
    if (has_blank(rule + 1, len - 1))
        return ACL_WRONG_SYNTAX;
    if (acl_items_find(&s->channels, rule + 1, len - 1) >= 0)
        return ACL_RIGHT;
    return result_of_add(acl_items_add(&s->channels, 0, rule + 1, len - 1));
}

/* ---- databases ------------------------------------------------------------------------------- */

#define DATABASES_RULE "db="

/* Reads the number at *at, up to the next comma or the end. As in Valkey it need not be a database
 * of this server, so that servers with different numbers of databases can share their users. */
static enum acl_wrong
read_database(const char **at, const char *end, uint32_t *db)
{
    bool negative = *at < end && **at == '-';
    const char *first = *at + (negative || (*at < end && **at == '+'));
    uint64_t n = 0;
    for (*at = first; *at < end && **at != ','; ++*at) {
        if (!isdigit((unsigned char)**at))
            return ACL_WRONG_SYNTAX;
        n = n > INT32_MAX ? n : n * 10 + (uint64_t)(**at - '0');
    }
    *db = (uint32_t)n;
    if (*at == first)
        return ACL_WRONG_SYNTAX;
    return n > INT32_MAX || (negative && n > 0) ? ACL_WRONG_DATABASE : ACL_RIGHT;
}

static int
compare_numbers(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static enum acl_wrong
put_databases(struct acl_selector *s, uint32_t *numbers, size_t n)
{
    qsort(numbers, n, sizeof *numbers, compare_numbers);
    set_all_databases(s, false);
    for (size_t i = 0; i < n; i++) {
        char digits[16];
        size_t len = (size_t)snprintf(digits, sizeof digits, "%u", numbers[i]);
        if ((i == 0 || numbers[i] != numbers[i - 1]) &&
            !acl_items_add(&s->databases, numbers[i], digits, len))
            return ACL_WRONG_MEMORY;
    }
    return ACL_RIGHT;
}

/* The list after db= replaces the selector's databases. */
static enum acl_wrong
set_databases(struct acl_selector *s, const char *list, size_t len)
{
    uint32_t *numbers = malloc((len / 2 + 1) * sizeof *numbers); /* a digit and a comma each */
    const char *at = list, *end = list + len;
    enum acl_wrong wrong = result_of_add(numbers);
    size_t n = 0;
    while (!wrong) {
        wrong = read_database(&at, end, &numbers[n++]);
        if (at == end)
            break;
        at++;
    }
    if (!wrong)
        wrong = put_databases(s, numbers, n);
    free(numbers);
    return wrong;
}

/* ---- commands -------------------------------------------------------------------------------- */

static void
remove_first_arguments(struct acl_selector *s, unsigned command)
{
    for (unsigned i = s->firsts.n; i-- > 0;)
        if (s->firsts.at[i]->what == command)
            acl_items_remove(&s->firsts, i);
}

static void
put_command(struct acl_selector *s, unsigned command, bool allow)
{
    acl_commands_put(&s->commands, command, allow);
    remove_first_arguments(s, command);
    if (!allow)
        s->flags &= ~(uint32_t)ACL_ALL_COMMANDS;
}

static enum acl_wrong
put_category(struct acl_selector *s, const char *name, size_t len, bool allow)
{
    uint64_t category = acl_category_find(name, len);
    if (!category)
        return ACL_WRONG_NAME;
    for (unsigned i = 0; i < acl_commands_count(); i++)
        if (acl_commands_at(i)->categories & category)
            put_command(s, i, allow);
    return ACL_RIGHT;
}

/* Allows the command with this first argument, unless the list has that already. */
static enum acl_wrong
allow_first_argument(struct acl_selector *s, unsigned command, const char *first, size_t len)
{
    for (unsigned i = 0; i < s->firsts.n; i++) {
        const struct acl_item *has = s->firsts.at[i];
        if (has->what == command && has->len == len && strncasecmp(has->text, first, len) == 0)
            return ACL_RIGHT;
    }
    return result_of_add(acl_items_add(&s->firsts, command, first, len));
}

/* +command|word: a subcommand, or a first argument of a command that has none. */
static enum acl_wrong
allow_subcommand_or_argument(struct acl_selector *s, const char *name, size_t len, const char *bar)
{
    const char *part = bar + 1;
    size_t part_len = (size_t)(name + len - part);
    int command = acl_commands_find(name, (size_t)(bar - name));
    if (command < 0)
        return ACL_WRONG_NAME;
    if (acl_commands_at((unsigned)command)->container >= 0)
        return ACL_WRONG_SUB_ARGUMENT;
    if (part_len == 0)
        return ACL_WRONG_SYNTAX;
    if (!acl_commands_at((unsigned)command)->has_subs)
        return has_blank(part, part_len)
            ? ACL_WRONG_SYNTAX
            : allow_first_argument(s, (unsigned)command, part, part_len);
    int sub = acl_commands_find(name, len);
    if (sub >= 0)
        put_command(s, (unsigned)sub, true);
    return sub >= 0 ? ACL_RIGHT : ACL_WRONG_NAME;
}

static enum acl_wrong
put_rule(struct acl_selector *s, const char *rule, size_t len)
{
    bool allow = rule[0] == '+';
    if (acl_commands_find(rule + 1, len - 1) < 0 && acl_program.lacks &&
        acl_program.lacks(rule + 1, len - 1))
        return ACL_RIGHT;
    if (len > 1 && rule[1] == '@')
        return put_category(s, rule + 2, len - 2, allow);
    const char *bar = memrchr(rule + 1, '|', len - 1);
    if (allow && bar)
        return allow_subcommand_or_argument(s, rule + 1, len - 1, bar);
    int command = acl_commands_find(rule + 1, len - 1);
    if (command >= 0)
        put_command(s, (unsigned)command, allow);
    return command >= 0 ? ACL_RIGHT : ACL_WRONG_NAME;
}

/* Is the rule about this command or category, or about a subcommand or first argument of it? */
static bool
is_about(const struct acl_item *rule, const char *name, size_t len)
{
    return rule->len >= len && memcmp(rule->text, name, len) == 0 &&
        (rule->len == len || (rule->text[len] == '|' && !memchr(name, '|', len)));
}

/* The new rule replaces the earlier ones that it overrides by name, so the list does not grow when a
 * rule is given again and again. */
static enum acl_wrong
remember_rule(struct acl_selector *s, const char *rule, size_t len)
{
    size_t name_len = len - 1;
    char *name = malloc(name_len);
    if (!name)
        return ACL_WRONG_MEMORY;
    for (size_t i = 0; i < name_len; i++)
        name[i] = (char)tolower((unsigned char)rule[1 + i]);
    for (unsigned i = s->rules.n; i-- > 0;)
        if (is_about(s->rules.at[i], name, name_len))
            acl_items_remove(&s->rules, i);
    bool ok = acl_items_add(&s->rules, rule[0] == '+', name, name_len);
    free(name);
    return result_of_add(ok);
}

static enum acl_wrong
change_commands(struct acl_selector *s, const char *rule, size_t len)
{
    enum acl_wrong wrong = put_rule(s, rule, len);
    return wrong ? wrong : remember_rule(s, rule, len);
}

/* ---- selectors ------------------------------------------------------------------------------- */

static enum acl_wrong
apply_to_selector(struct acl_selector *s, const char *rule, size_t len)
{
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (is_word(rule, len, words[i].word)) {
            words[i].set(s, words[i].allow);
            return ACL_RIGHT;
        }
    size_t head = strlen(DATABASES_RULE);
    if (len >= head && is_word(rule, head, DATABASES_RULE))
        return set_databases(s, rule + head, len - head);
    switch (rule[0]) {
    case '~':
    case '%':
        return add_keys(s, rule, len);
    case '&':
        return add_channels(s, rule, len);
    case '+':
    case '-':
        return change_commands(s, rule, len);
    default:
        return ACL_WRONG_SYNTAX;
    }
}

/* (rule rule ...) */
static enum acl_wrong
add_selector(struct acl_user *u, const char *rule, size_t len, bool channels)
{
    struct acl_selector *s = acl_user_add_selector(u, channels);
    const char *at = rule + 1, *end = rule + len - 1;
    enum acl_wrong wrong = result_of_add(s);
    while (!wrong && at < end) {
        size_t n = 0;
        while (at + n < end && !isspace((unsigned char)at[n]))
            n++;
        if (n > 0)
            wrong = apply_to_selector(s, at, n);
        at += n + 1;
    }
    return wrong;
}

/* ---- users ----------------------------------------------------------------------------------- */

static bool
is_hash(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!strchr("0123456789abcdef", text[i]) || !text[i])
            return false;
    return len == ACL_HASH_DIGITS;
}

/* >password and #hash add a password; <password and !hash remove one. */
static enum acl_wrong
change_password(struct acl_user *u, const char *rule, size_t len)
{
    char hash[ACL_HASH_DIGITS];
    bool adds = rule[0] == '>' || rule[0] == '#';
    if (rule[0] == '>' || rule[0] == '<')
        acl_hash(rule + 1, len - 1, hash);
    else if (is_hash(rule + 1, len - 1))
        memcpy(hash, rule + 1, ACL_HASH_DIGITS);
    else
        return ACL_WRONG_HASH;
    int at = acl_items_find(&u->passwords, hash, ACL_HASH_DIGITS);
    if (adds) {
        u->flags &= ~(uint32_t)ACL_USER_NOPASS;
        return at >= 0 ? ACL_RIGHT
                       : result_of_add(acl_items_add(&u->passwords, 0, hash, ACL_HASH_DIGITS));
    }
    if (at >= 0)
        acl_items_remove(&u->passwords, (unsigned)at);
    return at >= 0 ? ACL_RIGHT : ACL_WRONG_PASSWORD;
}

static const struct {
    const char *word;
    uint32_t set, clear;
} user_words[] = {
    {"on", ACL_USER_ON, ACL_USER_OFF},
    {"off", ACL_USER_OFF, ACL_USER_ON},
    {"skip-sanitize-payload", ACL_USER_SKIP_SANITIZE, ACL_USER_SANITIZE},
    {"sanitize-payload", ACL_USER_SANITIZE, ACL_USER_SKIP_SANITIZE},
    {"nopass", ACL_USER_NOPASS, 0},
    {"resetpass", 0, ACL_USER_NOPASS},
};

/* False: no such word. */
static bool
apply_word(struct acl_user *u, const char *rule, size_t len)
{
    for (size_t i = 0; i < sizeof user_words / sizeof user_words[0]; i++) {
        if (!is_word(rule, len, user_words[i].word))
            continue;
        u->flags = (u->flags & ~user_words[i].clear) | user_words[i].set;
        if ((user_words[i].set | user_words[i].clear) & ACL_USER_NOPASS)
            acl_items_clear(&u->passwords);
        return true;
    }
    return false;
}

static void
reset_user(struct acl_user *u, bool channels)
{
    acl_items_clear(&u->passwords);
    acl_user_clear_selectors(u);
    set_all_keys(&u->selector[0], false);
    set_all_channels(&u->selector[0], channels);
    set_all_databases(&u->selector[0], true);
    set_all_commands(&u->selector[0], false);
    u->flags = ACL_USER_OFF | ACL_USER_SANITIZE;
}

enum acl_wrong
acl_rules_apply(struct acl_user *u, const char *rule, size_t len, bool channels)
{
    if (len == 0 || apply_word(u, rule, len))
        return ACL_RIGHT;
    if (strchr("><#!", rule[0]) && rule[0])
        return change_password(u, rule, len);
    if (rule[0] == '(' && rule[len - 1] == ')')
        return add_selector(u, rule, len, channels);
    if (is_word(rule, len, "clearselectors"))
        acl_user_clear_selectors(u);
    else if (is_word(rule, len, "reset"))
        reset_user(u, channels);
    else
        return apply_to_selector(&u->selector[0], rule, len);
    return ACL_RIGHT;
}

/* ---- arguments that are one rule ------------------------------------------------------------- */

static bool
closes_selector(const struct acl_rule *r)
{
    return r->len > 0 && r->text[r->len - 1] == ')';
}

static bool
opens_selector(const struct acl_rule *r)
{
    return r->len > 0 && r->text[0] == '(' && !closes_selector(r);
}

/* Reserves room for all arguments, so that the buffer does not move while rules point into it. */
static bool
reserve_joined(const struct acl_rule *rules, int n, struct buf *joined)
{
    size_t bytes = 0;
    for (int i = 0; i < n; i++)
        bytes += rules[i].len + 1;
    return buf_reserve(joined, bytes);
}

int
acl_rules_join(struct acl_rule *rules, int n, struct buf *joined, int *open)
{
    int kept = 0;
    size_t begin = 0;
    *open = -1;
    if (!reserve_joined(rules, n, joined))
        return -2;
    for (int i = 0; i < n; i++) {
        const struct acl_rule r = rules[i];
        if (opens_selector(&r)) {
            *open = i;
            begin = joined->len;
        }
        if (*open < 0) {
            rules[kept++] = r;
            continue;
        }
        if (joined->len > begin)
            buf_append(joined, " ", 1);
        buf_append(joined, r.text, r.len);
        if (!closes_selector(&r))
            continue;
        rules[kept++] = (struct acl_rule){joined->data + begin, joined->len - begin};
        *open = -1;
    }
    return *open < 0 ? kept : -1;
}

/* Finds the end of a selector. A pattern may have parentheses too, but no other selector follows
 * those. */
static const char *
end_of_selector(const char *at, const char *end)
{
    for (; at < end; at++)
        if (*at == ')' && (at + 1 == end || (end - at > 2 && at[1] == ' ' && at[2] == '(')))
            return at + 1;
    return end;
}

enum acl_wrong
acl_rules_apply_text(struct acl_user *u, const char *text, size_t len)
{
    enum acl_wrong wrong = ACL_RIGHT;
    const char *end = text + len;
    for (const char *at = text, *next; at < end; at = next + 1) {
        next = *at == '(' ? end_of_selector(at, end) : memchr(at, ' ', (size_t)(end - at));
        if (!next)
            next = end;
        enum acl_wrong one = acl_rules_apply(u, at, (size_t)(next - at), false);
        wrong = one ? one : wrong;
    }
    return wrong;
}

void
acl_rules_require(struct acl_user *u, const char *password, size_t len)
{
    char hash[1 + ACL_HASH_DIGITS] = "#";
    if (len == 0) {
        acl_rules_apply(u, "nopass", strlen("nopass"), false);
        return;
    }
    acl_hash(password, len, hash + 1);
    acl_rules_apply(u, "resetpass", strlen("resetpass"), false);
    acl_rules_apply(u, hash, sizeof hash, false);
}
