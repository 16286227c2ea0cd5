/* cmd_migrate.h - MIGRATE, which comes again until the other server has answered. */
#ifndef KVSTASH_COMMAND_CMD_MIGRATE_H
#define KVSTASH_COMMAND_CMD_MIGRATE_H

#include "runtime/call/command_row.h"

struct session;

command_fn cmd_migrate;
/* The client has gone: gives up what it had under way. */
void cmd_migrate_end(struct session *s);

#endif
