/* acl_require.h - makes requirepass the default user's password, after CONFIG SET or a reload.
 *
 * Process: workers, housekeeper. Locks: those of acl_store.h; none may be held. Crash: class T.
 */
#ifndef KVSTASH_ACL_ACL_REQUIRE_H
#define KVSTASH_ACL_ACL_REQUIRE_H

#include <stdbool.h>
#include <stddef.h>

struct engine;

/* Makes this the default user's only password; with an empty one the user needs none. False: call
 * it again later; the transaction's `want` says why. */
bool acl_require(struct engine *e, const char *password, size_t len);
/* The same in a transaction that has called acl_store_enter. */
bool acl_require_put(struct engine *e, const char *password, size_t len);

#endif
