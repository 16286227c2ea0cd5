/* array_regex.c - see array_regex.h. */
#include "types/array/array_regex.h"

#include <ctype.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/xassert.h"

#define INVALID(why) "invalid regular expression: " why
#define REPEATS_MAX 255
#define NUMBER_MAX 0xFFFFFF /* longer numbers stay at this */

struct open_group {
    uint32_t begin;   /* in the translation */
    bool is_implicit; /* the reach of (?i), which ends with the group around it */
};

struct translator {
    const char *at, *end;
    struct buf *to;
    const char *error; /* the first one */
    size_t atom;       /* where the item that a quantifier would repeat begins in `to` */
    bool is_atom;      /* PCRE2 can repeat that item without a group around it */
    int captures, highest_reference;
    unsigned depth, explicit_depth;
    struct open_group *groups;
};

static void
refuse(struct translator *t, const char *error)
{
    t->error = t->error ? t->error : error;
    t->at = t->end;
}

static bool
is_next(const struct translator *t, const char *characters)
{
    return t->at < t->end && *t->at && strchr(characters, *t->at);
}

static bool
skip_text(struct translator *t, const char *text)
{
    const size_t n = strlen(text);
    const bool is_there = (size_t)(t->end - t->at) >= n && memcmp(t->at, text, n) == 0;
    t->at += is_there ? n : 0;
    return is_there;
}

/* Reads up to so many digits in base 10 or 16. -1: there is none. */
static int
read_number(struct translator *t, int base, unsigned digits)
{
    int number = -1;
    for (; digits > 0 && is_next(t, base == 10 ? "0123456789" : "0123456789abcdefABCDEF");
         digits--) {
        const int c = tolower(*t->at++), digit = isdigit(c) ? c - '0' : c - 'a' + 10;
        number = (number < 0 ? 0 : number * base) + digit;
        number = number < NUMBER_MAX ? number : NUMBER_MAX;
    }
    return number;
}

static void
begin_item(struct translator *t, bool is_atom)
{
    t->atom = t->to->len;
    t->is_atom = is_atom;
}

static void
put_byte(struct translator *t, unsigned char byte)
{
    if (isalnum(byte))
        buf_append(t->to, &byte, 1);
    else
        buf_printf(t->to, "\\x%02x", byte);
}

/* ---- brackets ---- */

static void
translate_class_name(struct translator *t)
{
    static const char *const names[] = {"alnum:]", "alpha:]", "ascii:]", "blank:]", "cntrl:]",
        "digit:]", "graph:]", "lower:]", "print:]", "punct:]", "space:]", "upper:]", "xdigit:]"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (skip_text(t, names[i])) {
            buf_printf(t->to, "[:%s", names[i]);
            return;
        }
    }
    refuse(t, INVALID("Unknown character class name"));
}

static void
translate_bracket_item(struct translator *t, bool is_first)
{
    const unsigned char *c = (const unsigned char *)t->at;
    const size_t left = (size_t)(t->end - t->at);
    if (left > 2 && c[1] == '-' && c[2] != ']') {
        put_byte(t, c[0]);
        buf_append_str(t->to, "-");
        put_byte(t, c[2]);
        t->at += 3;
        if (c[0] > c[2])
            refuse(t, INVALID("Invalid character range"));
    } else if (skip_text(t, "[.") || skip_text(t, "[=")) {
        refuse(t, INVALID("Unknown collating element"));
    } else if (skip_text(t, "[:")) {
        translate_class_name(t);
    } else if (c[0] == '-' && !is_first && left > 1 && c[1] != ']') {
        refuse(t, INVALID("Invalid character range"));
    } else {
        put_byte(t, (unsigned char)*t->at++);
    }
}

static void
translate_bracket(struct translator *t)
{
    buf_append_str(t->to, skip_text(t, "^") ? "[^" : "[");
    for (bool is_first = true; t->at < t->end && (is_first || *t->at != ']'); is_first = false)
        translate_bracket_item(t, is_first);
    if (!skip_text(t, "]"))
        refuse(t, INVALID("Missing ']'"));
    buf_append_str(t->to, "]");
}

/* ---- escapes ---- */

static void
translate_hex(struct translator *t)
{
    const bool has_braces = skip_text(t, "{");
    const int code = read_number(t, 16, has_braces ? ARRAY_REGEX_MAX : 2);
    if (has_braces && !skip_text(t, "}"))
        refuse(t, INVALID("Missing '}'"));
    else if (code > UINT8_MAX)
        buf_append_str(t->to, "[^\\x00-\\xff]");
    else
        put_byte(t, code < 0 ? 0 : (unsigned char)code);
}

static void
translate_quoted(struct translator *t)
{
    t->is_atom = false;
    while (t->at < t->end && !skip_text(t, "\\E")) {
        begin_item(t, true);
        put_byte(t, (unsigned char)*t->at++);
    }
}

static void
translate_escape(struct translator *t)
{
    /* TRE takes both ends of a text for word boundaries. json_pattern.c knows these assertions. */
    static const char *const assertions[][2] = {{"b", "(?:\\b|^|$)"}, {"B", "(?:(?!^|$)\\B)"},
        {"<", "(?:\\b(?=\\w))"}, {">", "(?:\\b(?<=\\w))"}};
    for (size_t i = 0; i < sizeof assertions / sizeof assertions[0]; i++) {
        if (skip_text(t, assertions[i][0])) {
            buf_append_str(t->to, assertions[i][1]);
            return;
        }
    }
    const int reference = read_number(t, 10, 1);
    if (reference >= 0)
        t->highest_reference = reference > t->highest_reference ? reference : t->highest_reference;
    else if (t->at == t->end)
        refuse(t, INVALID("Trailing backslash"));
    else if (is_next(t, "aefnrtdDsSwW"))
        buf_printf(t->to, "\\%c", *t->at++);
    else if (skip_text(t, "x"))
        translate_hex(t);
    else if (skip_text(t, "Q"))
        translate_quoted(t);
    else
        put_byte(t, (unsigned char)*t->at++);
}

/* ---- quantifiers ---- */

static void
enclose_item(struct translator *t)
{
    static const char head[3] = {'(', '?', ':'};
    const size_t n = t->to->len - t->atom;
    buf_append(t->to, head, sizeof head);
    if (buf_failed(t->to))
        return;
    memmove(t->to->data + t->atom + sizeof head, t->to->data + t->atom, n);
    memcpy(t->to->data + t->atom, head, sizeof head);
    buf_append_str(t->to, ")");
}

static void
translate_bounds(struct translator *t)
{
    const char *begin = t->at;
    const int least = read_number(t, 10, ARRAY_REGEX_MAX);
    const int most = skip_text(t, ",") ? read_number(t, 10, ARRAY_REGEX_MAX) : least;
    const bool descends = most >= 0 && least > most;
    if (!descends && (least > REPEATS_MAX || most > REPEATS_MAX))
        refuse(t, INVALID("Maximum repetition in {} larger than 255"));
    else if (!descends && t->at == t->end)
        refuse(t, INVALID("Missing '}'"));
    else if (descends || t->at == begin || !skip_text(t, "}"))
        refuse(t, INVALID("Invalid contents of {}"));
    else if (most < 0)
        buf_printf(t->to, "{%d,}", least < 0 ? 0 : least);
    else
        buf_printf(t->to, "{%d,%d}", least < 0 ? 0 : least, most);
}

static void
translate_quantifier(struct translator *t)
{
    if (!t->is_atom)
        enclose_item(t);
    t->is_atom = false;
    if (skip_text(t, "{"))
        translate_bounds(t);
    else
        buf_append(t->to, t->at++, 1);
    /* A lazy quantifier matches the same texts as a greedy one. */
    if (!skip_text(t, "?") && is_next(t, "*+"))
        refuse(t, INVALID("Invalid use of repetition operators"));
}

/* ---- groups ---- */

/* Reads what follows "(?". True: the flags hold for the rest of the enclosing group. */
static bool
translate_flags(struct translator *t)
{
    for (bool sets = true; is_next(t, "inrU-"); t->at++) {
        sets &= *t->at != '-';
        if (*t->at == 'i')
            buf_append_str(t->to, sets ? "(?i)" : "(?-i)");
        else if (*t->at == 'n')
            buf_append_str(t->to, sets ? "(?-s)" : "(?s)");
    }
    if (skip_text(t, ":"))
        return false;
    if (skip_text(t, "#"))
        while (t->at < t->end && *t->at != ')')
            t->at++;
    if (!skip_text(t, ")"))
        refuse(t, INVALID("Invalid regexp"));
    return true;
}

static void
open_group(struct translator *t)
{
    struct open_group *group = &t->groups[t->depth++];
    *group = (struct open_group){.begin = (uint32_t)t->to->len};
    buf_append_str(t->to, "(?:");
    if (skip_text(t, "?"))
        group->is_implicit = translate_flags(t);
    else
        t->captures++;
    t->explicit_depth += !group->is_implicit;
    begin_item(t, false);
}

static void
close_implicit_groups(struct translator *t)
{
    for (; t->depth > 0 && t->groups[t->depth - 1].is_implicit; t->depth--)
        buf_append_str(t->to, ")");
}

static void
close_group(struct translator *t)
{
    close_implicit_groups(t);
    xassert(t->depth > 0);
    buf_append_str(t->to, ")");
    t->atom = t->groups[--t->depth].begin;
    t->explicit_depth--;
}

/* ---- the pattern ---- */

static void
translate_item(struct translator *t)
{
    const char c = *t->at++;
    begin_item(t, c != '^' && c != '$');
    if (c == '(')
        open_group(t);
    else if (c == ')' && t->explicit_depth > 0)
        close_group(t);
    else if (c == '[')
        translate_bracket(t);
    else if (c == '\\')
        translate_escape(t);
    else if (c == '.' || c == '^' || c == '$' || c == '|')
        buf_append(t->to, &c, 1);
    else
        put_byte(t, (unsigned char)c);
    if (c == '|')
        begin_item(t, false);
}

const char *
array_regex_translate(struct buf *to, const char *pattern, size_t n, bool ignores_case)
{
    struct open_group groups[ARRAY_REGEX_MAX];
    xassert(n <= ARRAY_REGEX_MAX && to->len == 0);
    if (n == 0)
        return "regular expression is empty";
    struct translator t = {
        .at = pattern, .end = pattern + n, .to = to, .highest_reference = -1, .groups = groups};
    buf_append_str(to, ignores_case ? "(?si)" : "(?s)");
    begin_item(&t, false);
    while (t.at < t.end)
        (is_next(&t, "*+?{") ? translate_quantifier : translate_item)(&t);
    close_implicit_groups(&t);
    if (t.depth > 0)
        refuse(&t, INVALID("Missing ')'"));
    else if (t.highest_reference > t.captures)
        refuse(&t, INVALID("Invalid back reference"));
    else if (t.highest_reference >= 0)
        refuse(&t, "regular expression backreferences are not supported");
    return t.error;
}
