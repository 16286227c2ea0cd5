/* type_append.h - the interface through which a type adds the records of RESTORE ... APPEND to a
 * value (lib/format/restore_pieces.h).
 *
 * Process: workers, loaders, replicator. Locks: the shard's, in a transaction. Crash: class T.
 */
#ifndef KVSTASH_TYPES_TYPE_APPEND_H
#define KVSTASH_TYPES_TYPE_APPEND_H

#include "runtime/value/type_row.h"

#define TYPE_APPEND_STRINGS 3u

/* A cursor over a piece, whose bytes are not trusted. */
struct type_append {
    struct rdb_read r;
    struct rdb_string string[TYPE_APPEND_STRINGS];
    struct rdb_scratch scratch[TYPE_APPEND_STRINGS];
};

/* Reads the next string into in->string[i]. */
static inline bool
type_append_string(struct type_append *in, unsigned i)
{
    return rdb_read_string(&in->r, &in->string[i], &in->scratch[i]);
}

/* Reads the next n numbers. */
static inline bool
type_append_numbers(struct type_append *in, uint64_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!rdb_read_length(&in->r, &numbers[i]))
            return false;
    return true;
}

/* Adds at least one record to a value of its type. False: tx->want, or if that is not set, the
 * record is invalid. The caller undoes the changes. */
typedef bool type_append_fn(struct type_at *v, struct type_append *in);
type_append_fn type_stream_append_record, type_json_append_record, type_vectors_append_record,
    type_series_append_record, type_count_min_append_record, type_top_k_append_record;

#endif
