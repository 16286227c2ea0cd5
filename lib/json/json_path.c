/* json_path.c - reading paths (see json_path.h).
 *
 * Recursive descent. Parentheses and filters in filters go NESTED_MAX deep, and json_match.c descends once
 * for each condition that && or || joins, so TESTS_MAX bounds its stack.
 */
#include "lib/json/json_path.h"

#include "lib/base/decimal.h"
#include "lib/base/text.h"
#include "lib/json/json_parse.h"

#define NESTED_MAX 32u
#define TESTS_MAX 1024u /* conditions of a path, in all its filters */
#define STEPS_MAX 256u  /* of a path; documents have no more levels */

struct reader {
    struct json_path *path;
    const char *text, *at, *end;
    unsigned nested, tests;
};

static bool read_steps(struct reader *r, uint32_t *first, bool *fixed);
static bool read_either(struct reader *r, uint32_t *test);

/* ---- characters ------------------------------------------------------------------------------ */

static int
peek(const struct reader *r)
{
    return r->at < r->end ? (unsigned char)*r->at : -1;
}

static int
peek_word(struct reader *r)
{
    while (peek(r) == ' ')
        r->at++;
    return peek(r);
}

static bool
take(struct reader *r, const char *word)
{
    size_t n = strlen(word);
    peek_word(r);
    if ((size_t)(r->end - r->at) < n || memcmp(r->at, word, n) != 0)
        return false;
    r->at += n;
    return true;
}

/* May it stand in a name without quotes? */
static bool
is_name(int c)
{
    return c > ' ' && c != 127 && !strchr(".[](){}\"'`,*?@=<>!&|~\\;", c);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* Appends a node, with bytes behind it. */
static uint32_t
add(struct reader *r, const void *node, size_t size, const char *bytes, size_t n)
{
    static const char fill[8];
    struct buf *b = &r->path->program;
    uint32_t at = (uint32_t)b->len;
    buf_append(b, node, size);
    buf_append(b, bytes, n);
    buf_append(b, fill, -b->len % 8);
    return at;
}

/* The place that names the next one: `next` is the first member of steps and selectors. */
static void
link(struct reader *r, uint32_t *first, uint32_t last, uint32_t new)
{
    if (!*first)
        *first = new;
    else if (!buf_failed(&r->path->program))
        memcpy(r->path->program.data + last, &new, sizeof new);
}

static uint32_t
add_test(struct reader *r, enum json_operator operator, uint32_t left, uint32_t right)
{
    struct json_test t = {(uint8_t) operator, left, right};
    return add(r, &t, sizeof t, "", 0);
}

/* ---- texts and numbers ----------------------------------------------------------------------- */

/* Between quotes of either kind; a backslash takes the next character as it is, or as JSON has it. The
 * text is then in path->scratch. */
static bool
read_quoted(struct reader *r)
{
    static const char known[] = "b\bf\fn\nr\rt\t";
    struct buf *to = &r->path->scratch;
    char quote = *r->at++;
    buf_truncate(to, 0);
    for (; r->at < r->end && *r->at != quote; r->at++) {
        char c = *r->at;
        if (c == '\\') {
            if (++r->at == r->end)
                return false;
            c = *r->at;
            const char *k = strchr(known, c);
            c = k && c && (k - known) % 2 == 0 ? k[1] : c;
        }
        buf_append(to, &c, 1);
    }
    return r->at++ < r->end;
}

static bool
read_integer(struct reader *r, int64_t *n)
{
    peek_word(r);
    const char *from = r->at;
    while (peek(r) == '-' || (peek(r) >= '0' && peek(r) <= '9'))
        r->at++;
    if (decimal_read(from, (size_t)(r->at - from), n))
        return true;
    r->at = from;
    return false;
}

/* Passes an array or object, to its last bracket; json_parse judges it. */
static void
pass_container(struct reader *r)
{
    uint32_t open = 0;
    bool text = false;
    for (; r->at < r->end; r->at++) {
        char c = *r->at;
        if (text && c == '\\')
            r->at += r->end - r->at > 1;
        else if (c == '"')
            text = !text;
        else if (!text && (c == '[' || c == '{'))
            open++;
        else if (!text && (c == ']' || c == '}') && --open == 0) {
            r->at++;
            return;
        }
    }
}

/* A number, text, word, array or object, as tokens. */
static bool
read_literal(struct reader *r, uint32_t *test)
{
    struct buf run = {0};
    struct json_parse e = {0};
    bool ok = true;
    const char *from = r->at;
    if (peek(r) == '"' || peek(r) == '\'') {
        ok = read_quoted(r);
        json_token_put_string(&run, JSON_STRING, r->path->scratch.data, r->path->scratch.len);
    } else {
        if (peek(r) == '[' || peek(r) == '{')
            pass_container(r);
        else
            while (is_name(peek(r)) || peek(r) == '.')
                r->at++;
        ok = json_parse(&run, from, (size_t)(r->at - from), &e);
        r->at = ok ? r->at : from;
    }
    if (ok) {
        struct json_test t = {.operator= JSON_TEST_LITERAL, .right = (uint32_t)run.len};
        *test = add(r, &t, sizeof t, run.data, run.len);
    }
    ok = ok && !buf_failed(&run);
    buf_destroy(&run);
    return ok;
}

/* ---- filters --------------------------------------------------------------------------------- */

/* @ or $ with steps, or a literal. */
static bool
read_operand(struct reader *r, uint32_t *test)
{
    uint32_t steps = 0;
    bool fixed;
    int c = peek_word(r);
    if (c != '@' && c != '$')
        return read_literal(r, test);
    r->at++;
    if (!read_steps(r, &steps, &fixed))
        return false;
    *test = add_test(r, c == '@' ? JSON_TEST_CURRENT : JSON_TEST_ROOT, steps, 0);
    return true;
}

static bool
read_comparison(struct reader *r, uint32_t *test)
{
    static const struct {
        const char *word;
        enum json_operator operator;
    } words[] = {{"==", JSON_TEST_EQUAL}, {"!=", JSON_TEST_UNEQUAL}, {"<=", JSON_TEST_LESS_EQUAL},
        {">=", JSON_TEST_MORE_EQUAL}, {"=~", JSON_TEST_MATCHES}, {"<", JSON_TEST_LESS},
        {">", JSON_TEST_MORE}};
    uint32_t left, right;
    if (r->tests++ == TESTS_MAX || !read_operand(r, &left))
        return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!take(r, words[i].word))
            continue;
        if (!read_operand(r, &right))
            return false;
        *test = add_test(r, words[i].operator, left, right);
        return true;
    }
    *test = add_test(r, JSON_TEST_THERE, left, 0);
    return true;
}

static bool
read_condition(struct reader *r, uint32_t *test)
{
    if (r->nested == NESTED_MAX)
        return false;
    r->nested++;
    bool not = peek_word(r) == '!', ok;
    r->at += not ;
    if (take(r, "("))
        ok = read_either(r, test) && take(r, ")");
    else
        ok = not ? read_condition(r, test) : read_comparison(r, test);
    if (ok && not )
        *test = add_test(r, JSON_TEST_NOT, *test, 0);
    r->nested--;
    return ok;
}

static bool
read_both(struct reader *r, uint32_t *test)
{
    uint32_t right;
    if (!read_condition(r, test))
        return false;
    while (take(r, "&&")) {
        if (!read_condition(r, &right))
            return false;
        *test = add_test(r, JSON_TEST_AND, *test, right);
    }
    return true;
}

static bool
read_either(struct reader *r, uint32_t *test)
{
    uint32_t right;
    if (!read_both(r, test))
        return false;
    while (take(r, "||")) {
        if (!read_both(r, &right))
            return false;
        *test = add_test(r, JSON_TEST_OR, *test, right);
    }
    return true;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static uint32_t
add_name(struct reader *r, const char *bytes, size_t n)
{
    struct json_selector s = {.kind = JSON_SELECT_NAME, .len = (uint32_t)n};
    return add(r, &s, sizeof s, bytes, n);
}

/* An index, or a slice. */
static bool
read_place(struct reader *r, struct json_selector *s)
{
    s->has_start = read_integer(r, &s->start);
    s->kind = JSON_SELECT_INDEX;
    s->step = 1;
    if (!take(r, ":"))
        return s->has_start;
    s->kind = JSON_SELECT_SLICE;
    s->has_end = read_integer(r, &s->end);
    if (!take(r, ":") || peek_word(r) == ']')
        return true;
    return read_integer(r, &s->step) && s->step > 0;
}

static bool
read_selector(struct reader *r, uint32_t *selector)
{
    struct json_selector s = {.kind = JSON_SELECT_ALL};
    int c = peek_word(r);
    if (c == '"' || c == '\'') {
        if (!read_quoted(r))
            return false;
        *selector = add_name(r, r->path->scratch.data, r->path->scratch.len);
        return true;
    }
    if (take(r, "?")) {
        s.kind = JSON_SELECT_IF;
        if (!read_either(r, &s.test))
            return false;
    } else if (!take(r, "*") && !read_place(r, &s)) {
        return false;
    }
    *selector = add(r, &s, sizeof s, "", 0);
    return true;
}

/* Behind the bracket. */
static bool
read_brackets(struct reader *r, uint32_t *selectors, bool *fixed)
{
    uint32_t last = 0, new;
    do {
        if (!read_selector(r, &new))
            return false;
        *fixed = *fixed && !*selectors;
        link(r, selectors, last, new);
        last = new;
    } while (take(r, ","));
    const struct json_selector *s = json_path_node(r->path, new);
    *fixed = *fixed && !buf_failed(&r->path->program) && s->kind <= JSON_SELECT_INDEX;
    return take(r, "]");
}

/* What stands behind a dot. */
static bool
read_name(struct reader *r, uint32_t *selectors, bool *fixed)
{
    const char *from = r->at;
    if (peek(r) == '*') {
        struct json_selector all = {.kind = JSON_SELECT_ALL};
        r->at++;
        *fixed = false;
        *selectors = add(r, &all, sizeof all, "", 0);
        return true;
    }
    while (is_name(peek(r)))
        r->at++;
    *selectors = add_name(r, from, (size_t)(r->at - from));
    return r->at > from;
}

/* All steps that follow. *fixed: they lead to one place at most. */
static bool
read_steps(struct reader *r, uint32_t *first, bool *fixed)
{
    uint32_t last = 0;
    *fixed = true;
    for (unsigned n = 0; peek(r) == '.' || peek(r) == '['; n++) {
        struct json_step s = {0};
        bool dot = *r->at == '.';
        r->at += dot;
        s.deep = dot && peek(r) == '.';
        r->at += s.deep;
        *fixed = *fixed && !s.deep;
        bool bracket = peek(r) == '[';
        r->at += bracket;
        if (n == STEPS_MAX ||
            !(bracket ? read_brackets(r, &s.selectors, fixed) : read_name(r, &s.selectors, fixed)))
            return false;
        uint32_t new = add(r, &s, sizeof s, "", 0);
        link(r, first, last, new);
        last = new;
    }
    return true;
}

/* The old way: .a.b, a.b, ["a"], [0], and . for the root. $a is a name. */
static bool
read_old(struct reader *r)
{
    struct json_step s = {0};
    if (r->end - r->at == 1 && *r->at == '.') {
        r->at++;
        return true;
    }
    if (peek(r) == '.' || peek(r) == '[')
        return read_steps(r, &r->path->steps, &r->path->fixed);
    bool fixed;
    if (!read_name(r, &s.selectors, &r->path->fixed))
        return false;
    uint32_t first = add(r, &s, sizeof s, "", 0), more = 0;
    if (!read_steps(r, &more, &fixed))
        return false;
    r->path->steps = first;
    r->path->fixed = r->path->fixed && fixed;
    link(r, &first, first, more);
    return true;
}

bool
json_path_read(struct json_path *p, const char *text, size_t n, size_t *wrong)
{
    static const char unused[8]; /* so that no node is at 0 */
    struct reader r = {.path = p, .text = text, .at = text, .end = text + n};
    buf_clear(&p->program, SIZE_MAX);
    buf_clear(&p->scratch, SIZE_MAX);
    buf_append(&p->program, unused, sizeof unused);
    p->steps = 0;
    p->fixed = true;
    p->old = !(n > 0 && text[0] == '$' && (n == 1 || text[1] == '.' || text[1] == '['));
    r.at += !p->old;
    size_t damaged = text_first_wrong(text, n); /* its names may become a document's */
    bool ok = n > 0 && (p->old ? read_old(&r) : read_steps(&r, &p->steps, &p->fixed)) &&
        r.at == r.end && damaged == n;
    if (damaged < n)
        r.at = text + damaged;
    *wrong = buf_failed(&p->program) || buf_failed(&p->scratch) ? SIZE_MAX : (size_t)(r.at - text);
    return ok && *wrong != SIZE_MAX;
}

bool
json_path_split(struct json_path *p, const char **name, size_t *n)
{
    struct json_step *before = NULL, *last = NULL;
    for (uint32_t at = p->steps; at; at = last->next) {
        before = last;
        last = (struct json_step *)(void *)(p->program.data + at);
    }
    if (!last || last->deep)
        return false;
    const struct json_selector *s = json_path_node(p, last->selectors);
    if (s->next || s->kind != JSON_SELECT_NAME)
        return false;
    *name = (const char *)(s + 1);
    *n = s->len;
    *(before ? &before->next : &p->steps) = 0;
    return true;
}

void
json_path_free(struct json_path *p)
{
    buf_destroy(&p->program);
    buf_destroy(&p->scratch);
}
