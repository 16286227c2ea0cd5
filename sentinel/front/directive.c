/* directive.c - see directive.h. */
#include "sentinel/front/directive.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/decimal.h"
#include "lib/base/log/log.h"
#include "lib/web/listen_address.h"
#include "sentinel/front/option.h"
#include "sentinel/front/users.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_settings.h"
#include "sentinel/node/node_process.h"
#include "sentinel/tls.h"

#define WORDS_MAX 1024

/* The argument of each directive's function. */
struct reading {
    struct sentinel *s;
    int argc;
    char **argv;
    char why[DIRECTIVE_WHY];
};

struct directive {
    const char *name;
    int least, most; /* number of arguments */
    enum directive_phase phase;
    bool (*take)(struct reading *r);
    const char *usage; /* the arguments, for error messages */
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

/* A relative path starts at `dir`, where scripts run. */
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
    if (!member_add(g, r->argv[2], port, &wrong) && !wrong && port != 0)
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
    struct other_sentinel *o = other_add(r->s, r->argv[4]);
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
YES_NO(audits, audits)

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
TEXT(etcd_prefix, etcd_prefix)

/* Refuses credentials in the URLs, which logs, pages and metrics show. */
static bool
take_etcd(struct reading *r)
{
    if (strchr(r->argv[1], '@'))
        return bad(r,
            "a user and password in the URL would show in logs; use engine-user and "
            "engine-password");
    need_replace(&r->s->settings.etcd, r->argv[1]);
    return true;
}

/* Requires UTF-8, because etcd gets the user and password in JSON. */
static bool
take_etcd_login(struct reading *r)
{
    struct settings *x = &r->s->settings;
    json_t *text = json_string(r->argv[1]);
    if (!text)
        return bad(r, "the user and the password for etcd must be valid UTF-8");
    json_decref(text);
    bool is_user = strcasecmp(r->argv[0], "engine-user") == 0;
    need_replace(is_user ? &x->etcd_user : &x->etcd_password, r->argv[1]);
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
NUMBER(etcd_port, etcd_port, 1001, 64535)
NUMBER(etcd_member_timeout, etcd_member_ms, 5000, INT32_MAX)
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

/* Only the command line gets here: load_line has already expanded an `include` in a file. */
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
    char place[LISTEN_ADDRESS_MAX];
    const char *wrong = r->argv[1][0] ? listen_address_read(r->argv[1], strlen(r->argv[1]), place)
                                      : NULL;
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
    r->s->settings.is_protected = is;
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
    r->argv[1] = reset; /* a line defines the whole user */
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
take_tls_reload(struct reading *r)
{
    int64_t seconds = 0;
    if (!number(r, r->argv[1], 0, INT32_MAX, &seconds))
        return false;
    tls_set_reload_interval(r->s, seconds);
    return true;
}

static bool
take_node(struct reading *r)
{
    return node_set(r->s, r->argc - 1, r->argv + 1, r->why, sizeof r->why);
}

static bool
take_node_setting(struct reading *r)
{
    if (!node_settings_set(r->s, r->argv[1], r->argv[2]))
        log_warning("ignoring an unknown or invalid setting from the local server: '%.64s %.64s'",
            r->argv[1], r->argv[2]);
    return true; /* the node can run without this setting, but needs the others */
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
    {"acl-audit", 1, 1, FIRST, take_audits, "yes|no"},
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
    {"tls-auto-reload-interval", 1, 1, FIRST, take_tls_reload, "SECONDS"},
    {"tls-prefer-server-ciphers", 1, 1, FIRST, take_tls, "yes|no"},
    {"node", 2, 8, FIRST, take_node, "NAME WORD ..."},
    {"fact", 2, 2, FIRST, take_node_setting, "NAME VALUE"},
    {"prometheus-listen", 1, 1, FIRST, take_page, "PORT|ADDRESS:PORT"},
    {"prometheus-tls", 1, 1, FIRST, take_page_tls, "yes|no"},
    {"protected-mode", 1, 1, FIRST, take_protected, "yes|no"},
    {"engine", 1, 1, FIRST, take_etcd, "http://HOST:2379,..."},
    {"engine-user", 1, 1, FIRST, take_etcd_login, "NAME"},
    {"engine-password", 1, 1, FIRST, take_etcd_login, "PASSWORD"},
    {"engine-prefix", 1, 1, FIRST, take_etcd_prefix, "/NAME/"},
    {"engine-port", 1, 1, FIRST, take_etcd_port, "PORT"},
    {"engine-member-timeout", 1, 1, FIRST, take_etcd_member_timeout, "MILLISECONDS"},
};

/* Directives of redis.conf that a sentinel ignores. redis-sentinel accepts them and writes some,
 * and users copy or include a server's file. An entry that ends with - or * is a prefix. */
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

bool
directive_take(
    struct sentinel *s, int argc, char **argv, enum directive_phase phase, char why[DIRECTIVE_WHY])
{
    bool own = strcasecmp(argv[0], "sentinel") == 0;
    if (own && argc < 2) {
        snprintf(why, DIRECTIVE_WHY,
            "a directive is missing, such as `sentinel monitor NAME IP PORT QUORUM`");
        return false;
    }
    struct reading r = {.s = s, .argc = argc - own, .argv = argv + own};
    const struct directive *d = own ? FIND(of_sentinel, r.argv[0]) : FIND(of_all, r.argv[0]);
    if (!d) {
        snprintf(
            why, DIRECTIVE_WHY, "unknown directive '%s%.64s'", own ? "sentinel " : "", r.argv[0]);
        return !own && is_without_effect(r.argv[0]);
    }
    if (d->phase != phase)
        return true;
    if (r.argc - 1 < d->least || r.argc - 1 > d->most)
        bad(&r, "wrong number of arguments (%d)", r.argc - 1);
    else if (d->take(&r))
        return true;
    snprintf(why, DIRECTIVE_WHY, "%.300s; usage: %s%s %s", r.why, own ? "sentinel " : "", d->name,
        d->usage);
    return false;
}

unsigned
directive_renewals(const struct sentinel *s, const char *name)
{
    const struct directive *d = FIND(of_all, name);
    if (!d)
        return 0;
    if (d->take == take_tls || d->take == take_tls_reload)
        return RENEW_TLS;
    if (!s->settings.is_member)
        return 0;
    if (d->take == take_port || d->take == take_tls_port || d->take == take_tls_links)
        return RENEW_TLS | RENEW_PORT;
    return d->take == take_bind ? RENEW_PORT : 0;
}
