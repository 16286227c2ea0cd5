/* prove.h - is what is to be loaded whole? Asked before a region with data is given up for it.
 *
 * Reads every record and the checksum, which takes about as long as loading does in one process. A torn end of the last
 * append-only file counts as whole: what becomes of it is aof-load-truncated's. Process: master, before it forks.
 */
#ifndef KVSTASH_PERSIST_PROVE_H
#define KVSTASH_PERSIST_PROVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/server/loading.h"

/* path: a snapshot, an append-only file or a manifest, as source says. False: why is a sentence with file and remedy. */
bool prove_whole(enum loading_source source, const char *path, char *why, size_t room);
/* The same for a manifest. *ticket becomes the last one before its torn end, if kv-stash wrote its last increment. */
bool prove_log(const char *path, uint64_t *ticket, char *why, size_t room);

#endif
