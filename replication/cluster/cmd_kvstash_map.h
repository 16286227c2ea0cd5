/* cmd_kvstash_map.h - KVSTASH MAP, by which the agent sends its server the cluster map (cluster.h).
 */
#ifndef KVSTASH_CLUSTER_CMD_KVSTASH_MAP_H
#define KVSTASH_CLUSTER_CMD_KVSTASH_MAP_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_map;

#endif
