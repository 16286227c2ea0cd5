/* cmd.h - declares the functions that implement the sentinel's commands (tbl_commands.h).
 *
 * Each writes one reply into c->out, or blocks the client (c->awaits). The request is valid until
 * the function returns.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_CMD_H
#define KVSTASH_SENTINEL_CMD_H

#include "sentinel/front/commands.h"

typedef void cmd_function(struct client *c, const struct request *q);

/* cmd_acl.c */
cmd_function cmd_acl_cat, cmd_acl_deluser, cmd_acl_dryrun, cmd_acl_genpass, cmd_acl_getuser;
cmd_function cmd_acl_list, cmd_acl_load, cmd_acl_log, cmd_acl_save, cmd_acl_setuser;
cmd_function cmd_acl_users, cmd_acl_whoami;
/* cmd_connection.c */
cmd_function cmd_auth, cmd_client_getname, cmd_client_id, cmd_client_info, cmd_client_kill;
cmd_function cmd_client_list, cmd_client_setinfo, cmd_client_setname, cmd_hello, cmd_ping;
cmd_function cmd_role, cmd_shutdown;
/* cmd_command.c */
cmd_function cmd_command, cmd_command_count, cmd_command_docs, cmd_command_info, cmd_command_list;
/* cmd_info.c */
cmd_function cmd_info;
/* "ok", "sdown" or "odown" */
const char *cmd_status(const struct group *g);
/* channels.c */
cmd_function cmd_psubscribe, cmd_punsubscribe, cmd_subscribe, cmd_unsubscribe;
/* cmd_show.c */
cmd_function cmd_get_master, cmd_info_cache, cmd_master, cmd_masters, cmd_replicas, cmd_sentinels;
/* Finds the group. NULL: the client got an error. */
struct group *cmd_group(struct client *c, const char *name);
/* cmd_sentinel.c */
cmd_function cmd_ckquorum, cmd_failover, cmd_flushconfig, cmd_greet, cmd_is_master_down;
cmd_function cmd_monitor, cmd_myid, cmd_pending_scripts, cmd_publish, cmd_remove, cmd_reset;
cmd_function cmd_keepalive, cmd_simulate_failure;
/* Is a failover possible now: are there enough sentinels, and a replica to promote? `text` gets the
 * reply to CKQUORUM. */
#define CKQUORUM_TEXT 800
bool cmd_can_fail_over(const struct group *g, char text[CKQUORUM_TEXT]);
/* Saves the settings; replies OK, or that the file could not be written. */
void cmd_save_and_reply(struct client *c);
/* etcd_cluster.c */
cmd_function cmd_etcd;
/* etcd_transport.c */
cmd_function cmd_relay;
/* meet.c */
cmd_function cmd_node;
/* cmd_set.c */
cmd_function cmd_config, cmd_debug, cmd_set;

#endif
