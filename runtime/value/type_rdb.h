/* type_rdb.h - values out of RDB's forms, and the payload of DUMP and RESTORE.
 *
 *   payload:  type byte | value | u16 RDB version | u64 crc64 of all before
 *
 * Values are written as redis-server 7.0.15 writes them (type_save.h), and read in every form that format/rdb_value.h knows.
 * Source: the RDB file format (format/rdb.h), and redis-server 7.0.15's DUMP.
 *
 * Reading trusts nothing and keeps memory bounded: a compressed string may not promise more than LZF can hold, and no
 * string is longer than SHM_BLOB_MAX. Process: any. Locks: building needs the shard's; the rest none.
 */
#ifndef KVSTASH_TYPES_TYPE_RDB_H
#define KVSTASH_TYPES_TYPE_RDB_H

#include "lib/base/buf.h"
#include "lib/format/rdb_value.h"
#include "runtime/value/type_row.h"

#define TYPE_RDB_FOOTER 10u /* bytes of version and checksum */

/* Puts version and checksum of everything from the buffer's first byte behind it: the lowest version that knows the type. */
void type_rdb_save_footer(struct buf *out);
/* Is the checksum right, or zero for none? Any version passes: as in a snapshot, the type decides whether a value can be read. */
bool type_rdb_verify(const char *payload, size_t n, bool sum);

/* The type (enum shm_type) that a value of this form, which rdb_form knows, becomes. module: the id of a module's value. False: there is
 * none that could hold it. */
bool type_rdb_type(unsigned form, uint64_t module, unsigned *type);

/* The limit that a value of a type that is there (type_rdb_type) exceeds, as a sentence for users (a constant). NULL: none, or the
 * value is damaged. Only values of modules are looked at. */
const char *type_rdb_exceeds(unsigned form, struct rdb_read value);

enum type_rdb_result {
    TYPE_RDB_OK,
    TYPE_RDB_EMPTY,     /* without elements: a file's key is passed over, a payload refused, as in Redis */
    TYPE_RDB_BAD,       /* the cursor tells what is wrong and where */
    TYPE_RDB_NO_MEMORY, /* private memory, or tx->want */
    TYPE_RDB_UNKNOWN,   /* sound, but of a type that has no commands yet (type_name), or beyond a limit (limit) */
};

/* Reads the value at the cursor and builds it. t->at: opened for its type (type_rdb_type), without a value (keyspace_new_value). v: its
 * depth is set; fn and arg are used here. After anything but OK what was built is to be taken back. */
enum type_rdb_result type_rdb_build(struct type_take *t, struct rdb_value *v, unsigned form, struct rdb_read *r);
/* The same, and calls `progress`, unless that is NULL, with the cursor's offset after about each 64 KiB of elements. */
typedef void type_rdb_progress_fn(void *arg, size_t offset);
enum type_rdb_result type_rdb_build_with_progress(struct type_take *t, struct rdb_value *v, unsigned form, struct rdb_read *r,
    type_rdb_progress_fn *progress, void *arg);

/* Blocks become free at the commit, and a growing index leaves several times its size behind. A loader undoes nothing, so it
 * commits on the way; any other transaction goes on. False: tx->want. */
bool type_rdb_free_outgrown(struct shm_tx *tx);
/* Should `take` do without a private copy of so many bytes? A value in a file may fill the server, which one in a request cannot. */
bool type_rdb_avoids_copy(const struct type_take *t, size_t bytes);

/* A payload that was looked through. Its bytes stay the caller's and in place. */
struct type_rdb {
    unsigned form, type;
    const char *type_name; /* as TYPE answers */
    const char *limit;     /* what type_rdb_exceeds says */
    uint64_t count;        /* elements; as the value says, if it was not checked deeply; 0 if only lengths were */
    struct rdb_read r;     /* at the value */
    struct rdb_value value;
};

/* How much type_rdb_open checks. */
enum type_rdb_check {
    /* For a caller that will build the value, and can undo that. As HEADS, but of a list or a stream only the lengths, so
     * that its nodes are decompressed once. type_rdb_build checks the rest. */
    TYPE_RDB_CHECK_BEFORE_BUILD,
    TYPE_RDB_CHECK_HEADS, /* lengths, and the heads of packs */
    TYPE_RDB_CHECK_DEEP,  /* each element, and that none appears twice (sanitize-dump-payload) */
};

/* Reads the type byte and checks the value behind it. After OK the value may be built; type_rdb_close in any case. */
enum type_rdb_result type_rdb_open(struct type_rdb *d, const char *bytes, size_t n, enum type_rdb_check check);
void type_rdb_close(struct type_rdb *d);

#endif
