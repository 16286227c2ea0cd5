/* load_verify.h - checks that files can be loaded, before a start gives up a region's data for
 * them.
 *
 * It reads every record and the checksum, which takes about as long as a load in one process. A
 * torn end of the last append-only file passes: aof-load-truncated decides about it later.
 *
 * Process: master, before it forks.
 */
#ifndef KVSTASH_PERSIST_LOAD_VERIFY_H
#define KVSTASH_PERSIST_LOAD_VERIFY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/server/loading.h"

/* path: a snapshot, an append-only file or a manifest, as source says. False: why is a sentence
 * with file and remedy. */
bool load_verify_files(enum loading_source source, const char *path, char *why, size_t room);
/* The same for a manifest. *ticket becomes the last one before its torn end, if kv-stash wrote its
 * last increment. */
bool load_verify_log(const char *path, uint64_t *ticket, char *why, size_t room);

#endif
