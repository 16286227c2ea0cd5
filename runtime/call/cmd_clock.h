/* cmd_clock.h - a finer clock than cmd_now, for commands that measure rates.
 *
 * Process: any that runs commands. Locks: none. Fails: never.
 */
#ifndef KVSTASH_CALL_CMD_CLOCK_H
#define KVSTASH_CALL_CMD_CLOCK_H

#include "runtime/call/cmd.h"

/* The wall clock in nanoseconds since 1970. Like cmd_now, it stands still within a MULTI or a
 * script. Elsewhere each call reads the clock. */
int64_t cmd_clock_ns(struct cmd *c);

#endif
