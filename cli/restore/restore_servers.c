/* restore_servers.c - see restore_servers.h. */
#include "cli/restore/restore_servers.h"

#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/interrupt.h"
#include "lib/base/clock.h"
#include "lib/base/xassert.h"

#define WORDS_MAX 8
#define HOPS_MAX 8              /* from a replica to its primary, which may be a replica too */
#define SILENCE_MS 60000        /* a lost machine closes no connection */
#define REPLICA_SILENCE_MS 5000 /* a replica may hang, or be behind a firewall */
#define LINK_PATIENCE_MS 10000  /* for a replica whose link is down */
#define LINK_LOOK_MS 200
#define ID_DIGITS 40

bool
restore_servers_fail(struct restore_servers *s, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(s->error, sizeof s->error, format, ap);
    va_end(ap);
    return false;
}

struct resp_value *
restore_servers_ask(struct restore_servers *s, struct restore_server *to, const char *const *words)
{
    struct resp_arg argv[WORDS_MAX];
    int argc = 0;
    for (; words[argc]; argc++) {
        xassert(argc < WORDS_MAX);
        argv[argc] = (struct resp_arg){.data = words[argc], .len = strlen(words[argc])};
    }
    pthread_mutex_lock(&to->turn);
    struct resp_value *reply = link_command(&to->link, argc, argv);
    pthread_mutex_unlock(&to->turn);
    if (!reply)
        restore_servers_fail(s, "%s", to->link.error);
    else if (reply->type == RESP_ERROR)
        restore_servers_fail(s, "%s has refused %s: %.1000s", to->name, words[0], reply->text);
    return reply;
}

bool
restore_servers_tell(struct restore_servers *s, struct restore_server *to, const char *const *words)
{
    struct resp_value *reply = restore_servers_ask(s, to, words);
    bool ok = reply && reply->type != RESP_ERROR;
    resp_value_destroy(reply);
    return ok;
}

bool
restore_servers_tell_receipt(
    struct restore_servers *s, const char *step, const struct restore_receipt *receipt)
{
    char id[24], argument[24], file[24];
    xassert(s->count == 1 && receipt->id != 0);
    snprintf(id, sizeof id, "%" PRId64, (int64_t)receipt->id);
    snprintf(argument, sizeof argument, "%" PRId64, (int64_t)receipt->argument);
    snprintf(file, sizeof file, "%" PRId64, (int64_t)receipt->file);
    return restore_servers_tell(
        s, s->all, RESTORE_WORDS("KVSTASH", "RESTORE", step, id, argument, file));
}

const char *
restore_servers_field(const struct resp_value *info, const char *name)
{
    char key[64];
    snprintf(key, sizeof key, "\n%s:", name);
    const char *at = info && info->type == RESP_BULK ? strstr(info->text, key) : NULL;
    return at ? at + strlen(key) : "";
}

uint64_t
restore_servers_number(const struct resp_value *info, const char *name)
{
    return strtoull(restore_servers_field(info, name), NULL, 10);
}

const char *
restore_servers_replica_line(const struct resp_value *info, unsigned number)
{
    char field[24];
    snprintf(field, sizeof field, "slave%u", number);
    return restore_servers_field(info, field);
}

bool
restore_servers_parameter(struct restore_servers *s, struct restore_server *server,
    const char *name, char value[PATH_MAX])
{
    struct resp_value *reply = restore_servers_ask(s, server, RESTORE_WORDS("CONFIG", "GET", name));
    bool has = reply && reply->type == RESP_ARRAY && reply->count == 2 && reply->child[1].text;
    snprintf(value, PATH_MAX, "%s", has ? reply->child[1].text : "");
    resp_value_destroy(reply);
    return has;
}

struct tool_options
restore_servers_options(const struct tool_options *o, const struct restore_server *server)
{
    struct tool_options there = *o;
    there.at.host = server->link.address.host;
    there.at.port = server->link.address.port;
    there.at.path = server->link.address.path;
    return there;
}

static bool
connect_to(struct restore_servers *s, struct restore_server *server, struct link_address address)
{
    address.silence_ms = address.silence_ms ? address.silence_ms : SILENCE_MS;
    link_name(&address, server->name, sizeof server->name);
    return link_open(&server->link, &address) || restore_servers_fail(s, "%s", server->link.error);
}

/* One step from a replica to its primary. */
struct hop {
    char
        replica[sizeof((struct restore_server *)0)->name]; /* "": the operator has named this one */
    char id[ID_DIGITS + 1];                                /* the replica's replication ID */
    bool is_linked;
    bool is_early; /* result: the replica may still get the ID of its primary */
};

/* The replica's address of its primary may mean another machine here, as 127.0.0.1 does. */
static bool
check_hop(struct restore_servers *s, struct hop *hop, const struct resp_value *info)
{
    const char *id = restore_servers_field(info, "master_replid");
    if (!hop->replica[0] || strncmp(id, hop->id, ID_DIGITS) == 0)
        return true;
    hop->is_early = !hop->is_linked;
    return restore_servers_fail(s,
        "the replica %s names %s as its primary, but that server has another replication ID: name "
        "the primary with -h and -p",
        hop->replica, s->all->name);
}

/* Stores the address of the server's primary in *next. */
static bool
begin_hop(struct restore_servers *s, struct hop *hop, const struct resp_value *info,
    struct link_address *next)
{
    const char *host = restore_servers_field(info, "master_host");
    if (host[0] == '?')
        return restore_servers_fail(
            s, "the group of %s has no primary now: try again", s->all->name);
    snprintf(s->host, sizeof s->host, "%.*s", (int)strcspn(host, "\r\n"), host);
    next->host = s->host;
    next->port = strtol(restore_servers_field(info, "master_port"), NULL, 10);
    next->path = NULL;
    memcpy(hop->replica, s->all->name, sizeof hop->replica);
    snprintf(
        hop->id, sizeof hop->id, "%.*s", ID_DIGITS, restore_servers_field(info, "master_replid"));
    hop->is_linked = restore_servers_field(info, "master_link_status")[0] == 'u';
    return restore_servers_field(info, "slave_read_only")[0] != '0' ||
        restore_servers_fail(s,
            "%s is a writable replica of %s:%" PRId64 ": to restore both, name the primary with -h "
            "and -p. Outside a group, REPLICAOF NO ONE lets you restore this server alone",
            s->all->name, next->host, next->port);
}

static bool
ask_role(struct restore_servers *s, struct hop *hop, struct link_address *next, bool *is_primary)
{
    struct resp_value *info = restore_servers_ask(s, s->all, RESTORE_WORDS("INFO"));
    bool ok = info && info->type != RESP_ERROR;
    *is_primary = !restore_servers_field(info, "master_host")[0];
    if (ok && restore_servers_field(info, "cluster_enabled")[0] == '1')
        ok = restore_servers_fail(s, "%s is a node of a cluster: add --cluster", s->all->name);
    ok = ok && check_hop(s, hop, info) && (*is_primary || begin_hop(s, hop, info, next));
    resp_value_destroy(info);
    return ok;
}

static bool
follow_replicas(struct restore_servers *s, struct link_address address, struct hop *hop)
{
    bool is_primary;
    for (unsigned hops = 0; hops < HOPS_MAX; hops++) {
        if (!connect_to(s, s->all, address) || !ask_role(s, hop, &address, &is_primary))
            return false;
        if (is_primary)
            return true;
        link_close(&s->all->link);
    }
    return restore_servers_fail(s, "the replicas lead to no primary: name it with -h and -p");
}

/* After a start or a failover a replica needs a moment to get its primary's ID. */
static bool
find_primary(struct restore_servers *s, struct link_address address)
{
    const int64_t until_ms = clock_ms() + LINK_PATIENCE_MS;
    s->count = 1;
    for (;;) {
        struct hop hop = {0};
        if (follow_replicas(s, address, &hop))
            return true;
        if (!hop.is_early || interrupt_seen() || clock_ms() > until_ms)
            return false;
        link_close(&s->all->link);
        s->error[0] = '\0';
        poll(NULL, 0, LINK_LOOK_MS);
    }
}

bool
restore_servers_open(struct restore_servers *s, const struct tool_options *o)
{
    const struct link_address address = cli_address(&o->at);
    if (o->cluster && !(s->primaries = primaries_ask(&address, s->error)))
        return false;
    if (!(s->all = calloc(o->cluster ? s->primaries->count : 1, sizeof *s->all)))
        return restore_servers_fail(s, "out of memory");
    if (!o->cluster)
        return find_primary(s, address);
    while (s->count < s->primaries->count) {
        const unsigned i = s->count++;
        if (!connect_to(s, &s->all[i], primaries_address(s->primaries, i)))
            return false;
    }
    return true;
}

bool
restore_servers_open_replica(struct restore_replica *replica, const struct restore_server *primary,
    const struct resp_value *info, unsigned number)
{
    struct link_address address = primary->link.address;
    const char *line = restore_servers_replica_line(info, number), *port = strstr(line, ",port=");
    *replica = (struct restore_replica){0};
    if (!port)
        return false;
    sscanf(line, "ip=%255[^,]", replica->host);
    address.host = replica->host;
    address.port = strtol(port + strlen(",port="), NULL, 10);
    address.path = NULL;
    address.silence_ms = address.reply_ms = REPLICA_SILENCE_MS;
    link_name(&address, replica->server.name, sizeof replica->server.name);
    const bool is_silent = number < RESTORE_SILENT_MAX && primary->is_silent[number];
    replica->server.link.fd = -1;
    replica->is_open = !is_silent && address.port != 0 &&
        link_open(&replica->server.link, &address);
    return true;
}

void
restore_servers_close(struct restore_servers *s)
{
    for (unsigned i = 0; i < s->count; i++)
        link_close(&s->all[i].link);
    free(s->all);
    free(s->primaries);
}

bool
restore_servers_are_current(struct restore_servers *s)
{
    if (!s->primaries)
        return true;
    struct primaries *now = primaries_ask(&s->all->link.address, s->error);
    bool same = now &&
        (primaries_are_same(now, s->primaries) ||
            restore_servers_fail(s, "slots have got another primary during the restore"));
    free(now);
    return same;
}
