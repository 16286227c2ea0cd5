/* value_read.c - a line of JSON as a key with its RDB value (see value_json.h).
 *
 * The plain RDB forms are made: every version of Redis reads them, and packs them as it likes. A
 * type is a row of a table. What was made is read again as if it came from a stranger: servers
 * believe a payload, and end later if a field stands twice in it.
 */
#include "cli/transfer/value_read.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/base64.h"
#include "lib/base/clock.h"
#include "cli/transfer/value_time.h"
#include "lib/format/rdb_array.h"
#include "lib/format/rdb_out.h"
#include "lib/json/json_parse.h"

#define LARGE_BYTES 65536u
#define KEPT_BYTES (1u << 20) /* of the buffers, between lines */

/* Notes the name of a member that is not known, if it is new and there is room. */
static void
pass_over(void *arg, struct json_part name, struct json_part value)
{
    struct reading *g = arg;
    char quoted[64], *all = g->r->unknown;
    size_t n = strlen(all);
    (void)value;
    snprintf(quoted, sizeof quoted, "%s%.*s", n > 0 ? ", " : "", (int)name.n, name.at);
    if (!strstr(all, quoted + (n > 0 ? 2 : 0)) && n + strlen(quoted) < VALUE_UNKNOWN_MAX)
        memcpy(all + n, quoted, strlen(quoted) + 1);
}

bool
reading_members(struct reading *g, struct json_part object, const char *const names[],
    struct json_part values[], size_t n)
{
    return json_members(object, names, values, n, pass_over, g);
}

/* A number is the text that stands there. */
bool
reading_bytes(struct reading *g, struct json_part part, struct resp_arg *bytes)
{
    double number;
    bool plain = part.n > 0 && part.at[0] != '"' && json_double(part, &number);
    if (plain)
        *bytes = (struct resp_arg){.data = part.at, .len = part.n};
    return plain || json_bytes(part, &g->r->text, bytes) ||
        reading_wrong(g, "a string, or {\"base64\": ...}, was expected in its value");
}

/* A long one goes into the value without a stop in between. */
static bool
put_bytes(struct reading *g, struct json_part part)
{
    struct resp_arg bytes;
    if (part.n >= LARGE_BYTES && json_base64(part, &bytes)) {
        rdb_out_length(g->out, base64_length(bytes.data, bytes.len));
        return base64_decode(bytes.data, bytes.len, g->out) ||
            reading_wrong(g, "invalid base64 in its value, or out of memory");
    }
    if (!reading_bytes(g, part, &bytes))
        return false;
    rdb_out_string(g->out, bytes.data, bytes.len, false);
    return true;
}

/* ---- plain types ----------------------------------------------------------------------------- */

static bool
read_string(struct reading *g, struct json_part value)
{
    g->form = RDB_FORM_STRING;
    return put_bytes(g, value);
}

/* An array that has something in it; its length is written. */
static bool
open_array(struct reading *g, struct json_part value, struct json_items *items)
{
    if (!json_open(items, value, '[') || items->count == 0)
        return reading_wrong(g, "its value must be a non-empty array");
    rdb_out_length(g->out, items->count);
    return true;
}

static bool
read_elements(struct reading *g, struct json_part value)
{
    struct json_items items;
    struct json_part element;
    bool ok = open_array(g, value, &items);
    while (ok && json_next(&items, NULL, &element))
        ok = put_bytes(g, element);
    return ok;
}

static bool
read_list(struct reading *g, struct json_part value)
{
    g->form = RDB_FORM_LIST;
    return read_elements(g, value);
}

/* A set's member is its text, or a pair of text and expiry. *expires_ms 0: never. */
static bool
open_set_member(struct reading *g, struct json_part *member, int64_t *expires_ms)
{
    struct json_items pair;
    struct json_part expiry;
    *expires_ms = 0;
    if (member->at[0] != '[')
        return true;
    return (json_open(&pair, *member, '[') && pair.count == 2 && json_next(&pair, NULL, member) &&
               json_next(&pair, NULL, &expiry) && json_int(expiry, expires_ms) &&
               *expires_ms > 0) ||
        reading_wrong(g, "a member is neither a string nor a pair of one and an expiry above 0");
}

/* Expiries stand as in read_hash. */
static bool
read_set(struct reading *g, struct json_part value)
{
    struct json_items members;
    struct json_part member;
    int64_t least = 0, expires_ms;
    bool ok = true;
    const bool is_array = json_open(&members, value, '[');
    while (is_array && ok && json_next(&members, NULL, &member))
        if ((ok = open_set_member(g, &member, &expires_ms)) && expires_ms > 0 &&
            (least == 0 || expires_ms < least))
            least = expires_ms;
    g->form = least > 0 ? RDB_FORM_SET_METADATA : RDB_FORM_SET;
    if (!ok || least == 0)
        return ok && read_elements(g, value);
    buf_append(g->out, &least, sizeof least);
    ok = open_array(g, value, &members);
    while (ok && json_next(&members, NULL, &member) && open_set_member(g, &member, &expires_ms)) {
        rdb_out_length(g->out, expires_ms > 0 ? (uint64_t)(expires_ms - least + 1) : 0);
        ok = put_bytes(g, member);
    }
    return ok;
}

static bool
put_score(struct reading *g, struct json_part part)
{
    double score = json_is(part, "inf") ? HUGE_VAL : -HUGE_VAL;
    struct json_part bare = part.n > 2 && part.at[0] == '"' /* as some programs write them */
        ? (struct json_part){.at = part.at + 1, .n = part.n - 2}
        : part;
    if (isinf(score) && !json_is(part, "inf") && !json_is(part, "-inf") &&
        !json_double(bare, &score))
        return reading_wrong(g, "a score is not a number");
    buf_append(g->out, &score, sizeof score);
    return true;
}

/* A member and its score: a pair, or an object as other programs write it. */
static bool
open_member(
    struct reading *g, struct json_part part, struct json_part *member, struct json_part *score)
{
    enum { SCORE, VALUE, MEMBER, NAMES };
    static const char *const names[] = {"score", "value", "member"};
    struct json_part m[NAMES];
    struct json_items pair;
    if (json_open(&pair, part, '[') && pair.count == 2) {
        json_next(&pair, NULL, &m[0]);
        json_next(&pair, NULL, &m[1]);
        /* some programs put the score first, which then is no text */
        bool turned = m[1].at[0] == '"' && strchr("-0123456789", m[0].at[0]);
        *member = m[turned];
        *score = m[!turned];
        return true;
    }
    if (!reading_members(g, part, names, m, NAMES) || !m[SCORE].at ||
        (!m[VALUE].at && !m[MEMBER].at))
        return reading_wrong(
            g, "a member is neither a pair of text and score, nor an object with both");
    *member = m[VALUE].at ? m[VALUE] : m[MEMBER];
    *score = m[SCORE];
    return true;
}

static bool
read_zset(struct reading *g, struct json_part value)
{
    struct json_items items;
    struct json_part element, member, score;
    g->form = RDB_FORM_ZSET_2;
    if (!open_array(g, value, &items))
        return false;
    while (json_next(&items, NULL, &element))
        if (!open_member(g, element, &member, &score) || !put_bytes(g, member) ||
            !put_score(g, score))
            return false;
    return true;
}

/* ---- arrays ---------------------------------------------------------------------------------- */

/* A number, or a string with its digits. */
static bool
read_index(struct reading *g, struct json_part part, uint64_t *index)
{
    const size_t quote = part.n >= 2 && part.at[0] == '"';
    bool ok = part.n > 2 * quote;
    *index = 0;
    for (const char *c = part.at + quote; ok && c < part.at + part.n - quote; c++)
        ok = *c >= '0' && *c <= '9' && !__builtin_mul_overflow(*index, 10, index) &&
            !__builtin_add_overflow(*index, *c - '0', index);
    return ok || reading_wrong(g, "an index or the cursor is not an unsigned 64-bit integer");
}

static bool
read_indexed(struct reading *g, struct json_part element)
{
    struct json_items pair;
    struct json_part first, second;
    struct resp_arg bytes;
    uint64_t index;
    if (!json_open(&pair, element, '[') || pair.count != 2)
        return reading_wrong(g, "an element is not an index-value pair");
    json_next(&pair, NULL, &first);
    json_next(&pair, NULL, &second);
    if (!read_index(g, first, &index) || !reading_bytes(g, second, &bytes))
        return false;
    if (!rdb_array_out_element(g->out, index, bytes.data, bytes.len))
        rdb_out_string(g->out, bytes.data, bytes.len, RDB_PLAIN);
    return true;
}

static bool
read_array(struct reading *g, struct json_part value)
{
    enum { CURSOR, ELEMENTS, MEMBERS };
    static const char *const names[] = {"cursor", "elements"};
    struct json_part member[MEMBERS], element;
    struct json_items items;
    uint64_t cursor = 0;
    if (!reading_members(g, value, names, member, MEMBERS) || !member[ELEMENTS].at ||
        !json_open(&items, member[ELEMENTS], '[') || items.count == 0)
        return reading_wrong(g, "an array needs 'elements', with at least one index-value pair");
    bool ok = !member[CURSOR].at || read_index(g, member[CURSOR], &cursor);
    g->form = RDB_FORM_ARRAY;
    rdb_array_out_head(g->out, items.count, cursor);
    while (ok && json_next(&items, NULL, &element))
        ok = read_indexed(g, element);
    return ok;
}

/* ---- hashes ---------------------------------------------------------------------------------- */

struct field {
    struct json_part name, value;
    int64_t expires_ms; /* 0: never */
};

/* A field that is a pair, or has its expiry as a third. */
static bool
open_field(struct reading *g, struct json_part part, struct field *f)
{
    struct json_items parts;
    struct json_part expiry;
    if (!json_open(&parts, part, '[') || parts.count < 2 || parts.count > 3)
        return reading_wrong(g, "a field is not a name-value pair");
    json_next(&parts, NULL, &f->name);
    json_next(&parts, NULL, &f->value);
    return !json_next(&parts, NULL, &expiry) ||
        (json_int(expiry, &f->expires_ms) && f->expires_ms > 0) ||
        reading_wrong(g, "a field's expiry is not a whole number above 0");
}

/* False: there is none any more, or it is wrong (*ok). */
static bool
next_field(struct reading *g, struct json_items *fields, struct field *f, bool *ok)
{
    struct json_part part;
    f->expires_ms = 0;
    if (fields->object)
        return json_next(fields, &f->name, &f->value);
    return json_next(fields, NULL, &part) && (*ok = open_field(g, part, f));
}

/* The least expiry of a field; 0: none expires. */
static bool
least_expiry(struct reading *g, struct json_items fields, int64_t *least)
{
    struct field f;
    bool ok = true;
    *least = 0;
    while (next_field(g, &fields, &f, &ok))
        if (f.expires_ms > 0 && (*least == 0 || f.expires_ms < *least))
            *least = f.expires_ms;
    return ok;
}

/* With expiries: the least of all in front, and before each field its own less that plus 1, or 0
 * for none. */
static bool
read_hash(struct reading *g, struct json_part value)
{
    struct json_items fields;
    struct field f;
    int64_t least;
    bool ok = true;
    if ((!json_open(&fields, value, '{') && !json_open(&fields, value, '[')) || fields.count == 0)
        return reading_wrong(
            g, "its value is neither an object nor an array of pairs, or it is empty");
    if (!least_expiry(g, fields, &least))
        return false;
    g->form = least > 0 ? RDB_FORM_HASH_METADATA : RDB_FORM_HASH;
    if (least > 0)
        buf_append(g->out, &least, sizeof least);
    rdb_out_length(g->out, fields.count);
    while (ok && next_field(g, &fields, &f, &ok)) {
        if (least > 0)
            rdb_out_length(g->out, f.expires_ms > 0 ? (uint64_t)(f.expires_ms - least + 1) : 0);
        ok = put_bytes(g, f.name) && put_bytes(g, f.value);
    }
    return ok;
}

/* ---- the line -------------------------------------------------------------------------------- */

static bool
read_module(struct reading *g, struct json_part value)
{
    enum { FORM, RDB, MEMBERS };
    static const char *const names[] = {"form", "rdb"};
    struct json_part member[MEMBERS];
    struct resp_arg bytes;
    int64_t form;
    if (!reading_members(g, value, names, member, MEMBERS) || !member[FORM].at || !member[RDB].at ||
        !json_int(member[FORM], &form) || form < 0 || form >= RDB_FORMS ||
        !reading_bytes(g, member[RDB], &bytes))
        return reading_wrong(g, "a module value needs 'form' and 'rdb'");
    const struct rdb_form_row *row = rdb_form((unsigned)form);
    /* Exports up to 0.9.0 have arrays as such values. */
    if (!row || (row->family != RDB_MODULE && row->family != RDB_ARRAY))
        return reading_wrong(g, "its 'form' is not a module value type");
    g->form = (unsigned)form;
    buf_append(g->out, bytes.data, bytes.len);
    return true;
}

/* The lines' reader takes more than JSON, such as NaN. So the server's own parser judges. */
static bool
is_document(struct reading *g, struct json_part text)
{
    struct buf tokens = {0};
    struct json_parse e = {0};
    bool ok = json_parse(&tokens, text.at, text.n, &e);
    buf_destroy(&tokens);
    if (!ok)
        snprintf(g->error, VALUE_ERROR_MAX,
            "invalid JSON document: %s at line %zu column %zu of the value",
            e.what ? e.what : "out of memory", e.line, e.column);
    return ok;
}

/* A document is its text, which other programs give as a string. */
static bool
read_document(struct reading *g, struct json_part value)
{
    struct resp_arg text;
    char why[JSON_WRONG_MAX];
    if (g->foreign && json_bytes(value, &g->r->text, &text) &&
        !json_wrong(json_part_of(text.data, text.len), why))
        value = json_part_of(text.data, text.len);
    if (!is_document(g, value))
        return false;
    g->form = RDB_FORM_MODULE_2;
    rdb_out_length(g->out, rdb_form_module_id(VALUE_DOCUMENT, VALUE_DOCUMENT_VERSION));
    rdb_out_length(g->out, RDB_MODULE_STRING);
    rdb_out_string(g->out, value.at, value.n, RDB_PLAIN);
    rdb_out_length(g->out, RDB_MODULE_EOF);
    return true;
}

static const struct {
    const char *name;
    bool (*read)(struct reading *g, struct json_part value);
} types[] = {
    {"string", read_string},
    {"list", read_list},
    {"set", read_set},
    {"zset", read_zset},
    {"hash", read_hash},
    {"stream", reading_stream},
    {"array", read_array},
    {"module", read_module},
    {"json", read_document},
    {VALUE_DOCUMENT, read_document},
};

/* JSON may say what no server ever wrote: a member twice, a pending entry of two consumers. */
static bool
is_sound(struct reading *g)
{
    struct rdb_value *v = &g->r->made;
    struct rdb_read r = rdb_read_of(buf_head(g->out), 0, buf_pending(g->out));
    v->depth = RDB_DEEP;
    if (rdb_value_read(v, g->form, &r) && r.at == r.n)
        return true;
    snprintf(g->error, VALUE_ERROR_MAX, "its value is invalid: %s",
        r.wrong ? r.wrong : "unexpected data after the end of the value");
    return false;
}

static bool
read_value(struct reading *g, struct json_part type, struct json_part value, struct item *item)
{
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (type.n != strlen(types[i].name) + 2 ||
            strncasecmp(type.at + 1, types[i].name, type.n - 2) != 0)
            continue;
        if (!types[i].read(g, value))
            return false;
        item->form = g->form;
        item->value = (struct resp_arg){.data = buf_head(g->out), .len = buf_pending(g->out)};
        return buf_failed(g->out) ? reading_wrong(g, "out of memory for its value") : is_sound(g);
    }
    return reading_wrong(g, "its type is not known");
}

static bool
read_expiry(struct json_part part, int64_t *ms)
{
    return !part.at || (part.n == 4 && memcmp(part.at, "null", 4) == 0) ||
        (json_int(part, ms) && *ms >= 0);
}

/* A member of the key that is none of ours: its expiry under another name, or something else. */
static void
take_other(void *arg, struct json_part name, struct json_part value)
{
    struct reading *g = arg;
    switch (value_time_read(name, value, clock_wall_ms(), &g->expires_ms)) {
    case VALUE_TIME_OTHER:
        pass_over(g, name, value);
        break;
    case VALUE_TIME_WRONG:
        g->untold = name;
        break;
    case VALUE_TIME_NEVER:
    case VALUE_TIME_GIVEN:
        break;
    }
}

static bool
take_expiry(struct reading *g, struct json_part own, struct item *item)
{
    if (!read_expiry(own, &item->expires_ms))
        return reading_wrong(
            g, "'expires_ms' must be a non-negative integer (without quotes) or null");
    if (item->expires_ms >= 0)
        return true;
    item->expires_ms = g->expires_ms;
    if (g->untold.at)
        snprintf(g->error, VALUE_ERROR_MAX,
            "%.*s looks like an expiry time but cannot be parsed: use \"expires_ms\" (since 1970) or \"ttl\" (seconds), or leave it out",
            (int)(g->untold.n < 60 ? g->untold.n : 60), g->untold.at);
    return !g->untold.at;
}

static bool
read_line(struct reading *g, struct json_part line, struct item *item)
{
    enum { DB, KEY, TYPE, EXPIRES, VALUE, MEMBERS };
    static const char *const names[] = {"db", "key", "type", "expires_ms", "value"};
    struct json_part m[MEMBERS];
    int64_t db = 0;
    if (!json_members(line, names, m, MEMBERS, take_other, g) || !m[TYPE].at || !m[VALUE].at)
        return reading_wrong(g, "'type' or 'value' is missing");
    if (!m[KEY].at)
        m[KEY] = (struct json_part){.at = g->r->key.data, .n = g->r->key.len};
    if (json_is(m[TYPE], "function")) {
        item->kind = ITEM_FUNCTION;
        return reading_bytes(g, m[VALUE], &item->value);
    }
    if (!m[KEY].at || !reading_bytes(g, m[KEY], &item->key))
        return reading_wrong(g, "'key' is missing, or is not a string");
    if (m[DB].at && (!json_int(m[DB], &db) || db < 0))
        return reading_wrong(g, "'db' is not a valid database number");
    if (!take_expiry(g, m[EXPIRES], item))
        return false;
    item->db = (uint64_t)db;
    g->foreign = !m[DB].at;
    return read_value(g, m[TYPE], m[VALUE], item);
}

bool
value_from_json(struct value_reader *r, const char *line, size_t n, struct item *item, char *error)
{
    struct reading g = {.r = r, .out = &r->value, .expires_ms = -1, .error = error};
    char why[JSON_WRONG_MAX];
    *item = (struct item){.kind = ITEM_KEY, .expires_ms = -1, .place = item->place};
    buf_clear(&r->text, KEPT_BYTES);
    buf_clear(&r->value, KEPT_BYTES);
    if (!buf_reserve(&r->text, n)) /* no string moves when another is decoded */
        return reading_wrong(&g, "out of memory for its strings");
    if (read_line(&g, json_part_of(line, n), item))
        return true;
    if (json_wrong(
            (struct json_part){.at = line, .n = n}, why)) /* which says more than what lacked */
        reading_wrong(&g, why);
    return false;
}

void
value_reader_free(struct value_reader *r)
{
    buf_destroy(&r->text);
    buf_destroy(&r->value);
    rdb_value_free(&r->made);
    free(r->words);
    *r = (struct value_reader){0};
}
