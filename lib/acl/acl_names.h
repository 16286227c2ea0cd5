/* acl_names.h - finds users by name in a hash table of one process.
 *
 * The table does not own its users. It links them by their `node`, so a user is in one table at a
 * time.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_NAMES_H
#define KVSTASH_ACL_ACL_NAMES_H

#include "lib/acl/acl_user.h"
#include "lib/base/hash_table.h"

/* False: no memory, and the table is unchanged. */
bool acl_names_add(struct hash_table *table, struct acl_user *u);
/* NULL: the table has no user of this name. */
struct acl_user *acl_names_find(const struct hash_table *table, const char *name, size_t len);

/* The user that all servers of a group or cluster have for each other's sentinels. */
#define SENTINEL_SHARED_USER "(sentinel)"
/* Is this its name? An operator cannot create a user of that name. */
bool acl_name_is_reserved(const char *name, size_t len);
#define ACL_NAME_RESERVED                                                                          \
    "The user name " SENTINEL_SHARED_USER " is reserved for built-in sentinels: choose another "   \
    "name"

#endif
