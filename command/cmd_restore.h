/* cmd_restore.h - KVSTASH RESTORE: the steps by which `kvstash-cli restore` replaces all data.
 *
 *     BEGIN run    keeps other clients from the data while this connection lasts, and closes the
 *                  connections of an earlier run. Returns 1 if the data have the mark already
 *     JOIN run     lets one more connection reach the data
 *     MARK         adds the mark (restoring.h), which outlasts the connection and the server
 *     CLEAR        deletes all keys and libraries, except for the mark
 *     END [FORCE]  removes the mark. With FORCE any administrator may, whatever the data lack
 *     LEAVE        lets other clients in again, as the end of the connection would
 *
 * Between CLEAR and END the tool sends ordinary writes. MARK, CLEAR and END are ordinary writes too,
 * logged as FUNCTION LOAD, FLUSHALL and FUNCTION DELETE. So each beginning of the stream leaves the
 * old data, or the mark, or all new data, and elections need to know nothing of restores.
 *
 * Process: workers. Locks: CONFIG for the connections; function_store.h's. Crash: each step is one
 * transaction. Fails: error replies.
 */
#ifndef KVSTASH_COMMAND_CMD_RESTORE_H
#define KVSTASH_COMMAND_CMD_RESTORE_H

#include "runtime/call/command_row.h"

command_fn cmd_kvstash_restore;

#endif
