/* applier.h - runs the commands of the leader's stream.
 *
 * Each runs in a transaction that also stores the offset behind it, so that after any death the
 * stream goes on exactly there; all from MULTI to EXEC are one transaction. As with a log that is
 * read, nothing is refused, nothing expires by itself, and replies go nowhere.
 *
 * Process: replicator. Locks: those of the commands. Crash: as told. Fails: a command that cannot
 * run, or that fails (exec/replay.h), changes nothing and ends the link (leader.h); in a
 * transaction it undoes the others. It leaves out only the writes to data that rdb-skip-modules
 * or rdb-skip-unknown has left out of the copy, and logs the first ones.
 */
#ifndef KVSTASH_REPLICATOR_APPLIER_H
#define KVSTASH_REPLICATOR_APPLIER_H

#include "replication/replicator/replicator.h"
#include "lib/resp/resp_parse.h"
#include "runtime/call/command_row.h"
#include "runtime/call/session.h"
#include "runtime/exec/replay.h"

enum applied {
    APPLIED,
    APPLIED_LATER,     /* a lock or memory is awaited: the same command again, soon */
    APPLIED_NOT,       /* it cannot run: `why` */
    APPLIED_NO_MEMORY, /* nor can this one, but another time it may */
};

/* Commands of one kind in a row, for INFO commandstats: the clock is read when another one comes. */
struct applied_calls {
    const struct command_row *row; /* NULL: none */
    uint64_t count, since;         /* ticks */
};

#define APPLIER_SKIPPED_NAMES 64u

struct applier {
    struct replicator *r;
    struct applied_calls calls;
    struct session session;       /* on whose behalf commands run */
    struct buf replies;           /* thrown away, but for errors */
    char error[REPLAY_ERROR_MAX]; /* that the command has failed with; "": none */
    char why[320];
    uint64_t skipped;                             /* writes that were left out */
    uint64_t skipped_name[APPLIER_SKIPPED_NAMES]; /* checksums of their commands' names */
    unsigned skipped_names;
    int64_t cooler_wait_ms; /* since when the next command waits for compression; 0: it does not */
    bool marked;            /* all workers have seen the mark of a restore (restoring.h) */
    uint64_t mark_epoch;    /* which they have when this epoch has passed; 0: it does not wait */
};

void applier_open(struct applier *a, struct replicator *r);
void applier_close(struct applier *a);
/* The stream goes on behind what the region says was applied; half a transaction is forgotten. */
void applier_begin(struct applier *a);
/* The stream has nothing to run for now: clients' long commands may begin (long/long_queue.h). */
void applier_yield(struct applier *a);
/* The commands that will run next, in this order: the memory that they need is fetched for all at
 * once. */
void applier_prefetch(struct applier *a, const struct resp_request *q, int n);
/* end: the offset behind the command. */
enum applied applier_run(struct applier *a, const struct resp_request *q, uint64_t end);
/* No more comes now. */
void applier_flush_stats(struct applier *a);

#endif
