/* cmd_acl.h - the subcommands of ACL. Contract: call/cmd.h. */
#ifndef KVSTASH_COMMAND_CMD_ACL_H
#define KVSTASH_COMMAND_CMD_ACL_H

#include "runtime/call/cmd.h"

extern const struct command_row command_rows_acl[];

command_fn cmd_acl_cat, cmd_acl_deluser, cmd_acl_dryrun, cmd_acl_genpass, cmd_acl_getuser,
    cmd_acl_list, cmd_acl_load, cmd_acl_log, cmd_acl_save, cmd_acl_setuser, cmd_acl_users,
    cmd_acl_whoami;

/* Adds the users' lines. False: no memory. */
bool cmd_acl_lines(struct cmd *c, struct buf *to);
/* After acl_change_end: replies when the change is in force, +OK for a `reply` of -1. To be called
 * at once when the command is run again. The client that has removed its own user is closed behind
 * the reply. */
void cmd_acl_answer(struct cmd *c);

#endif
