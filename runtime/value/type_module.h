/* type_module.h - reads and writes the RDB form of the values that Redis keeps in modules: JSON,
 * vector sets, sketches.
 *
 * Redis writes them all in one way: type byte 7, an id (nine letters and the version of the
 * encoding), then numbers, doubles and strings, each after an opcode, and an end mark. So one
 * reader and one writer serve all of them, and a row (type_row.h) says only which id is its own and
 * what its parts are. DUMP, RESTORE, COPY, snapshots, digests, loaders, slot moves and replicas all
 * use that.
 *
 * A new kind of value needs:
 *
 *   1. Its number: enum shm_type (shm/index/shm_entry.h); all are reserved there.
 *   2. Its row, in a file of its own, declared in type_row.h and named in type_row.c: `name` (as
 *      TYPE replies it), `module`, `encoding`, `length`, `give` (the value as parts) and `take`
 *      (the value from parts).
 *   3. Its storage:
 *      - A run of bytes, as sketches are: type_flat.h keeps it, inline or in a blob, gives it out and
 *        writes it to snapshots. The row adds `section`; `give` is type_flat_give.
 *      - Members by name, as in vector sets: entries in a root's tree. The row adds `begin` and
 *        `member`: what a file has in front of all members, and for each.
 *      - A sequence (shm/index/shm_seq.h), as long lists are: the row adds `save`, which writes the
 *        parts
 *        (type_module_save_piece) without id and end mark; for small values it is called as well.
 *      - Own words and blobs after the root's offset in the entry's value part: see `blobs`. A
 *        snapshot has them as they were at its point, because it has the entry.
 *   4. Commands: command/cmd_NAME.c and rows_NAME.c, named in call/command_table.c. They open values by
 *      keyspace_open, change them through types/, and call keyspace_changed.
 *   5. Tests: replies, copies, snapshots and bad input (tests/server/command/quick_bloom.py is the
 *      smallest example), and a crash case for each writing command (tests/proofs/crash).
 *
 * `take` must validate the parts that come from outside. If they do not fit together, it returns
 * false without setting tx->want, and the builder undoes what it has built. It gets RDB_MODULE_EOF
 * last.
 *
 * Source: RDB files of redis-server 8.0.6; format/rdb.h.
 */
#ifndef KVSTASH_TYPES_TYPE_MODULE_H
#define KVSTASH_TYPES_TYPE_MODULE_H

#include "runtime/value/type_row.h"

/* ---- ids ------------------------------------------------------------------------------------- */

/* Returns the type that reads values with this id and version; SHM_TYPE_MODULE: none does. */
unsigned type_module_of(uint64_t id);
/* The id with which a value is written. */
uint64_t type_module_id(const struct type_at *v);

/* ---- output of parts ------------------------------------------------------------------------- */

/* Give one part to a sink. False: the sink has stopped, or private memory is short. */
bool type_module_give_number(struct type_sink *to, uint64_t n);
bool type_module_give_signed(struct type_sink *to, int64_t n);
bool type_module_give_double(struct type_sink *to, double n);
bool type_module_give_string(struct type_sink *to, const char *bytes, size_t n);
bool type_module_give_view(struct type_sink *to, const struct string_view *v);

/* An rdb_value_fn that appends pieces to a struct buf, in the form of type_save.h. */
bool type_module_save_piece(void *raw, const struct rdb_piece *p);
/* type_module_save_piece in a worker: it reports progress in the region while it copies a string. */
bool type_module_save_watched(
    struct buf *raw, const struct rdb_piece *p, const struct shm_region *region);
/* Like type_module_save_piece, but it writes the final bytes, to a file's struct buf. */
bool type_module_write_piece(void *out, const struct rdb_piece *p);

#endif
