/* sentinel_conf.c - see sentinel_conf.h. */
#include "replication/agent/sentinel_conf.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/own_address.h"
#include "lib/base/address.h"
#include "lib/base/conf/conf_edit.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/acl/acl_users.h"
#include "runtime/acl/acl_watcher.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"

#define NODE_FILE "kvstash-node.conf"
#define MEMBER_FILE "kvstash-sentinel.conf"
#define SENTINEL_CLIENTS 10000     /* the sentinel's default; a small server does not lower it */
#define SENTINEL_PORT_OFFSET 20000 /* 6379 and 26379, unless sentinel-port names one */
#define BUS_PORT_OFFSET 10000      /* for the cluster bus port, unless cluster-port names one */
#define PORT_MAX 65535

struct conf_writer {
    struct engine *e;
    struct buf *to;
    long port, tls_port, bus;
};

/* " \"value\"" */
static void
put_word(struct conf_writer *f, const char *value)
{
    buf_append_str(f->to, " ");
    conf_edit_quote(f->to, value, true);
}

/* Also writes an empty value, which clears the setting in a running sentinel. */
static void
put_text(struct conf_writer *f, const char *name, enum param_id id)
{
    char value[PARAM_TEXT_MAX];
    config_read_text(f->e, id, value);
    buf_append_str(f->to, name);
    put_word(f, value);
    buf_append_str(f->to, "\n");
}

/* ---- addresses and ports --------------------------------------------------------------------- */

/* Returns the address at which this machine reaches the server: the first one that it listens
 * on. */
static void
own_address(struct conf_writer *f, char ip[PARAM_TEXT_MAX])
{
    char bind[PARAM_TEXT_MAX];
    config_read_text(f->e, PARAM_BIND, bind);
    own_address_of(bind, ip, PARAM_TEXT_MAX);
}

static void
put_network(struct conf_writer *f)
{
    char bind[PARAM_TEXT_MAX];
    config_read_text(f->e, PARAM_BIND, bind);
    buf_printf(f->to, "bind %s\n", bind[0] ? bind : "\"\"");
    put_text(f, "bind-source-addr", PARAM_BIND_SOURCE_ADDR);
    buf_printf(
        f->to, "tls-replication %s\n", config_yes(f->e, PARAM_TLS_REPLICATION) ? "yes" : "no");
}

static void
put_server(struct conf_writer *f)
{
    char ip[PARAM_TEXT_MAX];
    own_address(f, ip);
    /* Use TLS if other servers do: kvstash-cli uses one transport for both ends of a slot
     * migration. */
    bool tls = f->tls_port && (!f->port || config_yes(f->e, PARAM_TLS_REPLICATION));
    buf_printf(
        f->to, "node server %s %ld %s\n", ip, tls ? f->tls_port : f->port, tls ? "yes" : "no");
}

static long
announced(const struct conf_writer *f, enum param_id id, long own)
{
    long port = (long)config_number(f->e, id);
    return port ? port : own;
}

/* Writes the address and ports that this node announces to other nodes and to clients. */
static void
put_announced(struct conf_writer *f)
{
    char value[PARAM_TEXT_MAX];
    buf_append_str(f->to, "node announced");
    config_read_text(f->e, PARAM_CLUSTER_ANNOUNCE_IP, value);
    if (value[0] && !address_is_ip(value)) { /* CONFIG SET takes any text, as in Redis */
        log_warning("cluster-announce-ip '%.64s' is not an IP address, so other nodes use the "
                    "address they see; for a host name, set cluster-announce-hostname",
            value);
        value[0] = '\0';
    }
    put_word(f, value);
    buf_printf(f->to, " %ld %ld %ld\n", announced(f, PARAM_CLUSTER_ANNOUNCE_PORT, f->port),
        announced(f, PARAM_CLUSTER_ANNOUNCE_TLS_PORT, f->tls_port),
        announced(f, PARAM_CLUSTER_ANNOUNCE_BUS_PORT, f->bus));
}

/* ---- TLS ------------------------------------------------------------------------------------- */

static bool
has_https_page(const struct conf_writer *f)
{
    char listen[PARAM_TEXT_MAX];
    config_read_text(f->e, PARAM_SENTINEL_PROMETHEUS_LISTEN, listen);
    return listen[0] && config_yes(f->e, PARAM_PROMETHEUS_TLS);
}

static bool
needs_tls(const struct conf_writer *f)
{
    char etcd[PARAM_TEXT_MAX];
    config_read_text(f->e, PARAM_SENTINEL_ENGINE, etcd);
    return !f->port || config_yes(f->e, PARAM_TLS_REPLICATION) ||
        config_yes(f->e, PARAM_TLS_CLUSTER) || strstr(etcd, "https://") || has_https_page(f);
}

static void
put_tls(struct conf_writer *f)
{
    static const char *const clients[] = {"no", "yes", "optional"};
    if (!needs_tls(f))
        return;
    put_text(f, "tls-cert-file", PARAM_TLS_CERT_FILE);
    put_text(f, "tls-key-file", PARAM_TLS_KEY_FILE);
    put_text(f, "tls-key-file-pass", PARAM_TLS_KEY_FILE_PASS);
    put_text(f, "tls-client-cert-file", PARAM_TLS_CLIENT_CERT_FILE);
    put_text(f, "tls-client-key-file", PARAM_TLS_CLIENT_KEY_FILE);
    put_text(f, "tls-client-key-file-pass", PARAM_TLS_CLIENT_KEY_FILE_PASS);
    put_text(f, "tls-ca-cert-file", PARAM_TLS_CA_CERT_FILE);
    put_text(f, "tls-protocols", PARAM_TLS_PROTOCOLS);
    put_text(f, "tls-ciphers", PARAM_TLS_CIPHERS);
    put_text(f, "tls-ciphersuites", PARAM_TLS_CIPHERSUITES);
    const long reload_s = (long)config_number(f->e, PARAM_TLS_AUTO_RELOAD_INTERVAL);
    buf_printf(f->to, "tls-auto-reload-interval %ld\n", reload_s);
    buf_printf(
        f->to, "tls-auth-clients %s\n", clients[config_number(f->e, PARAM_TLS_AUTH_CLIENTS) % 3]);
}

/* ---- settings that change without a restart -------------------------------------------------- */

bool
sentinel_conf_awaits_sync(const struct engine *e)
{
    const struct replica_sh *r = replica_shared(e->control);
    return replica_role(r).host[0] && !replica_has_data(r);
}

static void
put_text_setting(struct conf_writer *f, const char *name, enum param_id id)
{
    char value[PARAM_TEXT_MAX];
    config_read_text(f->e, id, value);
    buf_printf(f->to, "fact %s", name);
    put_word(f, value);
    buf_append_str(f->to, "\n");
}

static void
put_shared_password(struct conf_writer *f)
{
    char password[ACL_HASH_DIGITS + 1];
    acl_watcher_password(f->e, password);
    buf_printf(f->to, "fact shared-password \"%s\"\n", password);
}

bool
sentinel_conf_needs_login(struct engine *e)
{
    return (acl_users_default(e) & (ACL_USER_NOPASS | ACL_USER_OFF)) != ACL_USER_NOPASS;
}

/* These count while the sentinel has no password (sentinel/front/protected_mode.h). */
static void
put_protection(struct conf_writer *f)
{
    buf_printf(f->to, "protected-mode %s\nfact needs-login %s\n",
        config_yes(f->e, PARAM_PROTECTED_MODE) ? "yes" : "no",
        sentinel_conf_needs_login(f->e) ? "yes" : "no");
}

/* CONFIG SET of these does not restart the sentinel, because that would also stop its etcd
 * member. */
static void
put_node_settings(struct conf_writer *f)
{
    char user[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    bool declines = config_yes(f->e, PARAM_CLUSTER_REPLICA_NO_FAILOVER);
    put_text_setting(f, "host", PARAM_CLUSTER_ANNOUNCE_HOSTNAME);
    put_text_setting(f, "domain", PARAM_FAILURE_DOMAIN);
    put_text_setting(f, "members", PARAM_CLUSTER_MEMBERS);
    buf_printf(f->to, "fact replicas %ld\n", (long)config_number(f->e, PARAM_CLUSTER_REPLICAS));
    buf_printf(f->to, "fact no-failover %s\nfact copies %s\nfact timeout %ld\n",
        declines ? "yes" : "no", sentinel_conf_awaits_sync(f->e) ? "yes" : "no",
        (long)config_number(f->e, PARAM_CLUSTER_NODE_TIMEOUT));
    buf_printf(f->to, "fact validity %ld\nfact migrates %s\nfact barrier %ld\n",
        (long)config_number(f->e, PARAM_CLUSTER_REPLICA_VALIDITY_FACTOR),
        config_yes(f->e, PARAM_CLUSTER_ALLOW_REPLICA_MIGRATION) ? "yes" : "no",
        (long)config_number(f->e, PARAM_CLUSTER_MIGRATION_BARRIER));
    buf_printf(
        f->to, "fact replicates-users %s\n", config_yes(f->e, PARAM_ACL_REPLICATE) ? "yes" : "no");
    config_read_login(f->e, user, password);
    buf_append_str(f->to, "fact user");
    put_word(f, user);
    buf_append_str(f->to, "\nfact password");
    put_word(f, password);
    buf_append_str(f->to, "\n");
}

/* ---- a cluster's node ------------------------------------------------------------------------ */

/* Returns the server's port plus `distance`, or minus `distance` if the sum is too high. */
static long
port_beside(const struct conf_writer *f, long distance)
{
    long clients = f->port ? f->port : f->tls_port;
    return clients + distance <= PORT_MAX ? clients + distance : clients - distance;
}

static void
put_node(struct conf_writer *f)
{
    char map[PARAM_TEXT_MAX];
    f->bus = config_number(f->e, PARAM_CLUSTER_PORT) ?: port_beside(f, BUS_PORT_OFFSET);
    buf_printf(f->to, "%s %ld\n", config_yes(f->e, PARAM_TLS_CLUSTER) ? "port 0\ntls-port" : "port",
        f->bus);
    put_network(f);
    put_server(f);
    put_announced(f);
    config_read_text(f->e, PARAM_CLUSTER_CONFIG_FILE, map);
    if (map[0])
        put_text(f, "node map", PARAM_CLUSTER_CONFIG_FILE);
}

/* ---- a group's member ------------------------------------------------------------------------ */

/* "sentinel WHAT GROUP", then the value. */
static void
put_option(struct conf_writer *f, const char *what, const char *group, const char *value)
{
    buf_printf(f->to, "sentinel %s%s%s", what, group[0] ? " " : "", group);
    put_word(f, value);
    buf_append_str(f->to, "\n");
}

/* The file names the first member as the primary. The sentinel learns the real one from the
 * servers. */
static void
put_members(struct conf_writer *f, const char *group)
{
    struct replica_role member[VOTES_MEMBERS];
    char text[PARAM_TEXT_MAX];
    bool has_names = false;
    config_read_text(f->e, PARAM_QUORUM_MEMBERS, text);
    unsigned n = votes_split(text, member);
    for (unsigned i = 0; i < n; i++) {
        buf_printf(f->to, "sentinel %s %s", i == 0 ? "monitor" : "known-replica", group);
        put_word(f, member[i].host);
        buf_printf(f->to, " %u", member[i].port);
        if (i == 0)
            buf_printf(f->to, " %u", n / 2 + 1);
        buf_append_str(f->to, "\n");
        has_names |= !address_is_ip(member[i].host);
    }
    buf_append_str(f->to, "fact listed \"");
    for (unsigned i = 0; i < n; i++)
        buf_printf(f->to, "%s %u ", member[i].host, member[i].port);
    buf_append_str(f->to, "\"\n");
    buf_printf(f->to, "sentinel resolve-hostnames yes\nsentinel announce-hostnames %s\n",
        has_names ? "yes" : "no");
    buf_printf(f->to, "sentinel down-after-milliseconds %s %ld\nsentinel parallel-syncs %s %u\n",
        group, (long)config_number(f->e, PARAM_SENTINEL_DOWN_AFTER), group, VOTES_MEMBERS);
}

/* Where the shared user is missing, the sentinel logs in as a replica does. Its administrators need
 * the server's password, or that of masteruser if the server has ACL users instead.
 * acl_watcher_password makes the same choice. */
static void
put_passwords(struct conf_writer *f, const char *group)
{
    char user[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX], required[PARAM_TEXT_MAX];
    config_read_login(f->e, user, password);
    config_read_text(f->e, PARAM_REQUIREPASS, required);
    put_option(f, "auth-user", group, user);
    put_option(f, "auth-pass", group, password);
    put_text(f, "requirepass", required[0] ? PARAM_REQUIREPASS : PARAM_MASTERAUTH);
}

static void
put_member(struct conf_writer *f)
{
    buf_printf(f->to, "leader-port %ld\n", (long)config_number(f->e, PARAM_LEADER_PORT));
    put_text(f, "engine", PARAM_SENTINEL_ENGINE);
    if (config_number(f->e, PARAM_SENTINEL_ENGINE_USER)) {
        put_text(f, "engine-user", PARAM_SENTINEL_ENGINE_USER);
        put_text(f, "engine-password", PARAM_SENTINEL_ENGINE_PASSWORD);
    }
    put_text(f, "prometheus-listen", PARAM_SENTINEL_PROMETHEUS_LISTEN);
    if (has_https_page(f))
        buf_append_str(f->to, "prometheus-tls yes\n");
}

/* The primary counts a replica that announces another name for a listed address, but does not mark
 * its list as `named`. */
static bool
may_announce_alias(struct engine *e)
{
    char own[PARAM_TEXT_MAX], desired[PARAM_TEXT_MAX];
    struct replica_role member[VOTES_MEMBERS];
    config_read_text(e, PARAM_REPLICA_ANNOUNCE_IP, own);
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired);
    for (unsigned i = 0, n = votes_split(desired, member); i < n; i++)
        if (votes_is_at(&member[i], own, member[i].port))
            return false;
    return own[0] && !address_is_ip(own);
}

bool
sentinel_conf_is_removed(struct engine *e)
{
    struct member_list list;
    if (e->cluster)
        return false;
    votes_list(e, &list);
    return list.version.step != 0 && !list.named &&
        (atomic_load(&votes_shared(e->control)->unlisted) || !may_announce_alias(e));
}

/* The capacity of `leader-port` grows with the server's. */
static void
put_capacity(struct conf_writer *f)
{
    long clients = (long)config_number(f->e, PARAM_MAXCLIENTS);
    if (config_number(f->e, PARAM_LEADER_PORT) == 0)
        return;
    buf_printf(f->to, "io-threads %ld\nmaxclients %ld\n", (long)config_number(f->e, PARAM_WORKERS),
        clients < SENTINEL_CLIENTS ? SENTINEL_CLIENTS
            : clients < INT_MAX    ? clients
                                   : INT_MAX);
}

/* The sentinel reloads these settings, because a restart would disconnect the clients of
 * `leader-port`. */
static void
put_group(struct conf_writer *f)
{
    char group[PARAM_TEXT_MAX], own[PARAM_TEXT_MAX];
    long port = (long)config_number(f->e, PARAM_SENTINEL_PORT)
        ?: port_beside(f, SENTINEL_PORT_OFFSET);
    bool tls = config_yes(f->e, PARAM_TLS_REPLICATION);
    buf_printf(f->to, "port %ld\ntls-port %ld\n", tls ? 0 : port, tls ? port : 0);
    put_network(f);
    config_read_text(f->e, PARAM_GROUP, group);
    config_read_text(f->e, PARAM_REPLICA_ANNOUNCE_IP, own);
    put_option(f, "announce-ip", "", own);
    put_members(f, group);
    put_passwords(f, group);
    put_capacity(f);
    buf_printf(f->to, "fact removed %s\n", sentinel_conf_is_removed(f->e) ? "yes" : "no");
}

/* ---- the file -------------------------------------------------------------------------------- */

bool
sentinel_conf_make(struct engine *e, struct buf *text, size_t *fixed)
{
    static const char *const levels[] = {"debug", "verbose", "notice", "warning"};
    struct conf_writer f = {.e = e,
        .to = text,
        .port = (long)config_number(e, PARAM_PORT),
        .tls_port = (long)config_number(e, PARAM_TLS_PORT)};
    buf_clear(text, SIZE_MAX);
    buf_append_str(text, "# made by the server of its own parameters, at each start\n");
    if (e->cluster)
        put_node(&f);
    else
        put_member(&f);
    put_text(&f, "dir", PARAM_DIR);
    *fixed = buf_pending(text);
    put_tls(&f);
    buf_printf(text, "loglevel %s\n", levels[config_number(e, PARAM_LOGLEVEL) % 4]);
    buf_printf(text, "fact audits %s\n", config_yes(e, PARAM_ACL_AUDIT) ? "yes" : "no");
    put_protection(&f);
    put_shared_password(&f);
    if (e->cluster)
        put_node_settings(&f);
    else
        put_group(&f);
    return !buf_failed(text);
}

bool
sentinel_conf_write(struct engine *e, const struct buf *text, char *path, size_t size)
{
    return sentinel_conf_write_file(e, e->cluster ? NODE_FILE : MEMBER_FILE, text, path, size);
}

bool
sentinel_conf_write_file(
    struct engine *e, const char *name, const struct buf *text, char *path, size_t size)
{
    char dir[PARAM_TEXT_MAX], aside[PATH_MAX];
    config_read_text(e, PARAM_DIR, dir);
    snprintf(path, size, "%s/%s", dir, name);
    snprintf(aside, sizeof aside, "%s.new", path);
    int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    bool good = fd_write_all(fd, buf_head(text), buf_pending(text));
    int error = errno;
    close(fd);
    if (good && rename(aside, path) == 0)
        return true;
    error = good ? errno : error;
    unlink(aside);
    errno = error;
    return false;
}
