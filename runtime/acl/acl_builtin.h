/* acl_builtin.h - the users as whom the server's own programs log in.
 *
 * A configuration may have no administrator whose password the server knows, and masteruser often
 * may only replicate. So these users are in no list of users, and no command or file changes them.
 *
 * A **private** user has all rights. The master draws its name and password, only one child and its
 * tools get them, and they end with the program.
 *
 * The **shared** user lets the sentinels of other members watch this server and run failovers. In a
 * cluster it also carries messages, queries and slot moves, so there it can read and replace all
 * data. Its password is a hash of the one that the sentinels require of each other, so it admits
 * only somebody who can command the sentinels anyway.
 *
 * Redis and 0.10.0 lack the shared user, and its password differs between servers during a change.
 * So a connection first sends the configured login, which stays in force if the second AUTH fails.
 *
 * Process: the master creates them before it forks; all others find them. Locks: CONFIG, for the
 * shared password.
 */
#ifndef KVSTASH_ACL_ACL_BUILTIN_H
#define KVSTASH_ACL_ACL_BUILTIN_H

#include "lib/acl/acl_user.h"

struct buf;
struct engine;

enum acl_builtin {
    ACL_BUILTIN_RESTORE,  /* private: the kvstash-cli that carries out --restore-from */
    ACL_BUILTIN_SENTINEL, /* private: a cluster node's own sentinel */
    ACL_BUILTIN_SHARED,
    ACL_BUILTINS
};

struct acl_login {
    char name[32], password[ACL_HASH_DIGITS + 1];
};

/* Creates a private user, at most once. False: there is no memory, or there are no random bytes. */
bool acl_builtin_create(enum acl_builtin which);
/* The same for the shared user, and in a cluster's node for the private one of its sentinel. */
bool acl_builtin_create_for_sentinels(bool is_node);
/* Is `u` that user? It may be NULL. */
bool acl_builtin_is(const struct acl_user *u, enum acl_builtin which);
/* The login of a private user; both texts are empty if it was not created. */
const struct acl_login *acl_builtin_login(enum acl_builtin which);
/* NULL: no built-in user has this name. */
struct acl_user *acl_builtin_find(const char *name, size_t len);

/* The shared user's password now; "": the server has no sentinel or no password, and admits nobody
 * as that user. */
void acl_builtin_shared_password(struct engine *e, char password[ACL_HASH_DIGITS + 1]);
/* Appends AUTH as the shared user, for another node. The caller ignores its reply. False: there is
 * no password, so it appends nothing. */
bool acl_builtin_append_shared_login(struct engine *e, struct buf *requests);
/* Is `u` the shared user, and is this its password? */
bool acl_builtin_admits_shared(
    struct engine *e, const struct acl_user *u, const char *password, size_t len);

#endif
