/* type_flat.h - stores module values that are a flat array of bytes, such as sketches.
 *
 *   section  | head, 64 bytes: numbers, the type's own | bytes: bits, cells ... |
 *   value    | section | section | ...
 *
 * They are stored like strings, in the entry or in a blob, with the encodings TYPE_STRING_RAW and
 * TYPE_STRING_BLOB. A change notes and touches only what differs, and bytes that were never written
 * are holes. A value grows by another section at its end.
 *
 * The row's `section` (type_row.h) says how a file stores a section: numbers, then its bytes as one
 * string, then numbers again. If a file has the data in another order, the value has no sections,
 * and the row's `parts` writes it as a whole. A row with both has one section, and `parts` gets the
 * value without that section's bytes.
 *
 * Locks: the shard's; reading an inline value works on a private copy as well (tx NULL). Changing
 * calls run inside a transaction. Fails: false with tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_FLAT_H
#define KVSTASH_TYPES_TYPE_FLAT_H

#include "runtime/value/type_row.h"
#include "shm/index/shm_blob.h"

/* The encodings of a row whose values are flat. */
#define TYPE_FLAT_ENCODINGS                                                                        \
    {                                                                                              \
        [TYPE_STRING_RAW] = {"raw", TYPE_BODY_INLINE}, [TYPE_STRING_BLOB] = {                      \
            "raw",                                                                                 \
            TYPE_BODY_BLOB                                                                         \
        }                                                                                          \
    }

/* Bytes of all sections together. A value without sections has at most SHM_BLOB_MAX. */
#define TYPE_FLAT_SECTIONS_MAX SHM_BLOB_CAPACITY

/* Appends a section; the first one creates the value. With bytes NULL it appends n zeros. */
bool type_flat_add(struct type_at *v, const char head[TYPE_FLAT_HEAD], const char *bytes, size_t n);
/* Sets the value's length, up to SHM_BLOB_MAX, and creates the value if there is none. New bytes
 * are zeros. */
bool type_flat_resize(struct type_at *v, size_t len);
/* Overwrites n bytes at `at`; the value's length stays. */
bool type_flat_write(struct type_at *v, size_t at, const void *bytes, size_t n);

/* ---- cells: single counters and bits, of which a command touches a few in many places ----
 *
 *     struct type_flat_cells f;
 *     type_flat_open(&f, v);
 *     memcpy(&count, type_flat_cell(&f, at), sizeof count);
 *     type_flat_set(&f, at, &count, sizeof count)
 *
 * Open it again after any other change of the value.
 */
struct type_flat_cells {
    struct type_at *at;
    struct string_view value;
    const uint64_t *leaves; /* offsets of a blob's first leaves; 0: a hole */
    size_t leaves_known;
    bool is_shared; /* a snapshot may still need the leaves as they are */
};

/* The value must exist. Only a caller that may change it calls type_flat_set. */
void type_flat_open(struct type_flat_cells *f, const struct type_at *v);
/* Returns a cell's address, which is valid until the next change. Its size is a power of two of at
 * most 64, and `at` is a multiple of that, so it lies in one piece. */
static inline const char *
type_flat_cell(const struct type_flat_cells *f, size_t at)
{
    size_t leaf = at / SHM_BLOB_LEAF, n;
    if (leaf < f->leaves_known && f->leaves[leaf])
        return (const char *)shm_at(f->at->region, f->leaves[leaf]) + at % SHM_BLOB_LEAF;
    return type_string_piece(&f->value, at, &n);
}
/* type_flat_write for a few bytes, which keeps f current. */
bool type_flat_set(struct type_flat_cells *f, size_t at, const void *bytes, size_t n);

/* The row's `exceeds`, for filters: they have one section without bytes, and one for each string. */
const char *type_flat_exceeds(struct rdb_read *r, unsigned version);
/* May DUMP take this value, which has any type? It copies under the shard's lock, and RESTORE gets
 * the payload as one argument, so both refuse sections of more than SHM_BLOB_MAX bytes. */
bool type_flat_fits_dump(const struct type_at *v);
#define TYPE_FLAT_NO_DUMP                                                                          \
    "a filter of more than 512 MiB does not fit a DUMP payload; copy it with SCANDUMP and "        \
    "LOADCHUNK"

/* The row's `length`: a sketch is one element, whatever it has counted. */
uint64_t type_flat_length(const struct type_at *v);
/* The row's `give`. */
bool type_flat_give(const struct type_at *v, struct type_sink *to);

/* The same for a large value whose bytes a snapshot delivers in pieces: writes the parts to the
 * file's buffer. The struct starts as zeros. */
struct type_flat_out {
    uint64_t left; /* bytes of the section's string that are still to come */
    uint32_t got;  /* bytes of `head` that have arrived */
    char head[TYPE_FLAT_HEAD];
};
bool type_flat_write_out(struct type_flat_out *f, const struct type_ops *row, const char *bytes,
    size_t n, struct buf *out);

#endif
