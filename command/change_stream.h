/* change_stream.h - the part that turns a transaction's events into entries of streams.
 *
 * runtime/exec/change_events.h notes the events. Before the commit this part adds an entry for each,
 *
 *     n NUMBER event NAME key KEY [FIELD VALUE ...]
 *
 * and gives the log the XADD, so an entry exists if and only if its change does. NUMBER is the
 * stream's entries-added. A full region must not stop deletions, so their events may get no entry;
 * the number is raised all the same, and readers see the jump.
 *
 * Process: workers, housekeeper. Locks: needs the streams' shards. Crash: as the transaction.
 * Fails: tx->want.
 */
#ifndef KVSTASH_COMMAND_CHANGE_STREAM_H
#define KVSTASH_COMMAND_CHANGE_STREAM_H

#include "runtime/call/cmd.h"

/* For CONFIG SET: is each STREAM in the parameter's text a stream, or absent? Takes their shards
 * for reading, one by one. False: `error` names the key, or tx->want is set. */
bool change_stream_keys_fit(struct cmd *c, const char *text, char error[PARAM_ERROR_MAX]);

#endif
