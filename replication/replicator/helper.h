/* helper.h - a helper process that resolves host names and opens files in the data directory for
 * the replicator, whose sandbox forbids both (server/sealed.h).
 *
 * The helper is a child of the replicator. Name lookups do not block: the caller repeats its call
 * until the result is known. File operations block, because the replicator needs their result.
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Crash: neither process outlives the
 * other; the next replicator starts its own helper.
 */
#ifndef KVSTASH_REPLICATOR_HELPER_H
#define KVSTASH_REPLICATOR_HELPER_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/token_file.h"

struct helper;
struct engine;
struct heritage;

/* Forks the helper. Call it before the replicator enters its sandbox. NULL: see errno. */
struct helper *helper_open(struct engine *e, const struct heritage *h);
void helper_close(struct helper *c);

enum helper_lookup {
    HELPER_PENDING,  /* the lookup is still running */
    HELPER_RESOLVED, /* *text: numeric addresses, each ended by a NUL, the last one by two */
    HELPER_FAILED,   /* *text: why there is none */
};
/* Resolves a host name, or returns a recent result from the cache. *text is valid until the next
 * call. */
enum helper_lookup helper_resolve(struct helper *c, const char *host, const char **text);

/* Opens an empty file for a full sync (LOADING_COPY_NAME), or the in-memory file (heritage.h) if
 * the data directory is read-only. The caller closes it. -1: see errno. */
int helper_open_sync_file(struct helper *c);
/* Opens an empty lost-TOKEN.aof (lost_writes.h). The caller closes it. -1: see errno. */
int helper_open_lost(struct helper *c, uint64_t token);
/* Opens an empty, unlinked file in the data directory, and reports the free disk space. -1: see
 * errno. */
int helper_open_spool(struct helper *c, uint64_t *free_bytes);
/* These read and write kvstash.token, which has this server's promise to its group. False: see
 * errno. */
bool helper_read_token(struct helper *c, struct token_file *f);
bool helper_write_token(struct helper *c, const struct token_file *f);

#endif
