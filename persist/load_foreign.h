/* load_foreign.h - what a sound snapshot may have and kv-stash cannot hold: keys and other data of
 * missing modules, arrays, and values beyond a limit.
 *
 * Each stops the load, unless rdb-skip-unknown or rdb-skip-modules lets the loader leave it out.
 *
 * Process: loaders, the persister. Locks: none.
 */
#ifndef KVSTASH_PERSIST_LOAD_FOREIGN_H
#define KVSTASH_PERSIST_LOAD_FOREIGN_H

#include "lib/format/rdb_in.h"

struct load_foreign {
    char module[16]; /* its name for rdb-skip-modules */
    char type[48];   /* for messages: "TSDB-TYPE of the module timeseries" */
    char why[128];   /* a sentence */
};

/* Is the key that was just read such a thing? Then *f describes it. */
bool load_foreign_key(const struct rdb_in *in, struct load_foreign *f);
/* The same for a module's record beside the keys. An empty one is not: nothing is lost with it. */
bool load_foreign_aux(const struct rdb_in *in, struct load_foreign *f);
/* Is its module among these names, in any case, with blanks or commas between them? */
bool load_foreign_is_named(const struct load_foreign *f, const char *modules);

#endif
