/* function_engine.h - keeps a process's compiled functions in step with the store
 * (function_store.h).
 *
 * They have their own Lua state, so they share nothing with EVAL's scripts. A caller always gets
 * the store's current libraries; only changed texts are compiled again. A library's local variables
 * are each worker's own, and are not undone when a call runs again.
 *
 * Process: workers, loaders. Locks: CHANNELS, for as long as texts are copied.
 */
#ifndef KVSTASH_LUA_FUNCTION_ENGINE_H
#define KVSTASH_LUA_FUNCTION_ENGINE_H

#include "runtime/call/cmd.h"
#include "runtime/lua/function_library.h"

struct functions {
    struct script_engine script;
    struct function_set set;
    uint64_t version; /* of the store that the set reflects; 0: it must be read again */
    uint64_t rounds;  /* how often they were read */
    bool changed;     /* with the store, in a transaction that may yet be undone */
};

/* NULL: an error was replied. */
struct functions *functions_of(struct cmd *c);
/* The same without a client: *error has the reason. With `fresh` it does not read the store, and
 * leaves the set as it is. */
struct functions *functions_open(struct engine *e, bool fresh, struct buf *error);
void functions_close(struct engine *e);
/* Frees flushed libraries, also if no client calls functions. No lock is held. */
void functions_tidy(struct engine *e);
/* The set, if it is what the store has now; else NULL. */
struct function_set *functions_current(struct engine *e);
/* A command has changed that set and the store alike, and holds the store's locks. So the set need
 * not be read again. */
void functions_mark_current(struct engine *e);
/* Its transaction was undone. */
void functions_undone(struct engine *e);
/* How many functions there are; 0 while data are loaded. */
uint64_t functions_count(struct engine *e);
/* Returns the loader for this process's texts. */
struct function_loader functions_loader(struct engine *e, int64_t limit_ms);

#endif
