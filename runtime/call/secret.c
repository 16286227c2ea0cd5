/* secret.c - tells which arguments of a request are secrets (see secret.h).
 *
 * These commands carry secrets: AUTH and ACL SETUSER in every argument, HELLO and MIGRATE after the
 * word AUTH, CONFIG SET in the values of parameters whose row says so. Each argument is judged by
 * itself, so a malformed request with a word too many or too few does not reveal a secret.
 */
#include "runtime/call/secret.h"

#include <string.h>
#include <strings.h>

#include "lib/format/reserved.h"
#include "runtime/config/param.h"

static bool
is_word(const struct resp_arg *a, const char *word)
{
    return a->len == strlen(word) && strncasecmp(a->data, word, a->len) == 0;
}

/* HELLO version [AUTH name password] [SETNAME name] */
static bool
is_hello_secret(const struct resp_arg *argv, int i)
{
    return (i >= 2 && is_word(&argv[i - 1], "auth")) || (i >= 3 && is_word(&argv[i - 2], "auth"));
}

/* MIGRATE host port key db timeout [COPY] [REPLACE] [AUTH password] [AUTH2 name password] [KEYS key ...] */
static bool
is_migrate_secret(const struct resp_arg *argv, int i)
{
    for (int at = 4; at < i; at++) {
        int follow = is_word(&argv[at], "auth") ? 1 : is_word(&argv[at], "auth2") ? 2 : 0;
        if (is_word(&argv[at], "keys"))
            return false;
        if (i <= at + follow)
            return true;
        at += follow;
    }
    return false;
}

/* CONFIG SET name value [name value ...] */
static bool
is_config_secret(const struct resp_arg *argv, int i)
{
    int id = i >= 3 ? param_find(argv[i - 1].data, argv[i - 1].len) : -1;
    return id >= 0 && (params[id].flags & PARAM_SECRET);
}

bool
secret_is(const struct command_row *row, int argc, const struct resp_arg *argv, int i)
{
    (void)argc;
    if (i == 0)
        return false;
    if (strcmp(row->name, "auth") == 0)
        return true;
    if (strcmp(row->name, "hello") == 0)
        return is_hello_secret(argv, i);
    if (strcmp(row->name, "migrate") == 0)
        return is_migrate_secret(argv, i);
    if (strcmp(row->name, "acl|setuser") == 0)
        return i >= 2;
    if (strcmp(row->name, "kvstash|users") == 0) /* these two have the hashes of passwords */
        return i == 3;
    if (strcmp(row->name, "function|load") == 0)
        return reserved_is(reserved_of_code(argv[i].data, argv[i].len), RESERVED_SECRET);
    if (strcmp(row->name, "kvstash|restore") == 0) /* a dictionary has fragments of values */
        return i >= 3 && is_word(&argv[2], "dictionary");
    return strcmp(row->name, "config|set") == 0 && is_config_secret(argv, i);
}
