/* cmd_json_read.c - what tells of JSON values: JSON.TYPE, STRLEN, ARRLEN, ARRINDEX, OBJLEN, OBJKEYS, RESP,
 * DEBUG MEMORY.
 *
 * A JSONPath gets a list with a reply for each match. The old way gets the reply for the first one, and an
 * error if there is none of the kind.
 *
 * Process: workers. Locks: exec took the keys', or copied a small document (CMD_COPY_OK).
 */
#include "types/json/cmd_json.h"

#include "lib/json/json_compare.h"
#include "types/json/json_call.h"
#include "types/json/json_reply.h"
#include "runtime/value/type_value.h"

#define STEPS_PER_NAME 16u /* of json_work.h */
#define BYTES_PER_STEP 8u

/* ---- what tells of values -------------------------------------------------------------------- */

/* How a command deals with the old way's failures, and with a missing key. */
enum missing { SAYS_NIL, SAYS_NO_KEY, SAYS_NO_PATH, SAYS_ZERO, SAYS_EMPTY };

struct teller {
    uint32_t kinds; /* that have a reply: 1 << enum json_kind */
    /* It counts its steps in j->work, and returns early if that stops. */
    void (*reply)(struct json_call *j, const struct json_at *at);
    uint8_t no_key, no_key_old, no_path; /* enum missing */
    const char *wanted;                  /* of another kind: "expected ..."; NULL: as no_path */
    const char *or_not;                  /* " or not an array" */
    bool walks;                          /* the reply looks at all that lies inside a value */
};

#define ANY_KIND UINT32_MAX
#define ONE(kind) (1u << (kind))

static const char *
name_of(const struct json_at *at)
{
    static const char *const names[] = {
        "null", "boolean", "boolean", "integer", "integer", "number", "string", "array", "object"};
    return names[json_at_kind(at)];
}

static void
tell_missing(const struct json_call *j, enum missing how, const char *or_not)
{
    if (how == SAYS_NIL)
        resp_out_null(j->c->out);
    else if (how == SAYS_ZERO)
        resp_out_int(j->c->out, 0);
    else if (how == SAYS_EMPTY)
        resp_out_array(j->c->out, 0);
    else if (how == SAYS_NO_KEY)
        json_call_no_key(j->c);
    else
        json_call_no_path(j, or_not);
}

static bool
has_reply(const struct teller *t, const struct json_at *at)
{
    return t->kinds >> json_at_kind(at) & 1;
}

/* A reply that walks is known to be long before it begins. */
static void
reply_for(struct json_call *j, const struct teller *t, const struct json_at *at)
{
    if (!t->walks || cmd_step(j->c, json_token_below(json_at_token(at))))
        t->reply(j, at);
    else
        json_work_stop(&j->work, JSON_STOP_OWNER);
}

static void
tell_first(struct json_call *j, const struct teller *t)
{
    struct json_at at;
    if (j->found->n == 0) {
        tell_missing(j, t->no_path, t->or_not);
        return;
    }
    json_call_go(j, 0, &at);
    if (has_reply(t, &at))
        reply_for(j, t, &at);
    else if (t->wanted)
        cmd_error(j->c, "WRONGTYPE wrong type of path value - expected %s but found %s", t->wanted,
            name_of(&at));
    else
        json_call_no_path(j, t->or_not);
}

/* A path may lead to one large value many times. False: the list has become too long. */
static bool
tell_all(struct json_call *j, const struct teller *t)
{
    struct resp_out *out = j->c->out;
    struct json_at at = j->found->root;
    size_t begin = out->buf->len;
    resp_out_array(out, j->found->n);
    for (uint32_t i = 0; i < j->found->n && json_at_count(&at, &j->work, 1); i++) {
        if (out->buf->len - begin > JSON_REPLY_MAX)
            return false;
        json_match_jump(json_match_at(j->found, i), &at);
        if (has_reply(t, &at))
            reply_for(j, t, &at);
        else
            resp_out_null(out);
    }
    return true;
}

static void
tell(struct cmd *c, int path, const struct teller *t)
{
    struct json_call j;
    size_t begin = c->out->buf->len;
    bool fits = true;
    if (!json_call_path(&j, c, path) || !json_call_open(&j, 0, false))
        return;
    if (!j.at.entry) {
        tell_missing(&j, j.path->old ? t->no_key_old : t->no_key, "");
        return;
    }
    if (!json_call_match(&j))
        return;
    if (j.path->old)
        tell_first(&j, t);
    else
        fits = tell_all(&j, t);
    if (fits && !j.work.stop)
        return;
    buf_truncate(c->out->buf, begin);
    if (j.work.stop)
        json_call_stopped(&j);
    else
        json_reply_too_long(c);
}

static void
reply_type(struct json_call *j, const struct json_at *at)
{
    resp_out_bulk_str(j->c->out, name_of(at));
}

/* In RESP3 the reply stands in a list of one. */
void
cmd_json_type(struct cmd *c)
{
    static const struct teller teller = {.kinds = ANY_KIND, .reply = reply_type};
    size_t mark = c->out->buf->len;
    if (c->out->version >= 3)
        resp_out_array(c->out, 1);
    size_t begin = c->out->buf->len;
    tell(c, 2, &teller);
    if (!c->failed || begin == mark || buf_failed(c->out->buf))
        return;
    size_t n = c->out->buf->len - begin;
    memmove(c->out->buf->data + mark, c->out->buf->data + begin, n);
    buf_truncate(c->out->buf, mark + n);
}

static void
reply_count(struct json_call *j, const struct json_at *at)
{
    struct json_token t;
    json_token_read(json_at_token(at), &t);
    resp_out_int(j->c->out, t.count);
}

void
cmd_json_strlen(struct cmd *c)
{
    static const struct teller teller = {.kinds = ONE(JSON_STRING),
        .reply = reply_count,
        .no_key = SAYS_NO_KEY,
        .no_path = SAYS_NO_PATH,
        .wanted = "string",
        .or_not = ""};
    tell(c, 2, &teller);
}

void
cmd_json_arrlen(struct cmd *c)
{
    static const struct teller teller = {.kinds = ONE(JSON_ARRAY),
        .reply = reply_count,
        .no_key = SAYS_NO_KEY,
        .no_path = SAYS_NO_PATH,
        .or_not = " or not an array"};
    tell(c, 2, &teller);
}

void
cmd_json_objlen(struct cmd *c)
{
    static const struct teller teller = {.kinds = ONE(JSON_OBJECT),
        .reply = reply_count,
        .no_key = SAYS_NO_PATH,
        .wanted = "object"};
    tell(c, 2, &teller);
}

static void
reply_keys(struct json_call *j, const struct json_at *object)
{
    struct json_token t;
    struct json_at at = *object;
    json_token_read(json_at_token(&at), &t);
    resp_out_array(j->c->out, t.count);
    for (uint32_t i = 0; i < t.count; i++) {
        size_t n;
        if (i > 0)
            json_at_pass(&at);
        else
            json_at_step(&at);
        const char *name = json_at_string(&at, &j->found->text[0], &n);
        resp_out_bulk(j->c->out, name ? name : "", name ? n : 0);
        if (!name)
            json_work_stop(&j->work, JSON_STOP_MEMORY);
        if (!json_at_count(&at, &j->work, STEPS_PER_NAME + n / BYTES_PER_STEP))
            return;
        json_at_pass(&at);
    }
}

void
cmd_json_objkeys(struct cmd *c)
{
    static const struct teller teller = {.kinds = ONE(JSON_OBJECT),
        .reply = reply_keys,
        .no_key = SAYS_NO_KEY,
        .or_not = " or not an object"};
    tell(c, 2, &teller);
}

/* ---- JSON.RESP ------------------------------------------------------------------------------- */

void
cmd_json_resp(struct cmd *c)
{
    static const struct teller teller = {.kinds = ANY_KIND,
        .reply = json_reply_resp,
        .walks = true,
        .no_path = SAYS_NO_PATH,
        .or_not = ""};
    tell(c, 2, &teller);
}

/* ---- JSON.DEBUG MEMORY ----------------------------------------------------------------------- */

static void
reply_memory(struct json_call *j, const struct json_at *value)
{
    struct json_at at = *value;
    int64_t bytes = 0;
    if (value->index == 0) {
        bytes = (int64_t)type_value_memory(j->at.region, j->at.entry, 0);
    } else {
        uint32_t left = json_token_below(json_at_token(&at));
        for (; left > 0 && json_at_count(&at, &j->work, 2); left--) {
            bytes += json_token_size(json_at_token(&at));
            json_at_step(&at);
        }
        bytes += json_token_size(json_at_token(&at));
    }
    resp_out_int(j->c->out, bytes);
}

void
cmd_json_debug_memory(struct cmd *c)
{
    static const struct teller teller = {.kinds = ANY_KIND,
        .reply = reply_memory,
        .walks = true,
        .no_key = SAYS_EMPTY,
        .no_key_old = SAYS_ZERO,
        .no_path = SAYS_NO_PATH,
        .or_not = ""};
    tell(c, 3, &teller);
}

void
cmd_json_debug_help(struct cmd *c)
{
    resp_out_array(c->out, 2);
    resp_out_bulk_str(c->out, "MEMORY <key> [path] - reports the memory usage of values in bytes");
    resp_out_bulk_str(c->out, "HELP                - shows this list");
}

/* ---- JSON.ARRINDEX --------------------------------------------------------------------------- */

static struct {
    struct json_doc value;
    int64_t start, stop;
} sought;

/* The end is not included, and 0 is behind the last one. */
static void
reply_index(struct json_call *j, const struct json_at *array)
{
    struct json_at at = *array, value;
    struct json_token t;
    json_token_read(json_at_token(&at), &t);
    int64_t i = sought.start, stop = sought.stop ? sought.stop : t.count, found = -1;
    i = i < 0 ? i + t.count : i;
    i = i < 0 ? 0 : i;
    stop = stop < 0 ? stop + t.count : stop;
    stop = stop > t.count ? t.count : stop;
    json_at_root(&value, &sought.value);
    if (i < stop && json_at_child(&at, (uint32_t)i)) {
        for (; i < stop && found < 0 && !j->work.stop; i++) {
            if (json_compare_equal(&at, &value, true, &j->work))
                found = i;
            json_at_pass(&at);
        }
    }
    resp_out_int(j->c->out, found);
}

void
cmd_json_arrindex(struct cmd *c)
{
    static const struct teller teller = {.kinds = ONE(JSON_ARRAY),
        .reply = reply_index,
        .walks = true,
        .no_key = SAYS_NO_PATH,
        .no_key_old = SAYS_NO_PATH,
        .no_path = SAYS_NO_PATH,
        .wanted = "array",
        .or_not = ""};
    sought.start = sought.stop = 0;
    if (c->argc > 6) {
        cmd_error_arity(c);
        return;
    }
    if ((c->argc > 4 && !cmd_arg_int(c, 4, &sought.start)) ||
        (c->argc > 5 && !cmd_arg_int(c, 5, &sought.stop)))
        return;
    const struct buf *run = cmd_prepare(c, json_call_parse_value);
    if (!run)
        return;
    json_doc_whole(&sought.value, (const uint8_t *)run->data);
    tell(c, 2, &teller);
}
