/* panic.h - a dying process's last words: which assertion failed or which signal came, and where it was.
 *
 * They are written into its report (report.h), for the log, and into its slot, for who recovers what it left. Then the
 * process ends at once: no core is written while its locks stay held.
 *
 * Process: every child, and the master with a report of its own. Crash: a second fault while the stack is walked ends the
 * process; what was written before stays.
 */
#ifndef KVSTASH_SERVER_PANIC_H
#define KVSTASH_SERVER_PANIC_H

#include "runtime/server/report.h"
#include "shm/shm_region.h"

/* From here on fatal signals and failed assertions go into the report. end: what is done behind that, in the signal's handler; NULL: the
 * process ends. */
void panic_install(struct report *r, void (*end)(void));
/* The process has this slot. */
void panic_take_slot(struct shm_slot_sh *slot);
/* 1 is stored there, too. */
void panic_mark(_Atomic uint32_t *crashed);

#endif
