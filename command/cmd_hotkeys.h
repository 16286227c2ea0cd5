/* cmd_hotkeys.h - HOTKEYS, for its rows (rows_server.c). */
#ifndef KVSTASH_COMMAND_CMD_HOTKEYS_H
#define KVSTASH_COMMAND_CMD_HOTKEYS_H

#include "runtime/call/command_row.h"

command_fn cmd_hotkeys_start, cmd_hotkeys_stop, cmd_hotkeys_get, cmd_hotkeys_reset;

#endif
