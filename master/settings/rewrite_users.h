/* rewrite_users.h - the users' part of CONFIG REWRITE.
 *
 * Users come as the lines of ACL LIST, each with its end; no text at all: they are still those of
 * the start, and the file is right. A redis.conf has lines `user`. The other syntax has requirepass
 * alone, so there a user who is more than that cannot be kept.
 *
 * Process: master. Locks: none. Fails: false, with the reason in the log.
 */
#ifndef KVSTASH_MASTER_REWRITE_USERS_H
#define KVSTASH_MASTER_REWRITE_USERS_H

#include <stdbool.h>

#include "lib/base/buf.h"

/* Does requirepass say all that there is to say? */
bool rewrite_users_are_plain(const struct buf *users, const char *requirepass);
/* Puts them in the place of all lines `user` of a redis.conf. */
bool rewrite_users(struct buf *text, const struct buf *users);

#endif
