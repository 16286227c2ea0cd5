/* directives.c - what stands in a redis.conf beside parameters (see directives.h).
 */
#include "master/directives.h"

#include <string.h>
#include <strings.h>

#define FOREIGN(name, since, kind, usual, text) {name, DIRECTIVE_##kind, text, usual, since},

const struct directive directives[] = {
    {"include", DIRECTIVE_INCLUDE, NULL, NULL, NULL},
    {"user", DIRECTIVE_USER, NULL, NULL, NULL},
    {"rename-command", DIRECTIVE_RENAME, NULL, NULL, NULL},
    {"list-max-ziplist-entries", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"list-max-ziplist-value", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"lua-replicate-commands", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"loadmodule", DIRECTIVE_UNSUPPORTED,
        "modules cannot be loaded: leave it out, if nobody needs the module's commands", NULL,
        NULL},
    {"sentinel", DIRECTIVE_UNSUPPORTED,
        "this is no Sentinel: start kvstash-sentinel with this file", NULL, NULL},
#include "master/tbl_foreign.h"
    {0},
};

_Static_assert(sizeof directives / sizeof directives[0] - 1 <= DIRECTIVES_MAX,
    "settings.h keeps a note for each row");

/* A row's name may stand for all that begin like it. */
static bool
is_name(const char *row, const char *name, size_t len)
{
    size_t n = strlen(row);
    if (row[n - 1] == '*')
        return len >= n && strncasecmp(row, name, n - 1) == 0;
    return len == n && strncasecmp(row, name, len) == 0;
}

const struct directive *
directive_find(const char *name, size_t len)
{
    for (const struct directive *d = directives; d->name; d++)
        if (is_name(d->name, name, len))
            return d;
    return NULL;
}

const char *
directive_word(const char *name, const char *word)
{
    static const struct {
        const char *name, *foreign, *own;
    } words[] = {
        {"loglevel", "nothing", "warning"},
        {"loglevel", "info", "notice"},
        {"loglevel", "warn", "warning"},
        {"loglevel", "error", "warning"},
        {"log-format", "legacy", "text"},
        {"repl-diskless-load", "flush-before-load", "disabled"},
    };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcmp(words[i].name, name) == 0 && strcasecmp(words[i].foreign, word) == 0)
            return words[i].own;
    return word;
}
