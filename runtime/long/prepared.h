/* prepared.h - parses a large request without locks, and keeps the result between runs: exec's side
 * of cmd_prepare (runtime/call/cmd.h).
 *
 * A command with a large request asks for its preparation and returns, as if it needed another
 * shard. Exec drops the locks, calls prepared_make, and runs the command again.
 *
 * The result belongs to the process until the end of the turn. If the command is parked, its
 * session keeps the result with a hash of the request, so a busy lock causes no second parse.
 *
 * Process: all that run commands. Locks: none. Crash: private memory only.
 */
#ifndef KVSTASH_EXEC_PREPARED_H
#define KVSTASH_EXEC_PREPARED_H

#include "runtime/call/cmd.h"

/* Calls the function that the command gave to cmd_prepare. False: an error was replied, or the
 * command runs again (tx->want). */
bool prepared_make(struct cmd *c);
/* The command runs again later, so its session keeps the result, if there is one. */
void prepared_keep(struct cmd *c);

#endif
