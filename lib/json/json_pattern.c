/* json_pattern.c - analyzes and rewrites the text of a regular expression (see json_pattern.h).
 *
 * PCRE2's DFA matcher keeps a count in the state of a repeated character, so [a-z]+ gets one state
 * for each letter of a word. A repeated group has no count. So the form for that matcher has each
 * repeated character in a group: (?:[a-z])+.
 *
 * Source: pcre2pattern(3), pcre2matching(3).
 */
#include "lib/json/json_pattern.h"

#include <ctype.h>
#include <string.h>

#define UNICODE_CHARACTERS 0x110000u
#define REPEATS_MAX 65535u
#define HEX_DIGITS "0123456789abcdefABCDEF"

struct scanner {
    const char *at, *end;
};

static bool
is_one_of(const struct scanner *s, const char *characters)
{
    return s->at < s->end && *s->at && strchr(characters, *s->at);
}

static bool
accept_one_of(struct scanner *s, const char *characters)
{
    bool there = is_one_of(s, characters);
    s->at += there;
    return there;
}

static void
skip_all(struct scanner *s, const char *characters)
{
    while (accept_one_of(s, characters)) {
    }
}

static void
skip_past(struct scanner *s, char last)
{
    while (s->at < s->end && *s->at++ != last) {
    }
}

static void
skip_character(struct scanner *s)
{
    s->at += s->at < s->end;
    while (s->at < s->end && (*s->at & 0xC0) == 0x80)
        s->at++;
}

/* ---- items: each function returns false for one that the automaton cannot have ---------------- */

/* After the backslash. */
static bool
skip_escape(struct scanner *s)
{
    bool property = accept_one_of(s, "pP");
    if (!property && !accept_one_of(s, "x")) {
        bool plain = s->at < s->end &&
            (!isalnum((unsigned char)*s->at) || is_one_of(s, "dDsSwWhHvVbBAzZaefnrt"));
        skip_character(s);
        return plain;
    }
    if (accept_one_of(s, "{"))
        skip_past(s, '}');
    else if (property)
        skip_character(s);
    else if (accept_one_of(s, HEX_DIGITS))
        accept_one_of(s, HEX_DIGITS);
    return true;
}

/* After the bracket. */
static bool
skip_class(struct scanner *s)
{
    bool plain = true;
    accept_one_of(s, "^");
    accept_one_of(s, "]");
    while (s->at < s->end && !accept_one_of(s, "]")) {
        if (accept_one_of(s, "\\")) {
            plain &= skip_escape(s);
        } else if (!accept_one_of(s, "[")) {
            skip_character(s);
        } else if (accept_one_of(s, ":")) { /* [:alpha:] */
            skip_all(s, "^abcdefghijklmnopqrstuvwxyz");
            plain &= accept_one_of(s, ":") && accept_one_of(s, "]");
        }
    }
    return plain;
}

/* After the parenthesis: a plain or named group, or options. */
static bool
skip_group_head(struct scanner *s)
{
    if (!accept_one_of(s, "?"))
        return !is_one_of(s, "*");
    accept_one_of(s, "P");
    if (accept_one_of(s, "<")) {
        bool named = !is_one_of(s, "=!*");
        skip_past(s, '>');
        return named;
    }
    skip_all(s, "imsU-");
    return accept_one_of(s, ":)");
}

/* Skips an assertion of ARGREP's \<, \> or \B. These look at one character at most. */
static bool
skip_word_assertion(struct scanner *s)
{
    static const char *const assertions[] = {"(?=\\w)", "(?<=\\w)", "(?!^|$)"};
    for (size_t i = 0; i < sizeof assertions / sizeof assertions[0]; i++) {
        const size_t n = strlen(assertions[i]);
        if ((size_t)(s->end - s->at) >= n && memcmp(s->at, assertions[i], n) == 0) {
            s->at += n;
            return true;
        }
    }
    return false;
}

static bool
skip_item(struct scanner *s)
{
    if (skip_word_assertion(s))
        return true;
    if (accept_one_of(s, "\\"))
        return skip_escape(s);
    if (accept_one_of(s, "["))
        return skip_class(s);
    if (accept_one_of(s, "("))
        return skip_group_head(s);
    skip_character(s);
    return true;
}

/* Skips a quantifier, if one follows. False: it is possessive, or versions of PCRE2 differ in
 * whether it is one. */
static bool
skip_quantifier(struct scanner *s)
{
    struct scanner braces = *s;
    if (accept_one_of(&braces, "{")) {
        bool begins = is_one_of(&braces, "0123456789");
        skip_all(&braces, "0123456789");
        accept_one_of(&braces, ",");
        skip_all(&braces, "0123456789");
        if (!begins || !accept_one_of(&braces, "}"))
            return !is_one_of(&braces, " \t}");
        *s = braces;
    } else if (!accept_one_of(s, "*+?")) {
        return true;
    }
    return accept_one_of(s, "?") || !accept_one_of(s, "+");
}

/* ---- the pattern ----------------------------------------------------------------------------- */

static void
put_item(struct buf *to, const char *item, const char *quantifier, const char *end)
{
    bool grouped = quantifier < end && *item != ')' && (*quantifier == '+' || *quantifier == '{');
    buf_append_str(to, grouped ? "(?:" : "");
    buf_append(to, item, (size_t)(quantifier - item));
    buf_append_str(to, grouped ? ")" : "");
    buf_append(to, quantifier, (size_t)(end - quantifier));
}

bool
json_pattern_for_automaton(struct buf *to, const char *pattern, size_t n, bool whole)
{
    struct scanner s = {n ? pattern : "", NULL};
    s.end = s.at + n;
    if (to)
        buf_append_str(to, whole ? "(?:" : "(?s:.*)(?:");
    while (s.at < s.end) {
        const char *item = s.at;
        if (!skip_item(&s))
            return false;
        const char *quantifier = s.at;
        if (!skip_quantifier(&s))
            return false;
        if (to)
            put_item(to, item, quantifier, s.at);
    }
    if (to)
        buf_append_str(to, whole ? ")\\z" : ")");
    return true;
}

static uint32_t
read_repeats(struct scanner *s)
{
    uint32_t n = 0;
    for (; is_one_of(s, "0123456789") && n <= REPEATS_MAX; s->at++)
        n = n * 10 + (uint32_t)(*s->at - '0');
    return n <= REPEATS_MAX ? n : 0;
}

/* After a brace. */
static void
add_repeats(struct json_pattern_costs *costs, struct scanner s)
{
    uint32_t least = read_repeats(&s), most = accept_one_of(&s, ",") ? read_repeats(&s) : 0;
    most = most > least ? most : least;
    costs->repeats = least > costs->repeats ? least : costs->repeats;
    costs->most_repeats = most > costs->most_repeats ? most : costs->most_repeats;
}

/* After the hyphen of a range: the code point at which it ends, or a higher one. 0 for ASCII. */
static uint32_t
range_end(struct scanner s)
{
    uint32_t code = 0;
    unsigned first = *s.at & 0xFF;
    if (first >= 0xF0 && s.end - s.at > 1)
        return (first & 7) << 18 | (uint32_t)(s.at[1] & 63) << 12 | 0xFFF;
    if (!accept_one_of(&s, "\\"))
        return first >= 0x80 ? 0xFFFF : 0;
    if (!accept_one_of(&s, "x") || !accept_one_of(&s, "{"))
        return is_one_of(&s, "oNQE") || (s.at < s.end && (*s.at & 0x80)) ? UNICODE_CHARACTERS : 0;
    for (; is_one_of(&s, HEX_DIGITS) && code < UNICODE_CHARACTERS; s.at++)
        code = code * 16 + (uint32_t)(*s.at <= '9' ? *s.at - '0' : (*s.at | ' ') - 'a' + 10);
    return code < UNICODE_CHARACTERS ? code : UNICODE_CHARACTERS;
}

/* Has it (?i) or the like anywhere? */
static bool
may_ignore_case(struct scanner s)
{
    while (s.at < s.end) {
        skip_past(&s, '(');
        if (!accept_one_of(&s, "?"))
            continue;
        skip_all(&s, "^mnsxJU");
        if (accept_one_of(&s, "i"))
            return true;
    }
    return false;
}

/* A class that skip_class does not understand may reach to the pattern's end. */
static void
add_class(struct json_pattern_costs *costs, struct scanner *s, bool ignores_case)
{
    const char *from = s->at;
    uint32_t wide = 0; /* characters beyond ASCII, and escapes that may name some */
    if (!skip_class(s))
        s->at = s->end;
    for (const char *c = from; c < s->at; c++) {
        bool is_wide = (*c & 0xC0) == 0xC0 || (*c == '\\' && c + 1 < s->at && isalpha(c[1] & 0xFF));
        wide += is_wide;
        if (ignores_case && c > from && c[-1] == '-')
            costs->folded_characters += range_end((struct scanner){c, s->at});
    }
    if (wide && s->at - from > costs->class_bytes)
        costs->class_bytes = (uint32_t)(s->at - from);
}

struct json_pattern_costs
json_pattern_costs(const char *pattern, size_t n)
{
    struct json_pattern_costs costs = {0};
    if (n == 0)
        return costs;
    bool ignores_case = may_ignore_case((struct scanner){pattern, pattern + n});
    for (const char *c = pattern; c < pattern + n; c++) {
        bool escape = c - pattern >= 2 && c[-2] == '\\' && c[-1] == 'x';
        if (*c == '{' && !escape)
            add_repeats(&costs, (struct scanner){c + 1, pattern + n});
    }
    for (struct scanner s = {pattern, pattern + n}; s.at < s.end;) {
        if (accept_one_of(&s, "[")) {
            add_class(&costs, &s, ignores_case);
        } else {
            accept_one_of(&s, "\\");
            skip_character(&s);
        }
    }
    return costs;
}
