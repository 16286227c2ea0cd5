/* clerk.h - what the replicator may not do itself once it is sealed (server/sealed.h): look up names
 * of hosts, and open files in the data directory.
 *
 * The clerk is a process of the replicator's. Nobody waits for a name: who needs one asks again until
 * it is known. For files the replicator waits, as it needs what the disk says.
 *
 * Process: replicator. Locks: none. Crash: neither outlives the other; the replicator's successor has
 * a clerk of its own.
 */
#ifndef KVSTASH_REPLICATOR_HELPER_H
#define KVSTASH_REPLICATOR_HELPER_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/token_file.h"

struct helper;
struct engine;
struct heritage;

/* Makes the process; before the seal. NULL: errno. */
struct helper *helper_open(struct engine *e, const struct heritage *h);
void helper_close(struct helper *c);

enum helper_lookup {
    HELPER_PENDING,  /* it is not known yet */
    HELPER_RESOLVED, /* *text: addresses in digits, each with a NUL behind it, the last one with two */
    HELPER_FAILED, /* *text: why there is none */
};
/* *text is valid until the next call. What was found a moment ago is not asked again. */
enum helper_lookup helper_resolve(struct helper *c, const char *host, const char **text);

/* An empty file for a full copy (LOADING_COPY_NAME), or if the data directory is read-only the one
 * in memory (heritage.h); the caller closes it. -1: errno. */
int helper_open_sync_file(struct helper *c);
/* The same for lost-TOKEN.aof (lost.h). */
int helper_open_lost(struct helper *c, uint64_t token);
/* An empty file without a name in the data directory, and the room on its disk. -1: errno. */
int helper_open_spool(struct helper *c, uint64_t *free_bytes);
/* The promise to the group. False: errno. */
bool helper_read_token(struct helper *c, struct token_file *f);
bool helper_write_token(struct helper *c, const struct token_file *f);

#endif
