/* cmd_kvstash_node.c - KVSTASH NODE node-id, which replaces another node's connection for Pub/Sub
 * messages.
 *
 * A node forwards what its clients publish over one connection (replicator/pubsub_link.h), which
 * keeps the messages in order. When it reconnects, another worker may still have requests of the
 * old connection. So the reply +OK guarantees that no command of that node's earlier connections
 * runs any more. Their remaining requests are lost.
 *
 * CLIENT LIST shows these connections with the name node-ID.
 *
 * Process: workers. Locks: none.
 */
#include "replication/cluster/cmd_kvstash_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/clients/clients.h"
#include "runtime/clients/cmd_client.h"
#include "runtime/clients/moving_clients.h"
#include "replication/cluster/cluster.h"
#include "runtime/exec/cmd_enter.h"

#define NAME_BYTES (sizeof "node-" + CLUSTER_ID)

static bool
read_name(struct cmd *c, char name[NAME_BYTES])
{
    const char *id = cmd_arg(c, 2);
    if (cmd_arg_len(c, 2) != CLUSTER_ID || strspn(id, "0123456789abcdef") < CLUSTER_ID) {
        cmd_error(c, "ERR A node ID must have %u hexadecimal digits", CLUSTER_ID);
        return false;
    }
    snprintf(name, NAME_BYTES, "node-%.*s", (int)CLUSTER_ID, id);
    return true;
}

/* Kills the node's connections with a lower client id; true: there were some. It spares newer ones,
 * because the node may have abandoned this connection before a worker read it. */
static bool
end_earlier(struct cmd *c, const char *name)
{
    size_t n = 0;
    bool some = false;
    struct client_view *all = moving_clients_and_all(c->engine, &n);
    for (size_t i = 0; all && i < n; i++)
        if (all[i].copy.id < c->session->id && strcmp(all[i].copy.name, name) == 0)
            some |= clients_kill(c->engine, &all[i]);
    free(all);
    return some;
}

void
cmd_kvstash_node(struct cmd *c)
{
    char name[NAME_BYTES];
    if (!cluster_is_on(c) || !read_name(c, name))
        return;
    if ((c->session->awaits || end_earlier(c, name)) && !cmd_await_others(c))
        return;
    if (cmd_client_set_name(c, &(struct resp_arg){.data = name, .len = strlen(name)}))
        resp_out_ok(c->out);
}
