/* cmd_connection.c - commands about the connection itself: PING, ECHO, SELECT, QUIT, MONITOR, RESET, HELLO.
 *
 * Process: workers. Locks: none.
 */
#include <stdlib.h>

#include "command/cmd_module.h"
#include "lib/base/decimal.h"
#include "runtime/acl/acl_audit.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/cmd_client.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/tracking.h"
#include "command/cmd_auth.h"
#include "types/common/cmd_rows.h"
#include "runtime/observe/monitor.h"
#include "replication/replica/replica_info.h"
#include "runtime/call/cmd.h"
#include "runtime/server/part.h"
#include "runtime/exec/replay.h"

/* Among messages an answer looks like one. */
static void
ping_listener(struct cmd *c)
{
    resp_out_array(c->out, 2);
    resp_out_bulk_str(c->out, "pong");
    if (c->argc == 2)
        resp_out_bulk(c->out, cmd_arg(c, 1), cmd_arg_len(c, 1));
    else
        resp_out_bulk(c->out, "", 0);
}

void
cmd_ping(struct cmd *c)
{
    if (c->argc > 2)
        cmd_error(c, "ERR wrong number of arguments for 'ping' command");
    else if (session_listens(c->session) && c->session->resp < 3)
        ping_listener(c);
    else if (c->argc == 2)
        resp_out_bulk(c->out, cmd_arg(c, 1), cmd_arg_len(c, 1));
    else
        resp_out_simple(c->out, "PONG");
}

void
cmd_echo(struct cmd *c)
{
    resp_out_bulk(c->out, cmd_arg(c, 1), cmd_arg_len(c, 1));
}

void
cmd_select(struct cmd *c)
{
    int64_t db;
    if (!cmd_arg_int(c, 1, &db))
        return;
    if (db < INT32_MIN || db > INT32_MAX) {
        cmd_error(c, "ERR value is out of range, value must between %d and %d", INT32_MIN, INT32_MAX);
        return;
    }
    if (db != 0 && replay_has_cluster_limits(c)) {
        cmd_error(c, "ERR SELECT is not allowed in cluster mode");
        return;
    }
    if (db < 0 || db >= c->engine->region->databases) {
        cmd_error(c, "ERR DB index is out of range");
        return;
    }
    c->session->db = (unsigned)db;
    resp_out_ok(c->out);
}

void
cmd_quit(struct cmd *c)
{
    c->session->flags |= SESSION_CLOSE_AFTER_REPLY;
    resp_out_ok(c->out);
}

/* A second one says nothing, as in Redis. */
void
cmd_monitor(struct cmd *c)
{
    if (c->session->multi) {
        cmd_error(c, "ERR MONITOR isn't allowed for DENY BLOCKING client");
        return;
    }
    if (c->session->flags & SESSION_MONITOR)
        return;
    if (!monitor_start(c->engine, c->session)) {
        cmd_error(c, "ERR there is no memory for MONITOR: the region's file system is full");
        return;
    }
    acl_audit(c->engine, c->session, "monitor", NULL, NULL);
    clients_update(c->engine, c->session);
    resp_out_ok(c->out);
}

/* The connection is as it was when it began. */
void
cmd_reset(struct cmd *c)
{
    struct session *s = c->session;
    if (c->engine->exec.busy && (s->flags & SESSION_MONITOR)) {
        c->again = true; /* a script has the transaction in which the monitor would end */
        return;
    }
    parts_session_reset(c->engine, s);
    s->db = 0;
    s->resp = c->out->version = 2;
    memset(&s->next.trace, 0, sizeof s->next.trace);
    s->flags &= ~(uint64_t)(SESSION_READONLY | SESSION_REPLY_OFF | SESSION_REPLY_SKIP_NEXT);
    cmd_auth_log_out(c);
    free(s->name);
    s->name = NULL;
    clients_update(c->engine, s);
    resp_out_simple(c->out, "RESET");
}

/* ---- HELLO ------------------------------------------------------------------------------------------------------ */

static void
hello_reply(struct cmd *c)
{
    char zone[PARAM_TEXT_MAX];
    config_read_text(c->engine, PARAM_AVAILABILITY_ZONE, zone);
    resp_out_map(c->out, zone[0] ? 8 : 7);
    resp_out_bulk_str(c->out, "server");
    resp_out_bulk_str(c->out, "redis");
    resp_out_bulk_str(c->out, "version");
    resp_out_bulk_str(c->out, c->engine->control->redis_version);
    resp_out_bulk_str(c->out, "proto");
    resp_out_int(c->out, c->session->resp);
    resp_out_bulk_str(c->out, "id");
    resp_out_int(c->out, (int64_t)c->session->id);
    resp_out_bulk_str(c->out, "mode");
    resp_out_bulk_str(c->out, c->engine->cluster ? "cluster" : "standalone");
    resp_out_bulk_str(c->out, "role");
    resp_out_bulk_str(c->out, replica_reported_role(c->engine).host[0] ? "replica" : "master");
    resp_out_bulk_str(c->out, "modules");
    cmd_module_list(c);
    if (zone[0]) {
        resp_out_bulk_str(c->out, "availability_zone");
        resp_out_bulk_str(c->out, zone);
    }
}

/* The protocol that HELLO asks for. False: an error was replied. */
static bool
hello_version(struct cmd *c, int64_t *version)
{
    if (!decimal_read(cmd_arg(c, 1), cmd_arg_len(c, 1), version)) {
        cmd_error(c, "ERR Protocol version is not an integer or out of range");
        return false;
    }
    if (*version < 2 || *version > 3) {
        cmd_error(c, "NOPROTO unsupported protocol version");
        return false;
    }
    return true;
}

/* Each option acts at once, also before one that is wrong, as in Redis. False: an error was replied. */
static bool
hello_options(struct cmd *c)
{
    for (int i = 2; i < c->argc; i++) {
        int more = c->argc - 1 - i;
        if (cmd_arg_is(c, i, "auth") && more >= 2) {
            if (!cmd_auth_login(c, &c->argv[i + 1], &c->argv[i + 2]))
                return false;
            i += 2;
        } else if (cmd_arg_is(c, i, "setname") && more >= 1) {
            if (!cmd_client_set_name(c, &c->argv[i + 1]))
                return false;
            i++;
        } else {
            cmd_error(c, "ERR Syntax error in HELLO option '%.*s'", (int)cmd_arg_len(c, i), cmd_arg(c, i));
            return false;
        }
    }
    return true;
}

void
cmd_hello(struct cmd *c)
{
    int64_t version = c->session->resp;
    if (c->argc > 1 && !(hello_version(c, &version) && hello_options(c)))
        return;
    if (cmd_auth_is_missing(c->engine, c->session)) {
        cmd_error(c, "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> "
                     "option can be used to authenticate the client and select the RESP protocol version at the same time");
        return;
    }
    c->session->resp = c->out->version = (int)version;
    clients_update(c->engine, c->session);
    hello_reply(c);
}
