/* sentinel_users.c - see sentinel_users.h. */
#include "replication/agent/sentinel_users.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/resp/sentinel_login.h"
#include "replication/agent/sentinel_conf.h"
#include "runtime/acl/acl_store.h"

#define AGAIN_MS 5000 /* from one attempt to write the file to the next */

/* Returns the length of the rules before the first one that gives a right: the flags, with "on" or
 * "off" first, and the hashes (acl_text.h). Parsing all rules would take far longer. */
static size_t
login_len(const struct acl_line *line)
{
    size_t len = 0;
    for (const char *blank; (blank = memchr(line->rules + len, ' ', line->rules_len - len)) &&
         !strchr("~%&+-(", line->rules[len]);)
        len = (size_t)(blank - line->rules) + 1;
    return len;
}

static bool
is_one_word(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (strchr(" \t\r\n", text[i]))
            return false;
    return len > 0;
}

/* A default user without a password would open a sentinel that has one to all. */
static void
append_user(struct buf *text, const struct acl_line *line)
{
    const size_t len = login_len(line);
    const bool is_default = line->name_len == strlen(ACL_DEFAULT) &&
        memcmp(line->name, ACL_DEFAULT, line->name_len) == 0;
    if (len >= strlen("on ") && memcmp(line->rules, "on ", strlen("on ")) == 0 &&
        is_one_word(line->name, line->name_len) && (!is_default || memchr(line->rules, '#', len)))
        buf_printf(
            text, "user %.*s %.*s\n", (int)line->name_len, line->name, (int)len, line->rules);
}

/* False: see errno. */
static bool
sentinel_users_write(struct engine *e, uint64_t *changes)
{
    char path[PATH_MAX];
    struct acl_lines users;
    struct buf text = {0};
    text.failed = !acl_store_list(e, &users);
    for (size_t i = 0; i < users.n; i++)
        append_user(&text, &users.line[i]);
    *changes = users.changes;
    errno = ENOMEM;
    const bool ok = !buf_failed(&text) &&
        sentinel_conf_write_file(e, SENTINEL_USERS_FILE, &text, path, sizeof path);
    const int error = errno;
    acl_lines_close(&users);
    buf_destroy(&text);
    errno = error;
    return ok;
}

void
sentinel_users_turn(struct engine *e)
{
    static uint64_t written = UINT64_MAX; /* the change of users that the file has */
    static int64_t again_ms;
    uint64_t changes;
    if (e->cluster || written == acl_store_changes(e) || clock_ms() < again_ms)
        return;
    if (sentinel_users_write(e, &changes)) {
        written = changes;
        return;
    }
    log_warning("cannot write " SENTINEL_USERS_FILE ": %s; the sentinel keeps its former users",
        strerror(errno));
    again_ms = clock_ms() + AGAIN_MS;
}
