/* rewrite_users.c - see rewrite_users.h. */
#include "master/settings/rewrite_users.h"

#include <stdio.h>
#include <string.h>

#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_start.h"
#include "lib/acl/acl_text.h"
#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_edit.h"
#include "lib/base/log/log.h"

#define WORD "user "

bool
rewrite_users_are_plain(const struct buf *users, const char *requirepass)
{
    struct buf plain;
    if (buf_pending(users) == 0)
        return true;
    struct acl_user *u = acl_start_plain();
    buf_init(&plain);
    if (u) {
        acl_rules_require(u, requirepass, strlen(requirepass));
        acl_text_line(&plain, u);
    }
    buf_append_str(&plain, "\n");
    bool same = !buf_failed(&plain) && buf_pending(&plain) == buf_pending(users) &&
        memcmp(buf_head(&plain), buf_head(users), buf_pending(users)) == 0;
    acl_user_free(u);
    buf_destroy(&plain);
    if (!same)
        log_warning(
            "this configuration file format cannot store users: set aclfile and use ACL SAVE");
    return same;
}

/* A word may have quotes in it, which mean something in a redis.conf. */
static void
append_word(struct buf *to, const char *word, size_t n)
{
    char text[CONF_TEXT_MAX];
    snprintf(text, sizeof text, "%.*s", (int)n, word);
    if (n < sizeof text && strpbrk(text, "\"'\\"))
        conf_edit_quote(to, text, true);
    else
        buf_append(to, word, n);
}

bool
rewrite_users(struct buf *text, const struct buf *users)
{
    struct buf value;
    const char *at = buf_head(users), *end = at + buf_pending(users);
    if (buf_pending(users) < sizeof WORD)
        return true;
    buf_init(&value);
    end--; /* the last line's end comes with the setting */
    for (at += strlen(WORD); at < end;) {
        const char *word = at;
        while (at < end && *at != ' ' && *at != '\n')
            at++;
        append_word(&value, word, (size_t)(at - word));
        if (at < end)
            buf_append(&value, at++, 1);
    }
    buf_append(&value, "", 1);
    bool ok = !buf_failed(&value) && conf_edit_set_redis(text, "user", NULL, buf_head(&value), "");
    buf_destroy(&value);
    return ok;
}
