/* load_search.h - creates the search indexes that a snapshot defines (search/store/search_files.h).
 *
 * Process: loaders, persister. Locks: none; the gate is closed. Fails: with the reason.
 */
#ifndef KVSTASH_PERSIST_LOAD_SEARCH_H
#define KVSTASH_PERSIST_LOAD_SEARCH_H

#include "persist/loader.h"
#include "runtime/exec/replay.h"

/* Can this server have the index that these commands define? It looks at the commands alone, so all
 * loaders come to the same answer. False: `why` says why not. */
bool load_search_check(
    const struct loader *l, const char *commands, size_t n, char why[REPLAY_ERROR_MAX]);

/* Runs commands that have passed the check, and replaces an index of the same name. Every loader
 * calls it with the same offset in the file, and one of them runs them. LOAD_FAILED: no memory. */
enum load_result load_search_run(struct loader *l, const char *commands, size_t n, uint64_t offset);

#endif
