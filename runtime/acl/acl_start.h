/* acl_start.h - the users with whom the server starts, from its configuration.
 *
 * The master makes them before it forks, so every process has them, and nothing need be written or
 * read for them: they are in force until the first change puts them into the region (acl_store.h).
 *
 * Process: the master makes them, all others read. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_START_H
#define KVSTASH_ACL_ACL_START_H

#include "lib/acl/acl_user.h"

/* A new user 'default', who may do all without a password; NULL: no memory. */
struct acl_user *acl_start_plain(void);
/* Gives the user to the set, in the place of the one with his name; no memory: false, and he is
 * still the caller's. */
bool acl_start_put(struct acl_user *u);
/* As it is without any configuration: acl_start_plain alone. */
void acl_start_clear(void);

/* NULL: there is none of this name. 'default' always is. */
struct acl_user *acl_start_find(const char *name, size_t len);
unsigned acl_start_count(void);
struct acl_user *acl_start_at(unsigned i);

/* After an upgrade in place: the names of the users that somebody has added to the configuration,
 * changed there or removed from it, since the program before last read or wrote it. */
struct acl_items *acl_start_edited(void);

#endif
