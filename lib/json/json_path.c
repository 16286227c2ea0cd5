/* json_path.c - reading paths (see json_path.h).
 *
 * Recursive descent. Parentheses and filters in filters go NESTED_MAX deep, and json_match.c descends once
 * for each condition that && or || joins, so TESTS_MAX bounds its stack.
 */
#include "lib/json/json_path.h"

#include <stdio.h>

#include "lib/base/decimal.h"
#include "lib/base/text.h"
#include "lib/json/json_legacy.h"
#include "lib/json/json_parse.h"

#define NESTED_MAX 32u
#define TESTS_MAX 1024u /* conditions of a path, in all its filters */
#define STEPS_MAX 256u  /* of a path; documents have no more levels */
#define SELECTORS_MAX (1u << 20)
#define TEXT_MAX (64u << 20)   /* bytes; a program's offsets have 32 bits */
#define STEPS_PER_BYTE 2u      /* of work */
#define KEPT_BYTES (64u << 10) /* bytes of a buffer that stay for the next path */

struct reader {
    struct json_path *path;
    struct json_work *work;
    struct json_path_error *error;
    const char *text, *at, *end;
    unsigned nested, tests, selectors, regexes;
};

static bool read_steps(struct reader *r, uint32_t *first, bool *fixed);
static bool read_or(struct reader *r, uint32_t *test);
static bool read_operand(struct reader *r, uint32_t *test);

/* Gives a better reason than that the text has no known form. Returns false. */
static bool
set_path_error(struct reader *r, const char *at, const char *why)
{
    r->at = at;
    snprintf(r->error->why, sizeof r->error->why, "%s", why);
    return false;
}

/* ---- characters ------------------------------------------------------------------------------ */

static int
peek(const struct reader *r)
{
    return r->at < r->end ? (unsigned char)*r->at : -1;
}

static int
peek_word(struct reader *r)
{
    while (peek(r) == ' ' || peek(r) == '\t' || peek(r) == '\n' || peek(r) == '\r')
        if (*r->at++ != ' ')
            json_legacy_differs(r->work);
    return peek(r);
}

/* Call it where 0.4.0 took no blank in front. */
static void
note_blank(struct reader *r)
{
    if (r->at > r->text && r->at[-1] == ' ')
        json_legacy_differs(r->work);
}

static bool
accept_word(struct reader *r, const char *word)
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
is_name_character(int c)
{
    static const bool reserved[128] = {['.'] = 1,
        ['['] = 1,
        [']'] = 1,
        ['('] = 1,
        [')'] = 1,
        ['{'] = 1,
        ['}'] = 1,
        ['"'] = 1,
        ['\''] = 1,
        [','] = 1,
        ['*'] = 1,
        ['?'] = 1,
        ['@'] = 1,
        ['='] = 1,
        ['<'] = 1,
        ['>'] = 1,
        ['!'] = 1,
        ['&'] = 1,
        ['|'] = 1,
        ['\\'] = 1,
        [';'] = 1,
        [127] = 1};
    return c > 127 || (c > ' ' && !reserved[c]);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* Appends a node, with bytes after it. */
static uint32_t
add_node(struct reader *r, const void *node, size_t size, const char *bytes, size_t n)
{
    static const char fill[8];
    struct buf *b = &r->path->program;
    uint32_t at = (uint32_t)b->len;
    buf_append(b, node, size);
    buf_append(b, bytes, n);
    buf_append(b, fill, -b->len % 8);
    return at;
}

/* Links a node after the last one: `next` is the first member of steps and selectors. */
static void
link_node(struct reader *r, uint32_t *first, uint32_t last, uint32_t new)
{
    if (!*first)
        *first = new;
    else if (!buf_failed(&r->path->program))
        memcpy(r->path->program.data + last, &new, sizeof new);
}

static uint32_t
add_test(struct reader *r, enum json_operator operator, uint32_t left, uint32_t right)
{
    struct json_test t = {.operator=(uint8_t) operator, .left = left, .right = right};
    return add_node(r, &t, sizeof t, "", 0);
}

/* A test that has been added. After a failed allocation it is a harmless one. */
static const struct json_test *
test_at(const struct reader *r, uint32_t test)
{
    static const struct json_test lost = {.operator= JSON_TEST_CURRENT };
    return buf_failed(&r->path->program) ? &lost : json_path_node(r->path, test);
}

/* ---- texts and numbers ----------------------------------------------------------------------- */

/* At a backslash. Appends the character that the escape means. */
static bool
read_escape(struct reader *r, bool for_regex)
{
    const char *from = r->at;
    if (for_regex && !r->path->lenient && r->end - from > 1 && from[1] == 'b')
        return set_path_error(r, from, "\\b is a backspace here; write \\\\b for a word boundary");
    bool is_letter = r->end - from > 1 && from[1] == 'u' && json_legacy_applies(r->work);
    size_t n = is_letter ? 0 : json_parse_escape(&r->path->scratch, from, (size_t)(r->end - from));
    if (n == 0 && r->end - from > 1 && (from[1] == '\'' || r->path->lenient)) {
        buf_append(&r->path->scratch, from + 1, 1);
        n = 2;
    }
    r->at += n;
    return n > 0 || set_path_error(r, from, "invalid escape; write \\\\ for a backslash");
}

/* Reads a text between quotes of either kind into path->scratch. */
static bool
read_quoted(struct reader *r, bool for_regex)
{
    char quote = *r->at++;
    buf_truncate(&r->path->scratch, 0);
    while (true) {
        const char *from = r->at;
        while (r->at < r->end && *r->at != quote && *r->at != '\\')
            r->at++;
        buf_append(&r->path->scratch, from, (size_t)(r->at - from));
        if (r->at == r->end)
            return set_path_error(r, r->at, "expected the closing quote");
        if (*r->at == quote) {
            r->at++;
            return true;
        }
        if (!read_escape(r, for_regex))
            return false;
    }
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

/* Skips an array or object, to its last bracket; json_parse checks it. */
static void
skip_container(struct reader *r)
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

static void
report_progress(void *work)
{
    json_work_report(work);
}

/* A number, text, word, array or object, as tokens. A text also stays in path->scratch. */
static bool
read_literal(struct reader *r, uint32_t *test, bool for_regex)
{
    struct buf run = {0};
    struct json_parse e = {.rest = report_progress, .arg = r->work};
    bool ok = true;
    const char *from = r->at;
    if (peek(r) == '"' || peek(r) == '\'') {
        ok = read_quoted(r, for_regex);
        json_token_put_string(&run, JSON_STRING, r->path->scratch.data, r->path->scratch.len);
    } else {
        if (peek(r) == '[' || peek(r) == '{')
            skip_container(r);
        else
            while (is_name_character(peek(r)) || peek(r) == '.')
                r->at++;
        ok = json_parse(&run, from, (size_t)(r->at - from), &e);
        r->at = ok ? r->at : from;
    }
    if (ok) {
        struct json_test t = {.operator= JSON_TEST_LITERAL, .right = (uint32_t)run.len};
        *test = add_node(r, &t, sizeof t, run.data, run.len);
    }
    if (buf_failed(&run))
        ok = json_work_stop(r->work, JSON_STOP_MEMORY);
    buf_destroy(&run);
    return ok;
}

/* ---- filters --------------------------------------------------------------------------------- */

static bool
is_query(const struct json_test *t)
{
    return t->operator== JSON_TEST_CURRENT || t->operator== JSON_TEST_ROOT;
}

/* At @ or $. */
static bool
read_query(struct reader *r, uint32_t *test)
{
    struct json_test t = {.operator= * r->at++ == '@' ? JSON_TEST_CURRENT : JSON_TEST_ROOT };
    if (t.operator== JSON_TEST_ROOT)
        t.slot = r->path->roots++;
    if (!read_steps(r, &t.left, &t.fixed))
        return false;
    *test = add_node(r, &t, sizeof t, "", 0);
    return true;
}

/* A function's argument that is one value at most (RFC 9535, 2.4.3). */
static bool
read_value_argument(struct reader *r, uint32_t *test)
{
    peek_word(r);
    const char *from = r->at;
    if (!read_operand(r, test))
        return false;
    return !is_query(test_at(r, *test)) || test_at(r, *test)->fixed ||
        set_path_error(r, from, "this argument may match several values; use value() or count()");
}

static bool
read_query_argument(struct reader *r, uint32_t *test)
{
    int c = peek_word(r);
    return c == '@' || c == '$'
        ? read_query(r, test)
        : set_path_error(r, r->at, "expected a path that begins with @ or $");
}

/* After the parenthesis of length, count or value. */
static bool
read_function(struct reader *r, enum json_operator function, uint32_t *test)
{
    uint32_t argument;
    json_legacy_differs(r->work);
    if (r->nested == NESTED_MAX)
        return set_path_error(r, r->at, "conditions are nested more than 32 deep");
    r->nested++;
    bool ok = function == JSON_TEST_LENGTH ? read_value_argument(r, &argument)
                                           : read_query_argument(r, &argument);
    r->nested--;
    if (ok)
        *test = add_test(r, function, argument, 0);
    return ok && accept_word(r, ")");
}

/* @ or $ with steps, a function that has a value, or a literal. */
static bool
read_operand(struct reader *r, uint32_t *test)
{
    int c = peek_word(r);
    return c == '@' || c == '$'     ? read_query(r, test)
        : accept_word(r, "length(") ? read_function(r, JSON_TEST_LENGTH, test)
        : accept_word(r, "count(")  ? read_function(r, JSON_TEST_COUNT, test)
        : accept_word(r, "value(")  ? read_function(r, JSON_TEST_VALUE, test)
                                    : read_literal(r, test, false);
}

/* Gives a test the next one of the path's regexes. */
static bool
assign_regex(struct reader *r, struct json_test *t)
{
    static const struct json_regex unset;
    struct buf *regexes = &r->path->regexes;
    t->slot = r->regexes++;
    if (regexes->len / sizeof unset > t->slot)
        return true;
    buf_append(regexes, &unset, sizeof unset);
    bool ok = !buf_failed(regexes);
    regexes->failed = false; /* it still has the others */
    return ok || json_work_stop(r->work, JSON_STOP_MEMORY);
}

/* Compiles the quoted pattern that was just read, which began at `from`. */
static bool
compile_regex(struct reader *r, const struct json_test *t, const char *from)
{
    char why[JSON_REGEX_ERROR_MAX];
    struct json_regex *regex = json_path_regex(r->path, t->slot);
    enum json_regex_status status = json_regex_compile(
        regex, t->use, r->path->scratch.data, r->path->scratch.len, r->work);
    if (status == JSON_REGEX_NO_MEMORY)
        return json_work_stop(r->work, JSON_STOP_MEMORY);
    if (status == JSON_REGEX_READY || r->path->lenient)
        return !r->work->stop;
    json_regex_error(regex, why);
    snprintf(r->error->why, sizeof r->error->why, "invalid regular expression: %s", why);
    r->at = from;
    return false;
}

/* The pattern that `text` is to match. */
static bool
read_pattern(struct reader *r, enum json_regex_use use, uint32_t text, uint32_t *test)
{
    struct json_test t = {.operator= JSON_TEST_MATCHES, .use = (uint8_t)use, .left = text};
    bool is_operator = use == JSON_REGEX_OPERATOR, quoted = peek_word(r) == '"' || peek(r) == '\'';
    const char *from = r->at;
    if (json_legacy_applies(r->work) && is_operator)
        t.use = JSON_REGEX_LEGACY;
    bool ok = assign_regex(r, &t) &&
        (quoted               ? read_literal(r, &t.right, is_operator) && compile_regex(r, &t, from)
                : is_operator ? read_operand(r, &t.right)
                              : read_value_argument(r, &t.right));
    if (ok)
        *test = add_node(r, &t, sizeof t, "", 0);
    return ok;
}

/* After the parenthesis of match or search. */
static bool
read_regex_function(struct reader *r, enum json_regex_use use, uint32_t *test)
{
    uint32_t text;
    return read_value_argument(r, &text) && accept_word(r, ",") &&
        read_pattern(r, use, text, test) && accept_word(r, ")");
}

/* An operand that is not compared: a path, true or false. */
static bool
add_lone_operand(struct reader *r, uint32_t operand, uint32_t *test)
{
    const struct json_test *t = test_at(r, operand);
    enum json_kind kind = t->operator== JSON_TEST_LITERAL
        ? json_token_kind((const uint8_t *)(t + 1))
        : JSON_NULL;
    if (is_query(t))
        *test = add_test(r, JSON_TEST_THERE, operand, 0);
    else if (kind == JSON_TRUE || kind == JSON_FALSE || r->path->lenient)
        *test = add_test(r, JSON_TEST_CONSTANT, kind == JSON_TRUE, 0);
    else
        return set_path_error(r, r->at, "expected one of the following: ==, !=, <, <=, >, >=, =~");
    return true;
}

static bool
read_comparison(struct reader *r, uint32_t *test)
{
    static const struct {
        const char *word;
        enum json_operator operator;
    } words[] = {{"==", JSON_TEST_EQUAL}, {"!=", JSON_TEST_UNEQUAL}, {"<=", JSON_TEST_LESS_EQUAL},
        {">=", JSON_TEST_MORE_EQUAL}, {"<", JSON_TEST_LESS}, {">", JSON_TEST_MORE}};
    uint32_t left, right;
    if (r->tests++ == TESTS_MAX)
        return set_path_error(r, r->at, "a path is limited to 1024 conditions");
    if (accept_word(r, "match("))
        return read_regex_function(r, JSON_REGEX_MATCH, test);
    if (accept_word(r, "search("))
        return read_regex_function(r, JSON_REGEX_SEARCH, test);
    if (!read_operand(r, &left))
        return false;
    if (accept_word(r, "=~"))
        return read_pattern(r, JSON_REGEX_OPERATOR, left, test);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!accept_word(r, words[i].word))
            continue;
        if (!read_operand(r, &right))
            return false;
        *test = add_test(r, words[i].operator, left, right);
        return true;
    }
    return add_lone_operand(r, left, test);
}

static bool
read_condition(struct reader *r, uint32_t *test)
{
    if (r->nested == NESTED_MAX)
        return set_path_error(r, r->at, "conditions are nested more than 32 deep");
    r->nested++;
    bool not = peek_word(r) == '!', ok;
    r->at += not ;
    if (accept_word(r, "("))
        ok = read_or(r, test) && accept_word(r, ")");
    else
        ok = not ? read_condition(r, test) : read_comparison(r, test);
    if (ok && not )
        *test = add_test(r, JSON_TEST_NOT, *test, 0);
    r->nested--;
    return ok;
}

static bool
read_and(struct reader *r, uint32_t *test)
{
    uint32_t right;
    if (!read_condition(r, test))
        return false;
    while (accept_word(r, "&&")) {
        if (!read_condition(r, &right))
            return false;
        *test = add_test(r, JSON_TEST_AND, *test, right);
    }
    return true;
}

static bool
read_or(struct reader *r, uint32_t *test)
{
    uint32_t right;
    if (!read_and(r, test))
        return false;
    while (accept_word(r, "||")) {
        if (!read_and(r, &right))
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
    return add_node(r, &s, sizeof s, bytes, n);
}

/* An index, or a slice. */
static bool
read_index_or_slice(struct reader *r, struct json_selector *s)
{
    s->has_start = read_integer(r, &s->start);
    s->kind = JSON_SELECT_INDEX;
    s->step = 1;
    if (!accept_word(r, ":"))
        return s->has_start;
    s->kind = JSON_SELECT_SLICE;
    s->has_end = read_integer(r, &s->end);
    if (!accept_word(r, ":") || peek_word(r) == ']')
        return true;
    if (peek(r) == ',' || peek(r) == '-')
        json_legacy_differs(r->work);
    if (peek(r) == ',')
        return true;
    const char *from = r->at;
    return read_integer(r, &s->step) &&
        (s->step != 0 || set_path_error(r, from, "a step cannot be 0"));
}

static bool
read_selector(struct reader *r, uint32_t *selector)
{
    struct json_selector s = {.kind = JSON_SELECT_ALL};
    int c = peek_word(r);
    if (r->selectors++ == SELECTORS_MAX)
        return set_path_error(r, r->at, "a path is limited to 1048576 selectors");
    if (c == '"' || c == '\'') {
        if (!read_quoted(r, false))
            return false;
        *selector = add_name(r, r->path->scratch.data, r->path->scratch.len);
        return true;
    }
    if (accept_word(r, "?")) {
        s.kind = JSON_SELECT_IF;
        if (!read_or(r, &s.test))
            return false;
    } else if (!accept_word(r, "*") && !read_index_or_slice(r, &s)) {
        return false;
    }
    *selector = add_node(r, &s, sizeof s, "", 0);
    return true;
}

/* After the bracket. */
static bool
read_brackets(struct reader *r, uint32_t *selectors, bool *fixed)
{
    uint32_t last = 0, new = 0;
    do {
        if (!read_selector(r, &new))
            return false;
        *fixed = *fixed && !*selectors;
        link_node(r, selectors, last, new);
        last = new;
    } while (accept_word(r, ","));
    const struct json_selector *s = json_path_node(r->path, new);
    *fixed = *fixed && !buf_failed(&r->path->program) && s->kind <= JSON_SELECT_INDEX;
    return accept_word(r, "]");
}

/* Reads the name or * after a dot. */
static bool
read_name(struct reader *r, uint32_t *selectors, bool *fixed)
{
    int first = peek_word(r);
    const char *from = r->at;
    note_blank(r);
    if (first == '*') {
        struct json_selector all = {.kind = JSON_SELECT_ALL};
        r->at++;
        *fixed = false;
        *selectors = add_node(r, &all, sizeof all, "", 0);
        return true;
    }
    for (; is_name_character(peek(r)); r->at++)
        if (*r->at == '`' || *r->at == '~')
            json_legacy_differs(r->work);
    if (r->at > from && r->at[-1] == '~') /* other dialects ask for an object's names so */
        return set_path_error(
            r, r->at - 1, "~ is not an operator here; put a name that ends with it in quotes");
    *selectors = add_name(r, from, (size_t)(r->at - from));
    return r->at > from;
}

/* Reads all steps that follow. *fixed: they lead to one place at most. */
static bool
read_steps(struct reader *r, uint32_t *first, bool *fixed)
{
    uint32_t last = 0;
    *fixed = true;
    for (unsigned n = 0; peek_word(r) == '.' || peek(r) == '['; n++) {
        struct json_step s = {0};
        bool dot = *r->at == '.';
        note_blank(r);
        r->at += dot;
        s.deep = dot && peek(r) == '.';
        r->at += s.deep;
        *fixed = *fixed && !s.deep;
        bool bracket = peek_word(r) == '[';
        note_blank(r);
        r->at += bracket;
        if (n == STEPS_MAX)
            return set_path_error(r, r->at, "a path is limited to 256 steps");
        if (!(bracket ? read_brackets(r, &s.selectors, fixed) : read_name(r, &s.selectors, fixed)))
            return false;
        uint32_t new = add_node(r, &s, sizeof s, "", 0);
        link_node(r, first, last, new);
        last = new;
    }
    return true;
}

/* Reads a legacy path: .a.b, a.b, ["a"], [0], and . for the root. $a is a name. */
static bool
read_legacy_path(struct reader *r)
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
    uint32_t first = add_node(r, &s, sizeof s, "", 0), more = 0;
    if (!read_steps(r, &more, &fixed))
        return false;
    r->path->steps = first;
    r->path->fixed = r->path->fixed && fixed;
    link_node(r, &first, first, more);
    return true;
}

/* A JSONPath is $ alone, or $ and a step. */
static bool
is_legacy_path(struct reader r)
{
    if (peek(&r) != '$')
        return true;
    return ++r.at < r.end && peek_word(&r) != '.' && peek(&r) != '[';
}

static bool
read_path(struct reader *r)
{
    size_t n = (size_t)(r->end - r->text);
    if (n > TEXT_MAX)
        return set_path_error(r, r->text + TEXT_MAX, "a path is limited to 64 MB");
    if (n == 0 || !json_work_add(r->work, n * STEPS_PER_BYTE))
        return false;
    size_t damaged = text_first_invalid(r->text, n); /* its names may become a document's */
    if (damaged < n)
        return set_path_error(r, r->text + damaged, "expected UTF-8");
    r->path->old = is_legacy_path(*r);
    r->at += !r->path->old;
    return (r->path->old ? read_legacy_path(r) : read_steps(r, &r->path->steps, &r->path->fixed)) &&
        r->at == r->end;
}

static void
keep_regexes(struct json_path *p, uint32_t n)
{
    for (uint32_t count = (uint32_t)(p->regexes.len / sizeof(struct json_regex)); count > n;) {
        json_regex_free(json_path_regex(p, --count));
        buf_truncate(&p->regexes, count * sizeof(struct json_regex));
    }
}

bool
json_path_read(struct json_path *p, const char *text, size_t n, struct json_work *work,
    struct json_path_error *error)
{
    static const char unused[8]; /* so that no node is at 0 */
    struct reader r = {
        .path = p, .work = work, .error = error, .text = text, .at = text, .end = text + n};
    buf_clear(&p->program, KEPT_BYTES);
    buf_clear(&p->scratch, KEPT_BYTES);
    buf_append(&p->program, unused, sizeof unused);
    p->steps = p->roots = 0;
    p->fixed = true;
    error->why[0] = '\0';
    bool ok = read_path(&r);
    note_blank(&r);
    if (r.regexes > 0)
        keep_regexes(p, r.regexes);
    if (buf_failed(&p->program) || buf_failed(&p->scratch))
        json_work_stop(work, JSON_STOP_MEMORY);
    if (!ok && !error->why[0])
        set_path_error(&r, r.at,
            "expected one of the following: '.name', '[\"name\"]', '[index]', '[start:end:step]', "
            "'*', '..', '[?(condition)]'");
    error->at = (size_t)(r.at - text);
    return ok && !work->stop;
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
    keep_regexes(p, 0);
    buf_destroy(&p->regexes);
}
