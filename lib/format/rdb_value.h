/* rdb_value.h - reads and checks one value of an RDB image, in every type and form that Redis ever wrote.
 *
 *     struct rdb_value v = {.depth = RDB_DEEP, .fn = take, .arg = me};
 *     struct rdb_read r = rdb_in_value(&in);
 *     if (!rdb_value_read(&v, in.type, &r)) ... r.wrong and r.wrong_at, or NULL: the callback stopped it
 *     ... more values ...
 *     rdb_value_free(&v);
 *
 * With a callback the value is taken out piece by piece, in the order of the file. What is handed out lies in the image or
 * in memory of the struct, and is good until the callback returns. Pieces are checked before they are handed out, but
 * the value's end only at its end: whoever builds from them must be able to take back what he built.
 *
 *   type      pieces
 *   string    STRING value
 *   list      ELEMENT value, head first
 *   set       ELEMENT value, expires_ms
 *   zset      SCORED value, score
 *   hash      FIELD name, value, expires_ms
 *   stream    for each entry, oldest first: ENTRY id, count; then so many FIELD name, value; or, if `nodes` is set,
 *             for each node NODE id, value (its listpack, with the deleted entries);
 *             STREAM count (length), id (last), first, deleted (greatest), added;
 *             for each group: GROUP name, id (last delivered), read; then for each of its consumers:
 *             CONSUMER name, seen_ms, active_ms; then what is his: PENDING id, seen_ms (delivered), count (deliveries)
 *             (a consumer without a name, last seen at 0, is none: his entries were given back, and delivered at 0);
 *             if producers have sent ids: IDMP count (seconds that they are remembered), read (ids of a producer at
 *             most), added, seen_ms (ids ever added, and repeated); for each producer: PRODUCER name; then for each of
 *             his ids: SENT name, id (the entry); IDMP again, since a file has the counts at the end
 *   array     CURSOR count (the index of the next insertion); then by ascending index: INDEXED count (index), value
 *   module    PART part, and with it count (SINT, UINT), score (FLOAT, DOUBLE) or value (STRING); the
 *             last one's part is RDB_MODULE_EOF. The module's id is not among them (rdb_module_id)
 *
 * How deeply it is checked is what sanitize-dump-payload chooses. HEADS, without a callback: lengths, and the heads of
 * packed forms. With a callback, whatever the depth: bounds and structure of everything (nothing is read that is not
 * there), scores are numbers, integers of a set ascend, a stream's entries ascend. DEEP: all of that, and nothing stands
 * twice in a set, hash or sorted set, and every pending entry has an owner. Sources: format/rdb.h, format/rdb_pack.h;
 * streams: Redis's description of their listpacks (the comment at the head of t_stream.c of 7.0 lists the fields), and
 * DUMPs of redis-server 7.0.15.
 *
 * Process: any. Locks: none. Fails: damaged input and want of private memory (rdb_no_memory) are told in the cursor.
 */
#ifndef KVSTASH_FORMAT_RDB_VALUE_H
#define KVSTASH_FORMAT_RDB_VALUE_H

#include "lib/format/rdb_form.h"
#include "lib/format/rdb_seen.h"

enum rdb_depth { RDB_HEADS, RDB_DEEP };

enum rdb_piece_kind {
    RDB_PIECE_STRING,
    RDB_PIECE_ELEMENT,
    RDB_PIECE_SCORED,
    RDB_PIECE_FIELD,
    RDB_PIECE_ENTRY,
    RDB_PIECE_STREAM,
    RDB_PIECE_GROUP,
    RDB_PIECE_CONSUMER,
    RDB_PIECE_PENDING,
    RDB_PIECE_NODE, /* only if asked for */
    RDB_PIECE_PART,
    RDB_PIECE_IDMP,
    RDB_PIECE_PRODUCER,
    RDB_PIECE_SENT,
    RDB_PIECE_ACTIVE, /* last: active_ms of the consumer `name` in the group `value` */
    RDB_PIECE_CURSOR,
    RDB_PIECE_INDEXED,
};

struct rdb_id {
    uint64_t ms, seq;
};

/* Which members are set is told above for each kind; the others are left from earlier pieces. */
struct rdb_piece {
    enum rdb_piece_kind kind;
    struct rdb_string name, value;
    double score;
    enum rdb_module_opcode part; /* PART */
    int64_t expires_ms; /* FIELD, and a set's ELEMENT: -1: never */
    uint64_t count;
    struct rdb_id id;
    /* STREAM */
    struct rdb_id first, deleted;
    uint64_t added;
    /* GROUP: entries read; -1: not known */
    int64_t read;
    /* CONSUMER, PENDING: milliseconds since 1970; active_ms -1: never */
    int64_t seen_ms, active_ms;
};

/* False stops reading. */
typedef bool rdb_value_fn(void *arg, const struct rdb_piece *piece);

/* Set depth, fn (may be NULL) and arg, the rest to zero; use it for one value after the other. */
struct rdb_value {
    enum rdb_depth depth;
    rdb_value_fn *fn;
    void *arg;
    bool nodes;     /* of streams: whole */
    uint64_t count; /* after reading: elements, fields, members or entries (1 for a string); HEADS without a callback:
                       what heads say, UINT64_MAX if they do not */
    /* own */
    struct rdb_piece piece;
    struct rdb_string third; /* the third string of a tuple */
    struct rdb_scratch scratch[3];
    struct rdb_seen seen[2];
    struct rdb_id last; /* of a stream's entries so far, then of the stream */
};

/* Reads a value of this form; the cursor stands behind it then. A value without elements is no error here: in an RDB file
 * Redis skips such keys, in a payload it refuses them. */
bool rdb_value_read(struct rdb_value *v, unsigned form, struct rdb_read *r);
void rdb_value_free(struct rdb_value *v);

#endif
