/* cmd_kvstash_node.h - KVSTASH NODE: another node of the cluster begins to publish here. */
#ifndef KVSTASH_CLUSTER_CMD_KVSTASH_NODE_H
#define KVSTASH_CLUSTER_CMD_KVSTASH_NODE_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_node;

#endif
