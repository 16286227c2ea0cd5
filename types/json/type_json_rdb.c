/* type_json_rdb.c - JSON documents in files, and the type's row.
 *
 * RedisJSON's forms, by the version of the encoding:
 *   4  CBOR as one string (json/json_cbor.h); RedisJSON 8.8 and later write it
 *   3  the text as one string; so they are written
 *   2  the text, then a number, and if that is not 0 two strings, of an index that no longer exists
 *   0  a tree: each node is its kind and what it has; 1.0 of RedisJSON wrote it
 *
 * Source: files of Redis 8.0 and 8.8, and of RedisJSON 1.0.
 *
 * Process: persister, workers, loaders. Locks: the value's. Fails: tx->want, or the sink's.
 */
#include <math.h>

#include "lib/base/real.h"
#include "lib/format/rdb_read.h"
#include "lib/format/restore_pieces.h"
#include "lib/json/json_cbor.h"
#include "lib/json/json_parse.h"
#include "lib/json/json_print.h"
#include "lib/json/json_split.h"
#include "types/json/type_json_index.h"
#include "types/json/type_json_parts.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_rdb.h"
#include "runtime/value/type_save.h"

enum version { TREE = 0, TEXT = 3, CBOR = 4 };

/* ---- out ------------------------------------------------------------------------------------- */

static uint64_t
length(const struct type_at *v)
{
    (void)v;
    return 1;
}

/* Prints tokens from a place on, as far as one piece has them. */
static void
print_piece(struct type_json *j, uint32_t from, struct json_print *p)
{
    struct json_at at;
    json_at_root(&at, &j->doc);
    json_at_go(&at, from, 0);
    for (uint32_t left = at.piece.first + at.piece.count - from; left > 0; left--) {
        json_print_token(p, json_at_token(&at));
        at.byte += json_token_size(json_at_token(&at));
    }
}

/* For a copy, which needs no text: printing and parsing one takes ten times as long. */
static bool
give_tokens(const struct json_at *root, uint64_t text, struct type_sink *to)
{
    struct rdb_piece p = {.kind = RDB_PIECE_NODE, .count = text};
    json_at_copy(root, &to->whole[0], NULL);
    rdb_string_set(&p.value, to->whole[0].data, to->whole[0].len);
    return !buf_failed(&to->whole[0]) && to->piece(to->arg, &p);
}

static bool
give(const struct type_at *v, struct type_sink *to)
{
    struct type_at value = *v;
    struct type_json j;
    struct json_at root;
    struct json_print p = {.out = &to->whole[0]};
    type_json_open(&j, &value);
    buf_truncate(p.out, 0);
    json_at_root(&root, &j.doc);
    if (to->nodes)
        return give_tokens(&root, j.text, to);
    json_print_value(&p, &root);
    return !buf_failed(p.out) && type_module_give_string(to, p.out->data, p.out->len);
}

/* A place is the next token, and in its upper bits what json_print.h needs to know of the one in front. */
#define BEFORE_SHIFT 56

static void
save(const struct type_at *v, uint64_t *place, struct buf *raw)
{
    struct type_at at = *v;
    struct type_json j;
    struct json_piece piece;
    struct buf text = {0};
    struct json_print p = {.out = &text, .before = (uint8_t)(*place >> BEFORE_SHIFT)};
    uint32_t next = (uint32_t)*place;
    type_json_open(&j, &at);
    bool whole = shm_entry_encoding(v->entry) == TYPE_JSON_RUN;
    if (next == 0)
        type_save_length(raw, RDB_MODULE_STRING);
    if (next == 0 && !whole)
        type_save_length(raw, j.text);
    j.doc.find(&j.doc, next, &piece);
    print_piece(&j, next, &p);
    if (whole)
        type_save_string(raw, text.data, text.len);
    else
        type_save_bytes(raw, text.data, text.len);
    raw->failed |= buf_failed(&text);
    buf_destroy(&text);
    next = piece.first + piece.count;
    *place = next == j.doc.tokens ? TYPE_SAVE_END : (uint64_t)p.before << BEFORE_SHIFT | next;
}

/* ---- in: a tree ------------------------------------------------------------------------------ */

enum node {
    NODE_NULL = 1,
    NODE_STRING = 2,
    NODE_NUMBER = 4,
    NODE_INTEGER = 8,
    NODE_BOOLEAN = 16,
    NODE_DICT = 32,
    NODE_ARRAY = 64,
    NODE_MEMBER = 128
};

/* What is read of a tree: t->gathered has the text so far, t->table[0] a struct open for each container that
 * is open. A text is made of it, since that is what the parser judges. */
enum { STATE_PARTS, STATE_NODE, STATE_DONE };

struct open {
    uint64_t left; /* members */
    bool object;
};

static struct open *
top(struct type_take *t)
{
    return t->table[0].len
        ? (struct open *)(void *)(t->table[0].data + t->table[0].len - sizeof(struct open))
        : NULL;
}

/* A value is complete: and so are the containers that it was the last one of. */
static void
end_value(struct type_take *t)
{
    t->state[STATE_NODE] = 0;
    for (struct open *o; (o = top(t)) && --o->left == 0;) {
        buf_append(&t->gathered, o->object ? "}" : "]", 1);
        buf_truncate(&t->table[0], t->table[0].len - sizeof *o);
    }
    if (top(t))
        buf_append(&t->gathered, ",", 1);
    else
        t->state[STATE_DONE] = 1;
}

static bool
open_node(struct type_take *t, uint64_t members, bool object)
{
    struct open o = {.left = members, .object = object};
    if (t->table[0].len / sizeof o >= JSON_DEPTH_MAX)
        return false;
    buf_append(&t->gathered, object ? "{" : "[", 1);
    if (members == 0) {
        buf_append(&t->gathered, object ? "}" : "]", 1);
        end_value(t);
        return true;
    }
    buf_append(&t->table[0], &o, sizeof o);
    t->state[STATE_NODE] = 0;
    return true;
}

static void
put_string(struct type_take *t, const struct rdb_string *s)
{
    struct buf token = {0};
    struct json_print p = {.out = &t->gathered};
    json_token_put_string(&token, JSON_STRING, rdb_string_bytes(s), s->len);
    json_print_run(&p, (const uint8_t *)token.data, token.len);
    t->gathered.failed |= buf_failed(&token);
    buf_destroy(&token);
}

/* What a node has behind its kind. */
static bool
take_node(struct type_take *t, const struct rdb_piece *p)
{
    static const uint8_t parts[] = {[NODE_STRING] = RDB_MODULE_STRING,
        [NODE_NUMBER] = RDB_MODULE_DOUBLE,
        [NODE_INTEGER] = RDB_MODULE_UINT,
        [NODE_BOOLEAN] = RDB_MODULE_STRING,
        [NODE_DICT] = RDB_MODULE_UINT,
        [NODE_ARRAY] = RDB_MODULE_UINT,
        [NODE_MEMBER] = RDB_MODULE_STRING};
    uint64_t node = t->state[STATE_NODE];
    struct json_token number = {.kind = JSON_INTEGER, .integer = (int64_t)p->count};
    char text[JSON_NUMBER_CHARS];
    if (p->part != parts[node] || (node == NODE_NUMBER && !isfinite(p->score)))
        return false; /* JSON has no infinite numbers */
    switch (node) {
    case NODE_DICT:
    case NODE_ARRAY:
        return open_node(t, p->count, node == NODE_DICT);
    case NODE_MEMBER: /* its value comes next */
        put_string(t, &p->value);
        buf_append(&t->gathered, ":", 1);
        t->state[STATE_NODE] = 0;
        return true;
    case NODE_STRING:
        put_string(t, &p->value);
        break;
    case NODE_BOOLEAN:
        buf_append_str(&t->gathered,
            p->value.len == 1 && *rdb_string_bytes(&p->value) == '1' ? "true" : "false");
        break;
    case NODE_NUMBER:
        number = (struct json_token){.kind = JSON_DOUBLE, .real = p->score};
        /* fallthrough */
    default:
        buf_append(&t->gathered, text, json_print_number(&number, text));
    }
    end_value(t);
    return true;
}

static bool
take_tree(struct type_take *t, const struct rdb_piece *p)
{
    if (t->state[STATE_DONE])
        return false;
    if (t->state[STATE_NODE])
        return take_node(t, p);
    if (p->part != RDB_MODULE_UINT || p->count > NODE_MEMBER || __builtin_popcountll(p->count) != 1)
        return false;
    t->state[STATE_NODE] = p->count;
    if (p->count == NODE_NULL) {
        buf_append_str(&t->gathered, "null");
        end_value(t);
    }
    return true;
}

/* ---- in -------------------------------------------------------------------------------------- */

static void
rest(void *region)
{
    shm_region_progress(region);
}

static bool
store_root(struct type_at *v, const uint8_t *run, size_t used)
{
    const struct json_place root = {.parent = JSON_NOWHERE};
    struct type_json j;
    if (!v->entry)
        return type_json_make(v, run, used);
    type_json_open(&j, v);
    return type_json_replace(&j, NULL, &root, run, used) && type_json_close(&j);
}

static bool
make_whole(struct type_take *t, const char *text, size_t n)
{
    struct buf run = {0};
    struct json_parse e = {.rest = rest, .arg = t->at.region};
    bool ok = json_parse(&run, text, n, &e);
    if (!ok && !e.what)
        t->at.tx->want = SHM_WANT_HEAP;
    ok = ok && store_root(&t->at, (const uint8_t *)run.data, run.len);
    buf_destroy(&run);
    return ok;
}

static bool
make_piece(void *arg, unsigned depth, const char *text, size_t n)
{
    struct type_take *t = arg;
    if (depth == 0)
        return make_whole(t, text, n);
    return type_json_append_piece(&t->at, depth, text, n) && type_rdb_free_outgrown(t->at.tx);
}

/* Only the whole text can resolve a name that stands twice. */
static bool
make(struct type_take *t, const char *text, size_t n)
{
    if (type_rdb_avoids_copy(t, n) && json_split(text, n, RESTORE_PIECE_BYTES, make_piece, t))
        return true;
    return t->at.tx->want == SHM_WANT_NOTHING && make_whole(t, text, n);
}

static bool
make_from_cbor(struct type_take *t, const struct rdb_string *cbor)
{
    struct json_cbor how = {.text_max = RDB_STRING_MAX, .rest = rest, .arg = t->at.region};
    bool ok = json_cbor_to_text(
        &t->gathered, (const uint8_t *)rdb_string_bytes(cbor), cbor->len, &how);
    if (buf_failed(&t->gathered))
        t->at.tx->want = SHM_WANT_HEAP;
    return ok && make(t, t->gathered.data, t->gathered.len);
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    uint64_t part = t->state[STATE_PARTS]++;
    if (p->kind == RDB_PIECE_NODE) /* of another key's document */
        return type_json_make_again(
            &t->at, (const uint8_t *)rdb_string_bytes(&p->value), p->value.len, p->count);
    if (buf_failed(&t->gathered) || buf_failed(&t->table[0])) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (p->part == RDB_MODULE_EOF)
        return t->version == TREE
            ? t->state[STATE_DONE] && make(t, t->gathered.data, t->gathered.len)
            : part > 0;
    if (t->version == TREE)
        return take_tree(t, p);
    if (part > 0)
        return t->version < TEXT && part <= 3;
    if (p->part != RDB_MODULE_STRING)
        return false;
    return t->version == CBOR ? make_from_cbor(t, &p->value)
                              : make(t, rdb_string_bytes(&p->value), p->value.len);
}

/* ---- the row --------------------------------------------------------------------------------- */

static const char *
check(const struct shm_entry_sh *e)
{
    const uint8_t *run = (const uint8_t *)shm_entry_value(e);
    size_t used = shm_entry_vlen(e), at = 0;
    if (shm_entry_encoding(e) != TYPE_JSON_RUN)
        return used == sizeof(struct type_json_sh) ? NULL
                                                   : "a large JSON document has no text length";
    if (used == 0)
        return "a JSON document is empty";
    uint64_t left = 1ull + json_token_below(run);
    for (; left > 0 && at < used; left--)
        at += json_token_size(run + at);
    return left == 0 && at == used ? NULL : "a JSON document is damaged";
}

const struct type_ops type_json_ops = {
    .name = "ReJSON-RL",
    .sequences = TYPE_JSON_SEQUENCES,
    .module = {.id = "ReJSON-RL", .writes = TEXT},
    .encoding = {[TYPE_JSON_RUN] = {"raw", TYPE_BODY_INLINE},
        [TYPE_JSON_SEQ] = {"raw", TYPE_BODY_ROOT, .lacks = 1},
        [TYPE_JSON_INDEXED] = {"raw", TYPE_BODY_ROOT}},
    .length = length,
    .give = give,
    .take = take,
    .save = save,
    .check = check,
    .check_sequences = type_json_index_check,
};
