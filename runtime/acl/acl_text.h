/* acl_text.h - a user's rules written, so that reading them makes the same user (acl_rules.h).
 *
 * As Redis writes them: first +@all or -@all, then the categories that come closest to what he may
 * do, the best first, then the commands that are left. Redis writes these in the order of a hash
 * table that is another one at each of its starts; here they stand in the order of the command
 * table.
 *
 * Process: any. Locks: none. Fails: the buffer's flag.
 */
#ifndef KVSTASH_ACL_ACL_TEXT_H
#define KVSTASH_ACL_ACL_TEXT_H

#include "runtime/acl/acl_user.h"
#include "lib/base/buf.h"

/* The parts of a selector as ACL GETUSER shows them, without a blank at the end. */
void acl_text_commands(struct buf *out, const struct acl_selector *s);
void acl_text_keys(struct buf *out, const struct acl_selector *s);
void acl_text_channels(struct buf *out, const struct acl_selector *s);
/* All rules of a user, as ACL LIST shows them behind his name. */
void acl_text_user(struct buf *out, const struct acl_user *u);
/* "user name rules" */
void acl_text_line(struct buf *out, const struct acl_user *u);

extern const char *const acl_text_flags[ACL_USER_FLAGS];

#endif
