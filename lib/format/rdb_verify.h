/* rdb_verify.h - decides without a region whether a key's value can be loaded.
 *
 * A start that would replace data, `kvstash-cli check`, `restore` and `import` all ask here, so they
 * agree about a file. Only a load finds a key that stands twice, and damage inside a sketch, a series
 * or a vector set.
 *
 * Process: any. Locks: none. Fails: the cursor has the reason and its place.
 */
#ifndef KVSTASH_FORMAT_RDB_VERIFY_H
#define KVSTASH_FORMAT_RDB_VERIFY_H

#include "lib/format/rdb_value.h"

enum rdb_verdict {
    RDB_VERDICT_SOUND,
    RDB_VERDICT_EMPTY, /* a collection without elements: every load leaves its key out */
    RDB_VERDICT_DAMAGED,
    RDB_VERDICT_NO_MEMORY,
};

static inline bool
rdb_verdict_loads(enum rdb_verdict verdict)
{
    return verdict == RDB_VERDICT_SOUND || verdict == RDB_VERDICT_EMPTY;
}

/* Reads all of the value at the cursor. At the depth RDB_DEEP it also parses a JSON document, and
 * takes memory for that and for the members of a set or hash. It overwrites v->fn and v->arg. */
enum rdb_verdict rdb_verify(struct rdb_value *v, unsigned form, struct rdb_read *r);

/* Is the value at the cursor a JSON document as text or CBOR? */
bool rdb_verify_is_document(unsigned form, struct rdb_read r);

#endif
