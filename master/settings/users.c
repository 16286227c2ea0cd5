/* users.c - see users.h. */
#include "master/settings/users.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_file.h"
#include "lib/acl/acl_names.h"
#include "lib/acl/acl_rules.h"
#include "runtime/acl/acl_start.h"
#include "lib/base/conf/conf.h"
#include "lib/base/text.h"
#include "master/settings/carried_users.h"
#include "master/supervise/worker_requests.h"

bool
users_all_channels(const struct settings *s)
{
    return settings_number(s, PARAM_ACL_PUBSUB_DEFAULT) == 0;
}

void
users_path(const struct settings *s, char path[USERS_PATH_MAX])
{
    const char *name = settings_text(s, PARAM_ACLFILE);
    bool below = name[0] != '/';
    snprintf(path, USERS_PATH_MAX, "%s%s%s", below ? settings_text(s, PARAM_DIR) : "",
        below ? "/" : "", name);
}

static struct acl_user *
default_user(void)
{
    return acl_start_find(ACL_DEFAULT, strlen(ACL_DEFAULT));
}

/* ---- the file ---- */

static char doubt[USERS_PATH_MAX + 256]; /* about the file that was read last */

const char *
users_file_warning(void)
{
    return doubt;
}

void
users_decode_file(const char *path, struct buf *text)
{
    size_t len = 0, line = 1;
    char *plain = text_decode(buf_head(text), buf_pending(text), &len);
    doubt[0] = '\0';
    if (!plain || !buf_reserve(text, len)) {
        snprintf(doubt, sizeof doubt, "%s cannot be decoded: %s; save it as UTF-8", path,
            strerror(errno));
        free(plain);
        return;
    }
    buf_clear(text, SIZE_MAX);
    buf_append(text, plain, len);
    const size_t wrong = text_first_invalid(plain, len);
    for (size_t i = 0; i < wrong && wrong < len; i++)
        line += plain[i] == '\n';
    if (wrong < len)
        snprintf(doubt, sizeof doubt,
            "%s:%zu: the line has bytes that are not UTF-8 (is the file in cp1252?): save it as "
            "UTF-8, or clients must send exactly the same bytes",
            path, line);
    free(plain);
}

/* This version cannot know what a rule that it does not understand was meant to forbid. */
static void
note_disabled_users(const char *mistakes, size_t n)
{
    snprintf(doubt, sizeof doubt,
        "users whose rules only the new binary supports are disabled: %.*s", (int)n, mistakes);
}

/* After a rollback, another version may have written the file. If the file has mistakes and no
 * default user that this version understands, that user is disabled instead of open to
 * everybody. */
static bool
take_known_users(struct acl_file *f, const struct buf *text, const char *path, bool channels)
{
    acl_file_read_known(f, buf_head(text), buf_pending(text), path, channels);
    if (buf_failed(&f->errors))
        return false;
    if (buf_pending(&f->errors) > 0)
        note_disabled_users(buf_head(&f->errors), buf_pending(&f->errors));
    if (buf_pending(&f->errors) == 0 || acl_file_find(f, ACL_DEFAULT, strlen(ACL_DEFAULT)))
        return true;
    struct acl_user *nobody = acl_user_new(ACL_DEFAULT, strlen(ACL_DEFAULT), channels);
    return nobody && acl_start_put(nobody);
}

static bool
take_aclfile(const struct settings *s, bool channels, char error[SETTINGS_ERROR_MAX])
{
    char path[USERS_PATH_MAX];
    struct acl_file f;
    struct buf text;
    buf_init(&text);
    users_path(s, path);
    int why = worker_requests_read_file(path, &text);
    if (why == 0)
        users_decode_file(path, &text);
    bool ok = why == 0 &&
        (s->patient ? take_known_users(&f, &text, path, channels)
                    : acl_file_read(&f, buf_head(&text), buf_pending(&text), path, channels));
    if (why)
        settings_fail(
            error, "%s: aclfile: cannot read %s: %s", s->where[PARAM_ACLFILE], path, strerror(why));
    else if (!ok)
        settings_fail(error, "%s: aclfile: %.*s", s->where[PARAM_ACLFILE], (int)f.errors.len,
            f.errors.data ? f.errors.data : "no memory");
    while (ok && f.n > 0)
        ok = acl_start_put(f.user[--f.n]);
    if (why == 0)
        acl_file_close(&f);
    buf_destroy(&text);
    return ok;
}

/* ---- the lines ---- */

static bool
is_secret(const struct acl_rule *r)
{
    return r->len > 0 && (r->text[0] == '>' || r->text[0] == '<');
}

static bool
apply_rules(struct acl_user *u, const char *where, const struct acl_rule *rules, int n,
    bool channels, char error[SETTINGS_ERROR_MAX])
{
    for (int i = 0; i < n; i++) {
        enum acl_wrong wrong = acl_rules_apply(u, rules[i].text, rules[i].len, channels);
        if (wrong)
            return settings_fail(error, "%s: user %s: '%.*s': %s", where, u->name,
                is_secret(&rules[i]) ? 1 : (int)rules[i].len, rules[i].text, acl_wrong_text(wrong));
    }
    return true;
}

/* Splits the text in place, so pass a copy. patient: as for take_known_users. */
static bool
take_line(
    const char *where, char *text, bool channels, bool patient, char error[SETTINGS_ERROR_MAX])
{
    static struct acl_rule rules[CONF_TEXT_MAX / 2 + 1];
    struct buf joined;
    char *save = NULL, *name = strtok_r(text, " ", &save);
    int n = 0, open;
    if (!name)
        return settings_fail(error, "%s: user takes a name and rules", where);
    if (!patient && acl_name_is_reserved(name, strlen(name)))
        return settings_fail(error, "%s: " ACL_NAME_RESERVED, where);
    for (char *rule; (rule = strtok_r(NULL, " ", &save));)
        rules[n++] = (struct acl_rule){rule, strlen(rule)};
    struct acl_user *u = acl_user_new(name, strlen(name), channels);
    buf_init(&joined);
    n = acl_rules_join(rules, n, &joined, &open);
    bool ok = u && n >= 0;
    if (!ok)
        settings_fail(error, "%s: user %s: %s", where, name,
            n == -1 ? "a parenthesis is not closed" : "no memory");
    ok = ok && apply_rules(u, where, rules, n, channels, error);
    if (!ok && u && patient) {
        note_disabled_users(error, strlen(error));
        acl_rules_apply(u, "reset", strlen("reset"), channels);
        ok = true;
    }
    ok = ok && acl_start_put(u);
    if (!ok)
        acl_user_free(u);
    buf_destroy(&joined);
    return ok;
}

/* Is the name in a line before this one? */
static bool
is_repeated(const struct settings *s, const char *line)
{
    size_t len = strcspn(line, " ");
    for (const char *at = s->users; at < line;) {
        const char *other = at + strlen(at) + 1;
        if (other < line && strcspn(other, " ") == len && memcmp(other, line, len) == 0)
            return true;
        at = other + strlen(other) + 1;
    }
    return false;
}

const char *
users_repeated(const struct settings *s)
{
    for (const char *where = s->users, *line; where < s->users + s->users_len;
         where = line + strlen(line) + 1) {
        line = where + strlen(where) + 1;
        if (is_repeated(s, line))
            return where;
    }
    return NULL;
}

static bool
take_lines(const struct settings *s, bool channels, char error[SETTINGS_ERROR_MAX])
{
    char text[CONF_TEXT_MAX];
    const char *repeated = users_repeated(s);
    if (repeated) {
        const char *name = repeated + strlen(repeated) + 1;
        return settings_fail(error, "%s: Duplicate user %.*s: an earlier line has the same name",
            repeated, (int)strcspn(name, " "), name);
    }
    for (const char *where = s->users, *line; where < s->users + s->users_len;
         where = line + strlen(line) + 1) {
        line = where + strlen(where) + 1;
        snprintf(text, sizeof text, "%s", line);
        if (!take_line(where, text, channels, s->patient, error))
            return false;
    }
    return true;
}

/* ---- all ---- */

bool
users_begin(const struct settings *s, bool all_channels, char error[SETTINGS_ERROR_MAX])
{
    const char *password = settings_text(s, PARAM_REQUIREPASS);
    bool file = settings_text(s, PARAM_ACLFILE)[0] != '\0';
    char hash[ACL_HASH_DIGITS];
    acl_hash("", 0, hash); /* OpenSSL's first call reads its configuration; a worker may not */
    acl_start_clear();
    if (file && s->users_len > 0)
        return settings_fail(error,
            "%s: aclfile and `user` lines (%s) cannot be combined: move all users into the file, "
            "or remove aclfile",
            s->where[PARAM_ACLFILE], s->users);
    if (file ? !take_aclfile(s, all_channels, error) : !take_lines(s, all_channels, error))
        return false;
    if (!carried_users_compare())
        return settings_fail(error, "no memory for the users");
    bool counts = s->source[PARAM_REQUIREPASS] > SETTINGS_FILE ||
        (default_user()->flags & ACL_USER_NOPASS);
    if (counts && password[0])
        acl_rules_require(default_user(), password, strlen(password));
    return true;
}

bool
users_override_requirepass(const struct settings *s)
{
    const char *password = settings_text(s, PARAM_REQUIREPASS);
    return password[0] && default_user()->passwords.n > 0 &&
        !acl_user_has_password(default_user(), password, strlen(password));
}

bool
users_are_open(void)
{
    return (default_user()->flags & (ACL_USER_NOPASS | ACL_USER_OFF)) == ACL_USER_NOPASS;
}
