/* json_reply.c - see json_reply.h.
 *
 * Headers stand in front of what they count, so tokens become replies one by one.
 */
#include "types/json/json_reply.h"

#include "lib/base/real.h"
#include "runtime/exec/replay.h"

#define KEEP (64u << 10)    /* bytes of a buffer that stay for the next reply */
#define REST (64u << 10)    /* bytes that are printed between two signs of life */
#define TOKENS (1u << 12)   /* the same, of tokens that become replies */
#define STEPS_PER_REPLY 16u /* of json_work.h */
#define BYTES_PER_STEP 8u

/* ---- text ------------------------------------------------------------------------------------ */

static struct buf printed;

void
json_reply_too_long(struct cmd *c)
{
    cmd_error(
        c, "ERR the reply is too long; ask for less at once, or without INDENT, NEWLINE and SPACE");
}

/* Has the text become too long, or is the next token to? Each token may bring an indent for each level. */
static bool
is_too_long(const struct json_print *p)
{
    return p->out->len > JSON_REPLY_MAX ||
        (p->style && p->depth * p->style->indent_len > JSON_REPLY_MAX);
}

bool
json_reply_print(struct cmd *c, const uint8_t *run, size_t size, const struct json_style *style)
{
    struct json_print p = {.out = &printed, .style = style};
    for (size_t at = 0, rest = printed.len + REST; at < size && !is_too_long(&p);) {
        at += json_print_some(&p, run + at, size - at, style ? 0 : rest);
        if (printed.len < rest)
            continue;
        cmd_progress(c);
        rest = printed.len + REST;
    }
    bool fits = !is_too_long(&p) && !buf_failed(&printed);
    if (buf_failed(&printed))
        json_call_no_memory(c);
    else if (!fits)
        json_reply_too_long(c);
    if (!fits)
        buf_clear(&printed, KEEP);
    return fits;
}

void
json_reply_printed(struct cmd *c)
{
    resp_out_bulk(c->out, printed.data, printed.len);
    buf_clear(&printed, KEEP);
}

/* ---- formats --------------------------------------------------------------------------------- */

bool
json_reply_format(struct cmd *c, int i, const char *text, enum json_format *format)
{
    static const char *const words[] = {
        [JSON_FORMAT_EXPAND] = "expand", [JSON_FORMAT_EXPAND1] = "expand1"};
    *format = JSON_FORMAT_TEXT;
    if (cmd_arg_is(c, i, text))
        return true;
    for (unsigned k = JSON_FORMAT_EXPAND; k <= JSON_FORMAT_EXPAND1; k++)
        if (cmd_arg_is(c, i, words[k]))
            *format = (enum json_format)k;
    if (*format == JSON_FORMAT_TEXT)
        cmd_error(c, "ERR wrong reply format");
    else if (c->out->version < 3 && !replay_is(c)) /* logs do not tell their clients' protocol */
        cmd_error(c, "ERR FORMAT argument is not supported on RESP2");
    else
        return true;
    return false;
}

/* ---- JSON.RESP ------------------------------------------------------------------------------- */

void
json_reply_number(struct cmd *c, const struct json_token *number)
{
    char real[REAL_CHARS];
    if (number->kind == JSON_INTEGER)
        resp_out_int(c->out, number->integer);
    else
        resp_out_double_text(c->out, real, real_write_short(json_token_real(number), real));
}

/* Containers are lists that begin with their bracket. */
static void
reply_token(struct json_call *j, const struct json_at *at)
{
    struct resp_out *out = j->c->out;
    struct json_token t;
    char number[JSON_NUMBER_CHARS];
    size_t n;
    json_token_read(json_at_token(at), &t);
    switch (t.kind) {
    case JSON_NULL:
        resp_out_null(out);
        return;
    case JSON_FALSE:
    case JSON_TRUE:
        resp_out_simple(out, t.kind == JSON_TRUE ? "true" : "false");
        return;
    case JSON_INTEGER:
        resp_out_int(out, t.integer);
        return;
    case JSON_UNSIGNED:
    case JSON_DOUBLE:
        if (out->version >= 3)
            json_reply_number(j->c, &t);
        else
            resp_out_bulk(out, number, json_print_number(&t, number));
        return;
    case JSON_ARRAY:
    case JSON_OBJECT:
        resp_out_array(out, 1 + (size_t)t.count * (t.kind == JSON_OBJECT ? 2 : 1));
        resp_out_simple(out, t.kind == JSON_OBJECT ? "{" : "[");
        return;
    case JSON_STRING:
    case JSON_KEY: {
        const char *bytes = json_at_string(at, &j->found->text[0], &n);
        resp_out_bulk(out, bytes ? bytes : "", bytes ? n : 0);
        if (!bytes)
            json_call_no_memory(j->c);
        buf_clear(&j->found->text[0], KEEP);
        return;
    }
    default: /* ends, and the parts of what was told as a whole */
        return;
    }
}

void
json_reply_resp(struct json_call *j, const struct json_at *value)
{
    struct json_at at = *value;
    for (uint32_t left = json_token_below(json_at_token(&at));; left--) {
        if (!json_at_count(&at, &j->work,
                STEPS_PER_REPLY + json_token_size(json_at_token(&at)) / BYTES_PER_STEP))
            return;
        reply_token(j, &at);
        if (left == 0)
            return;
        json_at_step(&at);
    }
}

/* ---- FORMAT ---------------------------------------------------------------------------------- */

static void
reply_scalar(struct json_call *j, const struct json_at *at, const struct json_token *t)
{
    if (t->kind == JSON_FALSE || t->kind == JSON_TRUE)
        resp_out_bool(j->c->out, t->kind == JSON_TRUE);
    else if (json_token_is_number(t))
        json_reply_number(j->c, t);
    else
        reply_token(j, at);
}

static void
reply_expanded(struct json_call *j, struct json_doc *value)
{
    struct json_at at;
    struct json_token t;
    json_at_root(&at, value);
    for (uint32_t left = value->tokens; left > 0; left--) {
        if (left % TOKENS == 0)
            cmd_progress(j->c);
        json_token_read(json_at_token(&at), &t);
        if (t.kind == JSON_OBJECT)
            resp_out_map(j->c->out, t.count);
        else if (t.kind == JSON_ARRAY)
            resp_out_array(j->c->out, t.count);
        else
            reply_scalar(j, &at, &t);
        if (left > 1)
            json_at_step(&at);
    }
}

size_t
json_reply_run(struct json_call *j, const uint8_t *run, enum json_format format)
{
    struct json_doc value;
    enum json_kind kind = json_token_kind(run);
    bool container = kind == JSON_ARRAY || kind == JSON_OBJECT;
    size_t size = 0;
    json_doc_whole(&value, run);
    for (uint32_t left = value.tokens; left > 0; left--)
        size += json_token_size(run + size);
    if (format == JSON_FORMAT_EXPAND || (format == JSON_FORMAT_EXPAND1 && !container))
        reply_expanded(j, &value);
    else if (json_reply_print(j->c, run, size, NULL))
        json_reply_printed(j->c);
    return size;
}
