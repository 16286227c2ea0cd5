/* acl_require.c - sets the default user's password (see acl_require.h). */
#include "runtime/acl/acl_require.h"

#include <string.h>

#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_store.h"

bool
acl_require_put(struct engine *e, const char *password, size_t len)
{
    struct acl_user *u;
    uint64_t seen;
    if (acl_store_read(e, ACL_DEFAULT, strlen(ACL_DEFAULT), &u, &seen) != ACL_FOUND) {
        e->tx.want = SHM_WANT_HEAP; /* this user cannot be removed */
        return false;
    }
    acl_rules_require(u, password, len);
    bool ok = acl_store_put(e, u);
    acl_user_free(u);
    return ok;
}

bool
acl_require(struct engine *e, const char *password, size_t len)
{
    if (!shm_tx_begin(&e->tx))
        return false;
    if (acl_store_enter(e) && acl_require_put(e, password, len))
        return shm_tx_commit(&e->tx);
    shm_tx_abort(&e->tx);
    return false;
}
