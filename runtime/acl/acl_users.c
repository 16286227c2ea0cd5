/* acl_users.c - caches users, and renews those of sessions (see acl_users.h). */
#include "runtime/acl/acl_users.h"

#include <string.h>

#include "lib/acl/acl_names.h"
#include "runtime/acl/acl_builtin.h"
#include "runtime/acl/acl_watcher.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_start.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/part.h"
#include "shm/shm_proc.h"

static void
end_session(struct engine *e, struct session *s)
{
    acl_users_become(e, s, NULL);
}

/* ---- after an upgrade ------------------------------------------------------------------------ */

/* The first worker after an upgrade applies the edits of the configuration, before it takes over
 * its clients. If that fails, each worker tries again ten times a second. */
static void
apply_edits(struct engine *e)
{
    if (acl_store_edits(e->control) == 0 || !shm_tx_begin(&e->tx))
        return;
    if (!acl_store_enter(e)) {
        shm_tx_abort(&e->tx);
        return;
    }
    if (!shm_tx_commit(&e->tx))
        return;
    for (unsigned slot = 0; e->hooks.wake && slot < e->control->workers; slot++)
        e->hooks.wake(e->hooks.arg, slot, SHM_PROC_WANTED_KILLS);
}

/* No command of this server has made a replicated change, so nobody else wakes the workers. */
static void
users_regular(struct engine *e)
{
    apply_edits(e);
    if (acl_list_is_on(e) && e->hooks.wake && acl_users_sweep(e) != 0)
        e->hooks.wake(e->hooks.arg, e->slot, SHM_PROC_WANTED_KILLS);
}

const struct part part_acl_users = {.name = "acl_users",
    .session = sizeof(bool), /* it has changed its user since its channels were checked */
    .inherit = apply_edits,
    .regular = users_regular,
    .close = acl_users_close,
    .session_end = end_session};

/* ---- users in use ---------------------------------------------------------------------------- */

/* Removes the user from the cache; existing references stay valid. */
static void
uncache_user(struct engine *e, struct acl_user *u)
{
    if (u->listed)
        hash_table_remove(&e->users, &u->node);
    u->listed = false;
}

struct acl_user *
acl_users_refer(struct acl_user *u)
{
    if (u)
        u->refs++;
    return u;
}

/* `was`: the cached version, or NULL. */
static struct acl_user *
reread_user(struct engine *e, const char *name, size_t len, struct acl_user *was)
{
    struct acl_user *u;
    uint64_t seen;
    enum acl_found found = acl_store_read(e, name, len, &u, &seen);
    if (seen == 0)
        return acl_start_find(name, len);
    if (found == ACL_FOUND && was && was->changed == u->changed) {
        acl_user_free(u);
        was->seen = seen;
        return was;
    }
    if (was)
        uncache_user(e, was);
    if (u)
        u->listed = acl_names_add(&e->users, u);
    return u;
}

static struct acl_user *
find_stored(struct engine *e, const char *name, size_t len, uint64_t changes)
{
    if (changes == 0)
        return acl_start_find(name, len);
    struct acl_user *u = acl_names_find(&e->users, name, len);
    return u && u->seen == changes ? u : reread_user(e, name, len, u);
}

/* The stored users come first, because 0.10.0 may have stored one with the reserved name. */
struct acl_user *
acl_users_take(struct engine *e, const char *name, size_t len)
{
    const uint64_t changes = acl_store_changes(e);
    struct acl_user *u = find_stored(e, name, len, changes);
    if (u)
        return acl_users_refer(u);
    u = acl_name_is_reserved(name, len) ? acl_watcher_make(e) : acl_builtin_find(name, len);
    if (u)
        u->seen = changes;
    return acl_users_refer(u);
}

void
acl_users_drop(struct engine *e, struct acl_user *u)
{
    if (!u || --u->refs > 0)
        return;
    uncache_user(e, u);
    acl_user_free(u);
}

void
acl_users_close(struct engine *e)
{
    hash_table_close(&e->users);
}

uint32_t
acl_users_default(struct engine *e)
{
    struct acl_user *u = acl_users_take(e, ACL_DEFAULT, strlen(ACL_DEFAULT));
    uint32_t flags = u ? u->flags : ACL_USER_OFF;
    acl_users_drop(e, u);
    return flags;
}

/* ---- sessions -------------------------------------------------------------------------------- */

void
acl_users_become(struct engine *e, struct session *s, struct acl_user *u)
{
    struct acl_user *was = s->user;
    bool *unchecked = part_session_peek(s, PART_acl_users); /* each subscriber has one */
    if (unchecked && u != was && session_listens(s))
        *unchecked = true;
    s->user = u;
    s->unlimited = u && acl_user_is_unlimited(u) ? u->seen + 1 : 0;
    acl_users_drop(e, was);
}

bool
acl_users_renew(struct engine *e, struct session *s)
{
    const struct acl_user *was = s->user;
    struct acl_user *u = was ? acl_users_take(e, was->name, was->name_len)
                             : acl_users_take(e, ACL_DEFAULT, strlen(ACL_DEFAULT));
    bool is_he = u && (!was || was->id == u->id);
    /* A user who has not changed is the same object. The check costs channels times rules, so it
     * is left out then, unless the client may have subscribed under an earlier login. */
    bool *unchecked = part_session_peek(s, PART_acl_users);
    const bool checks = was && (u != was || (unchecked && *unchecked));
    if (!is_he || (checks && !parts_session_permitted(s, u))) {
        acl_users_drop(e, u);
        return false;
    }
    acl_users_become(e, s, u);
    if (checks && unchecked)
        *unchecked = false;
    return true;
}

/* ---- after a change -------------------------------------------------------------------------- */

/* It reads under the lock: an uncommitted change may be undone, and its number reused. */
uint64_t
acl_users_sweep(struct engine *e)
{
    if (atomic_load_explicit(&acl_shared(e->control)->swept[e->slot], memory_order_relaxed) ==
        acl_store_changes(e))
        return 0;
    channels_lock(e);
    uint64_t changes = acl_store_changes(e);
    channels_unlock(e);
    return changes;
}

void
acl_users_swept(struct engine *e, uint64_t changes)
{
    atomic_store(&acl_shared(e->control)->swept[e->slot], changes);
}

/* An empty slot counts as swept: a process that takes it sweeps before it serves clients. */
static bool
has_swept(const struct engine *e, unsigned slot, uint64_t changes)
{
    return atomic_load(&acl_shared(e->control)->swept[slot]) >= changes ||
        shm_proc_is_dead(e->region, slot) ||
        atomic_load(&e->region->slots[slot].state) == SHM_PROC_VACANT;
}

bool
acl_users_await(struct cmd *c)
{
    struct engine *e = c->engine;
    struct session *s = c->session;
    bool begins = !s->awaits;
    if (begins) { /* under the lock: no worker ever sweeps a change that is undone */
        channels_lock(e);
        s->awaits = acl_store_changes(e);
        channels_unlock(e);
    }
    c->again = false;
    for (unsigned slot = 0; slot < e->control->workers; slot++) {
        if (has_swept(e, slot, s->awaits))
            continue;
        c->again = true;
        if (begins && e->hooks.wake)
            e->hooks.wake(e->hooks.arg, slot, SHM_PROC_WANTED_KILLS);
    }
    if (!c->again)
        s->awaits = 0;
    return !c->again;
}
