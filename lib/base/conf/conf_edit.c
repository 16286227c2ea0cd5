/* conf_edit.c - values replaced in place (see conf_edit.h).
 *
 * libconfig forgets comments, so the text itself is edited: conf_source.h and a count of brackets are enough to find
 * where a setting's value begins and ends, and nothing of what it means. redis.conf is edited by whole lines. The change is
 * built aside and takes the text's place when it is complete. Process: master. Fails: false, the text as it was.
 */
#include "lib/base/conf/conf_edit.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "lib/base/conf/conf.h"
#include "lib/base/conf/conf_source.h"

/* ---- libconfig's settings ------------------------------------------------------------------------------------------------ */

/* Over a value, which may be in brackets; *last is behind its last character. */
static bool
skip_value(struct conf_source *s, const char **last)
{
    int depth = 0;
    bool more;
    do {
        conf_source_skip_blanks(s);
        if (s->at < s->end && strchr("{[(", *s->at))
            depth++;
        if (s->at < s->end && strchr("}])", *s->at) && --depth < 0)
            return false;
        if (!conf_source_skip_token(s))
            return false;
        *last = s->at;
        struct conf_source ahead = *s;
        conf_source_skip_blanks(&ahead);
        /* strings that follow each other are one */
        more = depth > 0 || ((*last)[-1] == '"' && ahead.at < ahead.end && *ahead.at == '"');
    } while (more);
    return true;
}

/* The next setting: its name and where its value stands. False: the end, or something else. */
static bool
next_setting(struct conf_source *s, const char **name, size_t *len, const char **from, const char **to)
{
    conf_source_skip_blanks(s);
    while (s->at < s->end && (*s->at == ';' || *s->at == ',')) {
        s->at++;
        conf_source_skip_blanks(s);
    }
    if (s->at >= s->end || !(isalpha((unsigned char)*s->at) || *s->at == '*'))
        return false;
    *name = s->at;
    conf_source_skip_token(s);
    *len = (size_t)(s->at - *name);
    conf_source_skip_blanks(s);
    if (s->at >= s->end || (*s->at != '=' && *s->at != ':'))
        return false;
    s->at++;
    conf_source_skip_blanks(s);
    *from = s->at;
    return skip_value(s, to);
}

/* Looks a setting up among those of a text or group. */
static bool
find(struct conf_source s, const char *wanted, const char **from, const char **to)
{
    const char *name;
    size_t len;
    while (next_setting(&s, &name, &len, from, to))
        if (strlen(wanted) == len && memcmp(name, wanted, len) == 0)
            return true;
    return false;
}

/* ---- changes ---------------------------------------------------------------------------------------------------------------- */

/* Bytes at .. at + n give way to `with`. */
static bool
splice(struct buf *text, size_t at, size_t n, const char *with, size_t len)
{
    struct buf new;
    buf_init(&new);
    buf_append(&new, buf_head(text), at);
    buf_append(&new, with, len);
    buf_append(&new, buf_head(text) + at + n, buf_pending(text) - at - n);
    if (buf_failed(&new)) {
        buf_destroy(&new);
        return false;
    }
    buf_destroy(text);
    *text = new;
    return true;
}

static bool
splice_printed(struct buf *text, size_t at, struct buf *with)
{
    bool ok = !buf_failed(with) && splice(text, at, 0, buf_head(with), buf_pending(with));
    buf_destroy(with);
    return ok;
}

bool
conf_edit_set(struct buf *text, const char *group, const char *name, const char *value)
{
    const char *begin = buf_head(text), *from, *to;
    struct conf_source all = {begin, begin + buf_pending(text)};
    struct buf added;
    buf_init(&added);
    if (!find(all, group, &from, &to)) {
        bool has_line = buf_pending(text) == 0 || all.end[-1] == '\n';
        buf_printf(&added, "%s\n%s: {\n    %s = %s;\n};\n", has_line ? "" : "\n", group, name, value);
        return splice_printed(text, buf_pending(text), &added);
    }
    if (*from != '{')
        return false;
    struct conf_source inner = {from + 1, to - 1};
    const char *close = to - 1;
    if (find(inner, name, &from, &to))
        return splice(text, (size_t)(from - begin), (size_t)(to - from), value, strlen(value));
    /* a setting may have been left without its ; before the closing brace */
    const char *line = close;
    while (line > inner.at && (line[-1] == ' ' || line[-1] == '\t'))
        line--;
    bool own_line = line > inner.at && line[-1] == '\n';
    buf_printf(&added, own_line ? "    %s = %s;\n" : "\n    %s = %s;\n", name, value);
    return splice_printed(text, (size_t)((own_line ? line : close) - begin), &added);
}

/* ---- redis.conf --------------------------------------------------------------------------------------------------------------- */

/* Behind the blanks at a line's beginning, and behind what makes it a comment for redis-server. */
static const char *
skip_before(const char *line, const char *end, bool *own)
{
    while (line < end && isspace((unsigned char)*line))
        line++;
    *own = (size_t)(end - line) > sizeof CONF_OWN && memcmp(line, CONF_OWN, sizeof CONF_OWN - 1) == 0;
    return *own ? line + sizeof CONF_OWN - 1 : line;
}

static bool
is_named(const char *line, const char *end, const char *name)
{
    bool own;
    line = skip_before(line, end, &own);
    size_t n = name ? strlen(name) : 0;
    return name && (size_t)(end - line) >= n && strncasecmp(line, name, n) == 0 && (line + n == end || isspace((unsigned char)line[n]));
}

bool
conf_edit_set_redis(struct buf *text, const char *name, const char *alias, const char *value, const char *before)
{
    struct buf new;
    bool written = false;
    const char *at = buf_head(text), *end = at + buf_pending(text);
    buf_init(&new);
    while (at < end) {
        const char *newline = memchr(at, '\n', (size_t)(end - at)), *next = newline ? newline + 1 : end;
        bool own;
        skip_before(at, next, &own);
        if (!is_named(at, next, name) && !is_named(at, next, alias))
            buf_append(&new, at, (size_t)(next - at));
        else if (!written)
            buf_printf(&new, "%s%s %s\n", own ? CONF_OWN : "", name, value);
        written = written || is_named(at, next, name) || is_named(at, next, alias);
        at = next;
    }
    if (!written)
        buf_printf(&new, "%s%s%s %s\n", buf_pending(&new) && new.data[new.len - 1] != '\n' ? "\n" : "", before, name, value);
    if (buf_failed(&new)) {
        buf_destroy(&new);
        return false;
    }
    buf_destroy(text);
    *text = new;
    return true;
}

void
conf_edit_quote(struct buf *out, const char *text, bool redis)
{
    buf_append_str(out, "\"");
    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;
        if (c == '"' || c == '\\')
            buf_printf(out, "\\%c", c);
        else if (c < ' ' || c == 127 || (redis && c > 127))
            buf_printf(out, "\\x%02x", c);
        else
            buf_append(out, text, 1);
    }
    buf_append_str(out, "\"");
}
