/* settings.c - the order of the sources (see settings.h).
 *
 * Each source is a list of names and texts that go through one function (set), which asks the parameter's row what is allowed
 * and notes where the value came from; a later source overwrites an earlier one. What a value does is not looked at here, but
 * for settings_check, which looks at values that do not go together.
 */
#include "master/settings/settings.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_edit.h"
#include "master/start/data_dir.h"
#include "master/start/worker_count.h"
#include "master/start/start_dir.h"
#include "runtime/config/change_rule.h"
#include "runtime/config/database_limit.h"
#include "runtime/config/database_ttl.h"
#include "runtime/config/param_check.h"
#include "runtime/config/param_doubt.h"
#include "shm/shm_layout.h"

#define ENVIRONMENT_PREFIX "KVSTASH_"
#define DEFAULT_PREFIX "KVSTASH_DEFAULT_"
#define REDIS_PORT 6379

#define fail settings_fail

bool
settings_fail(char error[SETTINGS_ERROR_MAX], const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(error, SETTINGS_ERROR_MAX, format, ap);
    va_end(ap);
    return false;
}

void
settings_warn(struct settings *s, const char *format, ...)
{
    va_list ap;
    if (s->warnings == SETTINGS_WARNINGS_MAX)
        return;
    va_start(ap, format);
    vsnprintf(s->warning[s->warnings++], SETTINGS_ERROR_MAX, format, ap);
    va_end(ap);
}

/* ---- one parameter ------------------------------------------------------------------------------------------------------ */

/* Pairs of save from one source add up, as in Redis's files, and the command line's to the file's; an empty text forgets
 * those before. So does, again as in Redis, each line behind an include. Triples of database-limit add up too, also there,
 * and so do those of database-ttl and the rules of change-stream. */
static bool
is_added(const struct settings *s, int id, enum settings_source source, size_t len)
{
    bool goes_on = s->source[id] == source || (source == SETTINGS_COMMAND_LINE && s->source[id] == SETTINGS_FILE);
    bool adds = (id == PARAM_SAVE && !s->included) || id == PARAM_DATABASE_LIMIT || id == PARAM_DATABASE_TTL ||
        id == PARAM_CHANGE_STREAM;
    return adds && goes_on && len > 0 && settings_text(s, (enum param_id)id)[0];
}

bool
settings_moves(const struct settings *s)
{
    return s->redis && s->source[PARAM_DIR] != SETTINGS_DEFAULT;
}

bool
settings_take(struct settings *s, int id, const char *text, enum settings_source source, const char *where, char error[SETTINGS_ERROR_MAX])
{
    struct param_value v = {0};
    char why[PARAM_ERROR_MAX], allowed[PARAM_TEXT_MAX], joined[2 * PARAM_TEXT_MAX], words[PARAM_TEXT_MAX];
    /* several values in one text may stand as in a line of their own, as with redis-server */
    if ((params[id].flags & PARAM_MULTI) && conf_redis_words(text, strlen(text), words, sizeof words))
        text = words;
    if (is_added(s, id, source, strlen(text))) {
        snprintf(joined, sizeof joined, "%s %s", settings_text(s, (enum param_id)id), text);
        text = joined;
    } else if (id == PARAM_DIR && settings_moves(s) && text[0] != '/') { /* each line goes on from where the last one led */
        snprintf(joined, sizeof joined, "%s/%s", settings_text(s, PARAM_DIR), text);
        text = joined;
    }
    config_get(&s->values, id, &v);
    if (!param_parse_text(&params[id], text, strlen(text), &v, why)) {
        param_allowed(&params[id], allowed);
        if (param_was_ignored(id)) {
            settings_warn(s, "%s: %s '%.200s' is invalid and ignored: %s; allowed: %s", where, params[id].name, text, why, allowed);
            return true;
        }
        return fail(error, "%s: %s is '%.200s': %s; allowed: %s", where, params[id].name,
            params[id].flags & PARAM_SECRET ? "(hidden)" : text, why, allowed);
    }
    if (id == PARAM_DIR && s->source[id] >= SETTINGS_FILE && s->source[id] != source && !start_dir_is_same(settings_text(s, PARAM_DIR), v.text))
        settings_warn(s, "%s: dir %s overrides dir %s from %s, whose data are not loaded; remove one of the two settings", where, v.text,
            settings_text(s, PARAM_DIR), s->where[id]);
    config_put(&s->values, id, &v);
    s->source[id] = (uint8_t)source;
    snprintf(s->where[id], sizeof s->where[id], "%s", where);
    return true;
}

void
settings_set_number(struct settings *s, enum param_id id, int64_t n)
{
    config_put(&s->values, (int)id, &(struct param_value){.number = n});
}

void
settings_set_text(struct settings *s, enum param_id id, const char *text)
{
    struct param_value v;
    snprintf(v.text, sizeof v.text, "%s", text);
    v.number = (int64_t)strlen(v.text);
    config_put(&s->values, (int)id, &v);
}

/* ---- the sources ---------------------------------------------------------------------------------------------------------- */

/* KVSTASH_MAXMEMORY_POLICY for maxmemory-policy. */
static const char *
environment_of(const char *prefix, const char *name, char variable[128])
{
    size_t n = (size_t)snprintf(variable, 128, "%s%s", prefix, name);
    for (size_t i = 0; i < n; i++)
        variable[i] = variable[i] == '-' ? '_' : (char)toupper((unsigned char)variable[i]);
    return getenv(variable);
}

/* Kubernetes and Docker's links set variables for each service beside this one: for one called kvstash also KVSTASH_PORT=tcp://10.0.0.1:6380. */
static bool
is_of_a_service(const char *value)
{
    return strncmp(value, "tcp://", 6) == 0 || strncmp(value, "udp://", 6) == 0 || strncmp(value, "sctp://", 7) == 0;
}

static bool
has_a_value(const char *variable, const char *text, int id, char *error)
{
    if (!text[0] && id == PARAM_REQUIREPASS)
        return fail(error, "%s is empty, which would let anyone connect: set it to a password, or unset it", variable);
    if (!text[0] && (params[id].flags & PARAM_VITAL))
        return fail(error, "%s is empty: give it a value, or unset it", variable);
    return true;
}

static bool
read_variables(struct settings *s, const char *prefix, enum settings_source source, char *error)
{
    char variable[128];
    for (int id = 0; id < PARAM_COUNT; id++) {
        const char *names[] = {params[id].alias, params[id].name};
        for (int i = 0; i < 2; i++) {
            const char *text = names[i] ? environment_of(prefix, names[i], variable) : NULL;
            if (text && is_of_a_service(text))
                continue;
            if (text && !(has_a_value(variable, text, id, error) && settings_take(s, id, text, source, variable, error)))
                return false;
        }
    }
    return true;
}

/* A parameter's own variable counts more than that of its synonym. */
static bool
read_environment(struct settings *s, char *error)
{
    for (const struct synonym *y = synonyms; y < synonyms + SYNONYMS_COUNT; y++) {
        const char *text = y->variable ? getenv(y->variable) : NULL;
        if (text && !(has_a_value(y->variable, text, y->param, error) && settings_take_synonym(s, y, text, SETTINGS_ENVIRONMENT, y->variable, error)))
            return false;
    }
    return read_variables(s, ENVIRONMENT_PREFIX, SETTINGS_ENVIRONMENT, error);
}

/* KVSTASH_SERVICE_HOST, KVSTASH_SERVICE_PORT_REDIS, KVSTASH_PORT_6380_TCP_ADDR and their like. */
static bool
is_about_a_service(const char *variable)
{
    static const char *const parts[] = {"_SERVICE_HOST", "_SERVICE_PORT", "_TCP_", "_UDP_", "_SCTP_"};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        const char *at = strstr(variable, parts[i]);
        if (at && at < strchr(variable, '='))
            return true;
    }
    return false;
}

/* variable: NAME=VALUE. */
static bool
has_name(const char *variable, const char *name)
{
    return name && strncmp(variable, name, strlen(name)) == 0 && variable[strlen(name)] == '=';
}

static bool
sets_param(const char *variable, const char *param)
{
    char name[128];
    return param && ((environment_of(ENVIRONMENT_PREFIX, param, name) && has_name(variable, name)) ||
                        (environment_of(DEFAULT_PREFIX, param, name) && has_name(variable, name)));
}

const char *
settings_stranger(size_t *at)
{
    while (environ[*at]) {
        const char *variable = environ[(*at)++];
        const char *value = strchr(variable, '=');
        if (strncmp(variable, ENVIRONMENT_PREFIX, strlen(ENVIRONMENT_PREFIX)) != 0 || !value || is_of_a_service(value + 1) ||
            is_about_a_service(variable))
            continue;
        bool known = has_name(variable, SETTINGS_FORMER_DIR) || has_name(variable, SETTINGS_EXTRA_PORT);
        for (const struct synonym *y = synonyms; y < synonyms + SYNONYMS_COUNT && !known; y++)
            known = has_name(variable, y->variable);
        for (int id = 0; id < PARAM_COUNT && !known; id++)
            known = sets_param(variable, params[id].name) || sets_param(variable, params[id].alias);
        if (!known)
            return variable;
    }
    return NULL;
}

/* A directive with its arguments as the line of a redis.conf that it would be. */
static bool
read_directive(struct settings *s, const struct option_setting *o, char *error)
{
    struct buf line;
    buf_init(&line);
    for (int i = 0; i < o->count; i++) {
        if (i == 0) {
            buf_append_str(&line, o->begin[i] + strspn(o->begin[i], "-"));
            continue;
        }
        buf_append_str(&line, " ");
        conf_edit_quote(&line, o->begin[i], true);
    }
    buf_append(&line, "", 1);
    bool ok = !buf_failed(&line) && settings_read_option(s, o->count > 0 ? buf_head(&line) : o->text, error);
    buf_destroy(&line);
    return ok;
}

/* Values that came as arguments of their own, with blanks between them. False: too long. */
static bool
join(const struct option_setting *o, char text[PARAM_TEXT_MAX])
{
    size_t n = 0;
    for (int i = 0; i < o->count; i++) {
        if (n + strlen(o->begin[i]) + 2 > PARAM_TEXT_MAX)
            return false;
        n += (size_t)sprintf(text + n, "%s%s", i ? " " : "", o->begin[i]);
    }
    return true;
}

static bool
read_command_line(struct settings *s, const struct options *o, char *error)
{
    for (size_t i = 0; i < o->nsettings; i++) {
        const struct option_setting *set_to = &o->settings[i];
        char joined[PARAM_TEXT_MAX] = "", where[128];
        if (set_to->param < 0 && !read_directive(s, set_to, error))
            return false;
        if (set_to->param < 0)
            continue;
        snprintf(where, sizeof where, "--%s", params[set_to->param].name);
        if (set_to->count > 0 && !join(set_to, joined))
            return fail(error, "%s: the value is longer than %d bytes", where, PARAM_TEXT_MAX - 1);
        if (!settings_take(s, set_to->param, directive_word(params[set_to->param].name, set_to->count > 0 ? joined : set_to->text), SETTINGS_COMMAND_LINE, where, error))
            return false;
    }
    return true;
}

/* What depends on this machine. */
static void
fill_in(struct settings *s)
{
    if (settings_number(s, PARAM_WORKERS) != 0)
        return;
    settings_set_number(s, PARAM_WORKERS, worker_count_default(s));
    s->source[PARAM_WORKERS] = SETTINGS_DEFAULT; /* who says 0 gives no number */
}

/* What is opened when the server has moved (start_dir.h). The region is no name of Redis's, and stays where it was. */
static void
settle_places(struct settings *s)
{
    char path[2 * PATH_MAX];
    if (!settings_moves(s))
        return;
    start_dir_path(path, sizeof path, settings_text(s, PARAM_DIR));
    char *real = realpath(path, NULL);
    if (strlen(real ? real : path) < PARAM_TEXT_MAX)
        settings_set_text(s, PARAM_DIR, real ? real : path);
    free(real);
    start_dir_path(path, sizeof path, settings_text(s, PARAM_REGION));
    if (settings_text(s, PARAM_REGION)[0] && strlen(path) < PARAM_TEXT_MAX)
        settings_set_text(s, PARAM_REGION, path);
}

/* A redis.conf without `dir` means the directory where the server is started, and with it redis-server's data there.
 * This server's own default directory stays in use if it was there first, also as a link to a disk that is not mounted. */
static void
choose_dir(struct settings *s)
{
    char here[2 * PATH_MAX], own[2 * PATH_MAX];
    struct stat st;
    if (!s->redis || s->source[PARAM_DIR] != SETTINGS_DEFAULT)
        return;
    start_dir_path(here, sizeof here, ".");
    start_dir_path(own, sizeof own, settings_text(s, PARAM_DIR));
    if (!data_dir_is_unnamed(here) && lstat(own, &st) == 0)
        return;
    settings_set_text(s, PARAM_DIR, ".");
    s->source[PARAM_DIR] = SETTINGS_FILE;
}

/* Only the values that count in the end: a variable may have replaced a file's placeholder. */
static void
warn_of_doubts(struct settings *s)
{
    for (int id = 0; id < PARAM_COUNT; id++) {
        char number[24];
        snprintf(number, sizeof number, "%jd", (intmax_t)settings_number(s, (enum param_id)id));
        const char *text = params[id].text >= 0 ? settings_text(s, (enum param_id)id) : number;
        const char *doubt = s->where[id][0] ? param_doubt(id, text, strlen(text)) : NULL;
        if (doubt)
            settings_warn(s, "%s: %s %s", s->where[id], params[id].name, doubt);
    }
}

static void
begin(struct settings *s)
{
    memset(s->source, SETTINGS_DEFAULT, sizeof s->source);
    memset(s->where, 0, sizeof s->where);
    s->users_len = 0;
    s->renames = 0;
    s->warnings = 0;
    s->extra_port = 0;
    s->directives = false;
    s->redis = false;
    memset(s->idle, 0, sizeof s->idle);
    memset(s->idle_synonym, 0, sizeof s->idle_synonym);
    config_defaults(&s->values);
}

bool
settings_read_text(struct settings *s, const char *text, size_t n, const char *path, bool redis, char error[SETTINGS_ERROR_MAX])
{
    begin(s);
    if (!settings_read_lines(s, text, n, path, redis, error))
        return false;
    settle_places(s);
    fill_in(s);
    return true;
}

bool
settings_load(struct settings *s, const struct options *o, char error[SETTINGS_ERROR_MAX])
{
    begin(s);
    if (o->as_redis)
        settings_set_number(s, PARAM_PORT, REDIS_PORT);
    if (!read_variables(s, DEFAULT_PREFIX, SETTINGS_DEFAULT_VARIABLE, error))
        return false;
    if (o->file && o->redis_conf)
        return fail(error, "two configuration files were given: %s and --redis-conf %s; use only one", o->file, o->redis_conf);
    if (o->file && !settings_read_file(s, o->file, false, error))
        return false;
    if (o->redis_conf && !settings_read_file(s, o->redis_conf, true, error))
        return false;
    if (o->standard_input && !settings_read_file(s, "-", false, error))
        return false;
    if (!read_environment(s, error) || !read_command_line(s, o, error) || !settings_read_extra_port(s, error))
        return false;
    choose_dir(s);
    s->dir_unnamed = !s->where[PARAM_DIR][0];
    settings_keep_former_dir(s);
    warn_of_doubts(s);
    settle_places(s);
    fill_in(s);
    return true;
}

/* ---- what is not there yet ------------------------------------------------------------------------------------------------ */

bool
settings_idle(const struct settings *s, int *id, char text[SETTINGS_ERROR_MAX])
{
    char value[PARAM_TEXT_MAX];
    for (; *id < PARAM_COUNT; ++*id) {
        const struct param *p = &params[*id];
        if ((p->flags & PARAM_VITAL) || s->source[*id] == SETTINGS_DEFAULT || !config_is_idle(&s->values, *id, value))
            continue;
        size_t n = (size_t)snprintf(text, SETTINGS_ERROR_MAX, "%s: ", s->where[*id]);
        param_idle_warning(*id, value, text + n, SETTINGS_ERROR_MAX - n);
        ++*id;
        return true;
    }
    for (; *id < PARAM_COUNT + DIRECTIVES_MAX; ++*id) {
        int i = *id - PARAM_COUNT;
        if (!s->idle[i].name[0])
            continue;
        snprintf(text, SETTINGS_ERROR_MAX, "%s: %s (a setting of %s) is '%s' but has no effect: %s", s->idle[i].where, s->idle[i].name,
            directives[i].since, s->idle[i].value, directives[i].text);
        ++*id;
        return true;
    }
    for (; *id < PARAM_COUNT + DIRECTIVES_MAX + SYNONYMS_COUNT; ++*id) {
        int i = *id - PARAM_COUNT - DIRECTIVES_MAX;
        if (!s->idle_synonym[i][0])
            continue;
        snprintf(text, SETTINGS_ERROR_MAX, "%s: %s has no effect: %s", s->idle_synonym[i], synonyms[i].key, synonyms[i].says);
        ++*id;
        return true;
    }
    return false;
}

/* What protects data, or says whose they are, is not passed over: a server that was told to ask for a password would serve everybody. */
static bool
has_all_that_is_vital(const struct settings *s, char *error)
{
    char value[PARAM_TEXT_MAX];
    for (int id = 0; id < PARAM_COUNT; id++) {
        if (!(params[id].flags & PARAM_VITAL) || !config_is_idle(&s->values, id, value))
            continue;
        return fail(error, "%s: %s is '%s', which this version does not support: remove the setting", s->where[id],
            params[id].name, value);
    }
    return true;
}

/* ---- what does not go together -------------------------------------------------------------------------------------------- */

/* Whom a node follows, and who leads, the cluster's agent decides. */
static bool
check_cluster(const struct settings *s, char *error)
{
    static const enum param_id others[] = {PARAM_REPLICAOF, PARAM_QUORUM_MEMBERS};
    if (!settings_number(s, PARAM_CLUSTER_ENABLED))
        return true;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (settings_text(s, others[i])[0])
            return fail(error, "%s: %s cannot be used with cluster-enabled yes, where the cluster assigns primaries and replicas; remove it",
                s->where[others[i]], params[others[i]].name);
    const char *ip = settings_text(s, PARAM_CLUSTER_ANNOUNCE_IP);
    if (ip[0] && !address_is_ip(ip))
        return fail(error, "%s: cluster-announce-ip '%.64s' is not an IP address, so other nodes could not connect to it; a host name belongs in cluster-announce-hostname",
            s->where[PARAM_CLUSTER_ANNOUNCE_IP], ip);
    if (!settings_number(s, PARAM_PORT) && !settings_number(s, PARAM_TLS_REPLICATION))
        return fail(error, "with port 0 the nodes of a cluster reach each other over TLS only: set tls-port, tls-replication yes and tls-cluster yes");
    return true;
}

/* The server's own sentinel watches the servers that vote. */
static bool
check_group(const struct settings *s, char *error)
{
    static const enum param_id needs[] = {PARAM_LEADER_PORT, PARAM_SENTINEL_PORT, PARAM_SENTINEL_ENGINE, PARAM_SENTINEL_ENGINE_USER,
        PARAM_SENTINEL_ENGINE_PASSWORD, PARAM_SENTINEL_PROMETHEUS_LISTEN};
    static const enum param_id ports[] = {PARAM_PORT, PARAM_TLS_PORT, PARAM_SENTINEL_PORT, PARAM_LEADER_PORT};
    if (!settings_text(s, PARAM_GROUP)[0]) {
        for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++)
            if (settings_number(s, needs[i]))
                return fail(error, "%s: %s applies only to the built-in sentinel: add `group NAME`, or remove it", s->where[needs[i]], params[needs[i]].name);
        return true;
    }
    if (!settings_text(s, PARAM_QUORUM_MEMBERS)[0])
        return fail(error, "%s: group needs quorum-members, a list of the group's servers, this one included", s->where[PARAM_GROUP]);
    if (!settings_number(s, PARAM_PORT) && !settings_number(s, PARAM_TLS_REPLICATION))
        return fail(error, "with port 0 the servers of a group reach each other over TLS only: set tls-port and tls-replication yes");
    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++)
        for (size_t k = 0; k < i; k++)
            if (settings_number(s, ports[i]) && settings_number(s, ports[i]) == settings_number(s, ports[k]))
                return fail(error, "%s and %s are both %ld: choose another for one of them", params[ports[k]].name, params[ports[i]].name, (long)settings_number(s, ports[i]));
    return true;
}

bool
settings_check(const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    int64_t shards = settings_number(s, PARAM_SHARDS);
    if (shards & (shards - 1))
        return fail(error, "shards is %ld: must be a power of two (1, 2, 4 .. %d)", (long)shards, (int)SHM_SHARDS_MAX);
    if (settings_number(s, PARAM_DATABASES) > (int64_t)SHM_DATABASES_MAX)
        return fail(error, "databases is %ld: must be a number from 1 to %d", (long)settings_number(s, PARAM_DATABASES), (int)SHM_DATABASES_MAX);
    char why[PARAM_ERROR_MAX];
    if (!database_limit_fits(settings_text(s, PARAM_DATABASE_LIMIT), (unsigned)settings_number(s, PARAM_DATABASES), why))
        return fail(error, "%s: database-limit: %s", s->where[PARAM_DATABASE_LIMIT], why);
    if (!database_ttl_fits(settings_text(s, PARAM_DATABASE_TTL), (unsigned)settings_number(s, PARAM_DATABASES), why, sizeof why))
        return fail(error, "%s: database-ttl: %s", s->where[PARAM_DATABASE_TTL], why);
    if (!change_rule_fits(settings_text(s, PARAM_CHANGE_STREAM), (unsigned)settings_number(s, PARAM_DATABASES),
            settings_number(s, PARAM_CLUSTER_ENABLED) != 0, why))
        return fail(error, "%s: change-stream: %s", s->where[PARAM_CHANGE_STREAM], why);
    bool listens = settings_number(s, PARAM_PORT) != 0 || settings_number(s, PARAM_TLS_PORT) != 0;
    if (!listens && settings_text(s, PARAM_UNIXSOCKET)[0] == '\0')
        return fail(error, "port is 0 and there is no unixsocket: no client could connect; set one of them");
    if (settings_number(s, PARAM_PORT) == settings_number(s, PARAM_TLS_PORT) && listens)
        return fail(error, "port and tls-port are both %ld: choose another for one of them", (long)settings_number(s, PARAM_PORT));
    if (listens && settings_text(s, PARAM_BIND)[0] == '\0' && settings_text(s, PARAM_UNIXSOCKET)[0] == '\0')
        return fail(error, "bind has no address and there is no unixsocket: no client could connect; set one of them");
    return check_cluster(s, error) && check_group(s, error) && has_all_that_is_vital(s, error);
}
