/* acl_check.h - may a user do this? Looks at nothing but the user and the request.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_CHECK_H
#define KVSTASH_ACL_ACL_CHECK_H

#include "runtime/acl/acl_user.h"
#include "runtime/call/command_databases.h"

/* The later ones tell more: of several selectors' answers the last counts. */
enum acl_denied {
    ACL_ALLOWED,
    ACL_DENIED_DATABASE,
    ACL_DENIED_COMMAND,
    ACL_DENIED_KEY,
    ACL_DENIED_AUTH,
    ACL_DENIED_CHANNEL
};

/* *arg: the argument that is denied him, if one is; else 0. */
enum acl_denied acl_check(const struct acl_user *u, const struct command_request *q, int *arg);
/* Does a selector allow the request and to read all keys besides? */
bool acl_check_reads_all(const struct acl_user *u, const struct command_request *q);
/* May he read this key of a database, by whatever command? */
bool acl_check_reads_key(const struct acl_user *u, unsigned db, const struct resp_arg *key);
/* Does a selector allow the request, and these rights (enum acl_key_right) to every key with this prefix? */
bool acl_check_prefix(const struct acl_user *u, const struct command_request *q, const char *prefix,
    size_t len, uint32_t rights);
/* May he listen to this channel, or use this pattern? */
bool acl_check_channel(const struct acl_user *u, const char *name, size_t len, bool pattern);

#endif
