/* restore_least.h - the least memory that a value takes in a server.
 *
 * A restore refuses by this bound, so it must hold for all values. Numbers, JSON's punctuation and
 * runs of zeros take less in memory than in a file, and count only with that.
 *
 * Process: kvstash-cli. Fails: never; of a damaged value it counts the beginning.
 */
#ifndef KVSTASH_CLI_RESTORE_LEAST_H
#define KVSTASH_CLI_RESTORE_LEAST_H

#include "cli/transfer/item.h"
#include "lib/format/rdb_value.h"

/* In bytes. v: zeroed at first, and used again; the caller frees it. has_holes: the zeros of a sparse
 * bitmap take no memory, as in kv-stash. */
uint64_t restore_least_bytes(struct rdb_value *v, const struct item *key, bool has_holes);

#endif
