/* acl_list.c - converts between the stored users and a list (see acl_list.h). */
#include "runtime/acl/acl_list.h"

#include <openssl/crypto.h>
#include <string.h>
#include <unistd.h>

#include "runtime/pubsub/channels.h"
#include "runtime/server/control.h"

bool
acl_list_write(const struct acl_lines *users, uint64_t version, struct buf *out)
{
    user_list_write_head(out, version);
    for (const struct acl_line *l = users->line; l < users->line + users->n; l++) {
        const struct user_line line = {{l->name, l->name_len}, {l->rules, l->rules_len}, false};
        if (!user_list_write_line(out, &line))
            return false;
    }
    return !buf_failed(out);
}

bool
acl_list_write_current(struct engine *e, uint64_t version, struct buf *out)
{
    struct acl_lines users;
    out->failed |= !acl_store_list(e, &users);
    const bool ok = acl_list_write(&users, version, out);
    acl_lines_close(&users);
    return ok;
}

struct acl_user *
acl_list_make_user(const struct user_line *line)
{
    return acl_store_make_user(
        line->name.bytes, line->name.len, line->rules.bytes, line->rules.len);
}

/* ---- applying a list ---- */

bool
acl_list_set_version(struct engine *e, uint64_t version)
{
    return channels_enter(e) && shm_tx_set64(&e->tx, &acl_shared(e->control)->version, version);
}

static bool
put_line(struct engine *e, const struct user_line *line)
{
    struct acl_user *stored, *u = acl_list_make_user(line);
    uint64_t seen;
    bool ok = acl_store_read(e, line->name.bytes, line->name.len, &stored, &seen) != ACL_NO_MEMORY;
    if (ok && u) {
        u->id = stored ? stored->id : acl_store_changes(e);
        ok = acl_store_put(e, u);
    } else {
        ok = false;
        e->tx.want = SHM_WANT_HEAP;
    }
    acl_user_free(stored);
    acl_user_free(u);
    return ok;
}

/* Touches only the users that differ: to write rules in the style of Redis 7.0 takes long. */
static bool
put_differences(struct engine *e, const struct acl_lines *stored, struct user_text list)
{
    const struct acl_line *old = stored->line, *end = old + stored->n;
    struct user_line line;
    bool has_line = user_list_next(&list, &line), ok = true, removed;
    while (ok && (has_line || old < end)) {
        const int order = has_line && old < end
            ? user_list_compare((struct user_text){old->name, old->name_len}, line.name)
            : has_line - (old < end);
        if (order < 0)
            ok = acl_store_remove(e, old->name, old->name_len, &removed);
        else if (order > 0 ||
            user_list_compare((struct user_text){old->rules, old->rules_len}, line.rules) != 0)
            ok = put_line(e, &line);
        old += order <= 0;
        if (order >= 0)
            has_line = user_list_next(&list, &line);
        shm_region_progress(e->region);
    }
    return ok;
}

bool
acl_list_take(struct engine *e, struct user_text list, uint64_t version)
{
    struct acl_lines stored;
    if (!acl_store_enter(e))
        return false;
    if (!acl_store_list(e, &stored)) {
        e->tx.want = SHM_WANT_HEAP;
        return false;
    }
    const bool ok = put_differences(e, &stored, list) && acl_list_set_version(e, version);
    acl_lines_close(&stored);
    return ok;
}

bool
acl_list_keep_former(struct engine *e)
{
    return shm_tx_set64(&e->tx, &acl_shared(e->control)->replaced, acl_store_changes(e));
}

bool
acl_list_is_own_login(struct engine *e, struct user_text name, struct user_text password)
{
    char user[PARAM_TEXT_MAX], own[PARAM_TEXT_MAX], hash[ACL_HASH_DIGITS],
        own_hash[ACL_HASH_DIGITS];
    if (!acl_list_is_on(e))
        return false;
    config_read_login(e, user, own);
    const char *who = user[0] ? user : ACL_DEFAULT;
    acl_hash(password.bytes, password.len, hash);
    acl_hash(own, strlen(own), own_hash);
    const bool is_own = own[0] && CRYPTO_memcmp(hash, own_hash, ACL_HASH_DIGITS) == 0 &&
        user_list_compare(name, (struct user_text){who, strlen(who)}) == 0;
    explicit_bzero(own, sizeof own);
    return is_own;
}
