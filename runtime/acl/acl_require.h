/* acl_require.h - requirepass is the default user's password, whether CONFIG SET changed it or a file
 * that was read anew.
 *
 * Process: workers, housekeeper. Locks: those of acl_store.h; none may be held. Crash: class T.
 */
#ifndef KVSTASH_ACL_ACL_REQUIRE_H
#define KVSTASH_ACL_ACL_REQUIRE_H

#include <stdbool.h>
#include <stddef.h>

struct engine;

/* The default user has this password and no other; an empty one: he needs none. False: not now, it
 * is to be called again; the transaction's `want` says what for. */
bool acl_require(struct engine *e, const char *password, size_t len);
/* The same in a transaction that has called acl_store_enter. */
bool acl_require_put(struct engine *e, const char *password, size_t len);

#endif
