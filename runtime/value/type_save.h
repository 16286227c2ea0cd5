/* type_save.h - writes values in RDB form, in two steps: it copies them under the shard's lock, and
 * renders them without it.
 *
 *     type_save_value(&raw, &v);                             under the lock: copies
 *     type_save_write(&out, raw.data, raw.len, compress);    without: renders and compresses
 *
 * The copy is a buffer of parts: bytes that go into the file as they are, and strings, which may be
 * compressed. A value that is too large to copy at once is saved member by member
 * (persist/rdb_write.c), or, if it consists of sequences, part by part with its row's `save`.
 *
 * Form: as redis-server 7.0.15 writes each type and encoding (RDB 10); hashes whose fields expire
 * as Redis 7.4 or Valkey 9, by the dialect. Process: any. Fails: lack of private memory sets the
 * buffer's sticky flag.
 */
#ifndef KVSTASH_TYPES_TYPE_SAVE_H
#define KVSTASH_TYPES_TYPE_SAVE_H

#include "lib/base/buf.h"
#include "lib/format/rdb_out.h"
#include "runtime/value/type_row.h"

/* Returns the form of a value (enum rdb_form; rdb_form_byte is what a file has). in_parts: it is
 * saved in steps, so not as a pack. */
unsigned type_save_form(const struct shm_entry_sh *e, bool in_parts, enum rdb_dialect dialect);
/* Copies a whole value, without its type byte. */
void type_save_value(struct buf *raw, const struct type_at *v, enum rdb_dialect dialect);
/* Write what the forms of hashes with expiring fields have besides names and values: before the
 * number of fields; before a field; after it. `due_ms`: shm_entry_due of the hash's entry. Other
 * forms have nothing there. */
void type_save_timed_head(struct buf *raw, unsigned form, int64_t due_ms);
void type_save_timed_before(struct buf *raw, unsigned form, int64_t due_ms, int64_t expiry_ms);
void type_save_timed_after(struct buf *raw, unsigned form, int64_t expiry_ms);

/* Copies the next part of a value of sequences, from *place on, which is 0 at first. After the last
 * part *place is TYPE_SAVE_END. */
void type_save_part(struct buf *raw, const struct type_at *v, uint64_t *place);

/* ---- adding parts ---------------------------------------------------------------------------- */

void type_save_bytes(struct buf *raw, const void *bytes, size_t n);
void type_save_string(struct buf *raw, const char *bytes, size_t n);
/* The same for a string that may be long: it reports progress in the region, unless that is NULL. */
void type_save_string_watched(
    struct buf *raw, const char *bytes, size_t n, const struct shm_region *region);
void type_save_view(struct buf *raw, const struct string_view *v);
/* A length or count. Returns its place, for type_save_set_length, if it is known only later. */
size_t type_save_length(struct buf *raw, uint64_t n);
/* Any number as a length, also one of more than 62 bits. */
void type_save_number(struct buf *raw, uint64_t n);
void type_save_set_length(struct buf *raw, size_t place, uint64_t n);

/* Writes n bytes of parts. If the last part is cut, `out` fails. */
void type_save_write(struct buf *out, const char *parts, size_t n, enum rdb_compress compress);
/* The same in a worker: it reports progress in the region, unless that is NULL. For that it
 * compresses strings of more than 16 MB in pieces, so their bytes differ from those that Redis makes. */
void type_save_write_watched(struct buf *out, const char *parts, size_t n,
    enum rdb_compress compress, const struct shm_region *region);

#endif
