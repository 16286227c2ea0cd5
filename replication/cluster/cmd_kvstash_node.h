/* cmd_kvstash_node.h - KVSTASH NODE, by which another node identifies its connection for Pub/Sub
 * messages. It closes that node's earlier connections, to keep the messages in order.
 */
#ifndef KVSTASH_CLUSTER_CMD_KVSTASH_NODE_H
#define KVSTASH_CLUSTER_CMD_KVSTASH_NODE_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_node;

#endif
