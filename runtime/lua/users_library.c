/* users_library.c - writes and applies the library of replicated users (see users_library.h). */
#include "runtime/lua/users_library.h"

#include <string.h>

#include "lib/base/log/log.h"
#include "runtime/acl/acl_list.h"
#include "runtime/exec/own_write.h"
#include "runtime/exec/write_hold.h"
#include "runtime/lua/function_store.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/restoring.h"
#include "shm/alloc/shm_span.h"
#include "shm/tx/shm_gate.h"
#include "shm/tx/shm_mode.h"

#define NAME USER_LIST_LIBRARY, strlen(USER_LIST_LIBRARY)

/* The housekeeper's: the users could not be written as a list after so many changes, plus 1. */
static uint64_t unfit_changes;

static uint64_t
read_word(const uint64_t *word)
{
    return *(const volatile uint64_t *)word;
}

static bool
library_take(struct cmd *c, struct user_text list, enum acl_loaded how)
{
    struct acl_sh *a = acl_shared(c->engine->control);
    uint64_t version;
    if (!user_list_check(list, &version) || version == 0 ||
        (how == ACL_LOADED_IF_NEWER && version < a->version) ||
        (how == ACL_LOADED_IF_SAME && version != a->version))
        return true;
    /* A former primary that wrote the list again at its start would differ from its successor. */
    return acl_list_take(c->engine, list, version) && acl_list_keep_former(c->engine) &&
        shm_tx_set64(c->tx, &a->sent, 1);
}

bool
users_library_take_loaded(struct cmd *c)
{
    struct acl_sh *a = acl_shared(c->engine->control);
    struct buf code = {0}, list = {0};
    if (a->loaded == ACL_LOADED_IGNORED)
        return true;
    const bool counts = acl_list_is_on(c->engine) && !acl_list_has_agent(c->engine);
    if (counts && function_store_get(c, RESERVED_USERS, &code) &&
        user_list_is_library(user_text_of(&code)))
        user_list_unwrap(user_text_of(&code), &list);
    if (buf_failed(&list))
        c->tx->want = SHM_WANT_HEAP;
    const bool ok = c->tx->want == SHM_WANT_NOTHING &&
        library_take(c, user_text_of(&list), (enum acl_loaded)a->loaded);
    buf_destroy(&code);
    buf_destroy(&list);
    return ok && shm_tx_set64(c->tx, &a->loaded, ACL_LOADED_IGNORED);
}

static bool
library_put(struct cmd *c, struct user_text list)
{
    struct buf code = {0};
    user_list_wrap(list, &code);
    if (buf_failed(&code))
        c->tx->want = SHM_WANT_HEAP;
    const bool ok = !buf_failed(&code) && function_store_put(c, NAME, code.data, code.len);
    if (ok)
        cmd_effectf(c, "FUNCTION LOAD REPLACE %b", code.data, code.len);
    buf_destroy(&code);
    return ok;
}

bool
users_library_write(struct cmd *c, struct user_text list, uint64_t version)
{
    return library_put(c, list) && acl_list_set_version(c->engine, version) &&
        shm_tx_set64(c->tx, &acl_shared(c->engine->control)->sent, 1);
}

/* ---- the server's own changes ---------------------------------------------------------------- */

/* Returns false if the step has failed, or if there is nothing to commit. */
typedef bool library_step(struct cmd *c);

static bool
library_run(struct engine *e, library_step *step, uint32_t patience_us)
{
    struct cmd c;
    if (!own_write_begin(&c, e, NULL, OWN_WRITE_ALL, patience_us))
        return false;
    if (channels_enter(e) && step(&c))
        return own_write_commit(&c);
    shm_tx_abort(&e->tx);
    return false;
}

void
users_library_note_full_sync(struct engine *e)
{
    if (!acl_list_is_on(e))
        return;
    channels_lock(e);
    acl_shared(e->control)->loaded = ACL_LOADED_COUNTS;
    channels_unlock(e);
    library_run(e, users_library_take_loaded, SHM_LOCK_PATIENT);
}

void
users_library_note_partial_sync(struct engine *e)
{
    struct acl_sh *a = acl_shared(e->control);
    if (!acl_list_is_on(e))
        return;
    channels_lock(e);
    if (a->loaded != ACL_LOADED_COUNTS)
        a->loaded = ACL_LOADED_IF_NEWER;
    channels_unlock(e);
    shm_span_wake_housekeeper(e->region);
}

/* The setting was turned on while the data had the primary's list. */
static bool
library_adopt(struct cmd *c)
{
    struct acl_sh *a = acl_shared(c->engine->control);
    return shm_mode_role_of(c->tx->mode) == SHM_ROLE_REPLICA &&
        shm_tx_set64(c->tx, &a->loaded, ACL_LOADED_COUNTS) && users_library_take_loaded(c) &&
        a->version != 0;
}

/* A change of the role after this check undoes the transaction. */
static bool
library_may_write(const struct cmd *c)
{
    return shm_mode_role_of(c->tx->mode) == SHM_ROLE_PRIMARY && !exec_keeps_all(c->engine);
}

static bool
library_publish(struct cmd *c)
{
    struct engine *e = c->engine;
    const struct acl_sh *a = acl_shared(e->control);
    struct buf list = {0};
    if (!library_may_write(c) || !users_library_take_loaded(c))
        return false;
    /* A new version, or the next start might prefer the list in a backup that was just loaded. */
    const uint64_t version = user_list_next_version(a->version);
    const bool is_written = acl_list_write_current(e, version, &list);
    if (!is_written && !buf_failed(&list))
        unfit_changes = acl_store_changes(e) + 1;
    /* The change that acl_store_enter counts has the file written. */
    const bool ok = is_written && acl_store_enter(e) &&
        users_library_write(c, user_text_of(&list), version);
    buf_destroy(&list);
    return ok;
}

/* FUNCTION DELETE alone would fail on a Redis or an earlier version that has flushed the
 * library. */
static bool
library_remove(struct cmd *c)
{
    bool found;
    if (!library_may_write(c) || !library_put(c, (struct user_text){"", 0}) ||
        !function_store_delete(c, NAME, &found))
        return false;
    cmd_effectf(c, "FUNCTION DELETE " USER_LIST_LIBRARY);
    return true;
}

/* This counts as a change, so CONFIG REWRITE writes the users even if the start has brought
 * them. */
static bool
library_forget_version(struct cmd *c)
{
    return !acl_list_is_on(c->engine) && acl_store_enter(c->engine);
}

static void
library_turn_on_primary(struct engine *e, uint32_t patience_us)
{
    if (exec_keeps_all(e) || unfit_changes == acl_store_changes(e) + 1)
        return;
    if (library_run(e, library_publish, patience_us))
        e->exec.changes++;
    else if (unfit_changes == acl_store_changes(e) + 1)
        log_warning("acl-replicate: cannot send the users, because one has a NUL in its name: "
                    "correct aclfile, and run ACL LOAD");
}

void
users_library_turn(struct engine *e, uint32_t patience_us)
{
    struct acl_sh *a = acl_shared(e->control);
    const bool is_stored = read_word(&restoring_shared(e->control)->users) != 0;
    const bool is_listed = read_word(&a->version) != 0;
    if (!shm_gate_is_open(e->region))
        return;
    if (!acl_list_is_on(e) && is_listed) {
        library_run(e, library_forget_version, patience_us);
    } else if (!acl_list_is_on(e) || acl_list_has_agent(e)) {
        if (is_stored && !exec_keeps_all(e) && library_run(e, library_remove, patience_us))
            e->exec.changes++;
    } else if (read_word(&a->loaded) != ACL_LOADED_IGNORED) {
        library_run(e, users_library_take_loaded, patience_us);
    } else if (shm_mode_role(e->region) == SHM_ROLE_REPLICA) {
        /* A new primary sends its list, for a replica may have one that nobody has confirmed. */
        *(volatile uint64_t *)&a->sent = 0;
        if (is_stored && !is_listed)
            library_run(e, library_adopt, patience_us);
    } else if (!is_listed || read_word(&a->sent) == 0) {
        library_turn_on_primary(e, patience_us);
    }
}
