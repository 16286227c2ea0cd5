/* acl_rows.h - numbers the server's commands for ACL rules (lib/acl/acl_commands.h).
 *
 * Each command and subcommand of the command table gets a number at the first use. All commands of
 * Redis 7.0.15 need one, for two reasons. ACL files name them. And the server may describe a user's
 * commands by the categories that come closest (lib/acl/acl_text.h), a choice that depends on every
 * command.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_ROWS_H
#define KVSTASH_ACL_ACL_ROWS_H

#include "lib/acl/acl_commands.h"
#include "runtime/call/command_row.h"

/* The number of a row, which must be one of the table. */
unsigned acl_rows_number(const struct command_row *row);
/* Does the set have a command of @read, or CLIENT TRACKING, which reads the names of keys? */
bool acl_rows_has_reader(const struct acl_set *s);

#endif
