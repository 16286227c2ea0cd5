/* acl_builtin.h - creates the hidden users with which the server's own programs log in.
 *
 * A configuration may have no administrator whose password the server knows, and masteruser often
 * may only replicate. So these users are in no list of users, and no command or file changes them.
 *
 * Each has all rights. The master draws its name and password, only one child and its tools get
 * them, and they end with the program. acl_watcher.h has the login of other servers' sentinels.
 *
 * Process: the master creates them before it forks; all others find them. Locks: none.
 */
#ifndef KVSTASH_ACL_ACL_BUILTIN_H
#define KVSTASH_ACL_ACL_BUILTIN_H

#include "lib/acl/acl_user.h"

enum acl_builtin {
    ACL_BUILTIN_RESTORE,  /* the kvstash-cli that carries out --restore-from */
    ACL_BUILTIN_SENTINEL, /* a cluster node's own sentinel */
    ACL_BUILTINS
};

struct acl_login {
    char name[32], password[ACL_HASH_DIGITS + 1];
};

/* Creates a user, at most once. False: there is no memory, or there are no random bytes. */
bool acl_builtin_create(enum acl_builtin which);
/* That user's login; both texts are empty if it was not created. */
const struct acl_login *acl_builtin_login(enum acl_builtin which);
/* NULL: no built-in user has this name. */
struct acl_user *acl_builtin_find(const char *name, size_t len);

#endif
