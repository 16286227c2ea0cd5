/* acl_text.h - writes a user's rules as text, from which acl_rules.h makes the same user again.
 *
 * The rules on commands have two styles. Both begin with +@all or -@all. Since 7.2 Redis continues
 * with the rules as they were given. Redis 7.0 continues with the categories that come closest to
 * what the user may do, the best first, and then with the remaining commands. It writes these in
 * the order of a hash table; this module uses the order of the command table.
 *
 * Process: any. Locks: none. Fails: the buffer's flag.
 */
#ifndef KVSTASH_ACL_ACL_TEXT_H
#define KVSTASH_ACL_ACL_TEXT_H

#include "lib/acl/acl_user.h"
#include "lib/base/buf.h"

/* Writes a part of a selector as ACL GETUSER shows it, without a blank at the end. */
typedef void acl_text_fn(struct buf *out, const struct acl_selector *s);
acl_text_fn acl_text_keys, acl_text_channels, acl_text_databases;
acl_text_fn acl_text_commands_given, acl_text_commands_summary; /* the two styles */

/* Writes all rules of a user, as ACL LIST shows them after the name; `style` is one of the two. */
void acl_text_user(struct buf *out, const struct acl_user *u, acl_text_fn *style);
/* "user name rules" */
void acl_text_line(struct buf *out, const struct acl_user *u);

extern const char *const acl_text_flags[ACL_USER_FLAGS];

#endif
