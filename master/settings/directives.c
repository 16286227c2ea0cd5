/* directives.c - the table of redis.conf's directives (see directives.h).
 */
#include "master/settings/directives.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/xassert.h"

#define FOREIGN(name, since, kind, usual, text) {name, DIRECTIVE_##kind, text, usual, since},

const struct directive directives[] = {
    {"include", DIRECTIVE_INCLUDE, NULL, NULL, NULL},
    {"user", DIRECTIVE_USER, NULL, NULL, NULL},
    {"rename-command", DIRECTIVE_RENAME, NULL, NULL, NULL},
    {"list-max-ziplist-entries", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"list-max-ziplist-value", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"lua-replicate-commands", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"loadmodule", DIRECTIVE_MODULE,
        "modules cannot be loaded: remove this line if you do not need the module's commands", NULL,
        NULL},
    /* modules, by the names of their files without ".so" and the prefixes of directive_of_module */
    {"loadmodule rejson", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule redisjson", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule json", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule redisbloom", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule rebloom", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule redistimeseries", DIRECTIVE_BUILT_IN,
        "time series are built in, but NUM_THREADS and other arguments without a ts-* setting "
        "are not applied",
        NULL, "Redis 8.0"},
    {"loadmodule redisearch", DIRECTIVE_BUILT_IN,
        "search is built in; use the settings that CONFIG GET search-* lists instead of "
        "these arguments",
        NULL, "Redis 8.0"},
    {"loadmodule search", DIRECTIVE_BUILT_IN,
        "search is built in; use the settings search-timeout and search-indexers instead of these "
        "arguments",
        NULL, "Valkey 8.1"},
    {"loadmodule bloom", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule cell", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule vset", DIRECTIVE_BUILT_IN, NULL, NULL, NULL},
    {"loadmodule rediscompat", DIRECTIVE_IGNORED, NULL, NULL, NULL},
    {"loadmodule redisgears", DIRECTIVE_IDLE,
        "triggers are not built in, so there is no TFCALL, and a file with their libraries fails "
        "to load",
        NULL, "Redis Stack 7.2"},
    {"loadmodule redisgraph", DIRECTIVE_IDLE,
        "graphs are not built in, so there are no GRAPH commands, and a file with graph keys fails "
        "to load",
        NULL, "Redis Stack 6.2"},
    {"sentinel", DIRECTIVE_UNSUPPORTED,
        "this is a Sentinel setting: start kvstash-sentinel with this file", NULL, NULL},
#include "master/settings/tbl_foreign.h"
    {0},
};

_Static_assert(sizeof directives / sizeof directives[0] - 1 <= DIRECTIVES_MAX,
    "settings.h keeps a note for each row");

/* A row's name that ends with '*' matches all names with that prefix. */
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

const struct directive *
directive_of_module(const char *path, size_t len)
{
    static const char *const prefixes[] = {"lib", "valkey", "redis_", "redis-", "_", "-"};
    char name[64];
    const char *slash = memrchr(path, '/', len), *file = slash ? slash + 1 : path;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncasecmp(file, prefixes[i], strlen(prefixes[i])) == 0)
            file += strlen(prefixes[i]);
    /* a version may follow: rejson.Linux-x86_64.2.6.so */
    snprintf(name, sizeof name, "loadmodule %.*s", (int)strcspn(file, ".- "), file);
    return directive_find(name, strlen(name));
}

const char *
directive_module_param(const char *argument)
{
    static const struct {
        const char *argument, *param;
    } names[] = {
        {"ERROR_RATE", "bf-error-rate"},
        {"INITIAL_SIZE", "bf-initial-size"},
        {"CF_MAX_EXPANSIONS", "cf-max-expansions"},
        {"COMPACTION_POLICY", "ts-compaction-policy"},
        {"RETENTION_POLICY", "ts-retention-policy"},
        {"DUPLICATE_POLICY", "ts-duplicate-policy"},
        {"ENCODING", "ts-encoding"},
        {"CHUNK_TYPE", "ts-encoding"},
        {"CHUNK_SIZE_BYTES", "ts-chunk-size-bytes"},
        {"IGNORE_MAX_TIME_DIFF", "ts-ignore-max-time-diff"},
        {"IGNORE_MAX_VAL_DIFF", "ts-ignore-max-val-diff"},
    };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcasecmp(names[i].argument, argument) == 0)
            return names[i].param;
    bool is_param = strncasecmp(argument, "bf-", 3) == 0 || strncasecmp(argument, "cf-", 3) == 0 ||
        strncasecmp(argument, "ts-", 3) == 0;
    return is_param ? argument : NULL;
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
        {"rdbcompression", "lzf", "yes"},
        {"rdbcompression", "lz4", "yes"},
        {"rdbcompression", "zstd", "yes"},
        {"repl-diskless-load", "flush-before-load", "disabled"},
        {"repl-diskless-load", "flushdb", "disabled"},
        {"cluster-slot-stats-enabled", "cpu", "yes"},
        {"cluster-slot-stats-enabled", "net", "yes"},
        {"cluster-slot-stats-enabled", "mem", "yes"},
        /* a cluster's primary always hands over before it shuts down */
        {"shutdown-on-sigint", "failover", "default"},
        {"shutdown-on-sigterm", "failover", "default"},
    };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcmp(words[i].name, name) == 0 && strcasecmp(words[i].foreign, word) == 0)
            return words[i].own;
    return word;
}

const char *
directive_outcome(const struct directive *d)
{
    if (d->kind == DIRECTIVE_IGNORED || d->kind == DIRECTIVE_BUILT_IN)
        return "Accepted";
    xassert(d->kind == DIRECTIVE_IDLE || d->kind == DIRECTIVE_UNSUPPORTED);
    return d->kind == DIRECTIVE_IDLE ? "No effect" : "Refused";
}
