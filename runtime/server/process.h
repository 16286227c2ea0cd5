/* process.h - the fixed first steps of every child, and its side of the channel to the master.
 *
 *     process_begin(h)            signals, death of the parent
 *     process_take(h, slot)       life lock, journal of the predecessor, last words
 *     ... make loop and engine ...
 *     process_up(h, slot)         announce
 *     loop until process_orders() says so
 *     process_end(h, slot)
 */
#ifndef KVSTASH_SERVER_PROCESS_H
#define KVSTASH_SERVER_PROCESS_H

#include "runtime/server/heritage.h"

/* Where each kind of process begins: NAME_main takes the slot and works until the master's order; false at once if the slot has a living
 * owner. */
typedef bool process_main_fn(const struct heritage *h, unsigned slot);
#define PROCESS(KIND, name, ...) process_main_fn name##_main;
#include "shm/tbl_processes.h"

/* Right after fork. Ends the process if the master has gone meanwhile. */
void process_begin(const struct heritage *h);
/* What the process is, for ps: "worker 3". */
void process_title(const struct heritage *h, const char *what, int number);
/* False: the slot has a living owner. */
bool process_take(const struct heritage *h, unsigned slot);
void process_up(const struct heritage *h, unsigned slot);
/* Its loop has turned once more: the master and the health check look at that. */
void process_turned(struct shm_slot_sh *slot);

enum process_order { PROCESS_GO_ON, PROCESS_DRAIN, PROCESS_MASTER_GONE };
/* What the master has ordered since the last call; does not wait. */
enum process_order process_orders(const struct heritage *h);

/* This process may outlive the master for a moment, to pass on what clients were told; then the system
 * ends it. Without this call it dies with the master. */
void process_outlive_master(const struct heritage *h);
/* Has the master died? Only in a process that outlives it. */
bool process_is_orphan(void);

/* An orderly end; does not return. */
_Noreturn void process_end(const struct heritage *h, unsigned slot);

/* Asks the owner of another slot to look at its wanted bits: store, fence (the atomic or), wake. Any process. */
void process_want(const struct heritage *h, unsigned slot, uint32_t bits);

#endif
