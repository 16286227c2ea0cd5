/* cmd_role.c - the commands that show or change a server's role: ROLE, REPLICAOF, KVSTASH TAKEOVER.
 *
 * Process: workers. Locks: CONFIG, while REPLICAOF records the new primary.
 */
#include "replication/replica/cmd_role.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/clients/clients.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replica/replica.h"
#include "replication/replica/replica_info.h"
#include "runtime/call/cmd.h"
#include "runtime/server/order.h"
#include "runtime/config/config.h"
#include "runtime/config/param_check.h"

#define PORT_MAX 65535
#define COPY_MS 30000
#define ORDER_MS 4000 /* after this time the client learns why its promotion is stuck */
#define OTHER_PRIMARY                                                                              \
    "NOQUORUM Another server is the group's primary, and this server is its replica"

/* ---- ROLE ------------------------------------------------------------------------------------ */

static void
reply_as_primary(struct cmd *c, const struct replica_sh *r)
{
    unsigned online = replica_count(r, REPLICA_IS_ONLINE, 0);
    resp_out_array(c->out, 3);
    resp_out_bulk_str(c->out, "master");
    resp_out_int(c->out, (int64_t)replica_offset(r));
    resp_out_array(c->out, online);
    for (unsigned i = 0; i < DOWNSTREAM_MAX && online > 0; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        char text[24];
        if (atomic_load(&f->state) != DOWNSTREAM_ONLINE)
            continue;
        online--;
        resp_out_array(c->out, 3);
        resp_out_bulk_str(c->out, f->ip);
        snprintf(text, sizeof text, "%u", f->port);
        resp_out_bulk_str(c->out, text);
        snprintf(text, sizeof text, "%lu", (unsigned long)atomic_load(&f->acked));
        resp_out_bulk_str(c->out, text);
    }
    for (; online > 0; online--) /* it has gone meanwhile */
        resp_out_array(c->out, 0);
}

void
cmd_role(struct cmd *c)
{
    static const char *const words[] = {[UPSTREAM_NONE] = "connect",
        [UPSTREAM_CONNECT] = "connect",
        [UPSTREAM_CONNECTING] = "connecting",
        [UPSTREAM_HANDSHAKE] = "handshake",
        [UPSTREAM_SYNC] = "sync",
        [UPSTREAM_CONNECTED] = "connected"};
    const struct replica_sh *r = replica_shared(c->engine->control);
    const struct replica_role role = replica_reported_role(c->engine);
    uint32_t state = replica_info_link(&r->upstream);
    if (!replica_info_wait(c))
        return;
    if (!role.host[0]) {
        reply_as_primary(c, r);
        return;
    }
    resp_out_array(c->out, 5);
    resp_out_bulk_str(c->out, "slave");
    resp_out_bulk_str(c->out, role.host);
    resp_out_int(c->out, role.port);
    resp_out_bulk_str(c->out, words[state]);
    resp_out_int(c->out, state == UPSTREAM_CONNECTED ? (int64_t)replica_offset(r) : -1);
}

/* ---- REPLICAOF ------------------------------------------------------------------------------- */

/* False: an error was replied. */
static bool
read_role(struct cmd *c, struct replica_role *role)
{
    int64_t port;
    if (cmd_arg_is(c, 1, "no") && cmd_arg_is(c, 2, "one"))
        return true;
    if (!cmd_arg_int_range(c, 2, 0, PORT_MAX, &port, "ERR Invalid master port"))
        return false;
    if (cmd_arg_len(c, 1) >= sizeof role->host ||
        !param_is_line(cmd_arg(c, 1), cmd_arg_len(c, 1))) {
        cmd_error(c, "ERR Invalid master host");
        return false;
    }
    memcpy(role->host, cmd_arg(c, 1), cmd_arg_len(c, 1));
    role->port = (uint32_t)port;
    return true;
}

/* The other members would not follow that server. They would elect another primary, and clients
 * would write to two. A primary without a lease may have a successor under any address, and obeys.
 * True: an error was replied. */
static bool
would_split_group(struct cmd *c, const struct replica_role *role)
{
    struct member_list list;
    const bool votes = config_number(c->engine, PARAM_QUORUM_MEMBERS) != 0; /* votes_on lags */
    if (!role->host[0] || !votes || !votes_has_lease(c->engine))
        return false;
    votes_list(c->engine, &list);
    if (votes_names(list.text, role))
        return false;
    cmd_error(c,
        "ERR This server is a group's primary, and %s:%u is not in quorum-members, so the group "
        "would elect another primary. To dissolve the group first, send SENTINEL REMOVE to each "
        "sentinel, then CONFIG SET quorum-members '' to each member, the primary last",
        role->host, role->port);
    return true;
}

/* A group may take long to elect this server. The order stays pending until then, but the client
 * gets the reason for the delay now. While the server copies missing data, the client waits up to
 * COPY_MS. True: an error was replied. */
static bool
is_late(struct cmd *c)
{
    const struct upstream_sh *l = &replica_shared(c->engine->control)->upstream;
    int64_t since = clock_ms() - l->asked_ms;
    char why[VOTES_WHY];
    if (!votes_on(c->engine) || !cmd_arg_is(c, 1, "no") || since < ORDER_MS)
        return false;
    votes_read_why(c->engine, why);
    if (!why[0] && since < COPY_MS)
        return false;
    c->session->awaits = 0;
    c->again = false;
    cmd_error(c,
        "NOQUORUM This server cannot become primary yet: %s. It keeps trying, unless REPLICAOF "
        "names another primary",
        why[0] ? why : "it is copying missing data from another member");
    return true;
}

void
cmd_replicaof(struct cmd *c)
{
    struct replica_role role = {0}, now = replica_role(replica_shared(c->engine->control));
    unsigned answer;
    if (c->engine->cluster) {
        cmd_error(c, "ERR REPLICAOF not allowed in cluster mode.");
        return;
    }
    if (!c->session->awaits) {
        if (managed_refuses(c))
            return;
        if (!read_role(c, &role) || would_split_group(c, &role))
            return;
        if (!failover_yields(c->engine, &role)) {
            cmd_error(c, "ERR REPLICAOF not allowed while failing over.");
            return;
        }
        /* a promotion may still be pending, if the other members do not vote for it (votes.h) */
        bool settled = !order_is_open(order_of(c->engine->control, ORDER_REPLICAOF));
        if (settled && role.host[0] && role.port == now.port &&
            strcasecmp(role.host, now.host) == 0) {
            resp_out_simple(c->out, "OK Already connected to specified master");
            return;
        }
        clients_update(c->engine, c->session); /* stepping down closes the other clients (role.c) */
        c->session->awaits = replica_ask_role(c->engine, &role);
    }
    if (!order_wait(c, &answer)) {
        is_late(c);
        return;
    }
    if (answer == 0)
        resp_out_ok(c->out);
    else if (!managed_refuses(c)) /* else it was managed meanwhile */
        cmd_error(c, OTHER_PRIMARY);
}

/* ---- KVSTASH TAKEOVER ------------------------------------------------------------------------ */

/* The consent ends with the reply: it must not apply to a later failure. */
void
cmd_kvstash_takeover(struct cmd *c)
{
    struct votes_sh *v = votes_shared(c->engine->control);
    char why[VOTES_WHY];
    unsigned answer;
    if (!c->session->awaits) {
        if (!votes_on(c->engine) || atomic_load(&v->primary_token) != 0) {
            cmd_error(c,
                "ERR KVSTASH TAKEOVER is for a server of quorum-members that is not the primary");
            return;
        }
        log_warning("KVSTASH TAKEOVER: giving up the writes that only absent members have");
        atomic_store(&v->forced_ns, clock_boot_ns() + ORDER_MS * INT64_C(1000000));
        c->session->awaits = replica_ask_role(c->engine, &(struct replica_role){0});
    }
    if (order_wait(c, &answer)) {
        if (answer == 0)
            resp_out_ok(c->out);
        else
            cmd_error(c, OTHER_PRIMARY);
        return;
    }
    votes_read_why(c->engine, why);
    if (!why[0] || clock_boot_ns() < atomic_load(&v->forced_ns))
        return;
    c->session->awaits = 0;
    c->again = false;
    cmd_error(c, "NOQUORUM The takeover has failed: %s", why);
}
