/* vector_filter.c - expressions of FILTER (see vector_filter.h).
 *
 * The expression becomes a program for a stack: values push, operators pop. No step calls itself, so no
 * expression or attribute is too deep, and a run takes as long as both are.
 */
#include "types/vector/vector_filter.h"

#include <ctype.h>
#include <math.h>
#include <string.h>
#include <utf8proc.h>

#include "lib/base/real.h"
#include "shm/shm_region.h"

#define TEXTS 8u /* with escapes, as long as the attributes, that one run may meet */

enum kind { NUMBER, TEXT, LIST, ARRAY, NOTHING, MEMBER, OPERATOR };

struct value {
    enum kind kind;
    uint32_t n; /* bytes of the text, or elements of the list */
    union {
        double number;
        const char *text; /* TEXT, MEMBER; ARRAY: a list as the attributes have it */
        size_t first;     /* LIST: its place among the elements */
        unsigned op;
    };
};

enum {
    OPEN,
    CLOSE,
    NOT,
    POWER,
    TIMES,
    DIVIDE,
    REST,
    PLUS,
    MINUS,
    MORE,
    MORE_EQUAL,
    LESS,
    LESS_EQUAL,
    EQUAL,
    UNEQUAL,
    IN,
    AND,
    OR
};

static const struct {
    const char *word;
    uint8_t op, strength, operands;
} operators[] = {
    {"(", OPEN, 7, 0},
    {")", CLOSE, 7, 0},
    {"!=", UNEQUAL, 2, 2},
    {"!", NOT, 6, 1},
    {"not", NOT, 6, 1},
    {"**", POWER, 5, 2},
    {"*", TIMES, 4, 2},
    {"/", DIVIDE, 4, 2},
    {"%", REST, 4, 2},
    {"+", PLUS, 3, 2},
    {"-", MINUS, 3, 2},
    {">=", MORE_EQUAL, 2, 2},
    {">", MORE, 2, 2},
    {"<=", LESS_EQUAL, 2, 2},
    {"<", LESS, 2, 2},
    {"==", EQUAL, 2, 2},
    {"in", IN, 2, 2},
    {"and", AND, 1, 2},
    {"&&", AND, 1, 2},
    {"or", OR, 0, 2},
    {"||", OR, 0, 2},
};
#define OPERATORS (sizeof operators / sizeof operators[0])

/* ---- reading an expression ------------------------------------------------------------------- */

struct reading {
    struct vector_filter *f;
    const char *text;
    size_t at, n;
    size_t height; /* of the stack, when what was read so far runs */
    bool operand;  /* the last thing was a value, or a closing parenthesis */
};

static size_t
count_of(const struct buf *b)
{
    return b->len / sizeof(struct value);
}

static struct value *
last_of(const struct buf *b)
{
    return (struct value *)(void *)(b->data + b->len) - 1;
}

static void
push(struct buf *b, const struct value *v)
{
    buf_append(b, v, sizeof *v);
}

static void
skip_blanks(struct reading *r)
{
    while (r->at < r->n && isspace((unsigned char)r->text[r->at]))
        r->at++;
}

static bool
is_digit(const struct reading *r, size_t at)
{
    return at < r->n && isdigit((unsigned char)r->text[at]);
}

static bool
read_number(struct reading *r, struct value *v)
{
    size_t from = r->at;
    r->at += r->text[r->at] == '-';
    while (r->at < r->n && strchr("0123456789.eE", r->text[r->at]) && r->text[r->at])
        r->at++;
    v->kind = NUMBER;
    return real_read(r->text + from, r->at - from, &v->number);
}

/* Between quotes of one kind; what stands behind a backslash ends nothing. */
static bool
read_text(struct reading *r, struct value *v)
{
    char quote = r->text[r->at++];
    size_t from = r->at;
    while (r->at < r->n && r->text[r->at] != quote)
        r->at += r->text[r->at] == '\\' && r->at + 1 < r->n ? 2 : 1;
    if (r->at >= r->n)
        return false;
    *v = (struct value){.kind = TEXT, .n = (uint32_t)(r->at - from), .text = r->text + from};
    r->at++;
    return true;
}

static bool
read_plain(struct reading *r, struct value *v)
{
    if (r->at >= r->n)
        return false;
    if (r->text[r->at] == '"' || r->text[r->at] == '\'')
        return read_text(r, v);
    return (is_digit(r, r->at) || (r->text[r->at] == '-' && is_digit(r, r->at + 1))) &&
        read_number(r, v);
}

static bool
read_list(struct reading *r, struct value *v)
{
    struct value list = {.kind = LIST, .first = count_of(&r->f->elements)};
    r->at++;
    skip_blanks(r);
    while (r->at < r->n && r->text[r->at] != ']') {
        struct value element;
        if (!read_plain(r, &element))
            return false;
        push(&r->f->elements, &element);
        list.n++;
        skip_blanks(r);
        if (r->at >= r->n || (r->text[r->at] != ',' && r->text[r->at] != ']'))
            return false;
        r->at += r->text[r->at] == ',';
        skip_blanks(r);
    }
    *v = list;
    return r->at < r->n && r->text[r->at++] == ']';
}

static bool
is_member_char(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-';
}

static bool
read_member(struct reading *r, struct value *v)
{
    size_t from = ++r->at;
    while (r->at < r->n && is_member_char(r->text[r->at]))
        r->at++;
    *v = (struct value){.kind = MEMBER, .n = (uint32_t)(r->at - from), .text = r->text + from};
    return v->n > 0;
}

static bool
read_operator(struct reading *r, struct value *v)
{
    size_t left = r->n - r->at;
    if (left >= 4 && memcmp(r->text + r->at, "null", 4) == 0) {
        *v = (struct value){.kind = NOTHING};
        r->at += 4;
        return true;
    }
    for (size_t i = 0; i < OPERATORS; i++) {
        size_t n = strlen(operators[i].word);
        if (n <= left && memcmp(r->text + r->at, operators[i].word, n) == 0) {
            *v = (struct value){.kind = OPERATOR, .op = (unsigned)i};
            r->at += n;
            return true;
        }
    }
    return false;
}

/* A minus behind a value is an operator, else a number's. */
static bool
read_next(struct reading *r, struct value *v)
{
    char c = r->text[r->at];
    if (c == '.')
        return read_member(r, v);
    if (c == '[')
        return read_list(r, v);
    if (c == '"' || c == '\'' || is_digit(r, r->at) ||
        (c == '-' && !r->operand && is_digit(r, r->at + 1)))
        return read_plain(r, v);
    return read_operator(r, v);
}

/* ---- from the order of writing to that of running --------------------------------------------- */

/* The last operator that waits gets its place in the program. */
static bool
settle(struct reading *r)
{
    struct buf *waiting = &r->f->operators;
    struct value op = *last_of(waiting);
    unsigned operands = operators[op.op].operands;
    waiting->len -= sizeof op;
    if (r->height < operands)
        return false;
    r->height = r->height - operands + 1;
    push(&r->f->program, &op);
    return true;
}

static bool
close_parenthesis(struct reading *r)
{
    struct buf *waiting = &r->f->operators;
    while (waiting->len > 0 && operators[last_of(waiting)->op].op != OPEN)
        if (!settle(r))
            return false;
    if (waiting->len == 0)
        return false;
    waiting->len -= sizeof(struct value);
    return true;
}

/* Stronger operators before it run first; of equal ones too, but for powers. */
static bool
add_operator(struct reading *r, const struct value *v)
{
    struct buf *waiting = &r->f->operators;
    int op = operators[v->op].op, strength = operators[v->op].strength;
    if (op == CLOSE)
        return close_parenthesis(r);
    while (op != OPEN && op != NOT && waiting->len > 0) {
        unsigned before = last_of(waiting)->op;
        if (operators[before].op == OPEN || operators[before].strength < strength ||
            (op == POWER && operators[before].strength == strength))
            break;
        if (!settle(r))
            return false;
    }
    push(waiting, v);
    return true;
}

static bool
add(struct reading *r, const struct value *v)
{
    r->operand = v->kind != OPERATOR || operators[v->op].op == CLOSE;
    if (v->kind == OPERATOR)
        return add_operator(r, v);
    push(&r->f->program, v);
    r->height++;
    return true;
}

size_t
vector_filter_read(struct vector_filter *f, const char *text, size_t n)
{
    struct reading r = {.f = f, .text = text, .n = n};
    buf_truncate(&f->program, 0);
    buf_truncate(&f->operators, 0);
    buf_truncate(&f->elements, 0);
    for (skip_blanks(&r); r.at < n; skip_blanks(&r)) {
        struct value v;
        size_t at = r.at;
        if (!read_next(&r, &v) || !add(&r, &v))
            return at;
    }
    while (f->operators.len > 0)
        if (operators[last_of(&f->operators)->op].op == OPEN || !settle(&r))
            return 0;
    return r.height == 1 ? VECTOR_FILTER_GOOD : 0;
}

/* ---- attributes ------------------------------------------------------------------------------ */

struct json {
    const char *at, *end;
};

static char
next_char(struct json *j)
{
    while (j->at < j->end && isspace((unsigned char)*j->at))
        j->at++;
    return j->at < j->end ? *j->at : '\0';
}

/* A string's bytes between its quotes. False: it does not end. */
static bool
next_string(struct json *j, const char **text, size_t *n)
{
    const char *from = ++j->at;
    while (j->at < j->end && *j->at != '"')
        j->at += *j->at == '\\' && j->at + 1 < j->end ? 2 : 1;
    if (j->at >= j->end)
        return false;
    *text = from;
    *n = (size_t)(j->at++ - from);
    return true;
}

/* To behind a value, whatever it is. */
static bool
skip_value(struct json *j)
{
    const char *text;
    size_t depth = 0, n;
    do {
        char c = next_char(j);
        if (c == '\0')
            return false;
        if (c == '"') {
            if (!next_string(j, &text, &n))
                return false;
            continue;
        }
        if (c == '{' || c == '[')
            depth++;
        if (c == '}' || c == ']') {
            if (depth == 0)
                return false;
            depth--;
        }
        if (isalnum((unsigned char)c) || c == '-')
            while (j->at < j->end && (isalnum((unsigned char)*j->at) || strchr("+-.", *j->at)))
                j->at++;
        else
            j->at++;
    } while (depth > 0);
    return true;
}

/* A string without its escapes; each is at least as long as what it stands for. The room for them does not
 * move while an expression runs: what finds none stays as it is. */
static const char *
unescape(struct vector_filter *f, const char *text, size_t *n)
{
    static const char from[] = "\"\\/bfnrt", means[] = "\"\\/\b\f\n\r\t";
    if (!memchr(text, '\\', *n) || f->texts.cap - f->texts.len < *n)
        return text;
    char *to = f->texts.data + f->texts.len, *at = to;
    for (size_t i = 0; i < *n; i++) {
        char c = text[i];
        if (c != '\\' || i + 1 == *n) {
            *at++ = c;
            continue;
        }
        c = text[++i];
        const char *known = c ? strchr(from, c) : NULL;
        if (known) {
            *at++ = means[known - from];
        } else if (c == 'u' && i + 4 < *n) {
            unsigned code = 0;
            for (size_t d = 1; d <= 4; d++) {
                unsigned char x = (unsigned char)text[i + d];
                code = code * 16 + (unsigned)(isdigit(x) ? x - '0' : (tolower(x) - 'a' + 10) & 15);
            }
            at += utf8proc_encode_char((int32_t)code, (uint8_t *)at);
            i += 4;
        }
    }
    *n = (size_t)(at - to);
    f->texts.len += *n;
    return to;
}

/* A value of the attributes. False: an object, or no JSON. */
static bool
read_value(struct vector_filter *f, struct json *j, struct value *v)
{
    char c = next_char(j);
    const char *from = j->at;
    size_t n;
    if (c == '"') {
        if (!next_string(j, &v->text, &n))
            return false;
        v->text = unescape(f, v->text, &n);
        v->kind = TEXT;
        v->n = (uint32_t)n;
        return true;
    }
    if (c == '{' || !skip_value(j))
        return false;
    n = (size_t)(j->at - from);
    *v = (struct value){.kind = NUMBER};
    if (c == '[')
        *v = (struct value){.kind = ARRAY, .n = (uint32_t)n, .text = from};
    else if (n == 4 && memcmp(from, "true", n) == 0)
        v->number = 1;
    else if (n == 4 && memcmp(from, "null", n) == 0)
        v->kind = NOTHING;
    else if (n != 5 || memcmp(from, "false", n) != 0)
        return real_read(from, n, &v->number);
    return true;
}

static bool
find_member(struct vector_filter *f, struct json j, const struct value *name, struct value *v)
{
    if (next_char(&j) != '{')
        return false;
    do {
        const char *key;
        size_t n;
        j.at++;
        if (next_char(&j) != '"' || !next_string(&j, &key, &n) || next_char(&j) != ':')
            return false;
        j.at++;
        if (n == name->n && memcmp(key, name->text, n) == 0)
            return read_value(f, &j, v);
        if (!skip_value(&j))
            return false;
    } while (next_char(&j) == ',');
    return false;
}

/* ---- running --------------------------------------------------------------------------------- */

static double
number_of(const struct value *v)
{
    double n;
    if (v->kind == NUMBER)
        return v->number;
    return v->kind == TEXT && real_read(v->text, v->n, &n) ? n : 0;
}

static bool
is_true(const struct value *v)
{
    return v->kind == NUMBER ? v->number != 0 : v->kind == TEXT ? v->n > 0 : v->kind != NOTHING;
}

static bool
are_equal(const struct value *a, const struct value *b)
{
    if (a->kind == TEXT && b->kind == TEXT)
        return a->n == b->n && memcmp(a->text, b->text, a->n) == 0;
    if (a->kind == NOTHING || b->kind == NOTHING)
        return a->kind == b->kind;
    return number_of(a) == number_of(b);
}

static bool
is_in(struct vector_filter *f, const struct value *a, const struct value *b)
{
    const struct value *list = (const struct value *)(const void *)f->elements.data;
    for (uint32_t i = 0; b->kind == LIST && i < b->n; i++)
        if (are_equal(a, &list[b->first + i]))
            return true;
    if (a->kind == TEXT && b->kind == TEXT)
        return memmem(b->text, b->n, a->text, a->n) != NULL;
    if (b->kind != ARRAY)
        return false;
    struct json j = {b->text, b->text + b->n};
    struct value element;
    do {
        j.at++;
        if (next_char(&j) == ']' || !read_value(f, &j, &element))
            return false;
        if (are_equal(a, &element))
            return true;
    } while (next_char(&j) == ',');
    return false;
}

static double
result_of(struct vector_filter *f, int op, const struct value *a, const struct value *b)
{
    double x = number_of(a), y = number_of(b);
    switch (op) {
    case NOT:
        return !is_true(b);
    case POWER:
        return pow(x, y);
    case TIMES:
        return x * y;
    case DIVIDE:
        return x / y;
    case REST:
        return fmod(x, y);
    case PLUS:
        return x + y;
    case MINUS:
        return x - y;
    case MORE:
        return x > y;
    case MORE_EQUAL:
        return x >= y;
    case LESS:
        return x < y;
    case LESS_EQUAL:
        return x <= y;
    case EQUAL:
        return are_equal(a, b);
    case UNEQUAL:
        return !are_equal(a, b);
    case IN:
        return is_in(f, a, b);
    case AND:
        return is_true(a) && is_true(b);
    default:
        return is_true(a) || is_true(b);
    }
}

bool
vector_filter_wants(struct vector_filter *f, const char *attributes, size_t n)
{
    const struct json object = {attributes, attributes + n};
    const struct value *program = (const struct value *)(const void *)f->program.data;
    struct value *top;
    buf_truncate(&f->values, 0);
    buf_truncate(&f->texts, 0);
    if (!buf_reserve(&f->texts, TEXTS * n) || !buf_reserve(&f->values, f->program.len))
        return false;
    for (size_t i = 0; i < count_of(&f->program); i++) {
        struct value v = program[i];
        if (f->region)
            shm_region_progress(f->region);
        if (v.kind == MEMBER && !find_member(f, object, &program[i], &v))
            return false;
        if (v.kind == OPERATOR) {
            unsigned operands = operators[v.op].operands;
            top = last_of(&f->values);
            double result = result_of(f, operators[v.op].op, operands == 2 ? top - 1 : top, top);
            f->values.len -= operands * sizeof v;
            v = (struct value){.kind = NUMBER, .number = result};
        }
        push(&f->values, &v);
    }
    top = last_of(&f->values);
    return is_true(top);
}
