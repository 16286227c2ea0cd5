/* type_json_pieces.c - builds a large document from the pieces of lib/json/json_split.h.
 *
 * The tokens of a whole text would take as much private memory as the document takes in the region.
 *
 * Process: workers, loaders, replicator. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "lib/json/json_parse.h"
#include "runtime/value/type_append.h"
#include "types/json/type_json_parts.h"

/* Lists the root and its last members, `depth` places in all, and moves to the innermost. */
static bool
find_last(struct type_json *j, struct json_place *places, uint32_t depth, struct json_at *at)
{
    json_at_root(at, &j->doc);
    for (uint32_t i = 0;; i++) {
        struct json_token t;
        places[i] = (struct json_place){.index = at->index,
            .member = at->index,
            .parent = i > 0 ? i - 1 : JSON_NOWHERE,
            .depth = i,
            .byte = at->byte};
        if (i + 1 == depth)
            return true;
        json_token_read(json_at_token(at), &t);
        if ((t.kind != JSON_ARRAY && t.kind != JSON_OBJECT) || t.count == 0 ||
            !json_at_child(at, (t.kind == JSON_OBJECT ? 2 * t.count : t.count) - 1))
            return false;
    }
}

/* False also if `text` finds no memory. */
static bool
has_new_names(struct json_at piece, uint32_t members, const struct json_at *to, struct buf *text)
{
    json_at_child(&piece, 0);
    for (; members > 0; members--) {
        struct json_at object = *to;
        uint32_t key;
        size_t n;
        const char *name = json_at_string(&piece, text, &n);
        if (!name || json_at_member(&object, name, n, &key))
            return false;
        json_at_pass(&piece);
        json_at_pass(&piece);
    }
    return true;
}

static bool
append_run(struct type_json *j, uint32_t depth, const uint8_t *run, size_t used, struct buf *text)
{
    struct json_place places[JSON_DEPTH_MAX + 1];
    const struct json_matches m = {.places.data = (char *)places};
    struct json_at to, piece;
    struct json_token head;
    struct json_doc doc;
    json_doc_whole(&doc, run);
    json_at_root(&piece, &doc);
    json_token_read(run, &head);
    if (!find_last(j, places, depth, &to) || json_at_kind(&to) != head.kind)
        return false;
    if (head.kind == JSON_STRING) {
        size_t n;
        const char *bytes = json_at_string(&piece, text, &n);
        return bytes && n > 0 && type_json_append_string(j, &m, depth - 1, bytes, n);
    }
    if ((head.kind != JSON_ARRAY && head.kind != JSON_OBJECT) || head.count == 0 ||
        depth - 1 + json_run_height(run, used) > JSON_DEPTH_MAX ||
        (head.kind == JSON_OBJECT && !has_new_names(piece, head.count, &to, text)))
        return false;
    const size_t inner = used - head.size - 1; /* the end mark has one byte */
    return type_json_insert(j, &m, depth - 1, UINT32_MAX, run + head.size, inner, head.count);
}

bool
type_json_append_piece(struct type_at *v, uint64_t depth, const char *text, size_t n)
{
    struct buf run = {0}, string = {0};
    struct json_parse parse = {0};
    struct type_json j;
    if (depth == 0 || depth > JSON_DEPTH_MAX + 1)
        return false;
    type_json_open(&j, v);
    const bool parsed = json_parse(&run, text, n, &parse);
    const bool ok = parsed &&
        append_run(&j, (uint32_t)depth, (const uint8_t *)run.data, run.len, &string) &&
        type_json_close(&j);
    if ((!parsed && !parse.what) || buf_failed(&string))
        v->tx->want = SHM_WANT_HEAP;
    buf_destroy(&run);
    buf_destroy(&string);
    return ok;
}

bool
type_json_append_record(struct type_at *v, struct type_append *in)
{
    uint64_t depth;
    return type_append_numbers(in, &depth, 1) && type_append_string(in, 0) &&
        type_json_append_piece(v, depth, rdb_string_bytes(in->string), in->string->len);
}
