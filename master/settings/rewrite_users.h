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

/* Removes the default user's line from users or from a redis.conf if requirepass says the same,
 * because that line would override a later edit of requirepass. False: there is no such line. */
bool rewrite_users_drop_plain(struct buf *text, const char *requirepass);
/* Does requirepass alone describe these users? It drops that line too. */
bool rewrite_users_are_plain(struct buf *users, const char *requirepass);
/* Would a start read these users back, from a redis.conf or from an aclfile? */
bool rewrite_users_are_readable(const struct buf *users);
/* Replaces all `user` lines of a redis.conf with these users. */
bool rewrite_users(struct buf *text, const struct buf *users);

#endif
