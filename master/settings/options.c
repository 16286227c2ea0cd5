/* options.c - the command line (see options.h).
 *
 * Options that are no parameters have rows here; every parameter is a long option by its own name. Nothing is acted on while
 * parsing: the result lists what was given, in order, and settings.c gives it meaning. An argument that is a file's name may
 * stand anywhere. Fails: a message for the user; the rest of the line is not looked at.
 */
#include "master/settings/options.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/title.h"
#include "lib/base/usage_text.h"
#include "master/settings/directives.h"
#include "runtime/config/param.h"
#include "runtime/config/param_doubt.h"

const struct option_row option_rows[] = {
    [OPTION_CONFIG] = {"config", 'c', "FILE", "Read the configuration from FILE, which may be a redis.conf; the same as FILE alone. \"-\" is standard input.", -1},
    [OPTION_REDIS_CONF] = {"redis-conf", '\0', "FILE", "Read FILE as a redis.conf, without detecting its format.", -1},
    [OPTION_TEST_CONFIG] = {"test-config", 't', NULL, "Check the configuration, report the first error, and exit.", -1},
    [OPTION_RESTORE_FROM] = {"restore-from", 'r', "FILE",
        "Start with the data in FILE, unless already restored here. FILE is a snapshot, an append-only file (or its manifest or directory), or a copy of a data directory.", -1},
    [OPTION_RESTORE_UNTIL] = {"restore-until", '\0', "TIME",
        "With --restore-from and a directory: load its append-only file up to just before TIME, which is last-flush, flush@TIME, seconds since 1970, "
        "or ISO 8601 (local time unless a zone is given).", -1},
    [OPTION_CHECK_REGION] = {"check-region", '\0', NULL, "Check the region's file while no server runs, report its content, and exit.", -1},
    [OPTION_REGIONS] = {"regions", '\0', NULL,
        "List the regions in shared memory: size, age, whether a server runs, data directory. Then exit.", -1},
    [OPTION_REHEARSE] = {"rehearse", '\0', NULL,
        "Check whether this binary could upgrade the server that runs with the same options, and exit.", -1},
    [OPTION_FEATURES] = {"features", '\0', NULL, "List the commands and data types that this binary supports, one per line, and exit.", -1},
    [OPTION_VERSION] = {"version", 'v', NULL, "Show the version and exit.", -1},
    [OPTION_HELP] = {"help", 'h', NULL, "Show this help and exit.", -1},
    {"port", 'p', "PORT", "The same as --port.", PARAM_PORT},
    {"workers", 'w', "N", "The same as --workers.", PARAM_WORKERS},
    {"shards", 's', "N", "The same as --shards.", PARAM_SHARDS},
    {"daemonize", 'd', NULL, "The same as --daemonize yes.", PARAM_DAEMONIZE},
    {NULL, '\0', NULL, NULL, -1},
};

/* Where the parse stands. */
struct parse {
    struct options *o;
    char **argv;
    int argc, at; /* next argument */
    char *error;
};

__attribute__((format(printf, 2, 3))) static bool
fail(struct parse *p, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(p->error, OPTIONS_ERROR_MAX, format, ap);
    va_end(ap);
    return false;
}

static const struct option_row *
row_of_letter(char letter)
{
    for (const struct option_row *r = option_rows; r->name; r++)
        if (r->letter == letter && letter)
            return r;
    return NULL;
}

static const struct option_row *
row_of_name(const char *name, size_t len)
{
    for (unsigned i = 0; i < OPTION_COUNT; i++)
        if (strlen(option_rows[i].name) == len && strncmp(option_rows[i].name, name, len) == 0)
            return &option_rows[i];
    return NULL;
}

static bool
set_file(struct parse *p, const char *file)
{
    if (p->o->file)
        return fail(p, "two configuration files were given: %s and %s; use only one", p->o->file, file);
    p->o->file = file;
    return true;
}

/* A directive such as --user may have passwords, and so may a whole line in one argument. */
static void
hide_secrets(const struct option_setting *s)
{
    if (s->param >= 0 && !(params[s->param].flags & PARAM_SECRET))
        return;
    title_hide(s->text);
    for (int i = s->param < 0; i < s->count; i++)
        title_hide(s->begin[i]);
}

static void
add_setting(struct parse *p, struct option_setting s)
{
    hide_secrets(&s);
    p->o->settings[p->o->nsettings++] = s;
}

/* Acts on an option that is no parameter. */
static bool
take_row(struct parse *p, const struct option_row *row, const char *argument)
{
    unsigned id = (unsigned)(row - option_rows);
    p->o->given[id] = true;
    if (id == OPTION_CONFIG)
        return set_file(p, argument);
    if (id == OPTION_REDIS_CONF)
        p->o->redis_conf = argument;
    if (id == OPTION_RESTORE_FROM)
        p->o->restore_from = argument;
    if (id == OPTION_RESTORE_UNTIL)
        p->o->restore_until = argument;
    return true;
}

/* Ends a list of values? A value may begin with '-' (-1, -::1), but not with "--", nor be a known letter's option. */
static bool
is_option(const char *a)
{
    return a[0] == '-' && (a[1] == '-' || (a[1] && a[2] == '\0' && row_of_letter(a[1])));
}

/* Is the next argument one more of several values? A "-" at the end of the line is standard input. */
static bool
has_more(const struct parse *p)
{
    return p->at < p->argc && !is_option(p->argv[p->at]) && !(p->at == p->argc - 1 && strcmp(p->argv[p->at], "-") == 0);
}

/* Is it a parameter's option, and so nobody's value? */
static bool
is_parameter(const char *a)
{
    return strncmp(a, "--", 2) == 0 && param_find(a + 2, strcspn(a + 2, " =")) >= 0;
}

/* May the option stand without a value? */
static bool
is_whole(int id)
{
    return id == PARAM_SAVE || params[id].kind == PARAM_BOOL;
}

/* Is the next argument, which looks like a parameter's option, a value? Only if it can be no option: that one needs a value, and
 * none stands behind it. */
static bool
is_odd_value(const struct parse *p, const struct param *row)
{
    const char *a = p->argv[p->at] + 2;
    bool alone = p->at + 1 >= p->argc || strncmp(p->argv[p->at + 1], "--", 2) == 0;
    return alone && !strpbrk(a, " =") && !is_whole(param_find(a, strlen(a))) && !(row->flags & PARAM_MULTI);
}

/* Is it the value of a yes or no? Words that the parameter refuses are taken, too: nobody means a file by them. */
static bool
is_answer(const char *a)
{
    static const char *const words[] = {"yes", "no", "true", "false", "on", "off", "1", "0", "auto"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcasecmp(a, words[i]) == 0)
            return true;
    return false;
}

/* The values of --name for a parameter. inline_value: what stood behind '=', or NULL. */
static bool
take_param(struct parse *p, int id, const char *inline_value)
{
    const struct param *row = &params[id];
    int begin = p->at;
    if (inline_value) {
        add_setting(p, (struct option_setting){.param = id, .text = inline_value});
        return true;
    }
    bool has_next = p->at < p->argc, option_next = has_next && is_parameter(p->argv[p->at]);
    if (id == PARAM_SAVE && (!has_next || option_next)) { /* who makes the line from a list that is empty */
        add_setting(p, (struct option_setting){.param = id, .text = ""});
        return true;
    }
    if (row->kind == PARAM_BOOL && !(has_next && is_answer(directive_word(row->name, p->argv[p->at])))) {
        add_setting(p, (struct option_setting){.param = id, .text = "yes"});
        return true;
    }
    if (!has_next || (option_next && !is_odd_value(p, row))) /* a variable without quotes may have been empty */
        return fail(p, "--%s needs a value; see --help", row->name);
    p->at++;
    while ((row->flags & PARAM_MULTI) && has_more(p))
        p->at++;
    add_setting(p, (struct option_setting){.param = id, .begin = &p->argv[begin], .count = p->at - begin});
    return true;
}

/* A directive and its arguments, with its name. */
static bool
take_directive(struct parse *p)
{
    int begin = p->at - 1;
    while (has_more(p))
        p->at++;
    add_setting(p, (struct option_setting){.param = -1, .begin = &p->argv[begin], .count = p->at - begin});
    return true;
}

static bool
take_long(struct parse *p, const char *name)
{
    size_t word = strcspn(name, " =");
    if (name[word] == ' ' && (param_find(name, word) >= 0 || directive_find(name, word))) {
        add_setting(p, (struct option_setting){.param = -1, .text = name});
        return true;
    }
    if (!name[word] && directive_find(name, word))
        return take_directive(p);
    const char *equals = strchr(name, '=');
    size_t len = equals ? (size_t)(equals - name) : strlen(name);
    const struct option_row *row = row_of_name(name, len);
    int id = row ? -1 : param_find(name, len);
    if (id >= 0)
        return take_param(p, id, equals ? equals + 1 : NULL);
    if (!row)
        return fail(p, "unknown option --%.*s; see --help", (int)len, name);
    if (!row->argument)
        return equals ? fail(p, "--%s takes no value", row->name) : take_row(p, row, NULL);
    if (!equals && p->at >= p->argc)
        return fail(p, "--%s needs a value: %s", row->name, row->argument);
    return take_row(p, row, equals ? equals + 1 : p->argv[p->at++]);
}

/* One argument of letters: -t, -td, -p7000, -p 7000. */
static bool
take_letters(struct parse *p, const char *letters)
{
    for (; *letters; letters++) {
        const struct option_row *row = row_of_letter(*letters);
        const char *argument = NULL;
        if (!row)
            return fail(p, "unknown option -%c; see --help", *letters);
        if (row->argument) {
            if (!letters[1] && p->at >= p->argc)
                return fail(p, "-%c needs a value: %s", *letters, row->argument);
            argument = letters[1] ? letters + 1 : p->argv[p->at++];
        }
        if (row->param >= 0)
            add_setting(p, (struct option_setting){.param = row->param, .text = argument ? argument : "yes"});
        else if (!take_row(p, row, argument))
            return false;
        if (argument)
            return true;
    }
    return true;
}

/* Also a path of that name. */
static bool
is_redis_name(const char *word)
{
    const char *slash = strrchr(word, '/'), *name = slash ? slash + 1 : word;
    return strcmp(name, "redis-server") == 0 || strcmp(name, "valkey-server") == 0;
}

char **
options_with_name(int *argc, char **argv)
{
    static char name[] = "redis-server";
    char **all;
    if (*argc < 1 || !is_redis_name(argv[0]) || (argv[1] && is_redis_name(argv[1])))
        return argv;
    all = calloc((size_t)*argc + 2, sizeof *all);
    if (!all)
        return argv;
    all[0] = argv[0];
    all[1] = name;
    memcpy(all + 2, argv + 1, (size_t)*argc * sizeof *all); /* with the NULL */
    ++*argc;
    return all;
}

bool
options_parse(struct options *o, int argc, char **argv, char error[OPTIONS_ERROR_MAX])
{
    struct parse p = {.o = o, .argv = argv, .argc = argc, .at = 1, .error = error};
    size_t letters = 0;
    bool only_file = false; /* behind -- */
    for (int i = 1; i < argc; i++)
        letters += strlen(argv[i]);
    *o = (struct options){.settings = calloc(letters + 1, sizeof *o->settings)}; /* a letter sets one parameter at most */
    if (!o->settings)
        return fail(&p, "out of memory while reading the command line");
    while (p.at < argc) {
        const char *a = argv[p.at++];
        bool ok = true;
        if (!only_file && strcmp(a, "-") == 0)
            o->standard_input = true;
        else if (!only_file && !o->file && o->nsettings == 0 && is_redis_name(a))
            o->as_redis = true;
        else if (!only_file && o->file && (param_find(a, strlen(a)) >= 0 || directive_find(a, strlen(a)))) /* as redis-server takes it */
            ok = take_long(&p, a);
        else if (only_file || a[0] != '-')
            ok = set_file(&p, a);
        else if (strcmp(a, "--") == 0)
            only_file = true;
        else if (a[1] == '-')
            ok = take_long(&p, a + 2);
        else
            ok = take_letters(&p, a + 1);
        if (!ok)
            return false;
    }
    if (o->restore_until && !o->restore_from)
        return fail(&p, "--restore-until needs --restore-from with a data directory, which may be this server's own");
    return true;
}

/* ---- help ------------------------------------------------------------------------------------------------------------- */

/* The parameters that nearly every installation sets. The defaults come from their rows. */
static const struct common_setting {
    int param;
    const char *argument, *summary;
} common_settings[] = {
    {PARAM_PORT, "PORT", "TCP port for clients"},
    {PARAM_BIND, "ADDRESS...", "Addresses to listen on"},
    {PARAM_REQUIREPASS, "PASSWORD", "Password; other machines can connect only if it is set"},
    {PARAM_DIR, "DIRECTORY", "Directory for snapshots and the append-only file"},
    {PARAM_APPENDONLY, "yes|no|auto", "Write every change to the append-only file"},
    {PARAM_SAVE, "SECONDS CHANGES...", "When to write a snapshot"},
    {PARAM_MAXMEMORY, "SIZE", "Most memory for data and clients, such as 4gb; 0 sets no limit"},
    {PARAM_MAXMEMORY_POLICY, "POLICY", "Keys to evict at that limit, such as allkeys-lru"},
    {PARAM_REPLICAOF, "HOST PORT", "Be a replica of that server"},
    {PARAM_PROMETHEUS_LISTEN, "PORT", "Serve the status page and /metrics over HTTP"},
};

static const char *
shown_default(const struct param *p)
{
    return p->fallback[0] ? p->fallback : "empty";
}

static void
print_common_settings(void)
{
    for (size_t i = 0; i < sizeof common_settings / sizeof common_settings[0]; i++) {
        const struct common_setting *s = &common_settings[i];
        char left[64];
        snprintf(left, sizeof left, "--%s %s", params[s->param].name, s->argument);
        usage_text_print(
            stdout, "  %-28s %s (%s)\n", left, s->summary, shown_default(&params[s->param]));
    }
}

void
options_help(void)
{
    puts("usage: kvstash [options] [FILE]\n\n"
         "A Redis-compatible server. FILE is a redis.conf, a kvstash.conf or YAML.\n\n"
         "common settings, with their defaults:");
    print_common_settings();
    puts("\noptions:");
    for (const struct option_row *r = option_rows; r->name; r++) {
        char left[64];
        snprintf(left, sizeof left, "%c%c%s --%s%s%s", r->letter ? '-' : ' ', r->letter ? r->letter : ' ', r->letter ? "," : " ", r->name,
            r->argument ? " " : "", r->argument ? r->argument : "");
        usage_text_print(stdout, "  %-28s %s\n", left, r->says);
    }
    puts("\nparameters, each an option --NAME VALUE (see kvstash.conf(5)):");
    for (int i = 0; i < PARAM_COUNT; i++) {
        if ((params[i].flags & PARAM_HIDDEN) || ((params[i].flags & PARAM_IDLE) && !param_partial_effect(i)))
            continue;
        usage_text_print(stdout, "  --%s (%s)\n", params[i].name, shown_default(&params[i]));
    }
}
