/* value_json.c - a key as a line of JSON (see value_json.h); the way back is in value_read.c.
 *
 * The value's pieces are written as they come. What does not come in the order of the form (consumers' pending ids stand behind the
 * consumer, commas between) is kept in a few words of state.
 */
#include "cli/transfer/value_json.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "lib/base/base64.h"
#include "lib/base/json_text.h"
#include "lib/base/text.h"
#include "lib/json/json_cbor.h"
#include "cli/json.h"

/* A value while it is written. */
struct writing {
    struct buf *to;
    enum rdb_family family;
    bool pairs;          /* a hash as an array of pairs */
    bool needs_pairs;    /* it turned out so */
    bool first;          /* no comma in front of the next */
    uint64_t words;      /* of a stream's entry: still to come */
    bool in_groups, in_group, in_consumer;
};

static bool
is_text(const char *bytes, size_t n)
{
    return text_first_invalid(bytes, n) == n;
}

/* Bytes as JSON: a string, or base64. */
static void
put_bytes(struct buf *to, const char *bytes, size_t n)
{
    if (is_text(bytes, n)) {
        json_text_append_bytes(to, bytes, n);
        return;
    }
    buf_append_str(to, "{\"base64\":\"");
    base64_encode(to, bytes, n);
    buf_append_str(to, "\"}");
}

static void
put_string(struct buf *to, const struct rdb_string *s)
{
    put_bytes(to, rdb_string_bytes(s), s->len);
}

static void
put_id(struct buf *to, const char *name, struct rdb_id id)
{
    buf_printf(to, "%s\"%" PRIu64 "-%" PRIu64 "\"", name, id.ms, id.seq);
}

static void
comma(struct writing *w)
{
    if (!w->first)
        buf_append(w->to, ",", 1);
    w->first = false;
}

/* ---- plain types ------------------------------------------------------------------------------------------------------------ */

static bool
put_field(struct writing *w, const struct rdb_piece *p)
{
    const char *name = rdb_string_bytes(&p->name);
    if (!w->pairs && (!is_text(name, p->name.len) || p->expires_ms >= 0)) {
        w->needs_pairs = true;
        return false;
    }
    comma(w);
    if (w->pairs)
        buf_append(w->to, "[", 1);
    put_string(w->to, &p->name);
    buf_append(w->to, w->pairs ? "," : ":", 1);
    put_string(w->to, &p->value);
    if (p->expires_ms >= 0)
        buf_printf(w->to, ",%" PRId64, p->expires_ms);
    if (w->pairs)
        buf_append(w->to, "]", 1);
    return true;
}

/* A member of a set that expires is a pair of its text and its time. */
static void
put_element(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    if (p->expires_ms >= 0)
        buf_append(w->to, "[", 1);
    put_string(w->to, &p->value);
    if (p->expires_ms >= 0)
        buf_printf(w->to, ",%" PRId64 "]", p->expires_ms);
}

/* Many readers of JSON would round a larger number. */
static void
put_index(struct buf *to, const char *before, uint64_t index, const char *after)
{
    const char *quote = index < UINT64_C(1) << 53 ? "" : "\"";
    buf_printf(to, "%s%s%" PRIu64 "%s%s", before, quote, index, quote, after);
}

static void
put_indexed(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    put_index(w->to, "[", p->count, ",");
    put_string(w->to, &p->value);
    buf_append(w->to, "]", 1);
}

static void
put_scored(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    buf_append(w->to, "[", 1);
    put_string(w->to, &p->value);
    buf_append(w->to, ",", 1);
    json_put_number(w->to, p->score);
    buf_append(w->to, "]", 1);
}

/* ---- streams ---------------------------------------------------------------------------------------------------------------- */

static void
put_entry(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    put_id(w->to, "[", p->id);
    buf_append_str(w->to, p->count > 0 ? ",[" : ",[]]");
    w->words = p->count;
    w->first = p->count > 0;
}

static void
put_word_pair(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    put_string(w->to, &p->name);
    buf_append(w->to, ",", 1);
    put_string(w->to, &p->value);
    if (--w->words == 0)
        buf_append_str(w->to, "]]");
}

static void
put_about(struct writing *w, const struct rdb_piece *p)
{
    buf_printf(w->to, "],\"length\":%" PRIu64 ",", p->count);
    put_id(w->to, "\"last_id\":", p->id);
    put_id(w->to, ",\"first_id\":", p->first);
    put_id(w->to, ",\"max_deleted_id\":", p->deleted);
    buf_printf(w->to, ",\"entries_added\":%" PRIu64 ",\"groups\":[", p->added);
    w->in_groups = true;
}

static void
end_consumer(struct writing *w)
{
    if (w->in_consumer)
        buf_append_str(w->to, "]}");
    w->in_consumer = false;
}

static void
end_group(struct writing *w)
{
    end_consumer(w);
    if (w->in_group)
        buf_append_str(w->to, "]}");
    w->in_group = false;
}

static void
put_group(struct writing *w, const struct rdb_piece *p)
{
    bool first = !w->in_group;
    end_group(w);
    buf_append_str(w->to, first ? "{\"name\":" : ",{\"name\":");
    put_string(w->to, &p->name);
    put_id(w->to, ",\"last_id\":", p->id);
    buf_printf(w->to, ",\"entries_read\":%" PRId64 ",\"consumers\":[", p->read);
    w->in_group = true;
    w->first = true;
}

static void
put_consumer(struct writing *w, const struct rdb_piece *p)
{
    bool first = !w->in_consumer;
    end_consumer(w);
    buf_append_str(w->to, first ? "{\"name\":" : ",{\"name\":");
    put_string(w->to, &p->name);
    buf_printf(w->to, ",\"seen_ms\":%" PRId64 ",\"pending\":[", p->seen_ms);
    w->in_consumer = true;
    w->first = true;
}

static void
put_pending(struct writing *w, const struct rdb_piece *p)
{
    comma(w);
    put_id(w->to, "[", p->id);
    buf_printf(w->to, ",%" PRId64 ",%" PRIu64 "]", p->seen_ms, p->count);
}

/* ---- the value -------------------------------------------------------------------------------------------------------------- */

static bool
put_piece(void *arg, const struct rdb_piece *p)
{
    struct writing *w = arg;
    switch (p->kind) {
    case RDB_PIECE_STRING:
        put_string(w->to, &p->value);
        break;
    case RDB_PIECE_ELEMENT:
        put_element(w, p);
        break;
    case RDB_PIECE_SCORED:
        put_scored(w, p);
        break;
    case RDB_PIECE_FIELD:
        if (w->family == RDB_HASH)
            return put_field(w, p) && !buf_failed(w->to);
        put_word_pair(w, p);
        break;
    case RDB_PIECE_CURSOR:
        put_index(w->to, "\"cursor\":", p->count, ",\"elements\":[");
        break;
    case RDB_PIECE_INDEXED:
        put_indexed(w, p);
        break;
    case RDB_PIECE_ENTRY:
        put_entry(w, p);
        break;
    case RDB_PIECE_STREAM:
        put_about(w, p);
        break;
    case RDB_PIECE_GROUP:
        put_group(w, p);
        break;
    case RDB_PIECE_CONSUMER:
        put_consumer(w, p);
        break;
    case RDB_PIECE_PENDING:
        put_pending(w, p);
        break;
    case RDB_PIECE_IDMP: /* nothing that a reader of the entries looks for */
    case RDB_PIECE_PRODUCER:
    case RDB_PIECE_SENT:
    case RDB_PIECE_ACTIVE:
        break;
    case RDB_PIECE_PART: /* stands as it is */
    case RDB_PIECE_NODE: /* not asked for */
        return false;
    }
    return !buf_failed(w->to);
}

/* What stands around the pieces. */
static const struct {
    const char *before, *after;
} around[] = {
    [RDB_STRING] = { "", "" }, [RDB_LIST] = { "[", "]" },  [RDB_SET] = { "[", "]" },
    [RDB_ZSET] = { "[", "]" }, [RDB_HASH] = { "{", "}" },  [RDB_STREAM] = { "{\"entries\":[", "]}" },
    [RDB_ARRAY] = { "{", "]}" }, [RDB_MODULE] = { "", "" },
};

static bool
put_value(struct writing *w, struct rdb_value *v, const struct item *item, char *error)
{
    size_t mark = w->to->len;
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    *v = (struct rdb_value){ .fn = put_piece, .arg = w, .scratch = { v->scratch[0], v->scratch[1], v->scratch[2] },
                             .seen = { v->seen[0], v->seen[1] } };
    w->first = true;
    buf_append_str(w->to, w->pairs ? "[" : around[w->family].before);
    bool ok = rdb_value_read(v, item->form, &r);
    if (!ok && w->needs_pairs && !w->pairs) {
        buf_truncate(w->to, mark);
        w->pairs = true;
        return put_value(w, v, item, error);
    }
    end_group(w);
    buf_append_str(w->to, w->pairs ? "]" : around[w->family].after);
    if (!ok)
        snprintf(error, VALUE_ERROR_MAX, "its value cannot be read: %s", r.wrong != NULL ? r.wrong : "out of memory");
    return ok;
}

static void
put_module(struct buf *to, const struct item *item)
{
    buf_printf(to, "{\"form\":%u,\"rdb\":{\"base64\":\"", item->form);
    base64_encode(to, item->value.data, item->value.len);
    buf_append_str(to, "\"}}");
}

#define DOCUMENT_FLAGS (JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL)

/* Replaces a document in CBOR with its text, which lies in `room`. */
static bool
decode_cbor(struct rdb_string *document, struct buf *room)
{
    const struct json_cbor how = {.text_max = RDB_STRING_MAX};
    if (!json_cbor_to_text(room, (const uint8_t *)rdb_string_bytes(document), document->len, &how))
        return false;
    rdb_string_set(document, room->data, room->len);
    return true;
}

/* The text of a JSON document, as Redis 8 and this server have it. False: it is another value. */
static bool
is_document(struct rdb_value *v, const struct item *item, struct rdb_string *text, struct buf *room)
{
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    uint64_t id, part, end, cbor = rdb_form_module_id(VALUE_DOCUMENT, VALUE_DOCUMENT_CBOR);
    bool ok = item->form == RDB_FORM_MODULE_2 && rdb_read_length(&r, &id) &&
        (id == rdb_form_module_id(VALUE_DOCUMENT, VALUE_DOCUMENT_VERSION) || id == cbor) &&
        rdb_read_length(&r, &part) && part == RDB_MODULE_STRING &&
        rdb_read_string(&r, text, &v->scratch[0]) && rdb_read_length(&r, &end) &&
        end == RDB_MODULE_EOF && (id != cbor || decode_cbor(text, room));
    json_t *read = ok ? json_loadb(rdb_string_bytes(text), text->len, DOCUMENT_FLAGS, NULL) : NULL;
    ok = read != NULL; /* what is no JSON would damage the line */
    json_decref(read);
    return ok;
}

static bool
put_key(struct buf *to, struct rdb_value *v, const struct item *item, char *error)
{
    const struct rdb_form_row *row = rdb_form(item->form);
    if (row == NULL) {
        snprintf(error, VALUE_ERROR_MAX, "its type is not known: %u", item->form);
        return false;
    }
    struct writing w = { .to = to, .family = row->family };
    struct rdb_string text;
    struct buf room = {0};
    bool document = is_document(v, item, &text, &room), ok = true;
    buf_printf(to, "{\"db\":%" PRIu64 ",\"key\":", item->db);
    put_bytes(to, item->key.data, item->key.len);
    buf_printf(to, ",\"type\":\"%s\",", document ? "json" : rdb_family_name(row->family));
    if (item->expires_ms >= 0)
        buf_printf(to, "\"expires_ms\":%" PRId64 ",", item->expires_ms);
    buf_append_str(to, "\"value\":");
    if (document)
        buf_append(to, rdb_string_bytes(&text), text.len);
    else if (row->family == RDB_MODULE)
        put_module(to, item);
    else
        ok = put_value(&w, v, item, error);
    buf_append_str(to, "}\n");
    buf_destroy(&room);
    return ok;
}

bool
value_to_json(struct buf *to, struct rdb_value *v, const struct item *item, char *error)
{
    size_t mark = to->len;
    bool ok = true;
    if (item->kind == ITEM_FUNCTION) {
        buf_append_str(to, "{\"type\":\"function\",\"value\":");
        put_bytes(to, item->value.data, item->value.len);
        buf_append_str(to, "}\n");
    } else {
        ok = put_key(to, v, item, error);
    }
    if (ok && buf_failed(to)) {
        snprintf(error, VALUE_ERROR_MAX, "out of memory for its JSON line");
        ok = false;
    }
    if (!ok)
        buf_truncate(to, mark);
    return ok;
}
