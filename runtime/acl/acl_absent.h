/* acl_absent.h - categories and commands that Redis 8 has and kv-stash lacks.
 *
 * The users of a Redis 8 name them in their rules. Such a rule is accepted and changes no right,
 * as nobody can run these commands. Any other unknown name stays an error, since it may be a typing
 * mistake that would leave a command allowed.
 *
 * Process: any. Locks: none. Source: ACL CAT and COMMAND LIST of Redis 8.8, and the command
 * references of its modules.
 */
#ifndef KVSTASH_ACL_ACL_ABSENT_H
#define KVSTASH_ACL_ACL_ABSENT_H

#include <stdbool.h>
#include <stddef.h>

/* name: as it stands behind a rule's sign, in any case: "@search", "ft.config|get". It is none that
 * kv-stash has. */
bool acl_absent_has(const char *name, size_t len);

#endif
