/* rdb_write.h - renders what a walk over the region gives out (types/type_walk.h) as an RDB file's records, into a buffer.
 *
 *     rdb_write_version(&out, &cut, dialect)              then the caller's AUX fields (format/rdb_out.h)
 *     rdb_write_begin(&w, &out, region, &cut, compress)
 *     sink = rdb_write_sink(&w)
 *     type_walk_step(...): rdb_write_settle(&w) if what the step gave out stands, else rdb_write_undo(&w)
 *
 * Under the shard's lock values and members are only copied; they are rendered, and compressed, by rdb_write_settle, which needs
 * no lock. Of large strings the pieces are copied; rdb_write_settle compresses what has come and
 * writes the string when it is complete. A string that does not get shorter at its beginning, or that is so long that holding it in
 * private memory would be too much (RDB_WRITE_PACKED_MAX, or the reserve), is written as it comes, its length first.
 *
 * Process: persister. Locks: the sink's functions run under the walked shard's. Fails: want of private memory is sticky
 * (rdb_write_failed).
 */
#ifndef KVSTASH_PERSIST_RDB_WRITE_H
#define KVSTASH_PERSIST_RDB_WRITE_H

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "lib/format/rdb_out.h"
#include "shm/index/shm_clock.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_walk.h"

#define RDB_WRITE_PACKED_MAX (16ull << 20) /* bytes of a string */

/* All that a step changes and a later one relies on. A step may end one value, begin the next, and then be undone. */
struct rdb_write_place {
    size_t len;        /* of the output */
    unsigned db;       /* whose keys follow; RDB_WRITE_NO_DB at first */
    uint64_t string;   /* bytes of the large string that is gathered; 0: none is */
    uint64_t gathered; /* of them came */
    size_t pieces;     /* bytes of them that wait to be compressed */
    const struct shm_entry_sh *large; /* the value that comes in several steps, as it was at the cut */
    bool is_left_out;  /* that value is in none of `slots` */
    unsigned form;     /* of that value (enum rdb_form) */
    int64_t due_ms;    /* when its members expire (shm_entry_due) */
    uint64_t members_owed, bytes_owed; /* the file has announced them for that value, or for its last field, and they have not come yet */
    const struct type_ops *parts_of; /* whose `parts` writes that string; NULL: it is written as it is */
    struct type_flat_out flat; /* of a module's value that comes in pieces */
    int64_t expiry_ms; /* of the field whose value that is */
    bool owes_expiry;  /* it has to follow the string */
};
#define RDB_WRITE_LIST_NODES (-2) /* list-max-listpack-size, as Redis has it: a start cuts lists as it likes */
#define RDB_WRITE_NO_DB UINT32_MAX

struct engine;

struct rdb_write {
    struct buf *out;
    const struct shm_region *region;
    const struct shm_cut *cut; /* for the databases' counts; stays the caller's */
    enum rdb_compress compress;
    struct rdb_write_place now, settled;
    unsigned copies_db;
    uint8_t sized[SHM_DATABASES_MAX / 8 + 1]; /* a bit for each database whose counts the file has */
    const struct engine *engine; /* by its policies the file tells when, or how often, keys were used; NULL: it does not */
    bool obeys_reserve;        /* a long string is compressed only if the server's reserve has room for that */
    int key_clock;             /* of the key that comes next; -1: not known */
    enum rdb_dialect dialect;  /* set after rdb_write_begin; 0: Redis */
    const struct slot_set *slots; /* likewise: the file gets only the keys of these slots of a cluster; NULL: all keys, and functions */
    struct buf copies;         /* of this step; rdb_write.c's */
    struct buf pieces, packed; /* of the large string: what came, what is compressed */
    struct buf scratch;
    char damage[160];          /* names a value that cannot be read; "": none was met */
};

/* Writes the first bytes of a file: the oldest version that has forms for all values of the cut. Returns the file's dialect, which is
 * `wanted` unless that lacks a form. */
enum rdb_dialect rdb_write_version(struct buf *out, const struct shm_cut *cut, enum rdb_dialect wanted);
void rdb_write_begin(struct rdb_write *w, struct buf *out, const struct shm_region *r, const struct shm_cut *cut, enum rdb_compress compress);
void rdb_write_end(struct rdb_write *w);
struct type_walk_sink rdb_write_sink(struct rdb_write *w);
/* What came since the last settle stands: the rest of it is rendered. */
void rdb_write_settle(struct rdb_write *w);
/* It does not: the output is as it was after the last settle. */
void rdb_write_undo(struct rdb_write *w);
/* Was private memory short, or a value damaged? */
static inline bool
rdb_write_failed(const struct rdb_write *w)
{
    return buf_failed(w->out) || buf_failed(&w->copies) || buf_failed(&w->pieces);
}

#endif
