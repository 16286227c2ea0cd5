/* cmd_move.h - the server's commands for `kvstash-cli move` (cli/move/move.h).
 *
 *     KVSTASH MOVE GET       returns the record (move_record.h), or an empty string
 *     KVSTASH MOVE BEGIN     makes this connection the only one that may write while there is a
 *                            record. Its commands count as replayed (exec/replay.h), and in a
 *                            cluster its transactions may span slots. Then it does what WAIT does
 *     ... BEGIN REDIS        the same, and the commands mean what they mean in Redis
 *     KVSTASH MOVE WAIT      waits for the writes that are running. If there is a record, it ends the
 *                            waits of blocked clients
 *     KVSTASH MOVE-RECORD code
 *                            replaces the record, or deletes it if the code is empty. It may stand
 *                            in MULTI, and is logged as FUNCTION LOAD or FUNCTION DELETE
 *
 * Process: workers. Locks: function_store.h's. Crash: the record is part of its transaction.
 * Fails: error replies.
 */
#ifndef KVSTASH_COMMAND_CMD_MOVE_H
#define KVSTASH_COMMAND_CMD_MOVE_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_move, cmd_kvstash_move_record;

#endif
