/* rdb_compact.h - the compact hashes of Redis 8.10, which store their field names apart from their
 * values. kv-stash reads them as usual hashes, and never writes them.
 *
 * In a file, hashes refer to a template with the names. A DUMP payload has the names itself.
 *
 *     opcode 242   id | count | a string for each name
 *     type 30      listpack of the id and the values
 *     type 32      id | a string for each value
 *     type 29      names | listpack of an unused id and the values
 *     type 31      names | a string for each value
 *     names        0 | listpack,  or  1 | count | a string for each name
 *
 * Source: the description in pull request 15364 of Redis; no file of the real server was tried.
 * Process: any. Locks: none. Fails: the cursor reports damaged input and a lack of memory.
 */
#ifndef KVSTASH_FORMAT_RDB_COMPACT_H
#define KVSTASH_FORMAT_RDB_COMPACT_H

#include "lib/base/buf.h"
#include "lib/format/rdb_read.h"

/* The templates of one image, by id. The names stay in the image. Zeroed is empty. */
struct rdb_templates {
    void *tree; /* of tsearch(3) */
};

/* Reads the record after opcode 242. */
bool rdb_templates_add(struct rdb_templates *templates, struct rdb_read *r);
void rdb_templates_free(struct rdb_templates *templates);

static inline bool
rdb_compact_is(unsigned form)
{
    return form >= RDB_FORM_HASH_COMPACT_PACK && form <= RDB_FORM_HASH_COMPACT_REF;
}

/* Gets a field; the strings last until it returns. False stops the reading. */
typedef bool rdb_compact_fn(
    void *arg, const struct rdb_string *name, const struct rdb_string *value);

/* These take a cursor at a value of such a form, and move it past the value. */
bool rdb_compact_each(struct rdb_read *r, unsigned form, rdb_compact_fn *visit, void *arg);
bool rdb_compact_skip(struct rdb_read *r, unsigned form);
/* Appends the value in RDB_FORM_HASH, which every server reads. */
bool rdb_compact_expand(struct rdb_read *r, unsigned form, struct buf *out);

#endif
