/* acl_start.h - holds the users that the configuration defines at the start.
 *
 * The master makes them before it forks, so every process has them, and nothing need be written or
 * read for them: they are in force until the first change puts them into the region (acl_store.h).
 *
 * Process: the master makes them, all others read. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_START_H
#define KVSTASH_ACL_ACL_START_H

#include "lib/acl/acl_user.h"

/* Creates a user 'default' with all rights and no password; NULL: no memory. */
struct acl_user *acl_start_plain(void);
/* Adds the user to the set, replacing one of the same name. False: no memory, and the caller still
 * owns it. */
bool acl_start_put(struct acl_user *u);
/* Resets the set to acl_start_plain alone. */
void acl_start_clear(void);

/* NULL: there is none of this name. 'default' always exists. */
struct acl_user *acl_start_find(const char *name, size_t len);
unsigned acl_start_count(void);
struct acl_user *acl_start_at(unsigned i);

/* After an upgrade in place: the names of the users that somebody has added to the configuration,
 * changed there or removed from it, since the program before last read or wrote it. */
struct acl_items *acl_start_edited(void);

#endif
