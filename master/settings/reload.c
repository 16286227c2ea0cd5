/* reload.c - the file read anew (see reload.h).
 *
 * All sources are read as at the start, into a second set of values. Those that some source names, now or at the last reading,
 * are marked and published with one store; the housekeeper makes them live under the lock that the master may not take.
 */
#include "master/settings/reload.h"

#include <string.h>

#include "lib/base/log/log.h"
#include "master/settings/carried.h"
#include "master/start/limits.h"
#include "master/tls_keeper.h"

static bool
is_equal(const struct config_sh *a, const struct config_sh *b, int id)
{
    struct param_value va = {0}, vb = {0};
    char ta[PARAM_TEXT_MAX], tb[PARAM_TEXT_MAX];
    config_get(a, id, &va);
    config_get(b, id, &vb);
    param_format(&params[id], &va, ta);
    param_format(&params[id], &vb, tb);
    return strcmp(ta, tb) == 0;
}

/* The users may give `default` a password of its own, but a reload does not read them. Without
 * requirepass the server would be open until its next start. */
static bool
keeps_requirepass(const struct settings *now)
{
    return !settings_text(now, PARAM_REQUIREPASS)[0] && (settings_text(now, PARAM_ACLFILE)[0] || now->users_len > 0);
}

static void
hand_over(const struct settings *last, const struct settings *now, struct control_sh *control)
{
    struct config_page_sh *page = &control->config;
    memset(page->reload_marked, 0, sizeof page->reload_marked);
    config_copy(&page->reload, &now->values);
    for (int id = 0; id < PARAM_COUNT; id++) {
        bool named = now->source[id] != SETTINGS_DEFAULT || last->source[id] != SETTINGS_DEFAULT;
        if (!named || (id == PARAM_REQUIREPASS && keeps_requirepass(now)))
            continue;
        page->reload_marked[id] = !(params[id].flags & (PARAM_IMMUTABLE | PARAM_LISTENS));
        /* what is in force may be told in other words: CONFIG REWRITE writes the directory's whole path */
        if (!page->reload_marked[id] && !is_equal(&last->values, &now->values, id) && !is_equal(&page->live, &now->values, id))
            log_warning("%s has changed in the configuration: it takes effect at the next start", params[id].name);
    }
    /* release: who sees it set sees the values; pairs with reload_apply_turn */
    atomic_store_explicit(&page->reload_whole, 1, memory_order_release);
}

bool
reload_is_pending(const struct control_sh *control)
{
    return atomic_load_explicit(&control->config.reload_whole, memory_order_acquire) != 0;
}

void
reload_number(struct control_sh *control, enum param_id id, int64_t n)
{
    struct config_page_sh *page = &control->config;
    if (reload_is_pending(control))
        return;
    memset(page->reload_marked, 0, sizeof page->reload_marked);
    config_put(&page->reload, (int)id, &(struct param_value){.number = n});
    page->reload_marked[id] = 1;
    atomic_store_explicit(&page->reload_whole, 1, memory_order_release);
}

static bool
renames_equal(const struct settings *a, const struct settings *b)
{
    bool same = a->renames == b->renames;
    for (unsigned i = 0; same && i < a->renames; i++)
        same = strcmp(a->renamed[i].from, b->renamed[i].from) == 0 && strcmp(a->renamed[i].to, b->renamed[i].to) == 0;
    return same;
}

/* What protects the data and has changed in a way that nobody would see. */
static void
tell_changes(const struct settings *last, const struct settings *now)
{
    if (settings_text(last, PARAM_REQUIREPASS)[0] && !settings_text(now, PARAM_REQUIREPASS)[0] &&
        !(settings_number(last, PARAM_ACL_REPLICATE) && settings_number(now, PARAM_ACL_REPLICATE)))
        log_warning("requirepass was removed from the configuration: %s",
            keeps_requirepass(now) ? "it stays in force until the next start" : "anyone can connect without a password");
    for (unsigned i = 0; i < now->warnings; i++)
        log_warning("%s", now->warning[i]);
    if (!renames_equal(last, now))
        log_warning("rename-command has changed in the configuration: it takes effect at the next start");
}

/* Workers choose by the running aclfile what they send for ACL SAVE and CONFIG REWRITE, and the
 * master chooses by its settings where that goes. So the two must stay the same. */
static void
keep_aclfile(const struct settings *last, struct settings *now)
{
    struct param_value name;
    config_get(&last->values, PARAM_ACLFILE, &name);
    config_put(&now->values, PARAM_ACLFILE, &name);
}

bool
reload(struct settings *last, const struct options *o, struct control_sh *control)
{
    static struct settings now; /* too large for the stack */
    char error[SETTINGS_ERROR_MAX];
    if (reload_is_pending(control))
        return false;
    bool good = settings_load(&now, o, error) && settings_check(&now, error) && tls_keeper_check(&now, error);
    atomic_store(&control->config.reload_refused, !good);
    if (!good) {
        log_warning("SIGHUP: reload failed, configuration unchanged: %s", error);
        return true;
    }
    carried_reloaded(&now);
    limits_fit_clients(&now, control->descriptors);
    hand_over(last, &now, control);
    carried_note(control);
    tell_changes(last, &now);
    keep_aclfile(last, &now);
    *last = now;
    return true;
}
