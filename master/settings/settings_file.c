/* settings_file.c - reads configuration files, entry by entry (see settings.h).
 *
 * Each entry is a parameter, which settings_take checks, or a directive of redis.conf. An `include`
 * is read at its place, so that later lines override earlier ones, as in Redis; its path is
 * relative to where the server was started, or to the data directory once a line has named that.
 * Process: master.
 */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_yaml.h"
#include "master/settings/settings.h"
#include "master/start/start_dir.h"
#include "runtime/config/param_doubt.h"

#define STANDARD_INPUT "standard input"
#define DEPTH_MAX 16               /* of files that include files */
#define INCLUDE_MAX (4 * PATH_MAX) /* a name and its directory */

enum syntax { SYNTAX_LIBCONFIG, SYNTAX_REDIS, SYNTAX_YAML };

/* Where a YAML file has set a parameter. */
struct origin {
    unsigned line; /* 0: nowhere yet */
    bool by_synonym;
};

struct reading {
    struct origin *origins; /* by parameter */
    struct settings *settings;
    enum settings_source source;
    enum syntax syntax;
    unsigned depth;
    char *error;
};

static bool read_path(struct reading *r, const char *path, bool redis);

/* ---- directives ----------------------------------------------------------------------------- */

static bool
include_one(const struct reading *r, const char *path, const char *where)
{
    struct reading inner = *r;
    if (++inner.depth > DEPTH_MAX)
        return settings_fail(
            r->error, "%s: includes are nested more than %d deep", where, DEPTH_MAX);
    return read_path(&inner, path, true);
}

/* Builds the path of an included file. A relative name starts where the server was started, or in
 * the data directory once a line has named that. Before a pattern, the directory's special
 * characters are escaped. */
static void
include_path(const struct reading *r, const char *name, char path[INCLUDE_MAX])
{
    char dir[INCLUDE_MAX / 2];
    bool pattern = strpbrk(name, "*?[") != NULL,
         below = r->settings->source[PARAM_DIR] == SETTINGS_FILE;
    size_t n = 0;
    start_dir_path(dir, sizeof dir, below ? settings_text(r->settings, PARAM_DIR) : ".");
    for (const char *at = name[0] == '/' ? "" : dir; *at; at++) {
        if (pattern && strchr("*?[\\", *at))
            path[n++] = '\\';
        path[n++] = *at;
    }
    snprintf(path + n, INCLUDE_MAX - n, "%s%s", name[0] == '/' ? "" : "/", name);
}

/* A pattern may match nothing, so that a directory of further files may be empty; a plain name
 * must be there. */
static bool
include_all(const struct reading *r, const char *name, const char *where)
{
    char path[INCLUDE_MAX];
    include_path(r, name, path);
    if (!strpbrk(name, "*?["))
        return access(path, R_OK) == 0 ? include_one(r, path, where)
                                       : settings_fail(r->error, "%s: cannot read the file %s: %s",
                                             where, path, strerror(errno));
    glob_t found;
    bool ok = true;
    if (glob(path, 0, NULL, &found) != 0)
        return true;
    for (size_t i = 0; i < found.gl_pathc && ok; i++)
        ok = include_one(r, found.gl_pathv[i], where);
    globfree(&found);
    return ok;
}

static bool
include(const struct reading *r, const char *name, const char *where)
{
    r->settings->included = false;
    bool ok = include_all(r, name, where);
    r->settings->included = true;
    return ok;
}

static bool
rename_command(const struct reading *r, const char *text, unsigned count, const char *where)
{
    struct settings *s = r->settings;
    size_t from = strcspn(text, " ");
    const char *to = text[from] ? text + from + 1 : "";
    if (count != 2 || strchr(to, ' '))
        return settings_fail(r->error,
            "%s: rename-command takes a command and its new name, or \"\" for none", where);
    if (from >= sizeof s->renamed[0].from || strlen(to) >= sizeof s->renamed[0].to ||
        s->renames == SETTINGS_RENAMES_MAX)
        return settings_fail(r->error,
            "%s: rename-command takes at most %d commands, and names of less than %zu bytes", where,
            SETTINGS_RENAMES_MAX, sizeof s->renamed[0].to);
    snprintf(s->renamed[s->renames].from, sizeof s->renamed[0].from, "%.*s", (int)from, text);
    snprintf(s->renamed[s->renames++].to, sizeof s->renamed[0].to, "%s", to);
    return true;
}

/* users.h checks the rules once all files are read. */
static bool
take_user(const struct reading *r, const char *rules, const char *where)
{
    struct settings *s = r->settings;
    size_t place = strlen(where) + 1, n = strlen(rules) + 1;
    if (s->users_len + place + n > sizeof s->users)
        return settings_fail(r->error,
            "%s: the user lines exceed %u bytes: put them into an aclfile", where,
            SETTINGS_USERS_MAX);
    memcpy(s->users + s->users_len, where, place);
    memcpy(s->users + s->users_len + place, rules, n);
    s->users_len += place + n;
    s->has_outside_users |= r->source == SETTINGS_COMMAND_LINE ||
        strstr(where, STANDARD_INPUT) == where;
    const char *doubt = param_doubt_placeholder(rules);
    if (doubt)
        settings_warn(s, "%s: the user line %s", where, doubt);
    return true;
}

static bool take_param(
    const struct reading *r, const struct conf_entry *e, int id, const char *where);

/* The log says later that the line has no effect. */
static void
note_idle(const struct reading *r, const struct directive *d, const struct conf_entry *e,
    const char *where)
{
    struct settings *s = r->settings;
    size_t i = (size_t)(d - directives);
    snprintf(s->idle[i].where, sizeof s->idle[i].where, "%s", where);
    snprintf(s->idle[i].name, sizeof s->idle[i].name, "%s", e->name);
    snprintf(s->idle[i].value, sizeof s->idle[i].value, "%s", e->text);
}

/* The length of the path with which a loadmodule line begins. The path may have blanks. */
static size_t
module_path_len(const struct conf_entry *e)
{
    size_t len = strlen(e->text);
    for (unsigned words = e->count; words > 1; words--) {
        const char *blank = memrchr(e->text, ' ', len);
        len = blank ? (size_t)(blank - e->text) : len;
    }
    return len;
}

/* Names and values alternate. If the module's row has a text, an unknown argument only causes a
 * warning. */
static bool
take_module_arguments(const struct reading *r, const struct directive *d,
    const struct conf_entry *e, const char *where)
{
    char words[PARAM_TEXT_MAX], *rest;
    if (snprintf(words, sizeof words, "%s", e->text + module_path_len(e)) >= (int)sizeof words)
        return settings_fail(r->error, "%s: the module's arguments are too long", where);
    for (char *name = strtok_r(words, " ", &rest); name; name = strtok_r(NULL, " ", &rest)) {
        const char *value = strtok_r(NULL, " ", &rest), *param = directive_module_param(name);
        int id = param ? param_find(param, strlen(param)) : -1;
        if (id < 0 && d->text) {
            note_idle(r, d, e, where);
            continue;
        }
        if (id < 0)
            return settings_fail(r->error,
                "%s: the module is built in, but has no argument '%s': remove it", where, name);
        if (!value && !param_was_ignored(id))
            return settings_fail(
                r->error, "%s: the module's argument %s has no value", where, name);
        if (!settings_take(r->settings, id, value ? value : "", r->source, where, r->error))
            return false;
    }
    return true;
}

static bool
take_directive(const struct reading *r, const struct directive *d, const struct conf_entry *e,
    const char *where)
{
    r->settings->directives = true;
    r->settings->idle[d - directives].name[0] = '\0'; /* the last line counts */
    if (d->usual && strcasecmp(d->usual, e->text) == 0)
        return true;
    switch (d->kind) {
    case DIRECTIVE_INCLUDE:
        return e->count == 1 ? include(r, e->text, where)
                             : settings_fail(r->error, "%s: include takes one file", where);
    case DIRECTIVE_USER:
        return take_user(r, e->text, where);
    case DIRECTIVE_RENAME:
        return rename_command(r, e->text, e->count, where);
    case DIRECTIVE_MODULE: {
        const struct directive *module = directive_of_module(e->text, module_path_len(e));
        if (module)
            return take_directive(r, module, e, where);
        break;
    }
    case DIRECTIVE_BUILT_IN:
        return take_module_arguments(r, d, e, where);
    case DIRECTIVE_SAME:
        return take_param(r, e, param_find(d->text, strlen(d->text)), where);
    case DIRECTIVE_IDLE:
        note_idle(r, d, e, where);
        return true;
    case DIRECTIVE_IGNORED:
        return true;
    case DIRECTIVE_UNSUPPORTED:
        break;
    }
    return settings_fail(r->error, "%s: %s is not supported: %s", where, e->name, d->text);
}

/* ---- entries -------------------------------------------------------------------------------- */

static bool
is_in_its_group(
    const struct reading *r, const struct conf_entry *e, const char *group, const char *where)
{
    if (!e->group || strcmp(e->group, group) == 0)
        return true;
    return settings_fail(
        r->error, "%s: %s is in group '%s', but belongs to '%s'", where, e->name, e->group, group);
}

/* A parameter that takes one value, written as a list or over several lines. In YAML that happens
 * by accident, and a secret would then differ from what its author sees. */
static bool
check_single(const struct reading *r, const struct conf_entry *e, int id, const char *where)
{
    if ((params[id].flags & PARAM_MULTI) || !(e->is_list || e->is_wrapped))
        return true;
    const char *problem = e->is_list ? "is a list, but takes one value"
                                     : "continues on the next line";
    if (r->syntax == SYNTAX_YAML && (params[id].flags & PARAM_SECRET))
        return settings_fail(
            r->error, "%s: %s %s: write the value on one line, in quotes", where, e->name, problem);
    settings_warn(r->settings, "%s: %s %s: %s", where, e->name, problem,
        e->is_list ? "its only item is used; write it without the list"
                   : "the lines are joined; if that is not intended, correct the indentation");
    return true;
}

static bool
take_param(const struct reading *r, const struct conf_entry *e, int id, const char *where)
{
    const struct param *p = &params[id];
    if (!is_in_its_group(r, e, param_group_names[p->group], where))
        return false;
    if (e->count != 1 && param_was_ignored(id))
        return settings_take(r->settings, id, e->text, r->source, where, r->error);
    if (e->count > 1 && !(p->flags & PARAM_MULTI))
        return settings_fail(
            r->error, "%s: %s has %u values, but takes one", where, e->name, e->count);
    if (e->count == 0 &&
        (p->flags & (PARAM_MULTI | PARAM_VITAL)) !=
            PARAM_MULTI) /* a template whose variable was empty */
        return settings_fail(
            r->error, "%s: %s has no value; for an empty value, write \"\"", where, e->name);
    if (!check_single(r, e, id, where))
        return false;
    if (r->syntax == SYNTAX_REDIS)
        return settings_take(
            r->settings, id, directive_word(p->name, e->text), r->source, where, r->error);
    /* A password of digits stays as it was written. If the parameter refuses that text, try the
     * number in its normal form. */
    return (p->text >= 0 &&
               settings_take(r->settings, id, e->written, r->source, where, r->error)) ||
        settings_take(
            r->settings, id, directive_word(p->name, e->text), r->source, where, r->error);
}

static bool
is_group(const char *name)
{
    for (int i = 0; i < PARAM_GROUPS; i++)
        if (strcmp(name, param_group_names[i]) == 0)
            return true;
    return synonym_is_group(name);
}

/* Of two names for one parameter, the later one would silently count. Only the two synonyms of
 * `save` belong together. */
static bool
is_set_once(const struct reading *r, int id, bool by_synonym, unsigned line, const char *where)
{
    struct origin before = r->origins[id];
    r->origins[id] = (struct origin){line, by_synonym};
    return !before.line || (before.by_synonym && by_synonym) ||
        settings_fail(r->error, "%s: line %u has set %s already, under another name: keep one",
            where, before.line, params[id].name);
}

/* A key of a YAML file is a synonym, a parameter (id), or a group that has no line inside it. */
static bool
take_yaml(const struct reading *r, const struct conf_entry *e, int id, const char *where)
{
    char key[SETTINGS_WHERE_MAX];
    snprintf(key, sizeof key, "%s%s%s", e->group ? e->group : "", e->group ? "." : "", e->name);
    const struct synonym *y = synonym_find(key);
    if (y)
        id = y->form == SYNONYM_IDLE ? -1 : (int)y->param;
    if (id >= 0 && !is_set_once(r, id, y != NULL, e->line, where))
        return false;
    if (y ? e->count != 1 : id >= 0 && e->count == 0)
        return settings_fail(r->error,
            "%s: %s takes one value, but has %u; for an empty value, write \"\"", where, key,
            e->count);
    if (y) {
        bool is_secret = y->form == SYNONYM_SAME && (params[y->param].flags & PARAM_SECRET);
        const char *text = is_secret ? e->written : e->text; /* the password "true" stays that */
        return (id < 0 || check_single(r, e, id, where)) &&
            settings_take_synonym(r->settings, y, text, r->source, where, r->error);
    }
    if (id >= 0)
        return take_param(r, e, id, where);
    if (is_group(key))
        return e->count == 0 ||
            settings_fail(r->error, "%s: %s is a group: indent its settings below it", where, key);
    if (directive_find(key, strlen(key)))
        return settings_fail(r->error,
            "%s: only a redis.conf can have '%s'; users can be defined in an aclfile", where, key);
    return settings_fail(
        r->error, "%s: there is no setting '%s'; kvstash.conf(5) lists all", where, key);
}

/* A lenient reading skips a wrong entry, but never one that protects the data. */
static bool
skip_if_lenient(const struct reading *r, int id)
{
    struct settings *s = r->settings;
    if (!s->patient || (id >= 0 && (params[id].flags & PARAM_VITAL)))
        return false;
    if (!s->passed_over[0])
        snprintf(s->passed_over, sizeof s->passed_over, "%.*s", SETTINGS_WHERE_MAX - 1, r->error);
    return true;
}

/* False with the message in the reading's error. */
static bool
take_entry(void *arg, const struct conf_entry *e)
{
    const struct reading *r = arg;
    char where[SETTINGS_WHERE_MAX];
    if (e->line)
        snprintf(where, sizeof where, "%.*s:%u", SETTINGS_WHERE_MAX - 16, e->file, e->line);
    else
        snprintf(where, sizeof where, "--%s", e->name);
    int id = param_find(e->name, strlen(e->name));
    if (r->syntax == SYNTAX_YAML)
        return take_yaml(r, e, id, where) || skip_if_lenient(r, id);
    const struct directive *d = id < 0 && r->syntax == SYNTAX_REDIS
        ? directive_find(e->name, strlen(e->name))
        : NULL;
    if (d)
        return take_directive(r, d, e, where);
    bool ok = id >= 0
        ? take_param(r, e, id, where)
        : settings_fail(r->error, "%s: there is no parameter '%s'; kvstash.conf(5) lists all",
              where, e->name);
    return ok || skip_if_lenient(r, id);
}

/* Applies the entries of a text on top of the current settings. */
static bool
read_text(struct reading *r, const char *text, size_t n, const char *path, bool redis)
{
    static __typeof__(conf_read_text) *const readers[] = {[SYNTAX_LIBCONFIG] = conf_read_text,
        [SYNTAX_REDIS] = conf_redis_read_text,
        [SYNTAX_YAML] = conf_yaml_read_text};
    char wrong[CONF_ERROR_MAX] = "";
    struct origin origins[PARAM_COUNT] = {0};
    r->syntax = redis ? SYNTAX_REDIS : conf_is_yaml(path, text, n) ? SYNTAX_YAML : SYNTAX_LIBCONFIG;
    r->origins = origins;
    bool ok = readers[r->syntax](text, n, path, take_entry, r, wrong);
    r->origins = NULL;
    return ok || !wrong[0] ? ok : settings_fail(r->error, "%s", wrong);
}

/* Keeps a copy of standard input, because a reload cannot read it again. */
static char *
load_config_text(const char *path, size_t *n, char *error)
{
    static char *input;
    static size_t length;
    if (strcmp(path, "-") != 0)
        return conf_load(path, n, error);
    if (!input)
        input = conf_load(path, &length, error);
    *n = length;
    return input ? strndup(input, length) : NULL;
}

static bool
read_path(struct reading *r, const char *path, bool redis)
{
    size_t n;
    char *text = load_config_text(path, &n, r->error);
    if (!text)
        return false;
    redis = redis || (conf_is_redis(text, n) && !conf_is_yaml(path, text, n));
    r->settings->redis |= redis;
    bool ok = read_text(r, text, n, strcmp(path, "-") == 0 ? STANDARD_INPUT : path, redis);
    free(text);
    return ok;
}

bool
settings_read_file(struct settings *s, const char *path, bool redis, char error[SETTINGS_ERROR_MAX])
{
    struct reading r = {.settings = s, .source = SETTINGS_FILE, .error = error};
    return read_path(&r, path, redis);
}

bool
settings_read_option(struct settings *s, const char *line, char error[SETTINGS_ERROR_MAX])
{
    struct reading r = {.settings = s, .source = SETTINGS_COMMAND_LINE, .error = error};
    return read_text(&r, line, strlen(line), "command line", true);
}

bool
settings_read_lines(struct settings *s, const char *text, size_t n, const char *path, bool redis,
    char error[SETTINGS_ERROR_MAX])
{
    struct reading r = {.settings = s, .source = SETTINGS_FILE, .error = error};
    s->redis |= redis;
    return read_text(&r, text, n, path, redis);
}
