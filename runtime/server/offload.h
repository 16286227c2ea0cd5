/* offload.h - the states of the offload workers, which run long commands: which of them exist, and
 * which are free.
 *
 * A worker that meets a command over very many elements does not run it, because its other clients
 * would wait. It moves the one connection to an offload worker, a process of the same kind that has
 * no clients of its own (worker/offload.h). Offload workers have the last worker slots
 * (heritage.h). The master starts one when a long command arrives, and it exits when none has
 * arrived for a while. So a server without long commands has no extra process.
 *
 * Each slot has one state word:
 *
 *     NONE -> WANTED    a worker asks the master to start a process there
 *     WANTED -> IDLE    that process is ready
 *     IDLE -> TAKEN     a worker claims it, and moves a connection there next
 *     TAKEN -> IDLE     the offload worker has run all that it was given
 *     IDLE -> NONE      the offload worker exits
 *
 * Process: workers, master. Locks: none; words change by compare-and-swap. Crash: if a worker dies
 * after IDLE -> TAKEN, the offload worker corrects the word after a while (offload_is_over). The
 * successor of an offload worker begins with IDLE or TAKEN.
 */
#ifndef KVSTASH_SERVER_OFFLOAD_H
#define KVSTASH_SERVER_OFFLOAD_H

#include <stdbool.h>

#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

enum offload_state { OFFLOAD_NONE, OFFLOAD_WANTED, OFFLOAD_IDLE, OFFLOAD_TAKEN };

/* The state that a request's undone runs pass to the scripts of its next run (long/rerun.h). */
struct offload_script {
    uint32_t ran_ms;
    uint32_t killed; /* which of the request's scripts was killed, from 1; 0: none */
};

/* Claims a free offload worker, which then waits for the caller's connection. Returns its slot, or
 * -1 if none is free. *starts: another one is starting, or was just requested. */
int offload_claim(struct engine *e, const struct heritage *h, bool *starts);
/* Passes `script` to the slot that the caller has claimed, before it moves the client with this id
 * there. */
void offload_give_script(
    const struct engine *e, unsigned slot, uint64_t client, struct offload_script script);
/* Releases a claimed slot to which the caller moves no connection after all. */
void offload_release(const struct engine *e, unsigned slot);
/* Publishes whether this worker has requests that wait for an offload worker. */
void offload_set_queued(const struct engine *e, bool queued);
/* Does a request wait for an offload worker, move to one, or run in one other than the caller? */
bool offload_has_work(const struct engine *e);
/* Have all offload workers been taken for a second or more? */
bool offload_are_stuck(const struct engine *e);

/* ---- statistics; any process ---- */

/* Counts a request that has moved to an offload worker. */
void offload_count_move(const struct engine *e);
/* Counts a run of `ns` of a script or transaction that was undone, for a move or any other
 * reason. */
void offload_count_undone(const struct engine *e, uint64_t ns);
uint64_t offload_moves(const struct control_sh *c);
uint64_t offload_undone_ns(const struct control_sh *c);
void offload_reset_counts(const struct control_sh *c);

/* ---- the offload worker, for its own slot ---------------------------------------------------- */

/* Publishes that it is ready, and whether it has work. */
void offload_serves(const struct engine *e, bool busy);
/* Has a worker claimed it for a connection? */
bool offload_is_taken(const struct engine *e);
/* Returns once what offload_give_script has left here for this client; else zeros. */
struct offload_script offload_take_script(const struct engine *e, uint64_t client);
/* Gives up the slot before the process exits. False: a worker has just claimed it. */
bool offload_try_exit(const struct engine *e);

/* ---- the master ---- */

/* Should a process run in this slot? */
bool offload_is_wanted(const struct control_sh *c, unsigned slot);

#endif
