/* command_keys.c - finds the keys among a request's arguments (see command_keys.h).
 *
 * A specification first says where to begin (at an index, or after a keyword), then which arguments
 * from there on are keys (a range, or as many as an argument says). The rules, also for invalid
 * arguments, are those of Redis 7.0.15.
 *
 * Process: workers. Locks: none. Fails: returned.
 */
#include "runtime/call/command_keys.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/decimal.h"
#include "runtime/value/type_string.h"

static bool
is_word(const struct resp_arg *a, const char *word)
{
    return strlen(word) == a->len && strncasecmp(a->data, word, a->len) == 0;
}

/* Returns the argument at which a specification begins; 0: none. */
static int
first_of_spec(const struct command_key_spec *spec, int argc, const struct resp_arg *argv)
{
    if (spec->begin == KEY_BEGIN_INDEX)
        return spec->index;
    if (spec->begin != KEY_BEGIN_KEYWORD)
        return 0;
    int step = spec->index > 0 ? 1 : -1;
    for (int i = spec->index > 0 ? spec->index : argc + spec->index; i > 0 && i < argc - 1;
         i += step)
        if (is_word(&argv[i], spec->keyword))
            return i + 1;
    return 0;
}

/* Returns the last of the keys that begin at *first, which it may advance; 0: it cannot tell. */
static int64_t
last_of_spec(const struct command_key_spec *spec, int argc, const struct resp_arg *argv, int *first)
{
    if (spec->find == KEY_FIND_RANGE) {
        if (spec->last >= 0)
            return *first + spec->last;
        return spec->limit ? *first + (argc - *first) / spec->limit + spec->last
                           : argc + spec->last;
    }
    int64_t n;
    int at = *first + spec->keynum_at;
    if (spec->find != KEY_FIND_KEYNUM || at >= argc ||
        !decimal_read(argv[at].data, argv[at].len, &n))
        return 0;
    if (n < 1 || n > argc)
        return 0;
    *first += spec->first;
    return *first + (n - 1) * spec->step;
}

/* Finds the keys by the specifications; -1: one of them does not fit the arguments, or cannot
 * tell. */
static int
find_specified(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap)
{
    int n = 0;
    for (const struct command_key_spec *spec = row->keys; spec && spec->flags; spec++) {
        if (spec->flags & KEY_NOT_KEY)
            continue;
        int first = first_of_spec(spec, argc, argv);
        if (first == 0 && spec->begin == KEY_BEGIN_KEYWORD)
            continue; /* an option that is not given */
        int64_t last = first > 0 ? last_of_spec(spec, argc, argv, &first) : 0;
        if (first <= 0 || last < first || last >= argc)
            return -1;
        for (int i = first; i <= last; i += spec->step, n++)
            if (n < cap)
                found[n] = (struct command_key){i,
                    spec->flags & KEY_VARIABLE_FLAGS ? row->key_flags(argc, argv, i) : spec->flags};
    }
    return n;
}

bool
command_keys_hidden(const struct command_row *row)
{
    if (!(row->flags & CMD_MOVABLE_KEYS))
        return false;
    for (const struct command_key_spec *spec = row->keys; spec && spec->flags; spec++)
        if (spec->begin == KEY_BEGIN_UNKNOWN && (spec->flags & KEY_RO))
            return true;
    return false;
}

int
command_keys_used(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap)
{
    if (row->find_keys)
        return row->find_keys(argc, argv, found, cap);
    int n = find_specified(row, argc, argv, found, cap);
    return n < 0 ? 0 : n;
}

/* If numkeys is not a clean number, Redis takes what atoi() makes of it, lists the destination key
 * last, and reports no flags. */
static int
find_counted_loosely(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap)
{
    const struct command_key_spec *spec = row->keys;
    char number[32];
    int n = 0, store = 0;
    while (spec && spec->flags && spec->find != KEY_FIND_KEYNUM)
        store = (spec++)->index;
    if (!spec || !spec->flags || spec->index >= argc)
        return 0;
    size_t len = argv[spec->index].len < sizeof number ? argv[spec->index].len : sizeof number - 1;
    memcpy(number, argv[spec->index].data, len);
    number[len] = 0;
    int count = (int)strtol(number, NULL, 10), first = spec->index + spec->first;
    if (count < 1 || count > argc - first)
        return 0;
    for (; n < count; n++)
        if (n < cap)
            found[n] = (struct command_key){first + n, 0};
    if (store && n++ < cap)
        found[n - 1] = (struct command_key){store, 0};
    return n;
}

int
command_keys_find(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap)
{
    if (row->tell_keys)
        return row->tell_keys(argc, argv, found, cap);
    int n = find_specified(row, argc, argv, found, cap);
    if (n >= 0)
        return n;
    return row->find_keys ? row->find_keys(argc, argv, found, cap)
                          : find_counted_loosely(row, argc, argv, found, cap);
}

/* ---- commands whose keys depend on their options --------------------------------------------- */

static int
add_key(struct command_key *found, int cap, int n, int arg, uint32_t flags)
{
    if (n < cap)
        found[n] = (struct command_key){arg, flags};
    return n + 1;
}

int
command_keys_sort_ro(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    (void)argc;
    (void)argv;
    return add_key(found, cap, 0, 1, KEY_RO | KEY_ACCESS);
}

int
command_keys_none(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    (void)argc, (void)argv, (void)found, (void)cap;
    return 0;
}

int
command_keys_sort(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    int store = 0;
    for (int i = 2; i < argc; i++) {
        if (is_word(&argv[i], "store") && i + 1 < argc)
            store = i + 1; /* the last one counts */
        else if (is_word(&argv[i], "limit"))
            i += 2;
        else if (is_word(&argv[i], "get") || is_word(&argv[i], "by"))
            i++;
    }
    int n = add_key(found, cap, 0, 1, KEY_RO | KEY_ACCESS);
    return store ? add_key(found, cap, n, store, KEY_OW | KEY_UPDATE) : n;
}

/* The specifications name the first STORE and the first STOREDIST; the last of all is the one that counts. */
int
command_keys_georadius(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    int store = 0;
    for (int i = 5; i + 1 < argc; i++)
        if (is_word(&argv[i], "store") || is_word(&argv[i], "storedist"))
            store = ++i;
    int n = add_key(found, cap, 0, 1, KEY_RO | KEY_ACCESS);
    return store ? add_key(found, cap, n, store, KEY_OW | KEY_UPDATE) : n;
}

/* STREAMS may also be the name of a group, so this parses the options before it. */
int
command_keys_xread(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    int i = 1, n = 0;
    while (i < argc && !is_word(&argv[i], "streams")) {
        if (is_word(&argv[i], "block") || is_word(&argv[i], "count") ||
            is_word(&argv[i], "claim") || is_word(&argv[i], "maxcount") ||
            is_word(&argv[i], "maxsize"))
            i += 2;
        else if (is_word(&argv[i], "group"))
            i += 3;
        else if (is_word(&argv[i], "noack"))
            i++;
        else
            return 0;
    }
    int first = i + 1, rest = argc - first;
    if (rest <= 0 || rest % 2 != 0)
        return 0;
    while (n < rest / 2)
        n = add_key(found, cap, n, first + n, KEY_RO | KEY_ACCESS);
    return n;
}

int
command_keys_routed(const struct command_row *row, int argc, const struct resp_arg *argv,
    struct command_key *found, int cap)
{
    int last = row->last < 0 ? argc + row->last : row->last, n = 0;
    if (row->tell_keys)
        return row->tell_keys(argc, argv, found, cap);
    if (row->flags & CMD_MOVABLE_KEYS)
        return command_keys_used(row, argc, argv, found, cap);
    for (int i = row->first; i > 0 && i <= last && i < argc; i += row->step)
        n = add_key(found, cap, n, i, 0);
    return n;
}

/* With an empty key, the keys follow KEYS. With any other key, the command refuses that option. */
int
command_keys_migrate(int argc, const struct resp_arg *argv, struct command_key *found, int cap)
{
    const uint32_t flags = KEY_RW | KEY_ACCESS | KEY_DELETE;
    int n = 0, i = 6;
    while (i < argc && !is_word(&argv[i], "keys"))
        i += is_word(&argv[i], "auth") ? 2 : is_word(&argv[i], "auth2") ? 3 : 1;
    if (i >= argc)
        return add_key(found, cap, 0, 3, flags);
    while (argv[3].len == 0 && ++i < argc)
        n = add_key(found, cap, n, i, flags);
    return n;
}

/* ---- flags that the arguments decide ------------------------------------------------------------------------------- */

/* A comparison reveals the value, as GET does. */
uint32_t
command_keys_set_flags(int argc, const struct resp_arg *argv, int arg)
{
    static const char *const reads[] = {"get", "ifeq", "ifne", "ifdeq", "ifdne"};
    for (int i = arg + 2; i < argc; i++)
        for (unsigned k = 0; k < sizeof reads / sizeof *reads; k++)
            if (is_word(&argv[i], reads[k]))
                return KEY_RW | KEY_ACCESS | KEY_UPDATE;
    return KEY_OW | KEY_UPDATE;
}

/* All that may follow the key is a comparison. */
uint32_t
command_keys_delex_flags(int argc, const struct resp_arg *argv, int arg)
{
    (void)argv;
    return argc > arg + 1 ? KEY_RW | KEY_ACCESS | KEY_DELETE : KEY_RM | KEY_DELETE;
}

/* The command only reads if it has nothing but GET and OVERFLOW. Anything else writes, or may be an
 * error. */
uint32_t
command_keys_bitfield_flags(int argc, const struct resp_arg *argv, int arg)
{
    for (int i = arg + 1; i < argc; i++) {
        int more = is_word(&argv[i], "get") ? 2 : is_word(&argv[i], "overflow") ? 1 : argc;
        if (i + more >= argc)
            return KEY_RW | KEY_ACCESS | KEY_UPDATE;
        i += more;
    }
    return KEY_RO | KEY_ACCESS;
}
