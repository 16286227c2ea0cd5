/* process.h - the steps with which every child process starts and exits, and its channel to the
 * master.
 *
 *     process_begin(h)            sets up signals, and exit at the master's death
 *     process_take(h, slot)       takes the life lock, and finishes the predecessor's journal
 *     ... make loop and engine ...
 *     process_up(h, slot)         announces that it serves
 *     loop until process_orders() says so
 *     process_end(h, slot)
 */
#ifndef KVSTASH_SERVER_PROCESS_H
#define KVSTASH_SERVER_PROCESS_H

#include "runtime/server/heritage.h"

/* The entry function of each kind of process. NAME_main takes the slot and works until the master
 * stops it. It returns false at once if the slot has a living owner. */
typedef bool process_main_fn(const struct heritage *h, unsigned slot);
#define PROCESS(KIND, name, ...) process_main_fn name##_main;
#include "shm/tbl_processes.h"

/* Call it right after fork. It exits if the master has died meanwhile. */
void process_begin(const struct heritage *h);
/* Sets the title that ps shows, such as "worker 3". */
void process_title(const struct heritage *h, const char *what, int number);
/* False: the slot has a living owner. */
bool process_take(const struct heritage *h, unsigned slot);
void process_up(const struct heritage *h, unsigned slot);
/* Records one more turn of the loop, for the master's watchdog and the health check. */
void process_turned(struct shm_slot_sh *slot);

enum process_order { PROCESS_GO_ON, PROCESS_DRAIN, PROCESS_MASTER_GONE };
/* Returns what the master has ordered since the last call, without waiting. */
enum process_order process_orders(const struct heritage *h);

/* Lets this process outlive the master for a moment, to pass on acknowledged writes; then an alarm
 * kills it. Without this call it dies with the master. */
void process_outlive_master(const struct heritage *h);
/* Has the master died? Only in a process that outlives it. */
bool process_is_orphan(void);

/* Leaves the slot and exits. */
_Noreturn void process_end(const struct heritage *h, unsigned slot);

/* Sets bits in another slot's `wanted` and wakes its owner. The atomic or is the fence between the
 * two. Any process may call it. */
void process_want(const struct heritage *h, unsigned slot, uint32_t bits);

#endif
