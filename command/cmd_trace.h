/* cmd_trace.h - CLIENT TRACE: a client says to which trace its requests belong.
 *
 *   CLIENT TRACE NEXT traceparent         the next request, or all from MULTI to EXEC
 *   CLIENT TRACE CONNECTION traceparent   all from now on
 *   CLIENT TRACE OFF                      none
 *
 * Redis has no such subcommand, so COMMAND and CLIENT HELP do not list it; docs/traces.md tells
 * about it. Who may name his connection (CLIENT SETNAME) may use it.
 */
#ifndef KVSTASH_COMMAND_CMD_TRACE_H
#define KVSTASH_COMMAND_CMD_TRACE_H

#include "runtime/call/command_row.h"

command_fn cmd_client_trace;

#endif
