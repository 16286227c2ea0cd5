/* offload.h - workers for long commands: which of them run, and which are free.
 *
 * A worker that meets a command over very many elements does not run it, because its other clients
 * would wait. It moves the one connection to an offload worker, a process of the same kind that has
 * no clients of its own (worker/offload.h). Their places are the last ones of the workers
 * (heritage.h). The master starts a process there when a long command comes, and the process ends when
 * none has come for a while. So a server without long commands has no process more.
 *
 * Each place has one word:
 *
 *     NONE -> WANTED    a worker: the master is to start a process there
 *     WANTED -> IDLE    that process: it serves
 *     IDLE -> TAKEN     a worker, which moves a connection there next
 *     TAKEN -> IDLE     the offload worker: it has run all that it was given
 *     IDLE -> NONE      the offload worker: it ends
 *
 * Process: workers, master. Locks: none; words change by compare-and-swap. Crash: a worker that dies
 * behind IDLE -> TAKEN leaves a word that the offload worker sets right after a while
 * (offload_is_over); the successor of an offload worker begins with IDLE or TAKEN.
 */
#ifndef KVSTASH_SERVER_OFFLOAD_H
#define KVSTASH_SERVER_OFFLOAD_H

#include <stdbool.h>

#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

enum offload_state { OFFLOAD_NONE, OFFLOAD_WANTED, OFFLOAD_IDLE, OFFLOAD_TAKEN };

/* What the undone runs of a request leave to the scripts of its next run (long/rerun.h). */
struct offload_script {
    uint32_t ran_ms;
    uint32_t killed; /* the place of a killed one among the request's scripts, from 1; 0: none */
};

/* Returns the place of a free one, which then waits for the caller's connection; -1: none is free.
 * *starts: one more is on its way, or was just asked for. */
int offload_claim(struct engine *e, const struct heritage *h, bool *starts);
/* The caller has claimed this place, and is about to move the client with this id there. */
void offload_give_script(
    const struct engine *e, unsigned slot, uint64_t client, struct offload_script script);
/* The caller gives nothing after all. */
void offload_release(const struct engine *e, unsigned slot);
/* Tells others whether this worker has requests that wait for an offload worker. */
void offload_set_queued(const struct engine *e, bool queued);
/* Does a request wait for an offload worker, move to one, or run in one other than the caller? */
bool offload_has_work(const struct engine *e);
/* Have all offload workers been taken for a second or more? */
bool offload_are_stuck(const struct engine *e);

/* ---- statistics; any process ---- */

/* A request has moved to an offload worker. */
void offload_count_move(const struct engine *e);
/* A script or a transaction was undone after so long a run, to move or for any other reason. */
void offload_count_undone(const struct engine *e, uint64_t ns);
uint64_t offload_moves(const struct control_sh *c);
uint64_t offload_undone_ns(const struct control_sh *c);
void offload_reset_counts(const struct control_sh *c);

/* ---- the offload worker, of its own place ---- */

/* It serves, and has something to run or not. */
void offload_serves(const struct engine *e, bool busy);
/* Has a worker said that it gives it a connection? */
bool offload_is_taken(const struct engine *e);
/* Returns once what offload_give_script has left here for this client; else zeros. */
struct offload_script offload_take_script(const struct engine *e, uint64_t client);
/* It wants to end. False: a worker has just taken it. */
bool offload_ends(const struct engine *e);

/* ---- the master ---- */

/* Is there to be a process in this place? */
bool offload_is_wanted(const struct control_sh *c, unsigned slot);

#endif
