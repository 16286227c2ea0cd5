/* search_cluster.h - definitions in a cluster, where they belong to all nodes.
 *
 * A command that defines checks itself against this node's copy, as on one server. But instead of
 * making its change, it proposes it to the agent, with the digest of that copy. If the cluster's
 * catalog was a different one, the command runs again once this node has caught up. The agents
 * bring the change to all primaries (sentinel/node/catalog.h), with these commands:
 *
 *     KVSTASH CATALOG           the digest, and the milliseconds since the last flush or -1
 *     KVSTASH CATALOG TEXT      all definitions (lib/resp/definitions.h)
 *     KVSTASH DEFINE command    runs one command, given in RESP, on this node alone
 *
 * Process: workers. Locks: the home shard; those of the command. Crash: the agent completes a
 * proposal, and the client is disconnected.
 */
#ifndef KVSTASH_SEARCH_COMMANDS_SEARCH_CLUSTER_H
#define KVSTASH_SEARCH_COMMANDS_SEARCH_CLUSTER_H

#include "runtime/call/cmd.h"

#define SEARCH_JOINING "TRYAGAIN This node has not received the cluster's search indexes yet"

/* May the cluster have indexes that this node has not got yet? */
bool search_cluster_is_joining(const struct cmd *c);
/* Must the command propose its change? */
bool search_cluster_decides(const struct cmd *c);
/* Ends the command's transaction, which has changed nothing, and proposes `command subject words`.
 * False: tx->want. */
bool search_cluster_propose(struct cmd *c, const char *command, struct resp_arg subject,
    const struct resp_arg *words, size_t n);
/* Call it first in such a command. True: return; it still waits for its proposal, or has replied. */
bool search_cluster_awaits(struct cmd *c);

/* After FLUSHALL or FLUSHDB has committed, which keep the definitions in a cluster: has the agent
 * drop them if all shards were flushed. Call it again until it returns true. It replies nothing. */
bool search_cluster_flushed(struct cmd *c);
/* Has that returned false for this request? */
bool search_cluster_is_asked(const struct cmd *c);

command_fn cmd_kvstash_catalog, cmd_kvstash_define;

#endif
