/* carried_users.c - see carried_users.h. */
#include "master/settings/carried_users.h"

#include <string.h>

#include "lib/base/log/log.h"
#include "lib/acl/acl_file.h"
#include "master/settings/replicated_users.h"
#include "runtime/acl/acl_start.h"
#include "runtime/acl/acl_store.h"
#include "runtime/server/control.h"

static struct buf before; /* the previous program's configured users; empty: not known */
static struct buf said;   /* the users that the configuration had last */

static void
append_line(struct buf *lines, const struct acl_user *u)
{
    acl_text_line(lines, u);
    buf_append_str(lines, "\n");
}

static bool
is_same_text(const struct buf *a, const struct buf *b)
{
    return !buf_failed(a) && !buf_failed(b) && buf_pending(a) == buf_pending(b) &&
        memcmp(buf_head(a), buf_head(b), buf_pending(a)) == 0;
}

/* This program writes both, because another version may use other words for the same rules. */
static bool
is_same_user(const struct acl_user *a, const struct acl_user *b)
{
    struct buf line_a, line_b;
    buf_init(&line_a);
    buf_init(&line_b);
    append_line(&line_a, a);
    append_line(&line_b, b);
    const bool same = is_same_text(&line_a, &line_b);
    buf_destroy(&line_a);
    buf_destroy(&line_b);
    return same;
}

static bool
mark_edited(const struct acl_user *u)
{
    return acl_items_add(acl_start_edited(), 0, u->name, u->name_len);
}

static bool
mark_differences(const struct acl_file *old)
{
    bool ok = true;
    for (unsigned i = 0; ok && i < acl_start_count(); i++) {
        const struct acl_user *now = acl_start_at(i);
        const struct acl_user *was = acl_file_find(old, now->name, now->name_len);
        ok = (was && is_same_user(was, now)) || mark_edited(now);
    }
    for (unsigned i = 0; ok && i < old->n; i++) {
        const struct acl_user *was = old->user[i];
        ok = acl_start_find(was->name, was->name_len) || mark_edited(was);
    }
    return ok;
}

void
carried_users_take(const char *lines)
{
    buf_append_str(&before, lines);
}

void
carried_users_take_unedited(void)
{
    buf_append(&before, buf_head(&said), buf_pending(&said));
}

bool
carried_users_have_come(void)
{
    return buf_pending(&before) > 0;
}

bool
carried_users_compare(void)
{
    struct acl_file old;
    buf_destroy(&said);
    buf_init(&said);
    for (unsigned i = 0; i < acl_start_count(); i++)
        append_line(&said, acl_start_at(i));
    if (buf_failed(&said) || buf_failed(&before))
        return false;
    if (!carried_users_have_come() || is_same_text(&before, &said))
        return true;
    acl_file_read_known(&old, buf_head(&before), buf_pending(&before), "", false);
    const bool ok = !buf_failed(&old.errors) && mark_differences(&old);
    acl_file_close(&old);
    return ok;
}

static bool
is_default_edited(void)
{
    const struct acl_items *names = acl_start_edited();
    for (unsigned i = 0; i < names->n; i++)
        if (names->at[i]->len == strlen(ACL_DEFAULT) &&
            memcmp(names->at[i]->text, ACL_DEFAULT, strlen(ACL_DEFAULT)) == 0)
            return true;
    return false;
}

static void
log_kept(unsigned edits)
{
    const struct acl_user *start = acl_start_find(ACL_DEFAULT, strlen(ACL_DEFAULT));
    if (carried_users_have_come())
        log_notice("the users stay as commands have left them; edited in the configuration, and "
                   "read from there: %u",
            acl_start_edited()->n);
    if ((edits & ACL_EDITED_PASSWORD) && (start->flags & ACL_USER_NOPASS))
        log_warning("requirepass was removed from the configuration: the default user needs no "
                    "password");
    else if (is_default_edited() && (start->flags & ACL_USER_NOPASS))
        log_warning("the default user was edited in the configuration, and now needs no password");
}

bool
carried_users_begin(struct control_sh *c, const struct config_sh *next, bool goes_on)
{
    unsigned edits = acl_start_edited()->n > 0 ? ACL_EDITED_USERS : 0;
    if (strncmp(c->config.live.text[PARAM_TEXT_REQUIREPASS], next->text[PARAM_TEXT_REQUIREPASS],
            PARAM_TEXT_MAX) != 0)
        edits |= ACL_EDITED_PASSWORD;
    acl_store_begin(c, goes_on, edits);
    if (acl_shared(c)->changes == 0)
        return false;
    if (replicated_users_are_from_file()) {
        acl_shared(c)->edits = 0;
        acl_items_clear(acl_start_edited());
    } else {
        log_kept(edits);
    }
    return true;
}

void
carried_users_note(const struct buf *text, bool all_channels)
{
    struct acl_file f;
    struct buf lines;
    struct acl_user *plain = acl_start_plain();
    bool ok = acl_file_read(&f, buf_head(text), buf_pending(text), "", all_channels) && plain;
    buf_init(&lines);
    if (ok && !acl_file_find(&f, ACL_DEFAULT, strlen(ACL_DEFAULT)))
        append_line(&lines, plain);
    for (unsigned i = 0; ok && i < f.n; i++)
        append_line(&lines, f.user[i]);
    if (ok && !buf_failed(&lines)) {
        buf_destroy(&said);
        said = lines;
    } else {
        buf_destroy(&lines);
    }
    acl_user_free(plain);
    acl_file_close(&f);
}

const struct buf *
carried_users_said(void)
{
    return &said;
}

/* The next program finds the edits again that no worker has applied yet. */
const struct buf *
carried_users_lines(const struct control_sh *c)
{
    return acl_store_edits(c) & ACL_EDITED_USERS ? &before : &said;
}
