/* cmd_restore.h - KVSTASH RESTORE: the steps by which `kvstash-cli restore` replaces all data.
 *
 *     BEGIN run    keeps other clients from the data while this connection lasts, and closes the
 *                  connections of an earlier run. Returns 1 if the data have the mark already.
 *                  While they have none, RESTORING_SILENCE_S without a request end the run
 *     JOIN run     lets one more connection reach the data
 *     MARK         adds the mark (restoring.h), which outlasts the connection and the server
 *     CLEAR        deletes all keys and libraries, except for the mark
 *     DICTIONARY bytes   compresses the next values with the file's dictionary (cold_share.h)
 *     BUILD name   this connection sends that key in pieces, so the server does not evict it
 *     BUILT        the key is complete
 *     END [FORCE]  removes the mark. With FORCE any administrator may, whatever the data lack;
 *                  that also closes the tool's connections
 *     LEAVE        lets other clients in again, as the end of the connection would
 *
 * A member's --restore-from (cli/restore/restore_member.h) also uses these:
 *
 *     BEGIN run NX                refuses if another run goes on
 *     END id argument file        adds this receipt (restore_receipts.h) in the same transaction
 *     RECEIPT id argument file    adds it without a restore; refuses during one
 *     KVSTASH RECEIPTS [ANNOUNCE] returns: is it a primary with a lease; restoring_served_s; the
 *                                 argument that it has spent; does a run go on; is the mark
 *                                 there; a primary's list of receipts, and its ancestry. With
 *                                 ANNOUNCE, a member that has not served yet keeps its clients out
 *                                 until it writes a receipt, follows a primary, or has led for some
 *                                 seconds. Otherwise the restore would replace their first writes
 *     REPLCONF kvstash-receipts ASK|ANNOUNCE   the same, for a user who may only replicate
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

command_fn cmd_kvstash_receipts, cmd_kvstash_restore, cmd_replconf_or_receipts;

#endif
