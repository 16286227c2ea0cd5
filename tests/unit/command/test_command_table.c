/* test_command_table.c - the command table holds together: names, index, key positions, arguments. */
#include <criterion/criterion.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "types/common/cmd_rows.h"
#include "runtime/call/help.h"
#include "runtime/call/command_keys.h"
#include "runtime/call/command_table.h"

#define ARG_DEPTH_MAX 6

/* Calls visit for every row, subcommands too. */
static void
each_row(void (*visit)(const struct command_row *row, const struct command_row *container))
{
    for (const struct command_row *const *group = command_groups; *group; group++) {
        for (const struct command_row *row = *group; row->name; row++) {
            visit(row, NULL);
            for (const struct command_row *sub = row->subs; sub && sub->name; sub++)
                visit(sub, row);
        }
    }
}

/* ---- rows ----------------------------------------------------------------------------------------------------------- */

static void
check_facts(const struct command_row *row, const struct command_row *container)
{
    for (const char *p = row->name; *p; p++)
        cr_assert(islower((unsigned char)*p) || strchr("-_.|0123456789", *p), "%s", row->name);
    cr_assert_neq(row->arity, 0, "%s", row->name);
    cr_assert(row->group && row->since && row->summary, "%s", row->name);
    cr_assert(isupper((unsigned char)row->summary[0]) && row->summary[strlen(row->summary) - 1] == '.', "%s", row->name);
    cr_assert((row->flags & (CMD_WRITE | CMD_READONLY)) != (CMD_WRITE | CMD_READONLY), "%s", row->name);
    if (container) {
        size_t n = strlen(container->name);
        cr_assert(strncmp(row->name, container->name, n) == 0 && row->name[n] == '|', "%s", row->name);
        cr_assert_null(row->subs, "%s", row->name);
        cr_assert_str_eq(row->group, container->group);
    } else {
        cr_assert_null(strchr(row->name, '|'), "%s", row->name);
    }
    if (row->subs)
        cr_assert(row->subs->name && row->arity < 0 && !row->keys, "%s", row->name);
}

Test(command_table, facts)
{
    each_row(check_facts);
}

static void
check_sorted(const struct command_row *rows)
{
    for (const struct command_row *row = rows; row && row->name && row[1].name; row++)
        cr_assert_lt(strcmp(row->name, row[1].name), 0, "%s before %s", row->name, row[1].name);
}

Test(command_table, groups_are_sorted_and_names_unique)
{
    for (const struct command_row *const *group = command_groups; *group; group++) {
        check_sorted(*group);
        for (const struct command_row *row = *group; row->name; row++) {
            check_sorted(row->subs);
            cr_assert_str_eq(row->group, (*group)->group);
            for (const struct command_row *const *other = command_groups; *other != *group; other++)
                for (const struct command_row *r = *other; r->name; r++)
                    cr_assert_str_neq(r->name, row->name);
        }
    }
}

/* ---- keys ----------------------------------------------------------------------------------------------------------- */

static int
count_specs(const struct command_row *row)
{
    int n = 0;
    while (row->keys && row->keys[n].flags)
        n++;
    return n;
}

/* first, last and step say the same as the specifications, for whatever number of arguments. */
static void
check_positions(const struct command_row *row, const struct command_row *container)
{
    struct resp_arg argv[12];
    struct command_key found[24];
    (void)container;
    if (row->flags & CMD_MOVABLE_KEYS)
        return;
    cr_assert_eq(row->first != 0, count_specs(row) > 0, "%s", row->name);
    if (row->flags & CMD_NOT_KEYS)
        return;
    for (int i = 0; i < 12; i++)
        argv[i] = (struct resp_arg){.data = "x", .len = 1};
    for (int argc = 1; row->first && argc <= 12; argc++) {
        if (row->arity > 0 ? argc != row->arity : argc < -row->arity)
            continue;
        int n = command_keys_find(row, argc, argv, found, 24), last = row->last < 0 ? argc + row->last : row->last, k = 0;
        if (n == 0 && strcmp(row->name, "pfmerge") == 0)
            continue; /* without sources: Redis's specifications do not fit */
        cr_assert_gt(n, 0, "%s with %d arguments", row->name, argc);
        for (int i = row->first; i <= last; i += row->step, k++)
            cr_assert(k < n && found[k].arg == i, "%s: key %d of %d arguments", row->name, k, argc);
        cr_assert_eq(k, n, "%s", row->name);
    }
}

Test(command_table, positions_are_those_of_the_specifications)
{
    each_row(check_positions);
}

static void
check_key_flags(const struct command_row *row, const struct command_row *container)
{
    bool variable = false;
    (void)container;
    for (const struct command_key_spec *spec = row->keys; spec && spec->flags; spec++) {
        variable |= (spec->flags & KEY_VARIABLE_FLAGS) != 0;
        cr_assert_eq((spec->flags & KEY_NOT_KEY) != 0, (row->flags & CMD_NOT_KEYS) != 0, "%s", row->name);
        if (spec->flags & KEY_NOT_KEY)
            continue;
        cr_assert_eq(__builtin_popcount(spec->flags & (KEY_RO | KEY_RW | KEY_OW | KEY_RM)), 1, "%s", row->name);
        if (strcmp(row->name, "pfcount") != 0) /* it may store what it has counted */
            cr_assert(!(row->flags & CMD_READONLY) || (spec->flags & KEY_RO), "%s reads only", row->name);
    }
    cr_assert_eq(variable, row->key_flags != NULL, "%s", row->name);
}

Test(command_table, key_flags)
{
    each_row(check_key_flags);
}

/* What a row says besides Redis's facts. */
static void
check_own_facts(const struct command_row *row, const struct command_row *container)
{
    (void)container;
    cr_assert_neq(row->flags & (CMD_WRITE | CMD_MAY_REPLICATE), CMD_WRITE | CMD_MAY_REPLICATE,
        "%s changes data anyway", row->name);
    cr_assert(!row->declared || (row->acl & ACL_SCRIPTING), "%s", row->name);
    cr_assert(!row->channels || (row->flags & CMD_PUBSUB), "%s has channels", row->name);
    for (const struct command_row *own = row->own_subs; own && own->name; own++)
        cr_assert(own->like && command_find_full(own->like, strlen(own->like)), "%s", own->name);
}

/* A worker's successor runs these again, so none of them may change anything. */
static void
check_only_asks(const struct command_row *row, const struct command_row *container)
{
    static const char *const asks[] = {"acl|dryrun", "acl|getuser", "acl|list", "acl|users",
        "client|list", "commandlog|get", "commandlog|len", "config|get", "hotkeys|get",
        "latency|doctor", "latency|graph", "latency|histogram", "latency|history", "latency|latest",
        "module|list", "slowlog|get", "slowlog|len"};
    bool listed = false;
    (void)container;
    for (size_t i = 0; i < sizeof asks / sizeof asks[0]; i++)
        listed |= strcmp(row->name, asks[i]) == 0;
    cr_expect_eq(row->only_asks, listed, "%s", row->name);
}

Test(command_table, administrators_only_ask)
{
    each_row(check_only_asks);
}

Test(command_table, own_facts)
{
    each_row(check_own_facts);
}

/* Splits a line at blanks. */
static int
split(char *line, struct resp_arg argv[16])
{
    int n = 0;
    for (char *word = strtok(line, " "); word; word = strtok(NULL, " "))
        argv[n++] = (struct resp_arg){.data = word, .len = strlen(word)};
    return n;
}

typedef int find_fn(const struct command_row *row, int argc, const struct resp_arg *argv, struct command_key *found, int cap);

/* A row by its name, whether its command is served or not. */
static const struct command_row *
row_named(const char *name)
{
    const struct command_row *found = NULL;
    for (const struct command_row *const *group = command_groups; *group; group++)
        for (const struct command_row *row = *group; row->name; row++)
            if (strcmp(row->name, name) == 0)
                found = row;
    cr_assert_not_null(found, "no row %s", name);
    return found;
}

/* The keys of a command line, with blanks between them. */
static void
expect_found(find_fn *find, const struct command_row *row, const char *command, const char *expected)
{
    char line[256], got[256] = "";
    struct resp_arg argv[16];
    struct command_key found[16];
    strcpy(line, command);
    int argc = split(line, argv), n = find(row, argc, argv, found, 16);
    cr_assert_eq(find(row, argc, argv, NULL, 0), n);
    for (int i = 0; i < n; i++) {
        strcat(got, *got ? " " : "");
        strncat(got, argv[found[i].arg].data, argv[found[i].arg].len);
    }
    cr_assert_str_eq(got, expected, "%s: %s", command, got);
}

/* The keys that are locked for a command line, and those that COMMAND GETKEYS tells. */
static void
expect_keys(const char *command, const char *used, const char *told)
{
    char name[32];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(command, " "), command);
    expect_found(command_keys_used, row_named(name), command, used);
    expect_found(command_keys_find, row_named(name), command, told);
}

Test(command_keys, that_no_argument_names)
{
    cr_assert(command_keys_hidden(row_named("sort")));
    cr_assert_not(command_keys_hidden(row_named("eval")));
    cr_assert_not(command_keys_hidden(row_named("set")));
}

Test(command_keys, numbers)
{
    expect_keys("zunionstore d 2 a b weights 1 2", "d a b", "d a b");
    expect_keys("zunionstore d 3 a b", "", "");
    expect_keys("zunionstore d 0 a b", "", "");
    expect_keys("zunionstore d -1 a b", "", "");
    expect_keys("zunionstore d 99999999999999999999 a", "", "");
    expect_keys("zunionstore d 9223372036854775807 a", "", "");
    expect_keys("zunionstore d x a b", "", "");
    expect_keys("zunionstore d 2x a b", "", "a b d"); /* Redis's GETKEYS reads numbers loosely */
    expect_keys("zunionstore d", "", "");
    expect_keys("lmpop 2 a b left", "a b", "a b");
    expect_keys("blmpop 0 2 a b left", "a b", "a b");
    expect_keys("bzmpop 0 02 a b min", "", "a b");
    expect_keys("eval return 1 a b", "a", "a");
    expect_keys("eval return 0 a b", "", "");
}

Test(command_keys, options)
{
    expect_keys("xread count 2 streams a b 0 0", "a b", "a b");
    expect_keys("xread count 2 STREAMS a 0", "a", "a");
    expect_keys("xread count 2 streams", "", "");
    expect_keys("xread count 2 a b", "", "");
    expect_keys("xread streams a b 0", "", "a");
    expect_keys("xreadgroup group streams c noack streams a >", "a", "a");
    expect_keys("xreadgroup count 1 group streams c streams a >", "a", "c streams"); /* the group's name misleads it */
    expect_keys("georadius k 1 2 3 m", "k", "k");
    expect_keys("georadius k 1 2 3 m store a storedist b", "k b", "k a b");
    expect_keys("georadius k 1 2 3 m store a store b", "k b", "k a");
    expect_keys("georadiusbymember k x 3 m count 1 storedist d", "k d", "k d");
    expect_keys("sort k by w* get store store d", "k d", "k d");
    expect_keys("sort k store a limit 0 1 desc store b", "k b", "k b");
    expect_keys("sort k store", "k", "k");
    expect_keys("sort_ro k by store", "k", "k");
    expect_keys("spublish channel message", "", "");
}

/* A specification that no present row has: MIGRATE's. */
static const struct command_key_spec migrate_specs[] = {
    {.flags = KEY_RW, .begin = KEY_BEGIN_KEYWORD, .keyword = "KEYS", .index = -2, .find = KEY_FIND_RANGE, .last = -1, .step = 1},
    {0},
};
static const struct command_row migrate = {.name = "m", .keys = migrate_specs};

Test(command_keys, from_the_end)
{
    expect_found(command_keys_find, &migrate, "m host 1 x 0 100 copy keys a b c", "a b c");
    expect_found(command_keys_find, &migrate, "m host 1 x 0 100 copy", "");
}

/* What is found are arguments, and a second look finds the same. */
static void
check_found_any(find_fn *find, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    struct command_key found[64], again[64];
    int n = find(row, argc, argv, found, 64);
    cr_assert(n >= 0 && n <= 2 * argc, "%s: %d keys", row->name, n);
    for (int i = 0; i < n; i++)
        cr_assert(found[i].arg > 0 && found[i].arg < argc, "%s", row->name);
    cr_assert_eq(find(row, argc, argv, again, 1), n);
    cr_assert(n == 0 || again[0].arg == found[0].arg);
}

/* Whatever the arguments are. */
static void
check_any_arguments(const struct command_row *row, const struct command_row *container)
{
    static const char *const words[] = {"0", "1", "2", "-1", "3", "99", "9223372036854775807", "get", "set", "overflow", "STREAMS",
        "KEYS", "", "x"};
    struct resp_arg argv[8];
    uint64_t state = 88172645463325252u;
    (void)container;
    for (unsigned round = 0; round < 2000; round++) {
        int argc = 1 + (int)(round % 8);
        for (int i = 0; i < argc; i++) {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            const char *word = words[state % (sizeof words / sizeof words[0])];
            argv[i] = (struct resp_arg){.data = word, .len = strlen(word)};
        }
        if (row->arity > 0 ? argc != row->arity : argc < -row->arity)
            continue;
        check_found_any(command_keys_find, row, argc, argv);
        check_found_any(command_keys_used, row, argc, argv);
    }
}

Test(command_keys, any_arguments)
{
    each_row(check_any_arguments);
    check_any_arguments(&migrate, NULL);
}

/* ---- arguments -------------------------------------------------------------------------------------------------------- */

static void
check_args(const struct command_row *row, const struct command_arg *args, int depth)
{
    cr_assert(args->name && depth < ARG_DEPTH_MAX, "%s", row->name);
    for (const struct command_arg *a = args; a->name; a++) {
        bool compound = a->type == ARG_ONEOF || a->type == ARG_BLOCK;
        cr_assert_eq(compound, a->args != NULL, "%s: %s", row->name, a->name);
        cr_assert(a->type != ARG_PURE_TOKEN || a->token, "%s: %s", row->name, a->name);
        cr_assert(a->type != ARG_KEY || a->key_spec < count_specs(row), "%s: %s", row->name, a->name);
        cr_assert(!(a->flags & ARG_MULTIPLE_TOKEN) || a->token, "%s: %s", row->name, a->name);
        if (compound)
            check_args(row, a->args, depth + 1);
    }
}

static void
check_row_args(const struct command_row *row, const struct command_row *container)
{
    (void)container;
    if (row->args)
        check_args(row, row->args, 0);
}

Test(command_table, arguments)
{
    each_row(check_row_args);
}

static void
expect_syntax(const char *name, const char *expected)
{
    struct buf b;
    const struct command_row *row = command_find_full(name, strlen(name));
    cr_assert_not_null(row, "%s", name);
    buf_init(&b);
    help_syntax(&b, row);
    buf_append(&b, "", 1);
    cr_assert_str_eq(buf_head(&b), expected);
    buf_destroy(&b);
}

Test(help, syntax)
{
    expect_syntax("get", "GET <key>");
    expect_syntax("del", "DEL <key> [<key> ...]");
    expect_syntax("mset", "MSET <key> <value> [<key> <value> ...]");
    expect_syntax("set", "SET <key> <value> [NX|XX|IFEQ <ifeq-value>|IFNE <ifne-value>|IFDEQ <ifdeq-digest>|"
                         "IFDNE <ifdne-digest>] [GET] [EX <seconds>|PX <milliseconds>|EXAT <unix-time-seconds>|"
                         "PXAT <unix-time-milliseconds>|KEEPTTL]");
    expect_syntax("client|reply", "CLIENT REPLY (ON|OFF|SKIP)");
    expect_syntax("client|pause", "CLIENT PAUSE <timeout> [WRITE|ALL]");
    expect_syntax("client|list", "CLIENT LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [ID <client-id> [<client-id> ...]]");
    expect_syntax("command|info", "COMMAND INFO [<command-name> ...]");
    expect_syntax("command|getkeys", "COMMAND GETKEYS ...");
    expect_syntax("bitfield_ro", "BITFIELD_RO <key> [GET <encoding> <offset> [GET <encoding> <offset> ...]]");
}

/* ---- the index ---------------------------------------------------------------------------------------------------------- */

static void
check_found(const struct command_row *row, const struct command_row *container)
{
    char name[64];
    size_t n = strlen(row->name);
    cr_assert_lt(n, sizeof name);
    for (unsigned form = 0; form < 4; form++) {
        for (size_t i = 0; i <= n; i++) /* upper case in none, all, the even, the odd places */
            name[i] = (char)(form == 1 || (form > 1 && i % 2 == form % 2) ? toupper((unsigned char)row->name[i]) : row->name[i]);
        cr_assert_eq(command_find_full(name, n), command_exists(row) ? row : NULL, "%s", name);
        if (container && command_exists(row))
            cr_assert_eq(command_find_sub(container, command_short_name(row), strlen(command_short_name(row))), row);
        else if (!container)
            cr_assert_eq(command_find(name, n), command_exists(row) ? row : NULL, "%s", name);
    }
}

Test(command_index, finds_every_row_in_any_case)
{
    each_row(check_found);
}

/* Is there a command of this name at all? Looked for the slow way. */
static bool
is_name(const char *name, size_t n)
{
    static size_t count, lengths[1024]; /* measured once: a test asks a million times */
    if (count == 0) {
        count = command_count();
        cr_assert_leq(count, sizeof lengths / sizeof lengths[0]);
        for (size_t i = 0; i < count; i++)
            lengths[i] = strlen(command_at(i)->name);
    }
    for (size_t i = 0; i < count; i++)
        if (lengths[i] == n && strncasecmp(command_at(i)->name, name, n) == 0)
            return true;
    return false;
}

Test(command_index, finds_nothing_else)
{
    char name[64];
    for (size_t i = 0; i < command_count(); i++) {
        size_t n = strlen(command_at(i)->name);
        for (size_t at = 0; at < n; at++) {
            for (unsigned byte = 0; byte < 256; byte++) {
                memcpy(name, command_at(i)->name, n);
                name[at] = (char)byte;
                cr_assert_eq(command_find(name, n) != NULL, is_name(name, n), "%.*s", (int)n, name);
            }
        }
        memcpy(name, command_at(i)->name, n);
        name[n] = name[n - 1];
        for (size_t len = 0; len <= n + 1; len++)
            cr_assert_eq(command_find(name, len) != NULL, is_name(name, len), "%.*s", (int)len, name);
    }
    memset(name, 'g', sizeof name);
    for (size_t len = 0; len < sizeof name; len++)
        cr_assert_null(command_find(name, len));
}

Test(command_index, full_names)
{
    static const char *const wrong[] = {"", "|", "get|", "|get", "get|x", "client|", "client|list|", "client|list|x", "list"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_null(command_find_full(wrong[i], strlen(wrong[i])), "%s", wrong[i]);
}

/* ---- ACL categories ------------------------------------------------------------------------------------------------------ */

Test(command_table, acl_categories)
{
    cr_assert_eq(command_acl(command_find("get", 3)), ACL_READ | ACL_STRING | ACL_FAST);
    cr_assert_eq(command_acl(command_find("set", 3)), ACL_WRITE | ACL_STRING | ACL_SLOW);
    cr_assert_eq(command_acl(command_find("keys", 4)), ACL_KEYSPACE | ACL_READ | ACL_SLOW | ACL_DANGEROUS);
    cr_assert_eq(command_acl(command_find_full("config|get", 10)), ACL_ADMIN | ACL_SLOW | ACL_DANGEROUS);
}
