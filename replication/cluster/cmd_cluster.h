/* cmd_cluster.h - functions of CLUSTER's subcommands, one for each row. Contract: call/cmd.h. */
#ifndef KVSTASH_CLUSTER_CMD_CLUSTER_H
#define KVSTASH_CLUSTER_CMD_CLUSTER_H

#include "runtime/call/command_row.h"

/* cmd_cluster.c: information from the map */
command_fn cmd_cluster_help, cmd_cluster_info, cmd_cluster_links, cmd_cluster_myid,
    cmd_cluster_myshardid, cmd_cluster_nodes, cmd_cluster_replicas, cmd_cluster_reports;
/* cmd_cluster_slots.c: the nodes that serve each slot */
command_fn cmd_cluster_shards, cmd_cluster_slots;
/* cmd_cluster_keys.c: slots and keys */
command_fn cmd_cluster_countkeys, cmd_cluster_getkeys, cmd_cluster_keyslot;
/* cmd_cluster_scan.c: the keys of all nodes */
command_fn cmd_clusterscan;
/* slot_clear.c: deleting the keys of a slot */
command_fn cmd_cluster_flushslot;
/* cmd_cluster_stats.c: statistics of each slot */
command_fn cmd_cluster_slotstats;
/* cmd_cluster_moves.c: atomic slot migration */
command_fn cmd_cluster_cancelslotmigrations, cmd_cluster_getslotmigrations,
    cmd_cluster_migrateslots, cmd_cluster_migration;
/* cmd_cluster_change.c: subcommands that the agent runs */
command_fn cmd_cluster_addslots, cmd_cluster_addslotsrange, cmd_cluster_bumpepoch,
    cmd_cluster_delslots, cmd_cluster_delslotsrange, cmd_cluster_failover, cmd_cluster_flushslots,
    cmd_cluster_forget, cmd_cluster_meet, cmd_cluster_replicate, cmd_cluster_reset,
    cmd_cluster_saveconfig, cmd_cluster_setepoch, cmd_cluster_setslot;

/* Returns this turn's map. A server that has just started gets its map soon, so the command waits
 * for it. NULL: the command runs again, or an error was replied. */
struct cluster_map_sh;
const struct cluster_map_sh *cmd_cluster_map(struct cmd *c);
/* The slot that the argument names. False: an error was replied. */
bool cmd_cluster_slot(struct cmd *c, int arg, unsigned *slot);

#endif
