/* conf.c - libconfig's syntax (see conf.h).
 *
 * libconfig makes a tree of the text, which is walked once: each setting becomes one entry whose value is words in a line,
 * as the command line would give it. So a list, a number and a string reach the parameter's own parser the same way. What
 * libconfig takes for a number is only where that stands in the source (conf_source.h).
 */
#include "lib/base/conf/conf.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libconfig.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/conf/conf_source.h"
#include "lib/base/text.h"

#define DEPTH_MAX 4 /* of a value */

struct reading {
    const struct conf_source *source;
    conf_entry_fn *fn;
    void *arg;
    char *error;
};

/* ---- values ------------------------------------------------------------------------------------------------------------ */

struct words {
    char text[CONF_TEXT_MAX];
    size_t len;
    unsigned count;
};

static bool
add(struct words *w, const char *word)
{
    size_t n = strlen(word);
    if (w->len + n + 2 > sizeof w->text)
        return false;
    if (w->count++ > 0)
        w->text[w->len++] = ' ';
    memcpy(w->text + w->len, word, n + 1);
    w->len += n;
    return true;
}

/* A value in both of an entry's forms. */
struct value {
    struct words plain, written;
};

static bool
add_scalar(const struct reading *r, struct value *v, const config_setting_t *s)
{
    char plain[CONF_NUMBER_MAX];
    const char *written = config_setting_get_string(s);
    if (written)
        return add(&v->plain, written) && add(&v->written, written);
    written = conf_source_written(r->source, config_setting_get_int(s));
    conf_source_plain(written, plain);
    return add(&v->plain, plain) && add(&v->written, written);
}

/* False: too long or too deep. The depth is bounded, so the recursion is. */
static bool
add_value(const struct reading *r, struct value *v, const config_setting_t *s, int depth)
{
    if (!config_setting_is_aggregate(s))
        return add_scalar(r, v, s);
    if (depth == DEPTH_MAX)
        return false;
    for (int i = 0; i < config_setting_length(s); i++) {
        const config_setting_t *inner = config_setting_get_elem(s, (unsigned)i);
        const char *name = config_setting_is_group(s) ? config_setting_name(inner) : NULL;
        if (name && !(add(&v->plain, name) && add(&v->written, name)))
            return false;
        if (!add_value(r, v, inner, depth + 1))
            return false;
    }
    return true;
}

/* ---- the file ----------------------------------------------------------------------------------------------------------- */

static bool
read_setting(struct reading *r, const char *group, const config_setting_t *s)
{
    struct value v = {.plain.len = 0, .written.len = 0};
    struct conf_origin from = conf_source_origin(r->source, config_setting_source_line(s));
    struct conf_entry e = {.group = group, .name = config_setting_name(s), .text = v.plain.text, .written = v.written.text,
        .file = from.file, .line = from.file_line};
    if (!add_value(r, &v, s, 0)) {
        snprintf(r->error, CONF_ERROR_MAX, "%s:%u: the value of '%s' is too long or too deep", e.file, e.line, e.name);
        return false;
    }
    e.count = v.plain.count;
    e.is_list = config_setting_is_aggregate(s);
    return r->fn(r->arg, &e);
}

static bool
read_all(struct reading *r, const config_t *c)
{
    const config_setting_t *root = config_root_setting(c);
    for (int i = 0; i < config_setting_length(root); i++) {
        const config_setting_t *s = config_setting_get_elem(root, (unsigned)i);
        if (!config_setting_is_group(s)) {
            if (!read_setting(r, NULL, s))
                return false;
            continue;
        }
        for (int k = 0; k < config_setting_length(s); k++)
            if (!read_setting(r, config_setting_name(s), config_setting_get_elem(s, (unsigned)k)))
                return false;
    }
    return true;
}

/* Tutorials show settings as a redis.conf has them, and people add such a line to this file. */
static void
explain_syntax(const struct conf_source *source, const config_t *c, char *error)
{
    struct conf_origin at = conf_source_origin(source, (unsigned)config_error_line(c));
    const char *line = buf_head(&source->text);
    for (int n = 1; n < config_error_line(c) && strchr(line, '\n'); n++)
        line = strchr(line, '\n') + 1;
    line += strspn(line, " \t");
    size_t name = strcspn(line, " \t\r\n"), len = strcspn(line, "\r\n");
    if (isalpha((unsigned char)line[0]) && name < len && conf_is_redis(line, len))
        snprintf(error, CONF_ERROR_MAX, "%s:%u: this line uses redis.conf syntax, but the file uses libconfig syntax: write %.*s = "
                                        "\"...\"; between the braces of its group; see kvstash.conf(5)", at.file, at.file_line, (int)name, line);
    else
        snprintf(error, CONF_ERROR_MAX, "%s:%u: %s; strings and sizes with a unit must be in quotes", at.file, at.file_line,
            config_error_text(c));
}

static bool
read_source(const struct conf_source *source, conf_entry_fn *fn, void *arg, char *error)
{
    struct reading r = {.source = source, .fn = fn, .arg = arg, .error = error};
    config_t c;
    config_init(&c);
    bool ok = config_read_string(&c, buf_head(&source->text)) == CONFIG_TRUE;
    if (ok)
        ok = read_all(&r, &c);
    else
        explain_syntax(source, &c, error);
    config_destroy(&c);
    return ok;
}

bool
conf_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg, char error[CONF_ERROR_MAX])
{
    struct conf_source source;
    error[0] = '\0';
    if (n == 0)
        text = ""; /* the buffer of an empty file has no memory */
    if (memchr(text, '\0', n)) {
        snprintf(error, CONF_ERROR_MAX, "%s: contains NUL bytes; must be UTF-8 text", file);
        return false;
    }
    bool ok = conf_source_open(&source, text, n, file, error) && read_source(&source, fn, arg, error);
    conf_source_close(&source);
    return ok;
}

/* What a line of libconfig's has and one of redis.conf never begins with: a comment in C's style, an @include, or a name with = or : behind. Two
 * colons begin an address: bind ::1. */
bool
conf_is_redis(const char *text, size_t n)
{
    const char *at = text, *end = text + n;
    while (at < end && (isspace((unsigned char)*at) || *at == '#')) {
        if ((size_t)(end - at) > sizeof CONF_OWN && memcmp(at, CONF_OWN, sizeof CONF_OWN - 1) == 0)
            return true;
        const char *newline = *at == '#' ? memchr(at, '\n', (size_t)(end - at)) : at;
        at = newline ? newline + 1 : end;
    }
    const char *name = at;
    while (at < end && (isalnum((unsigned char)*at) || strchr("-_*.", *at)))
        at++;
    if (at == name)
        return false;
    while (at < end && isspace((unsigned char)*at))
        at++;
    return at == end || (*at != '=' && *at != ':') || (end - at > 1 && memcmp(at, "::", 2) == 0);
}

char *
conf_load(const char *path, size_t *n, char error[CONF_ERROR_MAX])
{
    int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    char *text = fd >= 0 ? malloc(CONF_FILE_MAX + 1) : NULL;
    ssize_t got = 0;
    *n = 0;
    while (text && *n < CONF_FILE_MAX && (got = read(fd, text + *n, CONF_FILE_MAX - *n)) > 0)
        *n += (size_t)got;
    if (!text || got < 0 || *n == CONF_FILE_MAX) {
        snprintf(error, CONF_ERROR_MAX, "cannot read %s: %s", path, text && got >= 0 ? "it is larger than 1 MB" : strerror(errno));
        free(text);
        text = NULL;
    }
    if (fd >= 0)
        close(fd);
    char *decoded = text ? text_decode(text, *n, n) : NULL;
    if (text && !decoded)
        snprintf(error, CONF_ERROR_MAX, "cannot read %s: out of memory", path);
    free(text);
    return decoded;
}
