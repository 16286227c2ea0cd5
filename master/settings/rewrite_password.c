/* rewrite_password.c - see rewrite_password.h. */
#include "master/settings/rewrite_password.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_file.h"
#include "lib/acl/acl_rules.h"
#include "lib/base/log/log.h"
#include "master/settings/carried_users.h"
#include "master/settings/rewrite.h"
#include "master/settings/users.h"
#include "master/supervise/worker_requests.h"

static bool
is_one_of(char c, const char *set)
{
    return c && strchr(set, c);
}

/* Returns the next word before `end`, and moves *at past it. An empty word: there is none. */
static struct acl_rule
next_word(const char **at, const char *end)
{
    while (*at < end && is_one_of(**at, " \t\r"))
        ++*at;
    const char *word = *at;
    while (*at < end && !is_one_of(**at, " \t\r"))
        ++*at;
    return (struct acl_rule){word, (size_t)(*at - word)};
}

static bool
is_word(struct acl_rule word, const char *text)
{
    return word.len == strlen(text) && memcmp(word.text, text, word.len) == 0;
}

/* The hash comes last, because `reset` and `resetpass` remove earlier passwords. */
static void
append_edited_line(struct buf *to, const char *line, const char *end, const char *hash)
{
    const char *at = line;
    if (!is_word(next_word(&at, end), "user") || !is_word(next_word(&at, end), ACL_DEFAULT)) {
        buf_append(to, line, (size_t)(end - line));
        return;
    }
    buf_append(to, line, (size_t)(at - line));
    for (struct acl_rule word; (word = next_word(&at, end)).len > 0;)
        if (!is_one_of(word.text[0], "><#!"))
            buf_printf(to, " %.*s", (int)word.len, word.text);
    buf_printf(to, " #%.*s%s", ACL_HASH_DIGITS, hash, end[-1] == '\r' ? "\r" : "");
}

static void
append_edited(struct buf *to, const struct buf *text, const char *hash)
{
    const char *end = buf_head(text) + buf_pending(text);
    for (const char *line = buf_head(text); line < end;) {
        const char *newline = memchr(line, '\n', (size_t)(end - line));
        append_edited_line(to, line, newline ?: end, hash);
        buf_append_str(to, newline ? "\n" : "");
        line = newline ? newline + 1 : end;
    }
}

/* Appends the hashes of the default user's passwords. False: the text gives that user none, and
 * lets requirepass count. */
static bool
append_hashes(struct buf *to, const struct buf *text)
{
    struct acl_file f;
    acl_file_read_known(&f, buf_head(text), buf_pending(text), "", false);
    const struct acl_user *u = acl_file_find(&f, ACL_DEFAULT, strlen(ACL_DEFAULT));
    const bool has_own = u && !(u->flags & ACL_USER_NOPASS);
    for (unsigned i = 0; has_own && i < u->passwords.n; i++)
        buf_append(to, u->passwords.at[i]->text, ACL_HASH_DIGITS);
    acl_file_close(&f);
    return has_own;
}

static bool
is_same_hashes(const struct buf *a, const struct buf *b)
{
    return buf_pending(a) == buf_pending(b) &&
        (buf_pending(a) == 0 || memcmp(buf_head(a), buf_head(b), buf_pending(a)) == 0);
}

/* known: the passwords that the file had when the server last read or wrote it. */
static int
edit_file(const struct settings *asked, const struct buf *known, const char *hash)
{
    char named[USERS_PATH_MAX], real[PATH_MAX];
    struct buf text = {0}, stored = {0}, edited = {0}, said = {0};
    users_path(asked, named);
    const char *path = realpath(named, real) ?: named; /* a symbolic link stays one */
    int error = worker_requests_read_file(path, &text);
    if (!error)
        users_decode_file(path, &text);
    if (!error && append_hashes(&stored, &text) && is_same_hashes(&stored, known)) {
        append_edited(&edited, &text, hash);
        append_edited(&said, carried_users_said(), hash);
        error = buf_failed(&edited) || buf_failed(&said) ? ENOMEM : rewrite_replace(path, &edited);
        if (!error)
            carried_users_note(&said, users_all_channels(asked));
    }
    if (error)
        log_warning("CONFIG REWRITE cannot store the new password in %s: %s; a restart brings the "
                    "old one back until you change `user default` there",
            path, strerror(error));
    buf_destroy(&text);
    buf_destroy(&stored);
    buf_destroy(&edited);
    buf_destroy(&said);
    return error;
}

int
rewrite_password(const struct settings *asked, const struct buf *hash)
{
    struct buf known = {0};
    int error = 0;
    /* A requirepass from the command line or the environment overrides the file. */
    if (buf_pending(hash) == ACL_HASH_DIGITS && asked->source[PARAM_REQUIREPASS] <= SETTINGS_FILE &&
        append_hashes(&known, carried_users_said()) && !is_same_hashes(&known, hash))
        error = edit_file(asked, &known, buf_head(hash));
    buf_destroy(&known);
    return error;
}
