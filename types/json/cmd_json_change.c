/* cmd_json_change.c - JSON commands that change values of one kind where they are: numbers, strings, arrays,
 * booleans; and JSON.CLEAR.
 *
 * Each is a struct changer. First all matches are checked, so that an error leaves the document as it was,
 * then they are changed from the last one to the first: what lies in others before these, and no change moves
 * a match that is still to come.
 *
 * A JSONPath gets a list with a reply for each match. The old way changes all matches of the kind, too, and
 * gets the reply for the last one.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include <math.h>
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/sort_steps.h"
#include "runtime/memory/room_command.h"
#include "types/json/cmd_json.h"
#include "types/json/json_log.h"
#include "types/json/json_reply.h"
#include "lib/json/json_legacy.h"
#include "lib/json/json_print.h"

#define TEXT_KEEP (64u << 10)
#define STEPS_PER_CHECK 8u /* of json_work.h */
#define REPLIES_PER_PROGRESS 4096u
#define ONE(kind) (1u << (kind))

/* What became of a match. */
struct outcome {
    uint8_t is;       /* enum outcome_is */
    uint32_t at, len; /* number and text: in `texts` */
    int64_t n;
};
enum outcome_is { NOTHING, OF_NO_KIND, NUMBER, TEXT };

/* One match on its way. */
struct target {
    struct json_call *j;
    uint32_t place; /* number among the matches' places */
    struct json_at at;
    struct json_token token;
};

struct changer {
    uint32_t kinds; /* that it changes: 1 << enum json_kind */
    const char *event;
    const char *or_not; /* ends the error for an old path without a match; NULL: that is none */
    bool calculates;    /* its outcome is the new number */
    /* How many bytes of text a change adds to the document, at least. May be NULL. */
    uint64_t (*adds)(const struct json_call *j);
    /* Would it be an error? False: replied. May be NULL. */
    bool (*check)(const struct target *t);
    /* False: tx->want. *changed: whether it changed anything. */
    bool (*change)(const struct target *t, struct outcome *o, bool *changed);
};

static struct buf texts, outcomes;
/* The command's arguments. */
static struct {
    const uint8_t *run; /* tokens of its value or values; cmd_prepare owns them */
    size_t used;
    uint32_t members, height;
    int64_t from, to;
    enum { PLUS, TIMES, POWER } operation;
} asked;

/* ---- running --------------------------------------------------------------------------------- */

static struct outcome *
outcome_of(uint32_t i)
{
    return (struct outcome *)(void *)outcomes.data + i;
}

static int
compare_matches(const void *a, const void *b, void *found)
{
    uint32_t i = *(const uint32_t *)a, k = *(const uint32_t *)b;
    uint32_t x = json_match_at(found, i)->index, y = json_match_at(found, k)->index;
    return x != y ? (x < y) - (x > y) : (i > k) - (i < k);
}

static void
aim(struct target *t, struct json_call *j, uint32_t i)
{
    t->j = j;
    t->place = j->found->first + i;
    type_json_go(&j->doc, json_match_at(j->found, i), &t->at);
    json_token_read(json_at_token(&t->at), &t->token);
}

/* The matches of the kind, the last one in the document first; *n: how many. */
static bool
put_in_order(struct json_call *j, const struct changer *ch, struct buf *order, uint32_t *n)
{
    static const struct outcome other = {.is = OF_NO_KIND};
    struct target t;
    buf_clear(&outcomes, TEXT_KEEP);
    buf_clear(&texts, TEXT_KEEP);
    for (uint32_t i = 0; i < j->found->n; i++) {
        aim(&t, j, i);
        if (!json_at_count(&t.at, &j->work, STEPS_PER_CHECK))
            return json_call_stopped(j);
        buf_append(&outcomes, &other, sizeof other);
        if (!(ch->kinds >> t.token.kind & 1))
            continue;
        if (ch->check && !ch->check(&t))
            return false;
        buf_append(order, &i, sizeof i);
    }
    if (buf_failed(order) || buf_failed(&outcomes)) {
        json_call_no_memory(j->c);
        return false;
    }
    *n = (uint32_t)(order->len / sizeof(uint32_t));
    sort_steps(
        order->data, *n, sizeof(uint32_t), compare_matches, j->found, cmd_progress_callback, j->c);
    return true;
}

/* One value alone takes no more memory than its request, and type_json_close judges it. */
static bool
may_grow(struct json_call *j, const struct changer *ch, const uint32_t *order, uint32_t n)
{
    uint32_t places = 1;
    for (uint32_t k = 1; k < n; k++)
        places += json_match_at(j->found, order[k])->index !=
            json_match_at(j->found, order[k - 1])->index;
    return places == 1 || !ch->adds || json_call_may_write(j, places, ch->adds(j), false);
}

static uint64_t
text_of_values(const struct json_call *j)
{
    return type_json_text_length(j->at.region, asked.run, asked.used);
}

/* Versions differ in their arithmetic, so the log gets the result of that. */
static void
log_change(struct json_call *j, const struct changer *ch, int path, const struct outcome *o)
{
    struct cmd *c = j->c;
    if (!json_log_is_rewritten(j) || buf_failed(&texts))
        return;
    if (ch->calculates) {
        struct json_token t;
        char number[JSON_NUMBER_CHARS];
        json_token_read((const uint8_t *)texts.data + o->at, &t);
        const struct shm_effect_arg result = {number, json_print_number(&t, number)};
        json_log_command(j, "JSON.SET", 1, &result);
    } else {
        int first = path < c->argc ? path + 1 : c->argc;
        json_log_command(j, c->row->name, c->argc - first, json_log_words(c, first));
    }
}

/* `path` is the number of that argument. */
static bool
change_all(
    struct json_call *j, const struct changer *ch, int path, const uint32_t *order, uint32_t n)
{
    bool any = false;
    struct target t;
    json_log_begin(j);
    for (uint32_t k = 0; k < n; k++) {
        bool changed = true;
        uint32_t i = order[k], before = k ? order[k - 1] : i;
        if (k && json_match_at(j->found, i)->index == json_match_at(j->found, before)->index) {
            *outcome_of(i) = *outcome_of(before); /* the path has led there twice */
            continue;
        }
        json_log_locate(j, json_match_at(j->found, i));
        aim(&t, j, i);
        if (!ch->change(&t, outcome_of(i), &changed))
            return false;
        if (changed)
            log_change(j, ch, path, outcome_of(i));
        any |= changed;
    }
    if (buf_failed(&texts)) {
        json_call_no_memory(j->c);
        return false;
    }
    return !any || (json_call_changed(j, ch->event) && json_log_end(j));
}

/* False: replied, or tx->want. */
static bool
run(struct json_call *j, struct cmd *c, int path, const struct changer *ch)
{
    struct buf order = {0};
    uint32_t n = 0;
    if (!json_call_path(j, c, path) || !json_call_open(j, 0, true))
        return false;
    if (!j->at.entry) {
        json_call_no_key(c);
        return false;
    }
    bool ok = json_call_match(j) && put_in_order(j, ch, &order, &n);
    if (ok && j->path->old && n == 0 && ch->or_not) {
        json_call_no_path(j, ch->or_not);
        ok = false;
    }
    const uint32_t *sorted = (const uint32_t *)(const void *)order.data;
    ok = ok && may_grow(j, ch, sorted, n) && change_all(j, ch, path, sorted, n);
    buf_destroy(&order);
    return ok;
}

/* Takes the tokens that `parse` makes of the arguments. False: replied, or the command runs again. */
static bool
read_values(struct cmd *c, cmd_prepare_fn *parse)
{
    const struct buf *tokens = cmd_prepare(c, parse);
    if (!tokens)
        return false;
    asked.run = (const uint8_t *)tokens->data;
    asked.used = tokens->len;
    return true;
}

static void
reply_one(struct cmd *c, const struct outcome *o)
{
    if (o->is == NUMBER)
        resp_out_int(c->out, o->n);
    else if (o->is == TEXT)
        resp_out_bulk(c->out, texts.data + o->at, o->len);
    else
        resp_out_null(c->out);
}

/* What the old way tells: of the last match of the kind. */
static const struct outcome *
last(const struct json_call *j)
{
    uint32_t i = j->found->n - 1;
    while (outcome_of(i)->is == OF_NO_KIND)
        i--;
    return outcome_of(i);
}

static void
run_and_reply(struct cmd *c, int path, const struct changer *ch)
{
    struct json_call j;
    if (!run(&j, c, path, ch))
        return;
    if (j.path->old) {
        reply_one(c, last(&j));
        return;
    }
    resp_out_array(c->out, j.found->n);
    for (uint32_t i = 0; i < j.found->n; i++)
        reply_one(c, outcome_of(i));
}

static bool
replace(const struct target *t, const struct buf *value)
{
    if (buf_failed(value)) {
        json_call_no_memory(t->j->c);
        return false;
    }
    return type_json_replace(&t->j->doc, t->j->found, json_match_place(t->j->found, t->place),
        (const uint8_t *)value->data, value->len);
}

/* ---- numbers --------------------------------------------------------------------------------- */

static bool
is_whole(const struct json_token *t)
{
    return t->kind != JSON_DOUBLE;
}

static __int128
whole_of(const struct json_token *t)
{
    return t->kind == JSON_INTEGER ? (__int128)t->integer : (__int128)t->big;
}

/* Whole numbers to the power of one that is not below 0. False: too large. */
static bool
raise(__int128 base, uint64_t power, __int128 *result)
{
    *result = 1;
    if (base == 0 || base == 1 || base == -1) {
        *result = power == 0 || base == 1 ? 1 : base == 0 ? 0 : power % 2 ? -1 : 1;
        return true;
    }
    for (; power > 0; power--)
        if (__builtin_mul_overflow(*result, base, result))
            return false;
    return true;
}

/* False: the result needs more than 64 bits. */
static bool
calculate_whole(const struct json_token *a, const struct json_token *b, __int128 *n)
{
    bool over = asked.operation == PLUS ? __builtin_add_overflow(whole_of(a), whole_of(b), n)
        : asked.operation == TIMES      ? __builtin_mul_overflow(whole_of(a), whole_of(b), n)
                                        : !raise(whole_of(a), (uint64_t)whole_of(b), n);
    return !over && *n >= INT64_MIN && *n <= (__int128)UINT64_MAX;
}

static bool
calculate_real(const struct json_token *a, const struct json_token *b, struct buf *to)
{
    double x = json_token_real(a), y = json_token_real(b);
    double v = asked.operation == PLUS ? x + y : asked.operation == TIMES ? x * y : pow(x, y);
    if (!isfinite(v))
        return false;
    json_token_put_double(to, v);
    return true;
}

static bool
is_in_array(const struct target *t)
{
    const struct json_place *p = json_match_place(t->j->found, t->place);
    return p->parent != JSON_NOWHERE && p->member == p->index;
}

/* Integers stay integers while the result has 64 bits, also where RedisJSON rounds it. Which results
 * are refused follows RedisJSON: in an array those beyond 64 bits; elsewhere those beyond INT64_MAX,
 * unless one of the two numbers is beyond it too. False: the result is refused. */
static bool
calculate_for(const struct target *t, struct buf *to)
{
    const struct json_token *a = &t->token;
    struct json_token b;
    __int128 n = 0;
    json_token_read(asked.run, &b);
    if (!is_whole(a) || !is_whole(&b) || (asked.operation == POWER && whole_of(&b) < 0))
        return calculate_real(a, &b, to);
    bool big = a->kind == JSON_UNSIGNED || b.kind == JSON_UNSIGNED;
    if (!calculate_whole(a, &b, &n)) {
        json_legacy_differs(&t->j->work);
        return big && !is_in_array(t) && calculate_real(a, &b, to);
    }
    if (n > INT64_MAX && !big) {
        json_legacy_differs(&t->j->work);
        if (!is_in_array(t))
            return false;
    }
    if (n < 0)
        json_token_put_integer(to, (int64_t)n);
    else
        json_token_put_unsigned(to, (uint64_t)n);
    return true;
}

static bool
check_number(const struct target *t)
{
    struct buf value = {0};
    bool ok = calculate_for(t, &value);
    buf_destroy(&value);
    if (!ok)
        cmd_error(t->j->c, "ERR numeric overflow");
    return ok;
}

static bool
change_number(const struct target *t, struct outcome *o, bool *changed)
{
    struct buf value = {0};
    (void)changed;
    calculate_for(t, &value);
    bool ok = replace(t, &value);
    if (ok) {
        *o = (struct outcome){.is = TEXT, .at = (uint32_t)texts.len, .len = (uint32_t)value.len};
        buf_append(&texts, value.data, value.len);
    }
    buf_destroy(&value);
    return ok;
}

/* The list as one text, or in RESP3 as a list. */
static void
reply_numbers(struct cmd *c, const struct json_call *j)
{
    struct buf text = {0};
    struct json_token t;
    char number[JSON_NUMBER_CHARS];
    if (c->out->version >= 3)
        resp_out_array(c->out, j->found->n);
    for (uint32_t i = 0; i < j->found->n; i++) {
        const struct outcome *o = outcome_of(i);
        size_t n = 0;
        if (i % REPLIES_PER_PROGRESS == REPLIES_PER_PROGRESS - 1)
            cmd_progress(c);
        if (o->is == TEXT) {
            json_token_read((const uint8_t *)texts.data + o->at, &t);
            n = json_print_number(&t, number);
        }
        if (c->out->version < 3) {
            buf_append(&text, i ? "," : "[", 1);
            buf_append(&text, n ? number : "null", n ? n : 4);
        } else if (n) {
            json_reply_number(c, &t);
        } else {
            resp_out_null(c->out);
        }
    }
    if (c->out->version < 3) {
        buf_append(&text, j->found->n ? "]" : "[]", j->found->n ? 1 : 2);
        if (buf_failed(&text))
            json_call_no_memory(c);
        else
            resp_out_bulk(c->out, text.data, text.len);
    }
    buf_destroy(&text);
}

/* In RESP3 an old path gets the reply of a JSONPath. */
static void
change_numbers(struct cmd *c, int operation, const char *event)
{
    bool lists = c->out->version >= 3;
    const struct changer changer = {
        .kinds = ONE(JSON_INTEGER) | ONE(JSON_UNSIGNED) | ONE(JSON_DOUBLE),
        .event = event,
        .or_not = lists ? NULL : " or does not contains a number",
        .calculates = true,
        .check = check_number,
        .change = change_number};
    struct json_call j;
    struct json_token t;
    char number[JSON_NUMBER_CHARS];
    asked.operation = operation;
    if (!read_values(c, json_call_parse_value))
        return;
    json_token_read(asked.run, &t);
    if (!json_token_is_number(&t)) {
        cmd_error(c, "ERR value is not a number");
        return;
    }
    room_command_limit_growth(c);
    if (!run(&j, c, 2, &changer))
        return;
    if (lists || !j.path->old) {
        reply_numbers(c, &j);
        return;
    }
    json_token_read((const uint8_t *)texts.data + last(&j)->at, &t);
    resp_out_bulk(c->out, number, json_print_number(&t, number));
}

void
cmd_json_numincrby(struct cmd *c)
{
    change_numbers(c, PLUS, "json.numincrby");
}
void
cmd_json_nummultby(struct cmd *c)
{
    change_numbers(c, TIMES, "json.nummultby");
}
void
cmd_json_numpowby(struct cmd *c)
{
    change_numbers(c, POWER, "json.numpowby");
}

/* ---- strings and booleans -------------------------------------------------------------------- */

static bool
check_string(const struct target *t)
{
    struct json_token more;
    json_token_read(asked.run, &more);
    if ((uint64_t)t->token.count + more.count <= SHM_BLOB_MAX)
        return true;
    cmd_error(t->j->c, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    return false;
}

static bool
append_string(const struct target *t, struct outcome *o, bool *changed)
{
    struct json_doc doc;
    struct json_at more;
    size_t n;
    json_doc_whole(&doc, asked.run);
    json_at_root(&more, &doc);
    const char *tail = json_at_string(&more, &t->j->found->text[0], &n);
    if (!tail) {
        json_call_no_memory(t->j->c);
        return false;
    }
    *changed = n > 0;
    *o = (struct outcome){.is = NUMBER, .n = (int64_t)(t->token.count + n)};
    return n == 0 || type_json_append_string(&t->j->doc, t->j->found, t->place, tail, n);
}

static uint64_t
text_without_quotes(const struct json_call *j)
{
    return text_of_values(j) - 2;
}

static bool
parse_last(struct cmd *c, struct buf *tokens)
{
    return json_call_parse(c, c->argc - 1, tokens);
}

void
cmd_json_strappend(struct cmd *c)
{
    static const struct changer changer = {.kinds = ONE(JSON_STRING),
        .event = "json.strappend",
        .or_not = " or not a string",
        .adds = text_without_quotes,
        .check = check_string,
        .change = append_string};
    int value = c->argc - 1;
    if (c->argc > 4)
        cmd_error_arity(c);
    else if (!read_values(c, parse_last))
        return;
    else if (json_token_kind(asked.run) != JSON_STRING)
        cmd_error(c, "WRONGTYPE wrong type of value - expected string");
    else
        run_and_reply(c, value == 2 ? c->argc : 2, &changer);
}

static bool
toggle(const struct target *t, struct outcome *o, bool *changed)
{
    struct buf value = {0};
    bool now = t->token.kind == JSON_FALSE;
    (void)changed;
    *o = (struct outcome){.is = NUMBER, .n = now};
    json_token_put_word(&value, now ? JSON_TRUE : JSON_FALSE);
    bool ok = replace(t, &value);
    buf_destroy(&value);
    return ok;
}

void
cmd_json_toggle(struct cmd *c)
{
    static const struct changer changer = {.kinds = ONE(JSON_FALSE) | ONE(JSON_TRUE),
        .event = "json.toggle",
        .or_not = " or not a bool",
        .change = toggle};
    struct json_call j;
    if (!run(&j, c, 2, &changer))
        return;
    if (j.path->old) {
        resp_out_bulk_str(c->out, last(&j)->n ? "true" : "false");
        return;
    }
    resp_out_array(c->out, j.found->n);
    for (uint32_t i = 0; i < j.found->n; i++)
        reply_one(c, outcome_of(i));
}

/* ---- arrays ---------------------------------------------------------------------------------- */

static bool
parse_from(struct cmd *c, int first, struct buf *tokens)
{
    for (int i = first; i < c->argc; i++)
        if (!json_call_parse(c, i, tokens))
            return false;
    return true;
}

static bool
parse_appended(struct cmd *c, struct buf *tokens)
{
    return parse_from(c, 3, tokens);
}

static bool
parse_inserted(struct cmd *c, struct buf *tokens)
{
    return parse_from(c, 4, tokens);
}

static bool
read_elements(struct cmd *c, cmd_prepare_fn *parse, int count)
{
    if (!read_values(c, parse))
        return false;
    asked.members = (uint32_t)count;
    asked.height = json_run_height(asked.run, asked.used);
    return true;
}

/* Where an index leads: from the end if it is below 0. */
static int64_t
from_end(int64_t i, uint32_t count)
{
    return i < 0 ? i + count : i;
}

static bool
check_insert(const struct target *t)
{
    int64_t i = from_end(asked.from, t->token.count);
    if (i < 0 || i > t->token.count) {
        cmd_error(t->j->c, "ERR index out of bounds");
        return false;
    }
    if (t->at.depth + 1 + asked.height <= JSON_DEPTH_MAX)
        return true;
    cmd_error(t->j->c, "ERR recursion limit exceeded");
    return false;
}

static bool
insert(const struct target *t, struct outcome *o, bool *changed)
{
    (void)changed;
    *o = (struct outcome){.is = NUMBER, .n = (int64_t)t->token.count + asked.members};
    return type_json_insert(&t->j->doc, t->j->found, t->place,
        (uint32_t)from_end(asked.from, t->token.count), asked.run, asked.used, asked.members);
}

static bool
check_append(const struct target *t)
{
    asked.from = t->token.count;
    return check_insert(t);
}

static bool
append(const struct target *t, struct outcome *o, bool *changed)
{
    asked.from = t->token.count;
    return insert(t, o, changed);
}

#define ARRAYS .kinds = ONE(JSON_ARRAY), .or_not = " or not an array"

void
cmd_json_arrappend(struct cmd *c)
{
    static const struct changer changer = {ARRAYS, .event = "json.arrappend",
        .adds = text_of_values, .check = check_append, .change = append};
    if (read_elements(c, parse_appended, c->argc - 3))
        run_and_reply(c, 2, &changer);
}

void
cmd_json_arrinsert(struct cmd *c)
{
    static const struct changer changer = {ARRAYS, .event = "json.arrinsert",
        .adds = text_of_values, .check = check_insert, .change = insert};
    if (cmd_arg_int(c, 3, &asked.from) && read_elements(c, parse_inserted, c->argc - 4))
        run_and_reply(c, 2, &changer);
}

/* The element that is to go. The array has one. */
static uint32_t
popped_index(const struct target *t)
{
    int64_t i = from_end(asked.from, t->token.count);
    return i < 0 ? 0 : i < t->token.count ? (uint32_t)i : t->token.count - 1;
}

/* Counts the work of the reply, which has an element once for each time that the path leads to its
 * array. Afterwards it would be too late to refuse. */
static bool
check_pop(const struct target *t)
{
    struct json_at at = t->at;
    if (t->token.count == 0)
        return true;
    json_at_child(&at, popped_index(t));
    if (!json_at_copy(&at, NULL, &t->j->work))
        return json_call_stopped(t->j);
    return true;
}

static bool
pop(const struct target *t, struct outcome *o, bool *changed)
{
    struct json_at at = t->at;
    *changed = t->token.count > 0;
    *o = (struct outcome){.is = NOTHING};
    if (!*changed)
        return true;
    uint32_t begin = (uint32_t)texts.len, i = popped_index(t);
    json_at_child(&at, i);
    json_at_copy(&at, &texts, NULL);
    *o = (struct outcome){.is = TEXT, .at = begin, .len = (uint32_t)texts.len - begin};
    return type_json_cut(&t->j->doc, t->j->found, t->place, i, 1);
}

/* What was popped lies in `texts` as tokens. */
static void
reply_popped(struct json_call *j, const struct outcome *o, enum json_format format)
{
    if (o->is == TEXT)
        json_reply_run(j, (const uint8_t *)texts.data + o->at, format);
    else
        resp_out_null(j->c->out);
}

/* FORMAT concerns only the reply, and released replicas refuse it. */
static void
log_plain_pop(const struct json_call *j)
{
    char index[DECIMAL_DIGITS];
    cmd_effectf(j->c, "JSON.ARRPOP %b %b %b", cmd_arg(j->c, 1), cmd_arg_len(j->c, 1), j->text,
        j->len, index, decimal_write(asked.from, index));
}

void
cmd_json_arrpop(struct cmd *c)
{
    static const struct changer changer = {
        ARRAYS, .event = "json.arrpop", .check = check_pop, .change = pop};
    struct json_call j;
    enum json_format format = JSON_FORMAT_TEXT;
    int path = 2;
    asked.from = -1;
    if (c->argc > 3 && cmd_arg_is(c, 2, "format")) {
        if (!json_reply_format(c, 3, "strings", &format))
            return;
        path = 4;
    }
    if (c->argc > path + 2) {
        cmd_error_arity(c);
        return;
    }
    if ((c->argc == path + 2 && !cmd_arg_int(c, path + 1, &asked.from)) ||
        !run(&j, c, path, &changer))
        return;
    if (path > 2 && c->dirty > 0 && !c->effect_given)
        log_plain_pop(&j);
    if (j.path->old) {
        reply_popped(&j, last(&j), format);
    } else {
        resp_out_array(c->out, j.found->n);
        for (uint32_t i = 0; i < j.found->n; i++)
            reply_popped(&j, outcome_of(i), format);
    }
    buf_clear(&texts, TEXT_KEEP);
}

static bool
trim(const struct target *t, struct outcome *o, bool *changed)
{
    int64_t count = t->token.count, from = from_end(asked.from, t->token.count),
            to = from_end(asked.to, t->token.count);
    from = from < 0 ? 0 : from;
    to = to < count ? to + 1 : count; /* the stop may be INT64_MAX */
    if (from >= to)
        from = to = 0;
    *o = (struct outcome){.is = NUMBER, .n = to - from};
    *changed = to - from < count;
    return type_json_cut(&t->j->doc, t->j->found, t->place, (uint32_t)to, (uint32_t)(count - to)) &&
        type_json_cut(&t->j->doc, t->j->found, t->place, 0, (uint32_t)from);
}

void
cmd_json_arrtrim(struct cmd *c)
{
    static const struct changer changer = {ARRAYS, .event = "json.arrtrim", .change = trim};
    if (cmd_arg_int(c, 3, &asked.from) && cmd_arg_int(c, 4, &asked.to))
        run_and_reply(c, 2, &changer);
}

/* ---- JSON.CLEAR ------------------------------------------------------------------------------ */

static bool
clear(const struct target *t, struct outcome *o, bool *changed)
{
    struct buf zero = {0};
    bool container = t->token.kind == JSON_ARRAY || t->token.kind == JSON_OBJECT;
    *changed = container ? t->token.count > 0 : json_token_real(&t->token) != 0;
    *o = (struct outcome){.is = NUMBER, .n = *changed};
    if (!*changed)
        return true;
    if (container)
        return type_json_cut(&t->j->doc, t->j->found, t->place, 0, t->token.count);
    json_token_put_integer(&zero, 0);
    bool ok = replace(t, &zero);
    buf_destroy(&zero);
    return ok;
}

void
cmd_json_clear(struct cmd *c)
{
    static const struct changer changer = {.kinds = ONE(JSON_INTEGER) | ONE(JSON_UNSIGNED) |
            ONE(JSON_DOUBLE) | ONE(JSON_ARRAY) | ONE(JSON_OBJECT),
        .event = "json.clear",
        .change = clear};
    struct json_call j;
    int64_t n = 0;
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (!run(&j, c, 2, &changer))
        return;
    for (uint32_t i = 0; i < j.found->n; i++)
        n += outcome_of(i)->n;
    resp_out_int(c->out, n);
}
