/* conf_source.c - finds numbers and includes between comments, texts and names (see conf_source.h). */
#include "lib/base/conf/conf_source.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DEPTH_MAX 10                  /* of files that include files: libconfig's own */
#define TEXT_MAX (16 * CONF_FILE_MAX) /* with all that is included */

struct scan {
    struct conf_source *to;
    const char *at, *end;
    const char *file;
    unsigned line, depth;
    bool begins; /* nothing but blanks stands before this place in its line */
    char *error;
};

static bool
scan_fail(const struct scan *s, const char *what, const char *text, size_t n, const char *help)
{
    snprintf(s->error, CONF_ERROR_MAX, "%.200s:%u: %s%.*s%s", s->file, s->line, what,
        (int)(n < 60 ? n : 60), text, help);
    return false;
}

/* ---- where lines come from ------------------------------------------------------------------- */

/* From the text's last line on, lines are the scan's. */
static void
put_origin(const struct scan *s)
{
    struct conf_origin o = {.line = s->to->lines, .file = s->file, .file_line = s->line};
    buf_append(&s->to->origins, &o, sizeof o);
}

struct conf_origin
conf_source_origin(const struct conf_source *s, unsigned line)
{
    const struct conf_origin *o = (const struct conf_origin *)buf_head(&s->origins);
    size_t n = buf_pending(&s->origins) / sizeof *o;
    while (n > 1 && o[n - 1].line > line)
        n--;
    return (struct conf_origin){line, o[n - 1].file, o[n - 1].file_line + line - o[n - 1].line};
}

/* ---- tokens ----------------------------------------------------------------------------------- */

static void
pass(struct scan *s, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        s->line += s->at[i] == '\n';
        s->to->lines += s->at[i] == '\n';
        s->begins = s->at[i] == '\n' || (s->begins && isblank((unsigned char)s->at[i]));
    }
    buf_append(&s->to->text, s->at, n);
    s->at += n;
}

/* The length of a comment, or of a text in quotes; 0: none begins here. */
static size_t
opaque(const struct scan *s)
{
    size_t left = (size_t)(s->end - s->at), n = 1;
    const char *close = NULL;
    if (*s->at == '"') {
        while (n < left && s->at[n] != '"')
            n += s->at[n] == '\\' ? 2 : 1;
        return n < left ? n + 1 : left;
    }
    if (*s->at == '#' || (left > 1 && memcmp(s->at, "//", 2) == 0))
        close = memchr(s->at, '\n', left);
    else if (left <= 1 || memcmp(s->at, "/*", 2) != 0)
        return 0;
    else if ((close = memmem(s->at + 2, left - 2, "*/", 2)) != NULL)
        close++; /* the slash belongs to it */
    return close ? (size_t)(close - s->at) + 1 : left;
}

/* libconfig fails on a comment that ends the text without a line break. */
static void
pass_opaque(struct scan *s, size_t n)
{
    bool is_comment = *s->at != '"';
    pass(s, n);
    if (is_comment && s->depth == 0 && s->at == s->end && s->at[-1] != '\n')
        buf_append(&s->to->text, "\n", 1);
}

static bool
is_word(char c)
{
    return isalnum((unsigned char)c) || strchr("-_*+.", c);
}

static bool
is_bool(const char *word, size_t n)
{
    return (n == 4 && strncasecmp(word, "true", n) == 0) ||
        (n == 5 && strncasecmp(word, "false", n) == 0);
}

static size_t
count_digits(const char *at, const char *end, bool hex)
{
    const char *from = at;
    while (at < end && (hex ? isxdigit((unsigned char)*at) : isdigit((unsigned char)*at)))
        at++;
    return (size_t)(at - from);
}

/* Behind a whole number; NULL: none is there. One or two L at its end ask libconfig for 64 bits. */
static const char *
whole_end(const char *at, const char *end)
{
    bool hex = end - at > 2 && at[0] == '0' && (at[1] | 32) == 'x';
    at += hex ? 2 : 0;
    size_t digits = count_digits(at, end, hex);
    at += digits;
    for (int i = 0; i < 2 && digits > 0 && at < end && *at == 'L'; i++)
        at++;
    return digits > 0 ? at : NULL;
}

/* Behind a number with a fraction or an exponent; NULL: none is there. */
static const char *
real_end(const char *at, const char *end)
{
    size_t digits = count_digits(at, end, false);
    at += digits;
    if (at < end && *at == '.') {
        size_t fraction = count_digits(++at, end, false);
        digits += fraction;
        at += fraction;
    }
    if (digits > 0 && at < end && (*at | 32) == 'e') {
        at += at + 1 < end && strchr("+-", at[1]) ? 2 : 1;
        digits = count_digits(at, end, false);
        at += digits;
    }
    return digits > 0 ? at : NULL;
}

static bool
is_number(const char *word, size_t n)
{
    const char *end = word + n;
    word += *word == '-' || *word == '+';
    return whole_end(word, end) == end || real_end(word, end) == end;
}

static bool
take_word(struct scan *s)
{
    size_t n = 0;
    while (s->at + n < s->end && is_word(s->at[n]))
        n++;
    if (!is_bool(s->at, n)) {
        if (isalpha((unsigned char)*s->at) || strchr("_*", *s->at)) { /* a name */
            pass(s, n);
            return true;
        }
        if (n >= CONF_NUMBER_MAX || !is_number(s->at, n))
            return scan_fail(s, "syntax error: ", s->at, n,
                " is not a number; strings and sizes with a unit must be in quotes");
    }
    buf_printf(&s->to->text, "%zu", buf_pending(&s->to->written));
    buf_append(&s->to->written, s->at, n);
    buf_append(&s->to->written, "", 1);
    s->at += n;
    s->begins = false;
    return true;
}

/* ---- includes --------------------------------------------------------------------------------- */

static bool scan(struct scan *s);

/* Puts the file's text into ours, and goes on behind the name. */
static bool
include(struct scan *s, const char *name, size_t n)
{
    char *path = strndup(name, n), why[CONF_ERROR_MAX];
    if (!path)
        return scan_fail(s, "out of memory while including ", name, n, "");
    buf_append(&s->to->files, &path, sizeof path);
    if (s->depth == DEPTH_MAX)
        return scan_fail(s, "includes are nested more than 10 deep: ", name, n, "");
    size_t length;
    char *text = conf_load(path, &length, why);
    if (!text)
        return scan_fail(s, "@include: ", why, strlen(why), "");
    struct scan inner = {.to = s->to,
        .at = text,
        .end = text + length,
        .file = path,
        .line = 1,
        .depth = s->depth + 1,
        .begins = true,
        .error = s->error};
    put_origin(&inner);
    bool ok = memchr(text, '\0', length)
        ? scan_fail(&inner, "contains NUL bytes; must be UTF-8 text", "", 0, "")
        : scan(&inner);
    free(text);
    s->at = name + n + 1;
    buf_append(&s->to->text, "\n", 1); /* what stands behind the name is of the including line */
    s->to->lines++;
    put_origin(s);
    return ok;
}

/* @include "FILE", alone in its line; anything else that begins with @ is libconfig's to refuse. */
static bool
take_at(struct scan *s)
{
    static const char word[] = "@include";
    const char *p = s->at + sizeof word - 1;
    if (!s->begins || (size_t)(s->end - s->at) < sizeof word ||
        memcmp(s->at, word, sizeof word - 1) != 0) {
        pass(s, 1);
        return true;
    }
    while (p < s->end && isblank((unsigned char)*p))
        p++;
    const char *close = p < s->end && *p == '"' ? memchr(p + 1, '"', (size_t)(s->end - p - 1))
                                                : NULL;
    if (close && close - p < PATH_MAX)
        return include(s, p + 1, (size_t)(close - p - 1));
    pass(s, 1);
    return true;
}

/* ---- all -------------------------------------------------------------------------------------- */

static bool
scan(struct scan *s)
{
    while (s->at < s->end) {
        size_t n = opaque(s);
        if (buf_pending(&s->to->text) > TEXT_MAX)
            return scan_fail(
                s, "it is larger than 16 MB with the files that it includes", "", 0, "");
        if (n > 0)
            pass_opaque(s, n);
        else if (!is_word(*s->at) && *s->at != '@')
            pass(s, 1);
        else if (*s->at == '@' ? !take_at(s) : !take_word(s))
            return false;
    }
    return true;
}

bool
conf_source_open(
    struct conf_source *s, const char *text, size_t n, const char *file, char error[CONF_ERROR_MAX])
{
    *s = (struct conf_source){.lines = 1};
    struct scan all = {.to = s,
        .at = text,
        .end = text + n,
        .file = file,
        .line = 1,
        .begins = true,
        .error = error};
    put_origin(&all);
    bool ok = scan(&all);
    buf_append(&s->text, "", 1);
    if (ok && !buf_failed(&s->text) && !buf_failed(&s->written) && !buf_failed(&s->origins) &&
        !buf_failed(&s->files))
        return true;
    if (ok)
        snprintf(error, CONF_ERROR_MAX, "%s: out of memory", file);
    return false;
}

void
conf_source_close(struct conf_source *s)
{
    char **files = (char **)buf_head(&s->files);
    for (size_t i = 0; i < buf_pending(&s->files) / sizeof *files; i++)
        free(files[i]);
    buf_destroy(&s->text);
    buf_destroy(&s->written);
    buf_destroy(&s->origins);
    buf_destroy(&s->files);
}

/* ---- numbers ---------------------------------------------------------------------------------- */

const char *
conf_source_written(const struct conf_source *s, int place)
{
    return buf_head(&s->written) + place;
}

/* One that does not fit 64 bits stays as it is: the parameter says what is allowed. */
void
conf_source_plain(const char *written, char plain[CONF_NUMBER_MAX])
{
    const char *digits = written + (*written == '-' || *written == '+');
    bool hex = digits[0] == '0' && (digits[1] | 32) == 'x';
    snprintf(plain, CONF_NUMBER_MAX, "%s", written);
    if (isalpha((unsigned char)*written)) {
        snprintf(plain, CONF_NUMBER_MAX, "%s", (*written | 32) == 't' ? "yes" : "no");
        return;
    }
    if (!hex && strpbrk(digits, ".eE")) {
        snprintf(plain, CONF_NUMBER_MAX, "%.15g", strtod(written, NULL));
        return;
    }
    errno = 0;
    unsigned long long value = strtoull(digits, NULL, hex ? 16 : 10);
    if (errno == 0)
        snprintf(plain, CONF_NUMBER_MAX, "%s%llu", *written == '-' ? "-" : "", value);
}
