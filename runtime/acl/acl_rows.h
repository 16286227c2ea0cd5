/* acl_rows.h - numbers the server's commands for ACL rules (lib/acl/acl_commands.h).
 *
 * All commands of Redis 7.0.15 have a number: the files of users name them, and which categories
 * describe a set best depends on all.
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
