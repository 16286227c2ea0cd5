/* panic_log.h - logs a crash: the cause, the build, and the stack with names of functions.
 *
 *   kv-stash 1.0.0 crashed by signal: 11 (SIGSEGV) at address 0x0; process 71, worker 0
 *   build of process 71: commit 1fcd5c2d0a11, build id 8c0f5e6d2b7a4193
 *   stack of process 71: #0 debug_segfault+0x4 (kvstash+0x4a2f4)
 *
 * Process: the master for its children; the master, sentinels and tools for themselves. Crash: a
 * process that logs its own crash may wait for a lock of the C library that it holds itself; an
 * alarm then kills it.
 */
#ifndef KVSTASH_BASE_PANIC_LOG_H
#define KVSTASH_BASE_PANIC_LOG_H

#include <stdbool.h>

#include "lib/base/panic/panic.h"

/* Logs the report of this process or of a fork of it, and trusts none of its lengths. who: such as
 * "worker 0". doing: the name of its command, or "". */
void panic_log(const struct panic_report *r, const char *who, const char *doing);

/* Runs in the signal's handler, in the place of panic_log. is_fork: the process is a fork of the one
 * that called panic_log_watch, and `who` says so. */
typedef void panic_log_fn(const struct panic_report *r, const char *who, bool is_fork);
/* From here on this process and its forks log their own crashes, and then die of the same signal.
 * Process 1 exits with 128 plus its number. A daemon calls this again, since it is a fork too.
 * who: a constant such as "the sentinel". log: NULL for panic_log. */
void panic_log_watch(const char *who, panic_log_fn *log);
/* For tools, whose standard output has data. */
panic_log_fn panic_log_to_stderr;

#define PANIC_SIGNAL_NAME 16
/* "SIGSEGV", or "no name". */
void panic_log_signal_name(int number, char text[PANIC_SIGNAL_NAME]);

#endif
