/* script_store.h - stores the texts of scripts by their SHA1, for all workers.
 *
 * They lie in the common shard, so they outlive a worker, and are gone when the server ends, as
 * with redis-server, unless a start keeps that shard for its users (shm_recover.h). Each worker
 * compiles what it is asked for and keeps that (script_engine.h) as long as the store's generation
 * is the same.
 *
 * Process: workers. Locks: the common shard's, CHANNELS (channels.h). Crash: class T.
 */
#ifndef KVSTASH_LUA_SCRIPT_STORE_H
#define KVSTASH_LUA_SCRIPT_STORE_H

#include "lib/base/buf.h"
#include "runtime/lua/script_sha.h"
#include "runtime/server/engine.h"

/* Raised by each SCRIPT FLUSH. */
uint64_t script_store_generation(const struct engine *e);
/* Is there such a text? It is added to *text if that is not NULL. False with buf_failed: no private
 * memory. */
bool script_store_find(struct engine *e, const char sha[SCRIPT_SHA], struct buf *text);
/* Keeps a text, in the transaction that is under way. False: tx->want. */
bool script_store_put(struct engine *e, const char sha[SCRIPT_SHA], const char *text, size_t n);
/* Forgets all, likewise. */
bool script_store_flush(struct engine *e);
/* How many scripts there are. */
uint64_t script_store_count(struct engine *e);

#endif
