/* conf.c - libconfig's syntax (see conf.h).
 *
 * libconfig makes a tree of the text, which is walked once: each setting becomes one entry whose value is words in a line,
 * as the command line would give it. So a list, a number and a string reach the parameter's own parser the same way.
 *
 * libconfig cannot be given the text as it is. Of the password 00417733 it keeps 417733, and before 1.7 it cuts numbers to 32 bits
 * without a word. So it gets each number, true and false as its offset in the text. It would read included files without that
 * care, so it gets @include as a setting.
 */
#include "lib/base/conf/conf.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libconfig.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/conf/conf_source.h"
#include "lib/base/text.h"
#include "lib/base/xassert.h"

#define DEPTH_MAX 4         /* of a value */
#define INCLUDES_MAX 10     /* files that include each other: libconfig's own limit */
#define INCLUDE "*include-" /* begins the name of the setting that stands for an @include */
#define NUMBER_MAX 64       /* bytes of a number without quotes */

struct reading {
    const char *text, *file;
    size_t n;
    const char *group; /* in which the file was included; NULL: none */
    unsigned includes; /* that led to it */
    conf_entry_fn *fn;
    void *arg;
    char *error;
};

/* ---- numbers ----------------------------------------------------------------------------------------------------------- */

static bool
is_bool(const char *word, size_t n)
{
    return (n == 4 && strncasecmp(word, "true", n) == 0) || (n == 5 && strncasecmp(word, "false", n) == 0);
}

/* Writes the text that libconfig gets. Its lines are those of the file. */
static void
mask(const struct reading *r, struct buf *to)
{
    struct conf_source s = {r->text, r->text + r->n};
    const char *copied = s.at;
    for (conf_source_skip_blanks(&s); s.at < s.end; conf_source_skip_blanks(&s)) {
        const char *token = s.at;
        const bool includes = s.end - token >= 8 && memcmp(token, "@include", 8) == 0;
        conf_source_skip_token(&s);
        if (!includes && !isdigit((unsigned char)*token) && !strchr("+-.", *token) && !is_bool(token, (size_t)(s.at - token)))
            continue;
        buf_append(to, copied, (size_t)(token - copied));
        buf_printf(to, includes ? " " INCLUDE "%td =" : "%td", token - r->text);
        copied = s.at = includes ? token + 8 : s.at;
    }
    buf_append(to, copied, (size_t)(s.end - copied));
    buf_append(to, "\n", 2); /* libconfig fails on a comment that ends the text */
}

/* The number in plain digits, true and false as yes and no. One that does not fit 64 bits stays: the parameter says what is allowed.
 * False: it is none. */
static bool
make_plain(const char *written, char plain[NUMBER_MAX])
{
    const char *digits = written + (*written == '-' || *written == '+');
    const bool hex = strncasecmp(digits, "0x", 2) == 0;
    char *end;
    if (is_bool(written, strlen(written)))
        return snprintf(plain, NUMBER_MAX, "%s", tolower(*written) == 't' ? "yes" : "no") > 0;
    errno = 0;
    const unsigned long long whole = strtoull(digits, &end, hex ? 16 : 10);
    if (isdigit((unsigned char)*digits) && (!*end || strcmp(end, "L") == 0 || strcmp(end, "LL") == 0))
        return (errno ? snprintf(plain, NUMBER_MAX, "%s", written) : snprintf(plain, NUMBER_MAX, "%s%llu", *written == '-' ? "-" : "", whole)) > 0;
    snprintf(plain, NUMBER_MAX, "%.15g", strtod(written, &end));
    return !hex && !isalpha((unsigned char)*digits) && !*end;
}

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
    char written[NUMBER_MAX], plain[NUMBER_MAX];
    const char *string = config_setting_get_string(s);
    if (string)
        return add(&v->plain, string) && add(&v->written, string);
    const size_t offset = (size_t)config_setting_get_int(s);
    xassert(offset < r->n);
    struct conf_source token = {r->text + offset, r->text + r->n};
    conf_source_skip_token(&token);
    if (snprintf(written, sizeof written, "%.*s", (int)(token.at - r->text - offset), r->text + offset) < NUMBER_MAX && make_plain(written, plain))
        return add(&v->plain, plain) && add(&v->written, written);
    snprintf(r->error, CONF_ERROR_MAX, "%s:%u: syntax error: %s is not a number; strings and sizes with a unit must be in quotes", r->file,
        config_setting_source_line(s), written);
    return false;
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
read_setting(const struct reading *r, const char *group, const config_setting_t *s)
{
    struct value v = {.plain.len = 0, .written.len = 0};
    struct conf_entry e = {.group = group, .name = config_setting_name(s), .text = v.plain.text, .written = v.written.text,
        .file = r->file, .line = config_setting_source_line(s)};
    if (!add_value(r, &v, s, 0)) {
        if (!r->error[0])
            snprintf(r->error, CONF_ERROR_MAX, "%s:%u: the value of '%s' is too long or too deep", e.file, e.line, e.name);
        return false;
    }
    e.count = v.plain.count;
    e.is_list = config_setting_is_aggregate(s);
    return r->fn(r->arg, &e);
}

static bool read_text(const struct reading *r);

static bool
read_included(const struct reading *r, const char *group, const config_setting_t *s)
{
    char why[CONF_ERROR_MAX];
    struct reading inner = {.file = config_setting_get_string(s), .group = group, .includes = r->includes + 1, .fn = r->fn, .arg = r->arg,
        .error = r->error};
    const char *wrong = !inner.file ? "the file's name must be in quotes" : inner.includes > INCLUDES_MAX ? "includes are nested more than 10 deep" : NULL;
    char *text = wrong ? NULL : conf_load(inner.file, &inner.n, why);
    if (!text)
        snprintf(r->error, CONF_ERROR_MAX, "%.200s:%u: @include: %.280s", r->file, config_setting_source_line(s), wrong ?: why);
    inner.text = text;
    const bool ok = text && read_text(&inner);
    free(text);
    return ok;
}

/* group: NULL at the top level, where a group is no value. */
static bool
read_group(const struct reading *r, const char *group, const config_setting_t *settings)
{
    bool ok = true;
    for (int i = 0; ok && i < config_setting_length(settings); i++) {
        const config_setting_t *s = config_setting_get_elem(settings, (unsigned)i);
        if (strncmp(config_setting_name(s), INCLUDE, strlen(INCLUDE)) == 0)
            ok = read_included(r, group, s);
        else if (!group && config_setting_is_group(s))
            ok = read_group(r, config_setting_name(s), s);
        else
            ok = read_setting(r, group, s);
    }
    return ok;
}

/* Tutorials show settings as a redis.conf has them, and people add such a line to this file. */
static void
explain_syntax(const struct reading *r, const char *line, const config_t *c)
{
    int n = 1;
    for (; n < config_error_line(c) && strchr(line, '\n')[1]; n++) /* the last line end is mask's */
        line = strchr(line, '\n') + 1;
    line += strspn(line, " \t");
    size_t name = strcspn(line, " \t\r\n"), len = strcspn(line, "\r\n");
    if (isalpha((unsigned char)line[0]) && name < len && conf_is_redis(line, len))
        snprintf(r->error, CONF_ERROR_MAX, "%s:%d: this line uses redis.conf syntax, but the file uses libconfig syntax: write %.*s = "
                                           "\"...\"; between the braces of its group; see kvstash.conf(5)", r->file, n, (int)name, line);
    else
        snprintf(r->error, CONF_ERROR_MAX, "%s:%d: %s; strings and sizes with a unit must be in quotes", r->file, n, config_error_text(c));
}

bool
conf_is_text(const char *text, size_t n, const char *file, char error[CONF_ERROR_MAX])
{
    error[0] = '\0';
    if (n > 0 && memchr(text, '\0', n))
        snprintf(error, CONF_ERROR_MAX, "%s: contains NUL bytes; must be UTF-8 text", file);
    return !error[0];
}

static bool
read_text(const struct reading *r)
{
    struct buf masked;
    config_t c;
    bool ok = false;
    if (!conf_is_text(r->text, r->n, r->file, r->error))
        return false;
    buf_init(&masked);
    config_init(&c);
    mask(r, &masked);
    if (buf_failed(&masked))
        snprintf(r->error, CONF_ERROR_MAX, "%s: out of memory", r->file);
    else if (config_read_string(&c, buf_head(&masked)) != CONFIG_TRUE)
        explain_syntax(r, buf_head(&masked), &c);
    else
        ok = read_group(r, r->group, config_root_setting(&c));
    config_destroy(&c);
    buf_destroy(&masked);
    return ok;
}

bool
conf_read_text(const char *text, size_t n, const char *file, conf_entry_fn *fn, void *arg, char error[CONF_ERROR_MAX])
{
    /* The buffer of an empty file has no memory. */
    return read_text(&(struct reading){.text = n > 0 ? text : "", .n = n, .file = file, .fn = fn, .arg = arg, .error = error});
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
        snprintf(error, CONF_ERROR_MAX, "cannot read %s: %s", path, errno == EILSEQ ? "it is damaged UTF-16; save it as UTF-8" : strerror(errno));
    free(text);
    return decoded;
}
