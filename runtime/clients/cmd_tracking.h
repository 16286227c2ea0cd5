/* cmd_tracking.h - the functions of CLIENT's subcommands about a client's own cache. Contract:
 * call/cmd.h.
 */
#ifndef KVSTASH_CLIENTS_CMD_TRACKING_H
#define KVSTASH_CLIENTS_CMD_TRACKING_H

#include "runtime/call/command_row.h"

command_fn cmd_client_caching, cmd_client_getredir, cmd_client_tracking, cmd_client_trackinginfo;

#endif
