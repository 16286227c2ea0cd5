/* ft_expression.c - reads and evaluates expressions (see ft_expression.h).
 *
 * Operators of one strength form one node with many operands, so a long sum is not deep.
 */
#include "search/base/ft_expression.h"

#include <ctype.h>
#include <math.h>
#include <string.h>

#include "search/base/ft_functions.h"
#include "search/base/ft_words.h"

enum node { CONSTANT, PROPERTY, CHAIN, NOT, NEGATE, CALL, EXISTS, CASE };
enum operation { OR, AND, EQ, NE, LE, GE, LT, GT, ADD, SUBTRACT, TIMES, DIVIDE, MODULO, POWER };

static const struct {
    const char *sign;
    unsigned strength;
} operators[] = {[OR] = {"||", 0},
    [AND] = {"&&", 1},
    [EQ] = {"==", 2},
    [NE] = {"!=", 2},
    [LE] = {"<=", 3},
    [GE] = {">=", 3},
    [LT] = {"<", 3},
    [GT] = {">", 3},
    [ADD] = {"+", 4},
    [SUBTRACT] = {"-", 4},
    [TIMES] = {"*", 5},
    [DIVIDE] = {"/", 5},
    [MODULO] = {"%", 5},
    [POWER] = {"^", 6}};
#define STRONGEST 6u

struct ft_expression {
    enum node node;
    enum operation operation; /* of an operand of a CHAIN: what joins it to those before it */
    struct ft_value constant; /* CONSTANT; PROPERTY: its name */
    uint32_t slot;
    bool missing_is_false; /* PROPERTY: see struct ft_scope */
    const struct ft_function *function;
    struct ft_expression *operands;
    size_t count;
};

/* ---- reading ---- */

struct reader {
    struct ft_text text;
    size_t at;
    unsigned depth;
    const struct ft_scope *scope;
    struct ft_work *work;
};

static bool read_chain(struct reader *r, unsigned strength, struct ft_expression *e);

static struct ft_text
unread(struct reader *r)
{
    while (r->at < r->text.len && isspace((unsigned char)r->text.bytes[r->at]))
        r->at++;
    return (struct ft_text){r->text.bytes + r->at, r->text.len - r->at};
}

static bool
take_sign(struct reader *r, const char *sign)
{
    if (!ft_text_begins(unread(r), (struct ft_text){sign, strlen(sign)}))
        return false;
    r->at += strlen(sign);
    return true;
}

static bool
expression_error(struct reader *r)
{
    struct ft_text rest = unread(r);
    return ft_fail(r->work, "Syntax error at offset %zu near '%.*s'", r->at, FT_SHOW(rest));
}

static struct ft_expression *
add_operand(struct reader *r, struct ft_expression *e)
{
    e->operands = ft_grow(r->work, e->operands, e->count, sizeof *e);
    return e->operands && ft_step(r->work, 8) ? &e->operands[e->count++] : NULL;
}

/* Takes `len` bytes, without the backslashes in front of punctuation and blanks. */
static bool
take_unescaped(struct reader *r, size_t len, struct ft_text *text)
{
    *text = (struct ft_text){r->text.bytes + r->at, len};
    r->at += len;
    return ft_unescape(text, r->work);
}

static bool
read_name(struct reader *r, struct ft_text *name)
{
    struct ft_text rest = {r->text.bytes + r->at, r->text.len - r->at}, written;
    if (!rest.len || ft_is_separator(*rest.bytes) || !ft_word_next(&rest, &written))
        return expression_error(r);
    return take_unescaped(r, written.len, name);
}

static bool
read_string(struct reader *r, struct ft_expression *e)
{
    struct ft_text rest = unread(r);
    size_t end = 1;
    while (end < rest.len && rest.bytes[end] != rest.bytes[0])
        end += rest.bytes[end] == '\\' ? 2 : 1;
    if (end >= rest.len)
        return expression_error(r);
    r->at++;
    e->constant.kind = FT_STRING;
    bool taken = take_unescaped(r, end - 1, &e->constant.text);
    r->at++;
    return taken;
}

static bool
read_number(struct reader *r, struct ft_expression *e)
{
    struct ft_text rest = unread(r);
    size_t n = 1;
    for (; n < rest.len; n++) {
        char c = rest.bytes[n];
        bool signs_exponent = (c == '+' || c == '-') && (rest.bytes[n - 1] | ' ') == 'e';
        if (!isdigit((unsigned char)c) && c != '.' && (c | ' ') != 'e' && !signs_exponent)
            break;
    }
    e->constant.kind = FT_NUMBER;
    if (!ft_number_read((struct ft_text){rest.bytes, n}, &e->constant.number))
        return expression_error(r);
    r->at += n;
    return true;
}

static bool
read_call(struct reader *r, struct ft_text name, struct ft_expression *e)
{
    static const struct ft_function exists = {.name = "exists", .least = 1, .most = 1};
    static const struct ft_function choice = {.name = "case", .least = 3, .most = 3};
    e->node = ft_text_is(name, "exists") ? EXISTS : ft_text_is(name, "case") ? CASE : CALL;
    e->function = e->node == EXISTS ? &exists : e->node == CASE ? &choice : ft_function_find(name);
    if (ft_text_is(name, "matched_terms"))
        return ft_fail_unsupported(r->work, "The function matched_terms");
    if (!e->function)
        return ft_fail(r->work, "Unknown function name '%.*s'", FT_SHOW(name));
    while (!take_sign(r, ")")) {
        if (e->count && !take_sign(r, ","))
            return expression_error(r);
        struct ft_expression *argument = add_operand(r, e);
        if (!argument || !read_chain(r, 0, argument))
            return false;
    }
    const struct ft_function *f = e->function;
    if (e->count >= f->least && e->count <= f->most)
        return true;
    if (f->least == f->most)
        return ft_fail(r->work, "Function '%s' expects %u arguments, but got %zu", f->name,
            f->least, e->count);
    return ft_fail(r->work, "Function '%s' expects between %u and %u arguments, but got %zu",
        f->name, f->least, f->most, e->count);
}

static bool
read_symbol(struct reader *r, struct ft_expression *e)
{
    struct ft_text name;
    if (!read_name(r, &name))
        return false;
    if (take_sign(r, "("))
        return read_call(r, name, e);
    e->constant = ft_text_is(name, "inf") ? ft_number(INFINITY)
                                          : (struct ft_value){.kind = FT_NULL};
    return ft_text_is(name, "inf") || ft_text_is(name, "null") ||
        ft_fail(r->work, "Unknown symbol '%.*s'", FT_SHOW(name));
}

static bool
read_operand(struct reader *r, struct ft_expression *e)
{
    struct ft_text rest = unread(r), name;
    if (!rest.len)
        return expression_error(r);
    char first = *rest.bytes;
    if (first == '"' || first == '\'')
        return read_string(r, e);
    if (isdigit((unsigned char)first) || first == '.')
        return read_number(r, e);
    if (take_sign(r, "("))
        return read_chain(r, 0, e) && (take_sign(r, ")") || expression_error(r));
    if (take_sign(r, "+"))
        return read_chain(r, STRONGEST + 1, e);
    if (take_sign(r, "!") || take_sign(r, "-")) {
        e->node = first == '!' ? NOT : NEGATE;
        return add_operand(r, e) && read_chain(r, STRONGEST + 1, e->operands);
    }
    e->constant.kind = FT_STRING;
    if (take_sign(r, "$"))
        return read_name(r, &name) &&
            ft_params_find(&r->scope->params, name, &e->constant.text, r->work);
    if (!take_sign(r, "@"))
        return read_symbol(r, e);
    e->node = PROPERTY;
    e->missing_is_false = r->scope->missing_is_false;
    return read_name(r, &e->constant.text) &&
        r->scope->resolve(r->scope->arg, e->constant.text, &e->slot);
}

/* -1: no operator of this strength follows. */
static int
take_operator(struct reader *r, unsigned strength)
{
    for (int i = OR; i <= POWER; i++)
        if (operators[i].strength == strength && take_sign(r, operators[i].sign))
            return i;
    return -1;
}

static bool
read_chain(struct reader *r, unsigned strength, struct ft_expression *e)
{
    if (strength > STRONGEST) {
        if (++r->depth > FT_DEPTH_MAX)
            return ft_fail(r->work, "The expression is more than %u levels deep", FT_DEPTH_MAX);
        bool done = read_operand(r, e);
        r->depth--;
        return done;
    }
    if (!read_chain(r, strength + 1, e))
        return false;
    int operation = take_operator(r, strength);
    if (operation < 0)
        return true;
    struct ft_expression first = *e;
    *e = (struct ft_expression){.node = CHAIN};
    if (!add_operand(r, e))
        return false;
    *e->operands = first;
    for (; operation >= 0; operation = take_operator(r, strength)) {
        struct ft_expression *next = add_operand(r, e);
        if (!next || !read_chain(r, strength + 1, next))
            return false;
        next->operation = (enum operation)operation;
    }
    return true;
}

struct ft_expression *
ft_expression_read(struct ft_text text, const struct ft_scope *scope, struct ft_work *w)
{
    struct reader r = {.text = text, .scope = scope, .work = w};
    struct ft_expression *e = ft_alloc(w, 1, sizeof *e);
    return e && read_chain(&r, 0, e) && (!unread(&r).len || expression_error(&r)) ? e : NULL;
}

/* ---- evaluation ---- */

static bool
need_number(const struct ft_value *v, double *number, struct ft_work *w)
{
    if (ft_value_to_number(v, number))
        return true;
    struct ft_text text = v->kind == FT_STRING ? v->text : FT_TEXT("");
    return ft_fail(w, "Error converting value '%.*s' to number", FT_SHOW(text));
}

static bool
calculate(enum operation operation, const struct ft_value *left, const struct ft_value *right,
    struct ft_value *result, struct ft_work *w)
{
    double a, b;
    if (!need_number(left, &a, w) || !need_number(right, &b, w))
        return false;
    *result = ft_number(operation == ADD ? a + b
            : operation == SUBTRACT      ? a - b
            : operation == TIMES         ? a * b
            : operation == DIVIDE        ? a / b
            : operation == MODULO        ? fmod(a, b)
                                         : pow(a, b));
    return true;
}

/* A string beside a number counts as a number. If it is none, they are unordered, and equal only if
 * the number is shown as that string. */
static bool
compare_operands(enum operation operation, struct ft_value a, struct ft_value b,
    struct ft_value *result, struct ft_work *w)
{
    struct ft_value *string = a.kind == FT_STRING && b.kind == FT_NUMBER ? &a
        : a.kind == FT_NUMBER && b.kind == FT_STRING                     ? &b
                                                                         : NULL;
    const struct ft_value *other = string == &a ? &b : &a;
    double number;
    if (a.kind == FT_ABSENT || b.kind == FT_ABSENT) {
        *result = ft_number(0);
        return true;
    }
    if (string && other->shown && ft_text_equal(*other->shown, string->text))
        *string = *other;
    else if (string && ft_value_to_number(string, &number))
        *string = ft_number(number);
    else if (string && operation != EQ && operation != NE)
        return need_number(string, &number, w);
    /* NaN has a place in a sort, but is neither less than, equal to nor greater than a number. */
    const bool numbers = a.kind == FT_NUMBER && b.kind == FT_NUMBER;
    const double order = numbers && isunordered(a.number, b.number) ? (double)NAN
                                                                    : ft_value_compare(&a, &b);
    *result = ft_number(operation == EQ ? order == 0
            : operation == NE           ? order != 0
            : operation == LE           ? order <= 0
            : operation == GE           ? order >= 0
            : operation == LT           ? order < 0
                                        : order > 0);
    return ft_step(w, ft_value_cost(&a));
}

/* Operand i of a chain. It is FT_ABSENT if it is missing, and that counts as false. */
static bool
evaluate_operand(const struct ft_expression *chain, size_t i, const struct ft_value *row,
    struct ft_value *result, struct ft_work *w)
{
    const struct ft_expression *e = &chain->operands[i];
    if (!e->missing_is_false || chain->operands[1].operation >= ADD)
        return ft_expression_evaluate(e, row, result, w);
    *result = row[e->slot];
    return ft_step(w, 2);
}

static bool
evaluate_logic(const struct ft_expression *e, const struct ft_value *row, struct ft_value *result,
    struct ft_work *w)
{
    bool decisive = e->operands[1].operation == OR, truth = !decisive;
    for (size_t i = 0; i < e->count && truth != decisive; i++) {
        if (!evaluate_operand(e, i, row, result, w))
            return false;
        truth = ft_value_is_true(result);
    }
    *result = ft_number(truth);
    return true;
}

static bool
evaluate_chain(const struct ft_expression *e, const struct ft_value *row, struct ft_value *result,
    struct ft_work *w)
{
    if (e->operands[1].operation <= AND)
        return evaluate_logic(e, row, result, w);
    bool from_right = e->operands[1].operation == POWER;
    if (!evaluate_operand(e, from_right ? e->count - 1 : 0, row, result, w))
        return false;
    for (size_t i = 1; i < e->count; i++) {
        enum operation operation = e->operands[i].operation;
        struct ft_value next;
        if (!evaluate_operand(e, from_right ? e->count - 1 - i : i, row, &next, w))
            return false;
        bool done = from_right ? calculate(POWER, &next, result, result, w)
            : operation >= ADD ? calculate(operation, result, &next, result, w)
                               : compare_operands(operation, *result, next, result, w);
        if (!done)
            return false;
    }
    return true;
}

static bool
evaluate_call(const struct ft_expression *e, const struct ft_value *row, struct ft_value *result,
    struct ft_work *w)
{
    struct ft_arena mark = w->scratch;
    struct ft_value few[4];
    struct ft_value *arguments = e->count <= 4 ? few : ft_scratch(w, e->count, sizeof *few);
    bool done = arguments != NULL;
    for (size_t i = 0; done && i < e->count; i++)
        done = ft_expression_evaluate(&e->operands[i], row, &arguments[i], w) &&
            ft_step(w, ft_value_cost(&arguments[i]));
    struct ft_call call = {e->function, arguments, e->count, {.kind = FT_NULL}, w};
    done = done && e->function->run(&call);
    *result = call.result;
    result->shown = NULL; /* a function may have copied it from an argument */
    ft_scratch_release(w, mark);
    return done;
}

bool
ft_expression_evaluate(const struct ft_expression *e, const struct ft_value *row,
    struct ft_value *result, struct ft_work *w)
{
    if (!ft_step(w, 2))
        return false;
    switch (e->node) {
    case CONSTANT:
        *result = e->constant;
        return true;
    case PROPERTY:
        *result = row[e->slot];
        return result->kind != FT_ABSENT ||
            ft_fail(w,
                "Could not find the value for a parameter name, consider using EXISTS if "
                "applicable for %.*s",
                FT_SHOW(e->constant.text));
    case CHAIN:
        return evaluate_chain(e, row, result, w);
    case CALL:
        return evaluate_call(e, row, result, w);
    default:
        break;
    }
    struct ft_value first, zero = ft_number(0);
    if (e->node == EXISTS && e->operands->node == PROPERTY)
        first = row[e->operands->slot];
    else if (!ft_expression_evaluate(e->operands, row, &first, w))
        return false;
    if (e->node == CASE)
        return ft_expression_evaluate(
            &e->operands[ft_value_is_true(&first) ? 1 : 2], row, result, w);
    if (e->node == NEGATE)
        return calculate(SUBTRACT, &zero, &first, result, w);
    *result = ft_number(e->node == NOT ? !ft_value_is_true(&first) : first.kind > FT_NULL);
    return true;
}
