/* acl_check.h - checks a request against a user's ACL rules. It reads nothing but the user and the
 * request.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_CHECK_H
#define KVSTASH_ACL_ACL_CHECK_H

#include "lib/acl/acl_user.h"
#include "runtime/call/command_databases.h"

/* Later values are more specific: of several selectors' refusals, the highest counts. */
enum acl_denied {
    ACL_ALLOWED,
    ACL_DENIED_DATABASE,
    ACL_DENIED_COMMAND,
    ACL_DENIED_KEY,
    ACL_DENIED_AUTH,
    ACL_DENIED_CHANNEL
};

/* *arg: the denied argument, or 0. */
enum acl_denied acl_check(const struct acl_user *u, const struct command_request *q, int *arg);

/* Keys that a command finds by itself: one key, or all that begin with a prefix. */
struct acl_keys {
    const char *name;
    size_t len;
    bool is_prefix;
    uint32_t rights; /* enum acl_key_right */
};
/* Does one and the same selector allow the request, its database, and these keys? For tracking,
 * q->row is NULL: that stands for any command that reads in q->db. */
bool acl_check_keys(
    const struct acl_user *u, const struct command_request *q, const struct acl_keys *keys);
/* May the user subscribe to this channel, or to this pattern? */
bool acl_check_channel(const struct acl_user *u, const char *name, size_t len, bool pattern);

#endif
