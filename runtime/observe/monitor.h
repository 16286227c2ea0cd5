/* monitor.h - MONITOR's feed: every worker's commands in one order.
 *
 * A line for each command goes into one ring of bytes in the control page, under the lock MONITOR: that is the order. Each
 * monitoring client has its own place in the ring, from which its worker takes what is new. A line is written behind
 * the head and published by moving the head. A client that is further behind than the ring is long has lost lines, and
 * is closed, as one whose replies grow without end is.
 *
 * What a script calls is noted while it runs, and shown behind the script itself when that has committed: so what is
 * undone and run again is shown once.
 *
 * While nobody monitors, this costs one look at `watching` a command.
 *
 * Process: workers. Locks: registry MONITOR, taken here; the caller holds nothing. Crash: a dead worker's monitors are
 * forgotten by its heir (monitor_inherit).
 */
#ifndef KVSTASH_OBSERVE_MONITOR_H
#define KVSTASH_OBSERVE_MONITOR_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/resp/resp_parse.h"
#include "runtime/server/part.h"

#define MONITOR_BYTES (2u << 20)
#define MONITOR_ARG_MAX (64u << 10)   /* bytes of an argument that are shown */
#define MONITOR_LINE_MAX (512u << 10) /* a longer line is cut */

struct monitor_sh {
    _Alignas(64) _Atomic uint32_t watching; /* monitoring clients of all workers; written under the lock */
    _Alignas(64) uint64_t head;             /* under the lock, like the rest */
    char ring[MONITOR_BYTES];
};
static inline struct monitor_sh *
monitor_shared(const struct control_sh *c)
{
    return part_shared(c, PART_monitor);
}

struct cmd;
struct engine;
struct session;

/* Shows a command that has run, and those that it called. */
void monitor_show(struct engine *e, const struct cmd *c);
/* A script's request has called a command, which has run. */
void monitor_note_called(struct engine *e, const struct cmd *script, const struct cmd *called);
/* What was noted did not happen, or nobody is to see it any more. */
void monitor_drop_called(struct engine *e);
/* The session monitors from here on (false: there is no memory for what it would see); ends it. */
bool monitor_start(struct engine *e, struct session *s);
/* Nothing, if it does not monitor. */
void monitor_stop(struct engine *e, struct session *s);
/* The new owner of a slot: its predecessor's monitors are gone. */
void monitor_inherit(struct engine *e);
/* Has the ring lines that the session has not taken? Without the lock. */
bool monitor_is_behind(const struct engine *e, const struct session *s);
/* Appends what is new to out. False: lines were lost. */
bool monitor_take(struct engine *e, struct session *s, struct buf *out);

#endif
