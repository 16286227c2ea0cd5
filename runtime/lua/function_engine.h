/* function_engine.h - the functions of one process, as the store has them (function_store.h).
 *
 * Their Lua is apart from the one of EVAL's scripts: neither sees what the other keeps. Whoever asks for
 * functions gets what the store has now; only texts that have changed are compiled anew. What a library
 * keeps in local variables is each worker's own, and is not undone when a call begins anew.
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
    uint64_t version; /* of the store whose libraries these are; 0: they are to be read anew */
    uint64_t rounds;  /* how often they were read */
    bool changed;     /* with the store, in a transaction that may yet be undone */
};

/* NULL: an error was replied. */
struct functions *functions_of(struct cmd *c);
/* The same without a client: *error tells why not. `fresh` does without the store: the set is as it was left. */
struct functions *functions_open(struct engine *e, bool fresh, struct buf *error);
void functions_close(struct engine *e);
/* Gives back the memory of libraries that were flushed, also if nobody asks for functions. No lock is held. */
void functions_tidy(struct engine *e);
/* The set, if it is what the store has now; else NULL. */
struct function_set *functions_current(struct engine *e);
/* A command has changed that set as it has changed the store, and holds that one's locks: nothing has to be read anew. */
void functions_keep_up(struct engine *e);
/* Its transaction was undone. */
void functions_undone(struct engine *e);
/* How many functions there are; 0 while data are loaded. */
uint64_t functions_count(struct engine *e);
/* How texts are loaded here. */
struct function_loader functions_loader(struct engine *e, int64_t limit_ms);

#endif
