/* load_parallel.h - loads the snapshot of a full sync with the persister and several loaders in
 * parallel.
 *
 * The persister is part 0 (loader.h), and loader i is part i + 1. They read the file in passes: one
 * checks it, the next loads it. The master starts the loaders while loading_sh.helpers asks for
 * them (master/supervise/vacant.h).
 *
 * Process: persister and loaders. Locks: none; the gate is closed. Crash: a loader's death ends the
 * pass, and the persister repeats it alone. A new persister first dismisses the loaders of the old
 * one, so nobody writes while it wipes the keys.
 */
#ifndef KVSTASH_PERSIST_LOAD_PARALLEL_H
#define KVSTASH_PERSIST_LOAD_PARALLEL_H

#include "persist/loader.h"
#include "runtime/server/heritage.h"

/* ---- the persister; `l` is its own loader ---- */

/* Asks for as many loaders as suit the file's size, and waits up to two seconds for them. Sets
 * l->parts by those that have started. */
void load_parallel_request_loaders(struct loader *l, const struct heritage *h);
/* loader_run with all parts; none is at work afterwards. The counts in `l` are those of all.
 * LOAD_ANEW: a loader was lost, and the others are dismissed. */
enum load_result load_parallel_run(struct loader *l, const struct heritage *h);
/* Waits until no loader is at work, and lets them exit. l->parts is 1 afterwards. */
void load_parallel_dismiss_loaders(struct loader *l, const struct heritage *h);

/* ---- a loader ---- */

/* Takes part in passes for as long as the persister wants the owner of this slot. */
void load_parallel_help(const struct heritage *h, unsigned slot);

#endif
