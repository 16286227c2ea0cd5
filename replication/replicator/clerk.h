/* clerk.h - what the replicator may not do itself once it is sealed (server/sealed.h): look up names
 * of hosts, and open files in the data directory.
 *
 * The clerk is a process of the replicator's. Nobody waits for a name: who needs one asks again until
 * it is known. For files the replicator waits, as it needs what the disk says.
 *
 * Process: replicator. Locks: none. Crash: neither outlives the other; the replicator's successor has
 * a clerk of its own.
 */
#ifndef KVSTASH_REPLICATOR_CLERK_H
#define KVSTASH_REPLICATOR_CLERK_H

#include <stdbool.h>
#include <stdint.h>

#include "replication/replica/token_file.h"

struct clerk;
struct engine;
struct heritage;

/* Makes the process; before the seal. NULL: errno. */
struct clerk *clerk_open(struct engine *e, const struct heritage *h);
void clerk_close(struct clerk *c);

enum clerk_found {
    CLERK_ASKS,  /* it is not known yet */
    CLERK_KNOWS, /* *text: addresses in digits, each with a NUL behind it, the last one with two */
    CLERK_FAILS, /* *text: why there is none */
};
/* *text is valid until the next call. What was found a moment ago is not asked again. */
enum clerk_found clerk_find(struct clerk *c, const char *host, const char **text);

/* An empty file for a full copy (LOADING_COPY_NAME), or if the data directory is read-only the one
 * in memory (heritage.h); the caller closes it. -1: errno. */
int clerk_open_copy(struct clerk *c);
/* The same for lost-TOKEN.aof (lost.h). */
int clerk_open_lost(struct clerk *c, uint64_t token);
/* An empty file without a name in the data directory, and the room on its disk. -1: errno. */
int clerk_open_spool(struct clerk *c, uint64_t *free_bytes);
/* The promise to the group. False: errno. */
bool clerk_read_token(struct clerk *c, struct token_file *f);
bool clerk_write_token(struct clerk *c, const struct token_file *f);

#endif
