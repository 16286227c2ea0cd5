/* exec_during_script.h - runs the few requests that a worker answers while one of its scripts is
 * busy.
 *
 * The process has one transaction, and the script is using it. So only commands that need none can
 * run. Of those that redis-server allows then, WATCH waits until the script has ended (CMD_IN_TX),
 * and so does RESET of a client in MONITOR. They appear in no statistics, slow log or MONITOR,
 * whose locks may not be taken now. All other requests are refused (exec_refuse.h), and that is
 * counted.
 *
 * Process: workers. Locks: the script's are held. Crash: nothing of the region is changed.
 */
#ifndef KVSTASH_EXEC_EXEC_DURING_SCRIPT_H
#define KVSTASH_EXEC_EXEC_DURING_SCRIPT_H

#include "runtime/exec/exec.h"
#include "runtime/server/check.h"

/* Runs a request that has passed all checks. */
enum exec_result exec_during_script(const struct check_request *q);

#endif
