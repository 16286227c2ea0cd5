/* applier.h - executes the commands of the replication stream on a replica.
 *
 * Each command runs in a transaction that also stores the offset after it, so that after any crash
 * the stream resumes exactly there. All commands from MULTI to EXEC form one transaction. As when
 * the append-only file is loaded, nothing is refused, nothing expires by itself, and replies are
 * discarded.
 *
 * Process: replicator. Locks: those of the commands; CONFIG, to read parameters. Crash: see above.
 * Fails: a command that cannot run, or that fails (exec/replay.h), changes nothing and closes the
 * link (upstream.h); in a transaction it undoes the others. The applier skips only writes to data
 * that rdb-skip-modules or rdb-skip-unknown has left out of the full sync, and logs the first ones.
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
    APPLIED_LATER,     /* it waits for a lock or for memory: retry the command soon */
    APPLIED_NOT,       /* it cannot run: see `why` */
    APPLIED_NO_MEMORY, /* it cannot run now, but may succeed later */
};

/* Consecutive calls of one command, for INFO commandstats. The applier reads the clock only when
 * the command changes. */
struct applied_calls {
    const struct command_row *row; /* NULL: none */
    uint64_t count, since;         /* ticks */
};

#define APPLIER_SKIPPED_NAMES 64u

struct applier {
    struct replicator *r;
    struct applied_calls calls;
    struct session session;       /* on whose behalf commands run */
    struct buf replies;           /* discarded, except for errors */
    char error[REPLAY_ERROR_MAX]; /* the command's error reply; "": none */
    char why[320];
    uint64_t skipped;                             /* writes that were left out */
    uint64_t skipped_name[APPLIER_SKIPPED_NAMES]; /* checksums of their commands' names */
    unsigned skipped_names;
    bool has_full_sync;     /* this process has loaded one, so no older version left data out */
    int64_t cooler_wait_ms; /* since when the next command waits for compression; 0: it does not */
    bool waits_for_lock;    /* the last try of the next command has failed for that */
    bool marked;            /* all workers have seen the mark of a restore (restoring.h) */
    uint64_t mark_epoch;    /* they have seen it once this epoch has passed; 0: not waiting */
};

void applier_open(struct applier *a, struct replicator *r);
void applier_close(struct applier *a);
/* Resumes at the applied offset that the region records, and discards an incomplete MULTI. */
void applier_begin(struct applier *a);
/* The stream has nothing to run for now: clients' long commands may begin (long/long_queue.h). */
void applier_yield(struct applier *a);
/* Prefetches the memory for a batch of commands that will run next, in this order. */
void applier_prefetch(struct applier *a, const struct resp_request *q, int n);
/* Runs one command. end: the stream offset after it. */
enum applied applier_run(struct applier *a, const struct resp_request *q, uint64_t end);
/* Adds the pending calls to INFO commandstats. Call it when no more commands are ready. */
void applier_flush_stats(struct applier *a);

#endif
