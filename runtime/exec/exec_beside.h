/* exec_beside.h - the few requests that are answered while a script of the same process runs for long.
 *
 * The process has one transaction, and the script is in the midst of it. So only commands that do
 * without one run beside it: of those that redis-server allows then, WATCH comes again when the script
 * has ended (CMD_IN_TX), and so does RESET of a client in MONITOR. They are in no statistics, slow log or MONITOR,
 * whose locks are not for that moment; everything else was refused (exec_refuse.h), which is counted.
 *
 * Process: workers. Locks: the script's are held. Crash: nothing of the region is changed.
 */
#ifndef KVSTASH_EXEC_EXEC_BESIDE_H
#define KVSTASH_EXEC_EXEC_BESIDE_H

#include "runtime/exec/exec.h"
#include "runtime/server/check.h"

/* Runs a request against which nothing speaks. */
enum exec_result exec_beside(const struct check_request *q);

#endif
