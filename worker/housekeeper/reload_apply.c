/* reload_apply.c - applies reloaded parameters (see reload_apply.h). */
#include "worker/housekeeper/reload_apply.h"

#include <string.h>

#include "lib/base/log/log.h"
#include "runtime/acl/acl_audit.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_require.h"
#include "runtime/server/control.h"

/* The default user's password follows requirepass, but only if that changes: ACL SETUSER may have
 * set other passwords since. False: try again later. */
static bool
apply_requirepass(struct engine *e)
{
    const struct config_page_sh *page = &e->control->config;
    const char *password = page->reload.text[params[PARAM_REQUIREPASS].text];
    size_t len = (size_t)config_value(&page->reload, PARAM_REQUIREPASS);
    char live[PARAM_TEXT_MAX];
    config_read_text(e, PARAM_REQUIREPASS, live);
    bool same = len == (size_t)config_number(e, PARAM_REQUIREPASS) &&
        memcmp(live, password, len) == 0;
    if (!page->reload_marked[PARAM_REQUIREPASS] || same)
        return true;
    const bool replicates = page->reload_marked[PARAM_ACL_REPLICATE]
        ? acl_list_is_on(e) && config_value(&page->reload, PARAM_ACL_REPLICATE) != 0
        : acl_list_is_on(e);
    if (replicates) {
        log_warning("with acl-replicate yes, requirepass in a file changes no user: run CONFIG SET "
                    "requirepass on the primary");
        return true;
    }
    if (!acl_require(e, password, len))
        return false;
    acl_audit_required(e, NULL, len > 0);
    return true;
}

void
reload_apply_turn(struct engine *e)
{
    struct config_page_sh *page = &e->control->config;
    struct param_value v = {0};
    if (atomic_load_explicit(&page->reload_whole, memory_order_acquire) == 0 ||
        !apply_requirepass(e))
        return;
    config_enter(e);
    struct config_sh *next = config_begin(e);
    for (int id = 0; id < PARAM_COUNT; id++) {
        if (!page->reload_marked[id])
            continue;
        config_get(&page->reload, id, &v);
        config_put(next, id, &v);
    }
    tls_change_announce(e->control);
    config_publish(e);
    config_leave(e);
    /* This follows the publication, so a death in between only copies the same values twice. */
    atomic_store_explicit(&page->reload_whole, 0, memory_order_release);
}
