/* json_split.c - see json_split.h. */
#include "lib/json/json_split.h"

#include <string.h>
#include <sys/param.h>

#include "lib/json/json_token.h"

#define UNICODE_ESCAPE_BYTES 6u

struct split {
    const char *text;
    size_t n, at, limit;
    char open[JSON_DEPTH_MAX + 1]; /* the first byte of each value that is being cut */
    unsigned depth;
    bool after_member; /* the innermost container needs a comma before its next member */
    struct buf piece;
    json_split_fn *fn;
    void *arg;
};

/* 0 if the byte begins no value that can be cut. */
static char
closer_of(char opener)
{
    return (char)(opener == '[' ? ']' : opener == '{' ? '}' : opener == '"' ? '"' : 0);
}

/* Moves to the next byte that is no blank, and returns it; 0 at the end. */
static char
split_peek(struct split *s)
{
    while (s->at < s->n && s->text[s->at] && strchr(" \t\r\n", s->text[s->at]))
        s->at++;
    return (char)(s->at < s->n ? s->text[s->at] : 0);
}

/* Where the name or value at s->at ends, with its blanks; `end` if it does not before that. */
static size_t
end_of_value(const struct split *s, size_t end)
{
    size_t nested = 0;
    bool in_string = false;
    for (size_t at = s->at; at < end; at++) {
        const char c = s->text[at];
        if (c == '"')
            in_string = !in_string;
        else if (in_string)
            at += c == '\\';
        else if (c == '[' || c == '{')
            nested++;
        else if (c == ']' || c == '}' ? nested-- == 0 : nested == 0 && (c == ',' || c == ':'))
            return at;
    }
    return end;
}

/* Hands out the text from `from` to s->at. inner: it ends by opening a value with this byte, or
 * 0. */
static bool
split_emit(struct split *s, size_t from, char inner)
{
    const char outer = (char)(s->depth > 0 ? s->open[s->depth - 1] : 0);
    buf_truncate(&s->piece, 0);
    buf_append(&s->piece, &outer, outer != 0);
    buf_append(&s->piece, s->text + from, s->at - from);
    buf_append(&s->piece, &(char){closer_of(inner)}, inner != 0);
    buf_append(&s->piece, &(char){closer_of(outer)}, outer != 0);
    return !buf_failed(&s->piece) && s->fn(s->arg, s->depth, s->piece.data, s->piece.len);
}

static bool
split_enter(struct split *s, size_t from)
{
    const char opener = s->text[s->at++];
    if (s->depth == sizeof s->open || !split_emit(s, from, opener))
        return false;
    s->open[s->depth++] = opener;
    s->after_member = false;
    return true;
}

/* A cut must not separate the bytes of a character, or a pair of surrogates. */
static bool
continues_character(const char *p, size_t left)
{
    return (*p & 0xc0) == 0x80 ||
        (left > 3 && p[0] == '\\' && p[1] == 'u' && (p[2] | 0x20) == 'd' && (p[3] | 0x20) >= 'c');
}

static bool
split_characters(struct split *s)
{
    const size_t from = s->at;
    while (s->at + 1 < s->n && s->text[s->at] != '"') {
        const char *p = s->text + s->at;
        if (s->at - from >= s->limit && !continues_character(p, s->n - s->at))
            break;
        s->at += *p != '\\' ? 1 : p[1] == 'u' ? UNICODE_ESCAPE_BYTES : 2;
    }
    return s->at > from && s->at < s->n && split_emit(s, from, 0);
}

static bool
split_pass(struct split *s, char separator)
{
    return split_peek(s) == separator && ++s->at < s->n;
}

static bool
split_members(struct split *s, bool have_names)
{
    if (s->after_member && !split_pass(s, ','))
        return false;
    const size_t from = s->at;
    s->after_member = true;
    do {
        s->at = have_names ? end_of_value(s, s->n) : s->at;
        if (have_names && !split_pass(s, ':'))
            return false;
        const bool can_be_cut = closer_of(split_peek(s)) != 0;
        const size_t most = can_be_cut ? MIN(s->at + s->limit, s->n) : s->n;
        const size_t end = end_of_value(s, most);
        if (end == s->at || end == s->n)
            return false;
        if (end == most)
            return split_enter(s, from);
        s->at = end;
    } while (s->at - from < s->limit && split_pass(s, ','));
    return split_emit(s, from, 0);
}

static bool
split_step(struct split *s)
{
    const char opener = s->open[s->depth - 1];
    if (opener != '"')
        split_peek(s);
    if (s->at == s->n)
        return false;
    if (s->text[s->at] != closer_of(opener))
        return opener == '"' ? split_characters(s) : split_members(s, opener == '{');
    s->at++;
    s->depth--;
    s->after_member = true;
    return true;
}

bool
json_split(const char *text, size_t n, size_t limit, json_split_fn *fn, void *arg)
{
    struct split s = {.text = text, .n = n, .limit = limit, .fn = fn, .arg = arg};
    bool ok = closer_of(split_peek(&s)) != 0 && split_enter(&s, s.at);
    while (ok && s.depth > 0)
        ok = split_step(&s);
    buf_destroy(&s.piece);
    split_peek(&s);
    return ok && s.at == n;
}
