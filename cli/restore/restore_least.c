/* restore_least.c - see restore_least.h. */
#include "cli/restore/restore_least.h"

#include <sys/param.h>

#include "cli/transfer/field_times.h"
#include "lib/base/bytes.h"
#include "lib/format/restore_pieces.h"

#define JSON_TEXT_VERSION 3u

/* The least that the server's layouts take beside the text. */
#define PACKED_MEMBERS_MAX 4096u /* more members of a set or sorted set fit in no single block */
#define SET_SLOT_BYTES 3u        /* type_set_leaf.h */
#define ZSET_MEMBER_BYTES 40u    /* header, score, slot in the index, and record of the order */
#define STREAM_ENTRY_BYTES 8u    /* flags, id and count of items: type_stream_node.h */
#define STREAM_PENDING_BYTES 48u /* the id twice, consumer and time: type_stream_pending.c */

struct tally {
    uint64_t bytes;
    uint64_t members, member_bytes; /* of a set or sorted set, if it is not packed */
    enum rdb_family family;
    bool has_holes, is_json;
};

static uint64_t
bytes_of_string(const struct rdb_string *text, bool has_holes)
{
    uint64_t bytes = text->len;
    for (size_t at = 0; has_holes && at + RESTORE_HOLE_BYTES <= text->len; at += RESTORE_HOLE_BYTES)
        if (bytes_are_zeros(rdb_string_bytes(text) + at, RESTORE_HOLE_BYTES))
            bytes -= RESTORE_HOLE_BYTES;
    return bytes;
}

/* Integers are binary. A byte for the length precedes all but the smallest of them. */
static uint64_t
bytes_of_element(const struct rdb_string *s, bool has_holes)
{
    int64_t number;
    if (!rdb_string_int(s, &number))
        return 1 + bytes_of_string(s, has_holes);
    const uint64_t magnitude = (uint64_t)(number < 0 ? ~number : number);
    const unsigned bytes = howmany(64u - (unsigned)__builtin_clzll(magnitude | 1), 8);
    return bytes + (bytes > 2);
}

/* The characters of strings and names, and a byte for each comma. */
static uint64_t
bytes_of_json(const char *text, size_t n)
{
    uint64_t bytes = 0;
    bool in_string = false;
    for (size_t i = 0; i + 1 < n; i++) {
        in_string ^= text[i] == '"';
        bytes += in_string ? text[i] != '"' : text[i] == ',';
        if (text[i] == '\\')
            i += text[i + 1] == 'u' ? strlen("u0000") : 1;
    }
    return bytes;
}

static uint64_t
nonzero_bytes(const char *p, size_t n)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += p[i] != 0;
    return bytes;
}

/* The entries of a stream share the names of their fields. */
static bool
tally_piece(void *arg, const struct rdb_piece *p)
{
    struct tally *t = arg;
    if (p->kind == RDB_PIECE_FIELD && t->family == RDB_HASH)
        t->bytes += bytes_of_element(&p->name, t->has_holes);
    if (p->kind == RDB_PIECE_STRING || p->kind == RDB_PIECE_ELEMENT ||
        p->kind == RDB_PIECE_SCORED || p->kind == RDB_PIECE_FIELD)
        t->bytes += bytes_of_element(&p->value, t->has_holes);
    if (t->family == RDB_SET || t->family == RDB_ZSET) {
        t->members++;
        t->member_bytes += bytes_of_string(&p->value, t->has_holes) +
            (t->family == RDB_SET ? SET_SLOT_BYTES : ZSET_MEMBER_BYTES);
    }
    if (p->kind == RDB_PIECE_INDEXED) /* an array may store no lengths */
        t->bytes += bytes_of_element(&p->value, t->has_holes) - 1;
    if (p->kind == RDB_PIECE_ENTRY)
        t->bytes += STREAM_ENTRY_BYTES + p->count; /* each value ends with its size */
    if (p->kind == RDB_PIECE_PENDING)
        t->bytes += STREAM_PENDING_BYTES;
    if (p->kind == RDB_PIECE_PART && p->part == RDB_MODULE_STRING)
        t->bytes += (t->is_json ? bytes_of_json : nonzero_bytes)(
            rdb_string_bytes(&p->value), p->value.len);
    return true;
}

uint64_t
restore_least_bytes(struct rdb_value *v, const struct item *key, bool has_holes)
{
    const struct rdb_form_row *row = rdb_form(key->form);
    struct rdb_read r = rdb_read_of(key->value.data, 0, key->value.len), head = r;
    uint64_t id;
    if (!row || item_is_series(key)) /* the server packs samples in another way than files do */
        return 0;
    struct tally t = {.family = row->family,
        .has_holes = has_holes,
        .is_json = key->form == RDB_FORM_MODULE_2 && rdb_read_length(&head, &id) &&
            id == rdb_form_module_id("ReJSON-RL", JSON_TEXT_VERSION)};
    v->fn = tally_piece;
    v->arg = &t;
    rdb_value_read(v, key->form, &r);
    v->arg = NULL;
    if (t.members > PACKED_MEMBERS_MAX && !field_times_in(key->form))
        return t.member_bytes;
    if (t.family == RDB_SET) /* a small set of integers has no lengths */
        t.bytes -= t.members;
    return key->form == RDB_FORM_STRING ? t.bytes : MIN(t.bytes, key->value.len);
}
