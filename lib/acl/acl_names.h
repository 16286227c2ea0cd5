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
#include "lib/base/hashed.h"

/* False: no memory, and the table is unchanged. */
bool acl_names_add(struct hashed *table, struct acl_user *u);
/* NULL: the table has no user of this name. */
struct acl_user *acl_names_find(const struct hashed *table, const char *name, size_t len);

#endif
