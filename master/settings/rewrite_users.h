/* rewrite_users.h - writes the users for CONFIG REWRITE.
 *
 * Users come as the lines of ACL LIST, each with its newline. An empty text means that they have
 * not changed since the start, so the file is right. A redis.conf has `user` lines. A file in
 * libconfig's syntax (lib/base/conf/conf.h) has only requirepass, so it cannot store any other user
 * or rule.
 *
 * Process: master. Locks: none. Fails: false, with the reason in the log.
 */
#ifndef KVSTASH_MASTER_REWRITE_USERS_H
#define KVSTASH_MASTER_REWRITE_USERS_H

#include <stdbool.h>

#include "lib/base/buf.h"

/* Does requirepass alone describe these users? */
bool rewrite_users_are_plain(const struct buf *users, const char *requirepass);
/* Replaces all `user` lines of a redis.conf with these users. */
bool rewrite_users(struct buf *text, const struct buf *users);

#endif
