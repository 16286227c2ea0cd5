/* type_save.c - turns a value's pieces into RDB's forms (see type_save.h).
 *
 * Each form is a row: what comes before the pieces, what a piece becomes, what comes after them.
 *
 * Process: any. Locks: copying needs the value's. Fails: see the header.
 */
#include "runtime/value/type_save.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/real.h"
#include "lib/format/rdb_form.h"
#include "lib/format/rdb_pack.h"
#include "runtime/value/type_module.h"

#define WHOLE_BYTES_MAX (16u << 20) /* compressed at once, to the bytes that Redis makes */
#define PIECE_BYTES (4u << 20) /* that are copied or compressed between two reports of progress */

/* ---- parts ----------------------------------------------------------------------------------- */

enum part_kind { PART_BYTES, PART_STRING, PART_LENGTH };

/* The head of a part, before its bytes. A length has no bytes, and n is its value. */
struct part {
    uint64_t n : 62, kind : 2;
};

static size_t
add_part(struct buf *raw, enum part_kind kind, uint64_t n)
{
    struct part p = {.n = n & UINT64_MAX >> 2, .kind = kind};
    size_t place = raw->len;
    buf_append(raw, &p, sizeof p);
    return place;
}

void
type_save_bytes(struct buf *raw, const void *bytes, size_t n)
{
    add_part(raw, PART_BYTES, n);
    buf_append(raw, bytes, n);
}

/* Hundreds of megabytes into fresh pages take seconds, so this reports progress, if there is a region. */
static void
append_watched(struct buf *to, const char *bytes, size_t n, const struct shm_region *region)
{
    if (region && n > PIECE_BYTES && buf_reserve(to, n)) {
        for (; n > PIECE_BYTES; n -= PIECE_BYTES, bytes += PIECE_BYTES) {
            buf_append(to, bytes, PIECE_BYTES);
            shm_region_progress(region);
        }
    }
    buf_append(to, bytes, n);
}

void
type_save_string(struct buf *raw, const char *bytes, size_t n)
{
    type_save_string_watched(raw, bytes, n, NULL);
}

void
type_save_string_watched(
    struct buf *raw, const char *bytes, size_t n, const struct shm_region *region)
{
    add_part(raw, PART_STRING, n);
    append_watched(raw, bytes, n, region);
}

size_t
type_save_length(struct buf *raw, uint64_t n)
{
    return add_part(raw, PART_LENGTH, n);
}

void
type_save_number(struct buf *raw, uint64_t n)
{
    char bytes[16]; /* of a length */
    struct buf length = {.data = bytes, .cap = sizeof bytes};
    if (n <= UINT64_MAX >> 2) {
        add_part(raw, PART_LENGTH, n);
        return;
    }
    rdb_out_length(&length, n);
    type_save_bytes(raw, bytes, length.len);
}

void
type_save_set_length(struct buf *raw, size_t place, uint64_t n)
{
    struct part p = {.n = n & UINT64_MAX >> 2, .kind = PART_LENGTH};
    if (!buf_failed(raw))
        memcpy(raw->data + place, &p, sizeof p);
}

void
type_save_view(struct buf *raw, const struct string_view *v)
{
    add_part(raw, PART_STRING, v->len);
    if (!buf_reserve(raw, v->len))
        return;
    type_string_copy(v, 0, raw->data + raw->len, v->len);
    raw->len += v->len;
}

/* Compresses a string of more than WHOLE_BYTES_MAX. False: its first piece does not get shorter, and
 * nothing was written. */
static bool
write_in_pieces(struct buf *out, const char *bytes, size_t n, const struct shm_region *region)
{
    struct buf packed = {0};
    bool gains = true;
    for (size_t at = 0; at < n && gains && !buf_failed(&packed); at += PIECE_BYTES) {
        size_t piece = n - at < PIECE_BYTES ? n - at : PIECE_BYTES;
        gains = rdb_out_compress_piece(&packed, bytes + at, piece, at == 0);
        shm_region_progress(region);
    }
    if (gains)
        rdb_out_compressed(out, &packed, n);
    buf_destroy(&packed);
    return gains;
}

static void
write_string(struct buf *out, const char *bytes, size_t n, enum rdb_compress compress,
    const struct shm_region *region)
{
    if (region)
        shm_region_progress(region);
    if (!region || n <= WHOLE_BYTES_MAX) {
        rdb_out_string(out, bytes, n, compress);
    } else if (compress == RDB_PLAIN || !write_in_pieces(out, bytes, n, region)) {
        rdb_out_length(out, n);
        append_watched(out, bytes, n, region);
    }
}

void
type_save_write(struct buf *out, const char *parts, size_t n, enum rdb_compress compress)
{
    type_save_write_watched(out, parts, n, compress, NULL);
}

void
type_save_write_watched(struct buf *out, const char *parts, size_t n, enum rdb_compress compress,
    const struct shm_region *region)
{
    struct part p;
    for (const char *at = parts; at < parts + n; at += p.kind == PART_LENGTH ? 0 : p.n) {
        memcpy(&p, at, sizeof p);
        at += sizeof p;
        if (p.kind != PART_LENGTH && p.n > (size_t)(parts + n - at)) {
            out->failed = true; /* the copy had memory for its head, but not for its bytes */
            return;
        }
        if (p.kind == PART_LENGTH)
            rdb_out_length(out, p.n);
        else if (p.kind == PART_STRING)
            write_string(out, at, p.n, compress, region);
        else
            buf_append(out, at, p.n);
    }
}

/* ---- forms ----------------------------------------------------------------------------------- */

/* The state while one value is copied. */
struct saver {
    const struct shm_region *region; /* for reports of progress */
    struct buf *raw;
    struct buf pack; /* the listpack that is being made, or a set's integers */
    uint64_t in_pack, nodes;
    size_t nodes_at;
    int64_t fill; /* list-max-listpack-size */
    int64_t due_ms;
    unsigned form;
};

static void
save_piece_string(struct saver *s, const struct rdb_string *string)
{
    type_save_string_watched(s->raw, rdb_string_bytes(string), string->len, s->region);
}

static void
pack_element(struct saver *s, const char *bytes, size_t n)
{
    if (s->in_pack++ == 0)
        rdb_listpack_begin(&s->pack);
    rdb_listpack_add(&s->pack, bytes, n);
}

static void
end_pack(struct saver *s)
{
    rdb_listpack_end(&s->pack, 0, s->in_pack);
    if (buf_failed(&s->pack))
        s->raw->failed = true;
    else
        type_save_string(s->raw, s->pack.data, s->pack.len);
    buf_truncate(&s->pack, 0);
    s->in_pack = 0;
}

static bool
put_value(void *arg, const struct rdb_piece *p)
{
    save_piece_string(arg, &p->value);
    return true;
}

static bool
put_field(void *arg, const struct rdb_piece *p)
{
    save_piece_string(arg, &p->name);
    save_piece_string(arg, &p->value);
    return true;
}

static bool
put_scored(void *arg, const struct rdb_piece *p)
{
    struct saver *s = arg;
    save_piece_string(s, &p->value);
    type_save_bytes(s->raw, &p->score, sizeof p->score);
    return true;
}

static bool
pack_field(void *arg, const struct rdb_piece *p)
{
    pack_element(arg, rdb_string_bytes(&p->name), p->name.len);
    pack_element(arg, rdb_string_bytes(&p->value), p->value.len);
    return true;
}

static bool
pack_scored(void *arg, const struct rdb_piece *p)
{
    char score[REAL_CHARS];
    pack_element(arg, rdb_string_bytes(&p->value), p->value.len);
    pack_element(arg, score, real_write_packed(p->score, score));
    return true;
}

/* ---- sets of integers ---- */

static bool
add_int(void *arg, const struct rdb_piece *p)
{
    struct saver *s = arg;
    int64_t number = 0;
    xassert(rdb_string_int(&p->value, &number));
    buf_append(&s->pack, &number, sizeof number);
    return true;
}

static int
compare_ints(const void *a, const void *b)
{
    int64_t x, y;
    memcpy(&x, a, sizeof x);
    memcpy(&y, b, sizeof y);
    return (x > y) - (x < y);
}

/* u32 width, u32 count, and the integers in order, all of the width that the largest needs. */
static void
end_ints(struct saver *s)
{
    size_t n = s->pack.len / sizeof(int64_t);
    int64_t *number = (int64_t *)(void *)s->pack.data;
    if (buf_failed(&s->pack) || n == 0) {
        s->raw->failed = true;
        return;
    }
    qsort(number, n, sizeof *number, compare_ints);
    int64_t low = number[0], high = number[n - 1];
    uint32_t width = low < INT32_MIN || high > INT32_MAX ? 8
        : low < INT16_MIN || high > INT16_MAX            ? 4
                                                         : 2;
    uint32_t head[2] = {width, (uint32_t)n};
    for (size_t i = 0; i < n; i++) { /* each goes to where it or one before it stood */
        int64_t v = number[i];
        memcpy(s->pack.data + i * width, &v, width);
    }
    size_t bytes = n * width;
    buf_append(&s->pack, head, sizeof head);
    if (buf_failed(&s->pack)) {
        s->raw->failed = true;
        return;
    }
    memmove(s->pack.data + sizeof head, s->pack.data, bytes);
    memcpy(s->pack.data, head, sizeof head);
    type_save_string(s->raw, s->pack.data, sizeof head + bytes);
}

/* ---- lists: nodes, each a listpack, cut where RPUSH cuts them ---- */

#define NODE_PACKED 2u
#define NODE_ESTIMATE 8u     /* what Redis reckons for an element besides its bytes */
#define NODE_BYTES_MAX 8192u /* of nodes whose elements are counted */

static bool
node_has_room(const struct saver *s, size_t n)
{
    static const size_t sizes[] = {4096, 8192, 16384, 32768, 65536};
    size_t would = s->pack.len + 1 + n + NODE_ESTIMATE; /* with the end mark */
    if (s->fill < 0 && s->fill >= -(int64_t)(sizeof sizes / sizeof *sizes))
        return would <= sizes[-s->fill - 1];
    return would <= NODE_BYTES_MAX && (int64_t)s->in_pack < s->fill;
}

static void
end_node(struct saver *s)
{
    if (s->in_pack == 0)
        return;
    s->nodes++;
    type_save_length(s->raw, NODE_PACKED);
    end_pack(s);
}

static bool
add_element(void *arg, const struct rdb_piece *p)
{
    struct saver *s = arg;
    if (s->in_pack > 0 && !node_has_room(s, p->value.len))
        end_node(s);
    pack_element(s, rdb_string_bytes(&p->value), p->value.len);
    return true;
}

static void
end_nodes(struct saver *s)
{
    end_node(s);
    type_save_set_length(s->raw, s->nodes_at, s->nodes);
}

/* ---- values of modules ---- */

static bool
put_part(void *arg, const struct rdb_piece *p)
{
    const struct saver *s = arg;
    return type_module_save_watched(s->raw, p, s->region);
}

/* ---- hashes and sets whose members expire ---- */

static bool
has_times_in_front(unsigned form)
{
    return form == RDB_FORM_HASH_METADATA || form == RDB_FORM_SET_METADATA;
}

void
type_save_timed_head(struct buf *raw, unsigned form, int64_t due_ms)
{
    const int64_t least_ms = due_ms == SHM_ENTRY_NEVER ? (int64_t)RDB_FIELD_EXPIRY_NONE : due_ms;
    if (has_times_in_front(form))
        type_save_bytes(raw, &least_ms, sizeof least_ms);
}

/* It writes the expiry's distance from the earliest one, plus 1; 0: the field does not expire. */
void
type_save_timed_before(struct buf *raw, unsigned form, int64_t due_ms, int64_t expiry_ms)
{
    xassert_debug(expiry_ms < 0 || expiry_ms >= due_ms);
    if (has_times_in_front(form))
        type_save_length(raw, expiry_ms < 0 ? 0 : (uint64_t)(expiry_ms - due_ms) + 1);
}

void
type_save_timed_after(struct buf *raw, unsigned form, int64_t expiry_ms)
{
    if (form == RDB_FORM_HASH_VALKEY)
        type_save_bytes(raw, &expiry_ms, sizeof expiry_ms); /* -1: it does not expire */
}

static bool
put_timed_field(void *arg, const struct rdb_piece *p)
{
    struct saver *s = arg;
    type_save_timed_before(s->raw, s->form, s->due_ms, p->expires_ms);
    put_field(s, p);
    type_save_timed_after(s->raw, s->form, p->expires_ms);
    return true;
}

static bool
put_timed_member(void *arg, const struct rdb_piece *p)
{
    struct saver *s = arg;
    type_save_timed_before(s->raw, s->form, s->due_ms, p->expires_ms);
    return put_value(s, p);
}

/* ---- the table ---- */

static const struct {
    bool counted; /* the number of pieces comes first */
    rdb_value_fn *piece;
    void (*end)(struct saver *s);
} forms[RDB_FORMS] = {
    [RDB_FORM_STRING] = {false, put_value, NULL},
    [RDB_FORM_SET] = {true, put_value, NULL},
    [RDB_FORM_SET_METADATA] = {true, put_timed_member, NULL},
    [RDB_FORM_HASH] = {true, put_field, NULL},
    [RDB_FORM_HASH_METADATA] = {true, put_timed_field, NULL},
    [RDB_FORM_HASH_VALKEY] = {true, put_timed_field, NULL},
    [RDB_FORM_ZSET_2] = {true, put_scored, NULL},
    [RDB_FORM_SET_INTSET] = {false, add_int, end_ints},
    [RDB_FORM_HASH_LISTPACK] = {false, pack_field, end_pack},
    [RDB_FORM_ZSET_LISTPACK] = {false, pack_scored, end_pack},
    [RDB_FORM_LIST_QUICKLIST_2] = {true, add_element, end_nodes},
    [RDB_FORM_MODULE_2] = {false, put_part, NULL},
};

unsigned
type_save_form(const struct shm_entry_sh *e, bool in_parts, enum rdb_dialect dialect)
{
    static const struct {
        uint8_t parts, whole, packed;
        const char *shown; /* the OBJECT ENCODING of the packed form; NULL: none */
    } of[SHM_TYPES] = {
        [SHM_TYPE_STRING] = {RDB_FORM_STRING, RDB_FORM_STRING, 0, NULL},
        [SHM_TYPE_LIST] = {RDB_FORM_LIST, RDB_FORM_LIST_QUICKLIST_2, 0, NULL},
        [SHM_TYPE_SET] = {RDB_FORM_SET, RDB_FORM_SET, RDB_FORM_SET_INTSET, "intset"},
        [SHM_TYPE_ZSET] = {RDB_FORM_ZSET_2, RDB_FORM_ZSET_2, RDB_FORM_ZSET_LISTPACK, "listpack"},
        [SHM_TYPE_HASH] = {RDB_FORM_HASH, RDB_FORM_HASH, RDB_FORM_HASH_LISTPACK, "listpack"},
        [SHM_TYPE_STREAM] = {RDB_FORM_STREAM_LISTPACKS_2, RDB_FORM_STREAM_LISTPACKS_2, 0, NULL},
        [SHM_TYPE_ARRAY] = {RDB_FORM_ARRAY, RDB_FORM_ARRAY, 0, NULL},
    };
    unsigned type = shm_entry_type(e);
    if (type_row(e)->module.id)
        return RDB_FORM_MODULE_2;
    if ((e->flags & SHM_ENTRY_MEMBER_TTL) && type == SHM_TYPE_SET)
        return RDB_FORM_SET_METADATA;
    if (shm_entry_due(e) != SHM_ENTRY_NEVER)
        return dialect == RDB_DIALECT_VALKEY ? RDB_FORM_HASH_VALKEY : RDB_FORM_HASH_METADATA;
    const char *shown = type_row(e)->encoding[shm_entry_encoding(e)].shown;
    if (in_parts && (type_row(e)->save || type_row(e)->has_members))
        return of[type].parts;
    return of[type].shown && strcmp(of[type].shown, shown) == 0 ? of[type].packed : of[type].whole;
}

static void
save_value(struct buf *raw, const struct type_at *v, enum rdb_dialect dialect)
{
    const struct type_ops *row = type_row(v->entry);
    unsigned form = type_save_form(v->entry, false, dialect);
    if (!forms[form].piece || (row->module.id && row->save)) { /* the type writes itself */
        for (uint64_t place = 0; place != TYPE_SAVE_END && !buf_failed(raw);)
            row->save(v, &place, raw);
        return;
    }
    struct saver s = {.region = v->region,
        .raw = raw,
        .fill = v->limits.entries,
        .due_ms = shm_entry_due(v->entry),
        .form = form};
    struct type_sink to = {.piece = forms[form].piece, .arg = &s};
    type_save_timed_head(raw, form, s.due_ms);
    if (forms[form].counted)
        s.nodes_at = type_save_length(raw, row->length(v));
    if (!row->give(v, &to))
        raw->failed = true;
    else if (forms[form].end)
        forms[form].end(&s);
    type_sink_free(&to);
    buf_destroy(&s.pack);
}

void
type_save_value(struct buf *raw, const struct type_at *v, enum rdb_dialect dialect)
{
    const struct type_ops *row = type_row(v->entry);
    if (row->module.id)
        type_save_number(raw, type_module_id(v));
    save_value(raw, v, dialect);
    if (row->module.id)
        type_save_length(raw, RDB_MODULE_EOF);
}

void
type_save_part(struct buf *raw, const struct type_at *v, uint64_t *place)
{
    const struct type_ops *row = type_row(v->entry);
    if (!row->save) {
        type_save_value(raw, v, RDB_DIALECT_REDIS);
        *place = TYPE_SAVE_END;
        return;
    }
    if (row->module.id && *place == 0)
        type_save_number(raw, type_module_id(v));
    row->save(v, place, raw);
    if (row->module.id && *place == TYPE_SAVE_END)
        type_save_length(raw, RDB_MODULE_EOF);
}
