/* search_ready.h - do the indexes that came with the data answer yet? /ready waits for them.
 *
 * Files and full syncs hold only definitions, so the indexer builds these indexes after a load.
 * It also does so after a start that finds indexes of another format. The wait begins with a start
 * or a load, and ends once: no FT.CREATE or FT.ALTER of a server that is ready begins it again.
 *
 * It also ends, with a warning in the log, if the build stands still for SEARCH_READY_STALL_S
 * seconds. The server can serve its keys meanwhile, and an operator may have to delete some.
 *
 * Process: as each function says. Crash: the state is in the control page, and a start resets it.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_READY_H
#define KVSTASH_SEARCH_STORE_SEARCH_READY_H

#include "runtime/server/engine.h"

#define SEARCH_READY_STALL_S 30

/* The caller is about to add an index, and holds all shards. */
void search_ready_note_index(const struct engine *e);
/* Indexers: a walk or a merge has gone on. Needs no lock. */
void search_ready_note_progress(const struct engine *e);
/* Indexers: ends the wait if all indexes answer. The caller holds the home shard, and has refreshed
 * the catalog. */
void search_ready_update(const struct engine *e);

/* The exporter, several times a second: ends the wait if the build stands still. Needs no lock. */
void search_ready_watch(const struct engine *e);
/* True while the server waits. Then this appends a line with the progress. Needs no lock. */
bool search_ready_waits(const struct engine *e, struct buf *why);

#endif
