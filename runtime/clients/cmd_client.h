/* cmd_client.h - the functions of CLIENT's subcommands, and one with which other commands name a
 * connection. Contract: call/cmd.h.
 */
#ifndef KVSTASH_CLIENTS_CMD_CLIENT_H
#define KVSTASH_CLIENTS_CMD_CLIENT_H

#include "runtime/call/cmd.h"

command_fn cmd_client_getname, cmd_client_id, cmd_client_info, cmd_client_kill, cmd_client_list,
    cmd_client_no_evict, cmd_client_pause, cmd_client_reply, cmd_client_setname, cmd_client_unblock,
    cmd_client_unpause;

/* Names the session, as CLIENT SETNAME does; an empty name takes its name away. False: the name is
 * invalid or memory is short, and it has replied with an error. */
bool cmd_client_set_name(struct cmd *c, const struct resp_arg *name);

#endif
