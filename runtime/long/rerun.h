/* rerun.h - keeps the state of a request between its undone runs, and counts what these runs cost.
 *
 * A request may be undone and run again (exec/README.md). If each run began from nothing, two
 * scripts could take each other's undeclared shards for ever, and nobody would see it. So a request
 * keeps the shards that it has learned of, the time that its script has run, and which of its
 * scripts SCRIPT KILL has hit. The last two also go along to an offload worker.
 *
 * The request's ticket holds all this (long_queue.h), so a request that runs once pays nothing.
 *
 * Process: workers; in others nothing is kept or counted. Locks: none. Crash: a successor runs the
 * request as a new one.
 */
#ifndef KVSTASH_LONG_RERUN_H
#define KVSTASH_LONG_RERUN_H

#include "runtime/call/cmd.h"
#include "runtime/server/offload.h"

struct rerun_past {
    uint64_t shards[EXEC_SHARD_WORDS]; /* that it needs besides those of its keys */
    unsigned long_misses;              /* long runs that have ended at an undeclared shard */
    struct offload_script script;
};

/* Request c, a script or a transaction, has its locks and begins a run. */
void rerun_begin(const struct cmd *c);
/* That run has ended at a shard that it did not hold. It could do so once for each shard, so after
 * two long runs the next run gets all shards. Short work does not: it would wait for every slow
 * script on other keys. */
void rerun_missed(struct engine *e);
/* A run of any request c was undone, for the reason in tx->want. */
void rerun_undone(struct cmd *c);
/* Before the next try of request c, whose session has a ticket: sets the engine's more_shards. */
void rerun_recall(struct cmd *c);

/* The run begins a script; a transaction may have several. */
void rerun_begin_script(void);
/* That script was stopped after ran_ms, and will run again. */
void rerun_keep_ms(struct engine *e, uint32_t ran_ms);
/* Returns the time that rerun_keep_ms has kept, once; else 0. */
uint32_t rerun_take_ms(const struct engine *e);
/* That script was killed. It stays so if the request runs again, also for a later command. */
void rerun_keep_kill(struct engine *e);
/* Was it killed in an earlier run? */
bool rerun_is_killed(const struct engine *e);
/* The session's request moves to the offload worker of this slot, which the caller has claimed. */
void rerun_move(struct engine *e, struct session *s, unsigned slot);

#endif
