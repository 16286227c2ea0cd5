/* cmd_multi.h - the functions of rows_transactions.c. Contract: call/cmd.h, call/command_row.h.
 */
#ifndef KVSTASH_CLIENTS_CMD_MULTI_H
#define KVSTASH_CLIENTS_CMD_MULTI_H

#include "runtime/call/command_row.h"

command_fn cmd_discard, cmd_exec, cmd_multi, cmd_unwatch, cmd_watch;
void cmd_exec_refused(struct engine *e, struct session *s, struct resp_out *out, size_t mark);

#endif
