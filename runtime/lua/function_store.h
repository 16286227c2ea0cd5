/* function_store.h - stores the texts of libraries of functions by name, for all workers.
 *
 * They lie in a tree of each shard that is kept, saved and checked as a database is and that no
 * client can select. So they outlive workers and, with the region, the server; snapshots and files
 * have those of one moment.
 *
 * A writer takes the shards, and then the lock CHANNELS. A reader needs only CHANNELS, which it can
 * take at any time.
 *
 * Process: workers, loaders. Locks: see above. Crash: class T. Fails: false with tx->want.
 */
#ifndef KVSTASH_LUA_FUNCTION_STORE_H
#define KVSTASH_LUA_FUNCTION_STORE_H

#include "lib/format/reserved.h"
#include "lib/format/restore_receipts.h"
#include "runtime/call/cmd.h"

/* Each change raises it before its commit. A process that has read the libraries under another
 * version must read them again. Never 0. */
uint64_t function_store_version(const struct engine *e);
/* The region was wiped, with all libraries. */
void function_store_wiped(struct engine *e);

/* Takes what the calls below need, for the rest of the command's transaction. */
bool function_store_enter(struct cmd *c);
/* Adds a library or replaces it. */
bool function_store_put(
    struct cmd *c, const char *name, size_t len, const char *code, size_t code_len);
/* *found: it was there. */
bool function_store_delete(struct cmd *c, const char *name, size_t len, bool *found);
/* Leaves the reserved libraries. */
bool function_store_flush(struct cmd *c);
bool function_store_put_mark(struct cmd *c);
bool function_store_get_receipts(struct cmd *c, struct restore_receipts *receipts);
bool function_store_put_receipts(struct cmd *c, const struct restore_receipts *receipts);
/* Fills an empty buffer with the library of that name, if the store has it. */
bool function_store_get(struct cmd *c, enum reserved_id id, struct buf *code);
/* A worker calls it before it serves: a control page that another program has left does not record
 * whether the store has the mark, receipts or users. Takes CHANNELS. */
void function_store_find_mark(struct engine *e);

/* Outside a transaction. Takes CHANNELS. */
void function_store_copy_receipts(struct engine *e, struct restore_receipts *receipts);
/* The same for the code of any reserved library; `code` stays empty without it. False: no
 * memory. */
bool function_store_copy_reserved(struct engine *e, enum reserved_id id, struct buf *code);
/* Appends all texts but the hidden ones, each after its length (a size_t). False: no memory. */
bool function_store_copy(struct engine *e, struct buf *texts);
/* How many there are, without the hidden ones. */
uint64_t function_store_count(const struct engine *e);

#endif
