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

/* Returns false if no line of the text is that of this user. */
static bool
remove_line(struct buf *text, const struct acl_user *u)
{
    struct buf line = {0};
    acl_text_line(&line, u);
    buf_append_str(&line, "\n");
    const size_t len = buf_pending(&line);
    char *at = buf_head(text);
    const char *end = at + buf_pending(text);
    while ((size_t)(end - at) >= len && !buf_failed(&line) && memcmp(at, buf_head(&line), len) != 0)
        at = (char *)(memchr(at, '\n', (size_t)(end - at)) ?: end - 1) + 1;
    const bool is_found = !buf_failed(&line) && (size_t)(end - at) >= len;
    if (is_found) {
        memmove(at, at + len, (size_t)(end - at) - len);
        buf_truncate(text, text->len - len);
    }
    buf_destroy(&line);
    return is_found;
}

/* Later versions of Redis give every user the flag sanitize-payload, which has no effect here. */
bool
rewrite_users_drop_plain(struct buf *text, const char *requirepass)
{
    struct acl_user *u = buf_pending(text) > 0 ? acl_start_plain() : NULL;
    if (!u)
        return false;
    acl_rules_require(u, requirepass, strlen(requirepass));
    bool is_dropped = remove_line(text, u);
    u->flags |= ACL_USER_SANITIZE;
    is_dropped = is_dropped || remove_line(text, u);
    acl_user_free(u);
    return is_dropped;
}

bool
rewrite_users_are_plain(struct buf *users, const char *requirepass)
{
    rewrite_users_drop_plain(users, requirepass);
    if (buf_pending(users) > 0)
        log_warning(
            "this configuration file format cannot store users: set aclfile and use ACL SAVE");
    return buf_pending(users) == 0;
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

/* Would a start read these lines as they are meant? It ends a selector at the first word that ends
 * with ')', and skips an empty name. Selectors are the last rules of a line. */
static bool
are_readable(const char *at, const char *end)
{
    for (const char *line_end; at < end; at = line_end + 1) {
        line_end = memchr(at, '\n', (size_t)(end - at));
        line_end = line_end ? line_end : end;
        if (at + strlen(WORD) < line_end && at[strlen(WORD)] == ' ')
            return false;
        const char *rules = memchr(at + strlen(WORD), ' ', (size_t)(line_end - at) - strlen(WORD));
        const char *p = rules ? memmem(rules, (size_t)(line_end - rules), " (", 2) : NULL;
        for (; p && p + 2 < line_end; p++)
            if (p[0] == ')' && p[1] == ' ' && p[2] != '(')
                return false;
    }
    return true;
}

bool
rewrite_users_are_readable(const struct buf *users)
{
    if (are_readable(buf_head(users), buf_head(users) + buf_pending(users)))
        return true;
    log_warning("a file cannot hold a user with an empty name, or with a selector in which a "
                "pattern ends with ')': change that user");
    return false;
}

bool
rewrite_users(struct buf *text, const struct buf *users)
{
    struct buf value;
    const char *at = buf_head(users), *end = at + buf_pending(users);
    if (buf_pending(users) < sizeof WORD)
        return true;
    if (!rewrite_users_are_readable(users))
        return false;
    buf_init(&value);
    end--; /* conf_edit_set_redis adds the last newline */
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
