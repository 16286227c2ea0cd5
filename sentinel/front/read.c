/* read.c - see read.h. */
#include "sentinel/front/read.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/conf/conf.h"
#include "lib/base/decimal.h"
#include "lib/base/log/log.h"
#include "lib/resp/resp_parse.h"
#include "sentinel/engine/engine.h"
#include "sentinel/node/facts.h"
#include "sentinel/groups/groups.h"
#include "sentinel/front/client.h"
#include "sentinel/front/option.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_process.h"
#include "sentinel/tls.h"
#include "sentinel/front/users.h"
#include "lib/web/place.h"

#define WORDS_MAX 1024
#define DEPTH_MAX 16 /* of files that include files */
#define WHY_MAX 1024

struct line {
    struct line *next;
    char *file;      /* NULL: it is of the command line */
    unsigned number; /* in that file */
    bool included;
    int argc;
    char **argv;
    char *text;
};

/* What the rows' functions get. */
struct reading {
    struct sentinel *s;
    int argc;
    char **argv;
    char why[WHY_MAX];
};

enum phase { FIRST, GROUPS, REST };

struct directive {
    const char *name;
    int least, most; /* words behind the name */
    enum phase phase;
    bool (*take)(struct reading *r);
    const char *usage; /* the words behind the name */
};

static bool bad(struct reading *r, const char *format, ...) __attribute__((format(printf, 2, 3)));

static bool
bad(struct reading *r, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(r->why, sizeof r->why, format, ap);
    va_end(ap);
    return false;
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool
number(struct reading *r, const char *text, int64_t least, int64_t most, int64_t *value)
{
    if (decimal_read(text, strlen(text), value) && *value >= least && *value <= most)
        return true;
    if (most == INT64_MAX)
        return bad(r, "'%.64s' is not a number of at least %lld", text, (long long)least);
    return bad(
        r, "'%.64s' is not a number from %lld to %lld", text, (long long)least, (long long)most);
}

static bool
yes_no(struct reading *r, bool *value)
{
    *value = strcasecmp(r->argv[1], "yes") == 0;
    return *value || strcasecmp(r->argv[1], "no") == 0 ||
        bad(r, "'%.64s' is neither yes nor no", r->argv[1]);
}

static struct group *
group_of(struct reading *r)
{
    struct group *g = group_find(r->s, r->argv[1]);
    if (!g)
        bad(r,
            "there is no master with the name '%.64s': a line `sentinel monitor %.64s IP PORT "
            "QUORUM` is missing",
            r->argv[1], r->argv[1]);
    return g;
}

/* ---- sentinel ... ---------------------------------------------------------------------------- */

static bool
take_monitor(struct reading *r)
{
    int64_t port = 0, quorum = 0;
    const char *wrong;
    if (!number(r, r->argv[3], 0, 65535, &port) || !number(r, r->argv[4], 1, INT32_MAX, &quorum))
        return false;
    return group_add(r->s, r->argv[1], r->argv[2], port, quorum, &wrong) ||
        bad(r, "%s%s", wrong,
            strstr(wrong, "resolve")
                ? " Use an IP address, or set `sentinel resolve-hostnames yes`."
                : "");
}

/* It is run from `dir`. */
static bool
can_run(struct reading *r, const char *script)
{
    const char *dir = r->s->settings.dir;
    char path[PATH_MAX];
    bool below = dir && script[0] != '/';
    snprintf(path, sizeof path, "%s%s%s", below ? dir : "", below ? "/" : "", script);
    return access(path, X_OK) == 0 || bad(r, "'%.256s' cannot be run: %s", script, strerror(errno));
}

static bool
take_option(struct reading *r)
{
    struct group *g = group_of(r);
    const struct option *o = option_find(r->argv[0]);
    if (!g || (o->kind == OPTION_SCRIPT && !can_run(r, r->argv[2])))
        return false;
    return option_set(g, o, r->argv[2]) ||
        bad(r, "'%.64s' is not a number from %d to %d", r->argv[2], (int)o->least, INT32_MAX);
}

static bool
take_rename(struct reading *r)
{
    struct group *g = group_of(r);
    if (g)
        group_rename(g, r->argv[2], r->argv[3]);
    return g != NULL;
}

static bool
take_epoch(struct reading *r, const char *text, uint64_t *epoch)
{
    int64_t value = 0;
    if (!number(r, text, 0, INT64_MAX, &value))
        return false;
    *epoch = (uint64_t)value;
    if (r->s->epoch < *epoch)
        r->s->epoch = *epoch;
    return true;
}

static bool
take_current_epoch(struct reading *r)
{
    uint64_t epoch;
    return take_epoch(r, r->argv[1], &epoch);
}

static bool
take_config_epoch(struct reading *r)
{
    struct group *g = group_of(r);
    return g && take_epoch(r, r->argv[2], &g->epoch);
}

static bool
take_leader_epoch(struct reading *r)
{
    uint64_t epoch;
    return group_of(r) && take_epoch(r, r->argv[2], &epoch);
}

static bool
take_myid(struct reading *r)
{
    if (strlen(r->argv[1]) != SENTINEL_ID)
        return bad(r, "an id must have %d characters; remove this line to have one generated",
            SENTINEL_ID);
    memcpy(r->s->id, r->argv[1], SENTINEL_ID);
    return true;
}

static bool
take_replica(struct reading *r)
{
    struct group *g = group_of(r);
    const char *wrong;
    int64_t port = 0;
    if (!g || !number(r, r->argv[3], 0, 65535, &port))
        return false;
    if (!member_add(g, r->argv[2], port, &wrong) && !wrong)
        log_warning("%s lists the replica %s:%" PRId64
                    " of %s twice, perhaps by name and by address: ignoring the duplicate",
            r->s->settings.file, r->argv[2], port, g->name);
    return !wrong || bad(r, "%s", wrong);
}

static bool
take_sentinel(struct reading *r)
{
    struct group *g = group_of(r);
    struct endpoint at;
    int64_t port = 0;
    if (!g || !number(r, r->argv[3], 0, 65535, &port))
        return false;
    if (r->argc < 5) /* of old versions, which did not write the id */
        return true;
    if (strlen(r->argv[4]) != SENTINEL_ID)
        return bad(r, "an id must have %d characters", SENTINEL_ID);
    endpoint_set(&at, r->argv[2], port, r->s->settings.resolve);
    struct other *o = other_add(r->s, r->argv[4]);
    o->at = at;
    if (!other_watches(o, g->name))
        names_add(&o->watches, g->name);
    return true;
}

#define YES_NO(what, field)                                                                        \
    static bool take_##what(struct reading *r)                                                     \
    {                                                                                              \
        return yes_no(r, &r->s->settings.field);                                                   \
    }
YES_NO(resolve, resolve)
YES_NO(announce_names, announce_names)
YES_NO(deny_scripts, deny_scripts)
YES_NO(daemonize, daemonize)
YES_NO(syslog, syslog)
YES_NO(tls_links, tls_links)
YES_NO(page_tls, page_tls)

#define TEXT(what, field)                                                                          \
    static bool take_##what(struct reading *r)                                                     \
    {                                                                                              \
        need_replace(&r->s->settings.field, r->argv[1]);                                           \
        return true;                                                                               \
    }
TEXT(announce_ip, announce_ip)
TEXT(sentinel_user, sentinel_user)
TEXT(sentinel_pass, sentinel_pass)
TEXT(pidfile, pidfile)
TEXT(logfile, logfile)
TEXT(dir, dir)
TEXT(aclfile, aclfile)
TEXT(unix_path, unix_path)
TEXT(source, source)
TEXT(syslog_ident, syslog_ident)
TEXT(engine_prefix, engine_prefix)

/* Logs, pages and metrics show these addresses. */
static bool
take_engine(struct reading *r)
{
    if (strchr(r->argv[1], '@'))
        return bad(r,
            "a user and password in the URL would show in logs; use engine-user and "
            "engine-password");
    need_replace(&r->s->settings.engine, r->argv[1]);
    return true;
}

/* etcd gets them in JSON. */
static bool
take_engine_login(struct reading *r)
{
    struct settings *x = &r->s->settings;
    json_t *text = json_string(r->argv[1]);
    if (!text)
        return bad(r, "the user and the password for etcd must be valid UTF-8");
    json_decref(text);
    bool is_user = strcasecmp(r->argv[0], "engine-user") == 0;
    need_replace(is_user ? &x->engine_user : &x->engine_password, r->argv[1]);
    return true;
}

#define NUMBER(what, field, least, most)                                                           \
    static bool take_##what(struct reading *r)                                                     \
    {                                                                                              \
        return number(r, r->argv[1], least, most, &r->s->settings.field);                          \
    }
NUMBER(announce_port, announce_port, 0, 65535)
NUMBER(port, port, 0, 65535)
NUMBER(tls_port, tls_port, 0, 65535)
NUMBER(leader_port, leader_port, 0, 65535)
NUMBER(io_threads, io_threads, 1, 256)
NUMBER(engine_port, engine_port, 1001, 64535)
NUMBER(engine_member_timeout, engine_member_ms, 5000, INT32_MAX)
NUMBER(backlog, backlog, 1, INT32_MAX)
NUMBER(max_clients, max_clients, 1, INT32_MAX)

static const struct directive of_sentinel[] = {
    {"monitor", 4, 4, GROUPS, take_monitor, "NAME IP PORT QUORUM"},
    {"down-after-milliseconds", 2, 2, REST, take_option, "NAME MILLISECONDS"},
    {"failover-timeout", 2, 2, REST, take_option, "NAME MILLISECONDS"},
    {"parallel-syncs", 2, 2, REST, take_option, "NAME REPLICAS"},
    {"master-reboot-down-after-period", 2, 2, REST, take_option, "NAME MILLISECONDS"},
    {"primary-reboot-down-after-period", 2, 2, REST, take_option, "NAME MILLISECONDS"},
    {"auth-pass", 2, 2, REST, take_option, "NAME PASSWORD"},
    {"auth-user", 2, 2, REST, take_option, "NAME USER"},
    {"notification-script", 2, 2, REST, take_option, "NAME PATH"},
    {"client-reconfig-script", 2, 2, REST, take_option, "NAME PATH"},
    {"rename-command", 3, 3, REST, take_rename, "NAME COMMAND NEW-NAME"},
    {"config-epoch", 2, 2, REST, take_config_epoch, "NAME EPOCH"},
    {"leader-epoch", 2, 2, REST, take_leader_epoch, "NAME EPOCH"},
    {"known-replica", 3, 3, REST, take_replica, "NAME IP PORT"},
    {"known-slave", 3, 3, REST, take_replica, "NAME IP PORT"},
    {"known-sentinel", 3, 4, REST, take_sentinel, "NAME IP PORT ID"},
    {"myid", 1, 1, FIRST, take_myid, "ID"},
    {"current-epoch", 1, 1, FIRST, take_current_epoch, "EPOCH"},
    {"announce-ip", 1, 1, FIRST, take_announce_ip, "IP"},
    {"announce-port", 1, 1, FIRST, take_announce_port, "PORT"},
    {"announce-hostnames", 1, 1, FIRST, take_announce_names, "yes|no"},
    {"resolve-hostnames", 1, 1, FIRST, take_resolve, "yes|no"},
    {"deny-scripts-reconfig", 1, 1, FIRST, take_deny_scripts, "yes|no"},
    {"sentinel-user", 1, 1, FIRST, take_sentinel_user, "USER"},
    {"sentinel-pass", 1, 1, FIRST, take_sentinel_pass, "PASSWORD"},
};

/* ---- the rest -------------------------------------------------------------------------------- */

/* In a file the lines of the included one have taken its place already (load_line). */
static bool
take_include(struct reading *r)
{
    return bad(r,
        "include is not allowed on the command line: put it in the sentinel's configuration file");
}

static bool
take_bind(struct reading *r)
{
    struct buf b;
    buf_init(&b);
    for (int i = 1; i < r->argc; i++)
        buf_printf(&b, "%s%s", i > 1 ? " " : "", r->argv[i]);
    buf_append(&b, "", 1);
    need_replace(&r->s->settings.bind, b.data);
    buf_destroy(&b);
    return true;
}

static bool
take_page(struct reading *r)
{
    char place[PLACE_MAX];
    const char *wrong = r->argv[1][0] ? place_read(r->argv[1], strlen(r->argv[1]), place) : NULL;
    if (!wrong)
        need_replace(&r->s->settings.page, r->argv[1][0] ? place : "");
    return !wrong || bad(r, "%s", wrong);
}

static bool
take_protected(struct reading *r)
{
    bool is = true;
    bool good = yes_no(r, &is);
    r->s->settings.open = !is;
    return good;
}

static bool
take_requirepass(struct reading *r)
{
    need_replace(&r->s->settings.requirepass, r->argv[1]);
    users_require(r->s, r->argv[1]);
    return true;
}

static bool
take_user(struct reading *r)
{
    const char *wrong = "", *name = r->argv[1];
    char reset[] = "reset";
    r->argv[1] = reset; /* a line says all of a user */
    const char *why = users_set(r->s, name, r->argc - 1, r->argv + 1, &wrong);
    r->argv[1] = (char *)name;
    return !why || bad(r, "rule '%.128s': %s", wrong, why);
}

static bool
take_word(struct reading *r, const char *const *words, int64_t *value)
{
    for (int i = 0; words[i]; i++) {
        if (strcasecmp(words[i], r->argv[1]) == 0) {
            *value = i;
            return true;
        }
    }
    return bad(r, "'%.64s' is not a valid value", r->argv[1]);
}

static bool
take_log_level(struct reading *r)
{
    static const char *const words[] = {"debug", "verbose", "notice", "warning", "nothing", NULL};
    return take_word(r, words, &r->s->settings.log_level);
}

static bool
take_supervised(struct reading *r)
{
    static const char *const words[] = {"upstart", "systemd", "auto", "no", NULL};
    return take_word(r, words, &r->s->settings.supervised);
}

static bool
take_facility(struct reading *r)
{
    static const char *const words[] = {"user", "local0", "local1", "local2", "local3", "local4",
        "local5", "local6", "local7", NULL};
    return take_word(r, words, &r->s->settings.syslog_facility);
}

static bool
take_unix_mode(struct reading *r)
{
    char *end;
    r->s->settings.unix_mode = strtol(r->argv[1], &end, 8);
    return (*end == '\0' && r->s->settings.unix_mode >= 0 && r->s->settings.unix_mode <= 0777) ||
        bad(r, "'%.64s' is not an octal mode up to 777", r->argv[1]);
}

static bool
take_tls(struct reading *r)
{
    return tls_set(r->s, r->argv[0], r->argv[1], r->why, sizeof r->why);
}

static bool
take_node(struct reading *r)
{
    return node_set(r->s, r->argc - 1, r->argv + 1, r->why, sizeof r->why);
}

static bool
take_fact(struct reading *r)
{
    if (!facts_set(r->s, r->argv[1], r->argv[2]))
        log_warning("ignoring an unknown or invalid setting from the local server: '%.64s %.64s'",
            r->argv[1], r->argv[2]);
    return true; /* the node does without it, and could not do without the others */
}

static bool
take_renamed(struct reading *r)
{
    return bad(r,
        "the sentinel's own commands cannot be renamed: forbid them with a line `user default on "
        "nopass &* +@all -%.64s`",
        r->argv[1]);
}

static const struct directive of_all[] = {
    {"port", 1, 1, FIRST, take_port, "PORT"},
    {"tls-port", 1, 1, FIRST, take_tls_port, "PORT"},
    {"io-threads", 1, 1, FIRST, take_io_threads, "THREADS"},
    {"leader-port", 1, 1, FIRST, take_leader_port, "PORT"},
    {"bind", 1, 16, FIRST, take_bind, "ADDRESS ..."},
    {"unixsocket", 1, 1, FIRST, take_unix_path, "PATH"},
    {"unixsocketperm", 1, 1, FIRST, take_unix_mode, "MODE"},
    {"tcp-backlog", 1, 1, FIRST, take_backlog, "CONNECTIONS"},
    {"maxclients", 1, 1, FIRST, take_max_clients, "CLIENTS"},
    {"bind-source-addr", 1, 1, FIRST, take_source, "ADDRESS"},
    {"daemonize", 1, 1, FIRST, take_daemonize, "yes|no"},
    {"supervised", 1, 1, FIRST, take_supervised, "systemd|upstart|auto|no"},
    {"pidfile", 1, 1, FIRST, take_pidfile, "PATH"},
    {"logfile", 1, 1, FIRST, take_logfile, "PATH"},
    {"loglevel", 1, 1, FIRST, take_log_level, "debug|verbose|notice|warning"},
    {"syslog-enabled", 1, 1, FIRST, take_syslog, "yes|no"},
    {"syslog-ident", 1, 1, FIRST, take_syslog_ident, "NAME"},
    {"syslog-facility", 1, 1, FIRST, take_facility, "user|local0|...|local7"},
    {"dir", 1, 1, FIRST, take_dir, "PATH"},
    {"include", 1, 1, FIRST, take_include, "PATH"},
    {"requirepass", 1, 1, FIRST, take_requirepass, "PASSWORD"},
    {"user", 1, WORDS_MAX, REST, take_user, "NAME RULE ..."},
    {"aclfile", 1, 1, FIRST, take_aclfile, "PATH"},
    {"rename-command", 2, 2, REST, take_renamed, "COMMAND NEW-NAME"},
    {"tls-replication", 1, 1, FIRST, take_tls_links, "yes|no"},
    {"tls-cert-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-key-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-key-file-pass", 1, 1, FIRST, take_tls, "PASSWORD"},
    {"tls-client-cert-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-client-key-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-client-key-file-pass", 1, 1, FIRST, take_tls, "PASSWORD"},
    {"tls-ca-cert-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-ca-cert-dir", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-dh-params-file", 1, 1, FIRST, take_tls, "PATH"},
    {"tls-protocols", 1, 1, FIRST, take_tls, "\"TLSv1.2 TLSv1.3\""},
    {"tls-ciphers", 1, 1, FIRST, take_tls, "LIST"},
    {"tls-ciphersuites", 1, 1, FIRST, take_tls, "LIST"},
    {"tls-auth-clients", 1, 1, FIRST, take_tls, "yes|no|optional"},
    {"tls-prefer-server-ciphers", 1, 1, FIRST, take_tls, "yes|no"},
    {"node", 2, 8, FIRST, take_node, "NAME WORD ..."},
    {"fact", 2, 2, FIRST, take_fact, "NAME VALUE"},
    {"prometheus-listen", 1, 1, FIRST, take_page, "PORT|ADDRESS:PORT"},
    {"prometheus-tls", 1, 1, FIRST, take_page_tls, "yes|no"},
    {"protected-mode", 1, 1, FIRST, take_protected, "yes|no"},
    {"engine", 1, 1, FIRST, take_engine, "http://HOST:2379,..."},
    {"engine-user", 1, 1, FIRST, take_engine_login, "NAME"},
    {"engine-password", 1, 1, FIRST, take_engine_login, "PASSWORD"},
    {"engine-prefix", 1, 1, FIRST, take_engine_prefix, "/NAME/"},
    {"engine-port", 1, 1, FIRST, take_engine_port, "PORT"},
    {"engine-member-timeout", 1, 1, FIRST, take_engine_member_timeout, "MILLISECONDS"},
};

/* Of redis.conf. They say nothing to a sentinel, but redis-sentinel takes them, and writes some; people
 * begin its file with a server's, or include that. One that ends with - or * stands for all that begin
 * so. */
static const char *const without_effect[] = {"acl-pubsub-default", "acllog-max-len", "active*",
    "always-show-logo", "aof*", "append*", "auto-aof-", "bgsave_cpulist", "bio_cpulist",
    "busy-reply-threshold", "client-", "cluster-", "crash-", "databases", "dbfilename",
    "disable-thp", "dynamic-hz", "enable-", "hash-max-", "hll-", "hz", "ignore-warnings",
    "io-threads*", "jemalloc-", "latency-", "lazyfree-", "lfu-", "list-", "loadmodule",
    "locale-collate", "lua-", "masterauth", "masteruser", "maxmemory*", "min-", "no-appendfsync-",
    "notify-", "oom-score-adj*", "primaryauth", "primaryuser", "proc-title-template",
    "propagation-", "proto-", "rdb*", "repl-", "replica-", "replicaof", "sanitize-", "save",
    "server_cpulist", "set-max-", "set-proc-title", "shutdown-", "slave-", "slaveof", "slowlog-",
    "socket-mark-id", "stop-writes-", "stream-", "tcp-keepalive", "timeout", "tls-cluster",
    "tls-session-", "tracking-", "zset-max-", NULL};

static const struct directive *
find(const struct directive *rows, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcasecmp(rows[i].name, name) == 0)
            return &rows[i];
    return NULL;
}
#define FIND(rows, name) find(rows, sizeof rows / sizeof rows[0], name)

const char *
read_usage(const char *name)
{
    const struct directive *d = FIND(of_sentinel, name);
    return d ? d->usage : NULL;
}

static bool
is_without_effect(const char *name)
{
    for (const char *const *n = without_effect; *n; n++) {
        size_t len = strcspn(*n, "*");
        bool all = (*n)[len] || (*n)[len - 1] == '-';
        if (strncasecmp(*n, name, len) == 0 && (all || !name[len]))
            return true;
    }
    return false;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static bool
take_line(struct sentinel *s, const struct line *l, enum phase phase, char why[WHY_MAX])
{
    bool own = strcasecmp(l->argv[0], "sentinel") == 0;
    if (own && l->argc < 2) {
        snprintf(
            why, WHY_MAX, "a directive is missing, such as `sentinel monitor NAME IP PORT QUORUM`");
        return false;
    }
    struct reading r = {.s = s, .argc = l->argc - own, .argv = l->argv + own};
    const struct directive *d = own ? FIND(of_sentinel, r.argv[0]) : FIND(of_all, r.argv[0]);
    if (!d) {
        snprintf(why, WHY_MAX, "unknown directive '%s%.64s'", own ? "sentinel " : "", r.argv[0]);
        return !own && is_without_effect(r.argv[0]);
    }
    if (d->phase != phase)
        return true;
    if (r.argc - 1 < d->least || r.argc - 1 > d->most)
        bad(&r, "wrong number of arguments (%d)", r.argc - 1);
    else if (d->take(&r))
        return true;
    snprintf(
        why, WHY_MAX, "%.300s; usage: %s%s %s", r.why, own ? "sentinel " : "", d->name, d->usage);
    return false;
}

static struct line *
make_line(const char *text, size_t n, bool *balanced)
{
    struct line *l = need(sizeof *l);
    struct resp_arg word;
    char *copy = need(n + 1), *at = copy;
    int more;
    memcpy(copy, text, n);
    l->text = need(n + 1);
    memcpy(l->text, text, n);
    while ((more = resp_split_next(&at, copy + n, &word)) == 1) {
        l->argv = need_more(l->argv, (size_t)(l->argc + 2) * sizeof *l->argv);
        l->argv[l->argc] = need(word.len + 1);
        memcpy(l->argv[l->argc++], word.data, word.len);
        l->argv[l->argc] = NULL;
    }
    free(copy);
    *balanced = more == 0;
    return l;
}

static void
free_lines(struct line *l)
{
    for (struct line *next; l; l = next) {
        next = l->next;
        for (int i = 0; i < l->argc; i++)
            free(l->argv[i]);
        free(l->argv);
        free(l->file);
        free(l->text);
        free(l);
    }
}

/* A line's words; *line is NULL if it is empty or a remark. False: a quote is never closed. */
static bool
split_line(struct line **line, const char *text, size_t n)
{
    bool balanced;
    size_t blanks = 0;
    while (blanks < n && strchr(" \t\r", text[blanks]))
        blanks++;
    *line = NULL;
    if (blanks == n || text[blanks] == '#')
        return true;
    *line = make_line(text + blanks, n - blanks, &balanced);
    return balanced && (*line)->argc > 0;
}

/* "--port 26380 --sentinel monitor ...": each word with -- in front begins a line. */
static bool
add_arguments(struct line ***end, char *const *argv)
{
    struct buf b;
    bool good = true;
    buf_init(&b);
    for (; good && *argv; argv++) {
        bool begins = strncmp(*argv, "--", 2) == 0;
        if (begins)
            buf_append_str(&b, *argv + 2);
        else
            buf_printf(&b, strpbrk(*argv, " \t\"'") || !**argv ? " '%s'" : " %s", *argv);
        if (!argv[1] || strncmp(argv[1], "--", 2) == 0) {
            good = split_line(*end, b.data, b.len);
            while (**end)
                *end = &(**end)->next;
            buf_clear(&b, SIZE_MAX);
        }
    }
    buf_destroy(&b);
    return good;
}

/* What a message shows of a line: not passwords, since it goes into logs. */
static const char *
shown(const struct line *l)
{
    bool secret = strcasestr(l->text, "pass") || strcasecmp(l->argv[0], "user") == 0;
    return secret ? l->argv[strcasecmp(l->argv[0], "sentinel") == 0 && l->argc > 1] : l->text;
}

static bool
is_monitor(const struct line *l, const char *name)
{
    return l->argc > 2 && strcasecmp(l->argv[0], "sentinel") == 0 &&
        strcasecmp(l->argv[1], "monitor") == 0 && (!name || strcmp(l->argv[2], name) == 0);
}

/* The sentinel writes who leads into its own file. From then on that line counts, and not the one
 * of an included file, from which the group came first. */
static bool
is_outdated(const struct line *l, const struct line *lines)
{
    if (!l->included || !is_monitor(l, NULL))
        return false;
    while (lines && (lines->included || !is_monitor(lines, l->argv[2])))
        lines = lines->next;
    return lines != NULL;
}

static bool
take_all(struct sentinel *s, const struct line *lines, char why[READ_WHY])
{
    char wrong[WHY_MAX];
    for (enum phase p = FIRST; p <= REST; p++) {
        for (const struct line *l = lines; l; l = l->next) {
            if (is_outdated(l, lines) || take_line(s, l, p, wrong))
                continue;
            if (l->file)
                snprintf(
                    why, READ_WHY, "%.1000s:%u: '%.300s': %s", l->file, l->number, shown(l), wrong);
            else
                snprintf(why, READ_WHY, "the command line: '%.300s': %s", shown(l), wrong);
            return false;
        }
    }
    return true;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Lines as they are read. An `include` stands for the lines of its files, as in Redis. */
struct loading {
    struct line **end; /* where the next one goes */
    const char *dir; /* of a line `dir`: relative names start there from then on; NULL: none yet */
    unsigned depth;
    char *why; /* READ_WHY */
};

static bool load_file(struct loading *r, const char *file);

/* A pattern may match nothing, so that a directory of further files may be empty; a plain name must
 * be there. */
static bool
load_included(struct loading *r, const struct line *l)
{
    char path[2 * PATH_MAX];
    const char *name = l->argv[1];
    glob_t found;
    bool good = true;
    snprintf(path, sizeof path, "%s%s%s", name[0] == '/' || !r->dir ? "" : r->dir,
        name[0] == '/' || !r->dir ? "" : "/", name);
    if (r->depth == DEPTH_MAX) {
        snprintf(r->why, READ_WHY, "%.1000s:%u: files include each other more than %d deep",
            l->file, l->number, DEPTH_MAX);
        return false;
    }
    r->depth++;
    if (!strpbrk(name, "*?[")) {
        good = load_file(r, path);
    } else if (glob(path, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc && good; i++)
            good = load_file(r, found.gl_pathv[i]);
        globfree(&found);
    }
    r->depth--;
    return good;
}

static bool
load_line(struct loading *r, const char *file, unsigned number, const char *text, size_t n)
{
    struct line *l;
    if (!split_line(&l, text, n)) {
        snprintf(r->why, READ_WHY, "%.1000s:%u: a quote is never closed", file, number);
        free_lines(l);
        return false;
    }
    if (!l)
        return true;
    l->file = need_copy(file);
    l->number = number;
    l->included = r->depth > 0;
    if (strcasecmp(l->argv[0], "include") == 0 && l->argc == 2) {
        bool good = load_included(r, l);
        free_lines(l);
        return good;
    }
    if (strcasecmp(l->argv[0], "dir") == 0 && l->argc == 2)
        r->dir = l->argv[1];
    *r->end = l;
    r->end = &l->next;
    return true;
}

static bool
load_file(struct loading *r, const char *file)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *text = conf_load(file, &n, error);
    if (!text) {
        snprintf(r->why, READ_WHY, "%s", error);
        return false;
    }
    bool good = true;
    unsigned number = 0;
    for (char *at = text, *to; good && at < text + n; at = to + 1) {
        to = memchr(at, '\n', (size_t)(text + n - at));
        to = to ? to : text + n;
        good = load_line(r, file, ++number, at, (size_t)(to - at));
    }
    free(text);
    return good;
}

/* All lines of the file, then those of the command line. */
static bool
load_lines(const char *file, char *const *argv, struct line **lines, char why[READ_WHY])
{
    struct loading r = {.end = lines, .why = why};
    if (!load_file(&r, file))
        return false;
    if (add_arguments(&r.end, argv))
        return true;
    snprintf(why, READ_WHY, "the command line has a quote that is never closed");
    return false;
}

/* ---- a file that the own server writes ------------------------------------------------------- */

static struct line *in_force; /* its lines, as they were read last */

bool
read_settings(struct sentinel *s, const char *file, char *const *argv, char why[READ_WHY])
{
    struct line *lines = NULL;
    bool good = load_lines(file, argv, &lines, why) && take_all(s, lines, why);
    if (s->node || s->settings.is_member)
        in_force = lines;
    else
        free_lines(lines);
    return good;
}

static bool
begins_with(const struct line *l, const char *start)
{
    return strncmp(l->text, start, strlen(start)) == 0;
}

/* Unchanged lines must not undo SENTINEL SET or ACL SETUSER. Facts depend on each other. */
static bool
is_to_reload(const struct line *l)
{
    for (const struct line *old = in_force; old; old = old->next)
        if (strcmp(old->text, l->text) == 0)
            return begins_with(l, "fact ");
    return true;
}

/* `monitor` and `known-replica` both only name a member now: the primary is known already. */
static void
reload_member(struct group *g, const struct line *l)
{
    struct endpoint at;
    const char *wrong;
    int port = atoi(l->argv[4]);
    if (is_monitor(l, NULL) && l->argc == 6)
        g->quorum = atoi(l->argv[5]);
    endpoint_set(&at, l->argv[3], port, true);
    if (!endpoint_is_same(&at, &g->leader->at))
        member_add(g, l->argv[3], port, &wrong);
}

/* What has to be set up again for the lines that have changed. */
enum { RENEW_TLS = 1, RENEW_PORT = 2 };

static unsigned
renewals_for(const struct sentinel *s, const struct directive *d)
{
    if (d->take == take_tls)
        return RENEW_TLS;
    if (!s->settings.is_member)
        return 0;
    if (d->take == take_port || d->take == take_tls_port || d->take == take_tls_links)
        return RENEW_TLS | RENEW_PORT;
    return d->take == take_bind ? RENEW_PORT : 0;
}

static void
renew_network(struct sentinel *s, unsigned renewals)
{
    char why[READ_WHY];
    if (renewals & RENEW_TLS) {
        tls_read_anew(s);
        engine_name_keys(s);
    }
    bool good = !s->settings.tls_port || tls_server(s) || tls_open(s, why, sizeof why);
    if (good && (renewals & RENEW_PORT))
        good = clients_listen_again(s, why, sizeof why);
    if (good)
        return;
    log_warning("cannot apply the local server's new settings: %s", why);
    exit(1); /* at once: another turn could connect without the TLS that was asked for */
}

/* For all other lines the server restarts this process (replication/agent/node_file.c). */
static bool
reload_line(struct sentinel *s, const struct line *l, unsigned *renewals, char why[WHY_MAX])
{
    static const char *const plain[] = {"bind-source-addr ", "fact ", "io-threads ", "loglevel ",
        "maxclients ", "protected-mode ", "requirepass ", "sentinel announce-", "sentinel auth-"};
    const struct directive *d = FIND(of_all, l->argv[0]);
    unsigned needs = d ? renewals_for(s, d) : 0;
    bool takes = needs != 0;
    *renewals |= needs;
    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
        takes |= begins_with(l, plain[i]);
    if (s->groups && l->argc >= 5 &&
        (is_monitor(l, NULL) || begins_with(l, "sentinel known-replica ")))
        reload_member(s->groups, l);
    if (s->groups && begins_with(l, "sentinel auth-"))
        for (struct member *m = NULL; (m = member_next(s->groups, m));)
            if (m->refusal[0]) /* the others may not have the new password yet */
                member_disconnect(m);
    return !takes || (take_line(s, l, FIRST, why) && take_line(s, l, REST, why));
}

void
read_changes(struct sentinel *s)
{
    static struct timespec seen;
    char *const none[] = {NULL};
    char why[READ_WHY];
    struct line *lines = NULL;
    struct stat file;
    if (!(s->node || s->settings.is_member) || stat(s->settings.file, &file) != 0 ||
        (file.st_mtim.tv_sec == seen.tv_sec && file.st_mtim.tv_nsec == seen.tv_nsec))
        return;
    seen = file.st_mtim;
    unsigned renewals = 0;
    bool good = load_lines(s->settings.file, none, &lines, why);
    for (const struct line *l = lines; l && good; l = l->next)
        good = !is_to_reload(l) || reload_line(s, l, &renewals, why);
    renew_network(s, renewals);
    free_lines(in_force);
    in_force = lines;
    if (!good)
        log_warning("cannot reload the local server's settings: %s", why);
}
