/* script_busy.h - busy scripts: publishes which scripts run long, answers -BUSY, and implements
 * SCRIPT KILL.
 *
 * A running script calls this module at intervals. From busy-reply-threshold on its worker answers
 * its other clients in between (engine_hooks.answer_others): they get -BUSY, except for the few
 * commands that redis-server lets through then (CMD_ALLOW_BUSY), such as SCRIPT KILL. Other workers
 * keep serving. A command that needs one of the script's shards gets -BUSY there, and every command
 * does if busy-scope says so.
 *
 * Each slot publishes its script in struct script_busy_sh. SCRIPT KILL sets a word there, which the
 * script checks.
 *
 * Process: workers. Locks: none taken; the script's own are held meanwhile. Crash: the successor of
 * a dead worker resets its state to IDLE.
 */
#ifndef KVSTASH_EXEC_SCRIPT_BUSY_H
#define KVSTASH_EXEC_SCRIPT_BUSY_H

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

#define SCRIPT_CALL_MAX 1012u

/* The published state of a script that has run for some time. */
struct script_busy_sh {
    _Atomic uint32_t state;   /* S: enum script_busy_state */
    _Atomic uint32_t kill;    /* C: `told` of the script that is to be killed */
    _Atomic int64_t began_ms; /* S: monotonic; earlier by the time of its undone runs */
    _Atomic int64_t since_ms; /* S: the same, by the part of that which counts for the threshold */
    /* S: a sequence number, raised before and after each change of what follows */
    _Atomic uint32_t told;
    uint32_t len;
    /* S: its name and the request's arguments, each after its length (uint32_t); long ones are
     * cut */
    char call[SCRIPT_CALL_MAX];
};

enum script_busy_state {
    SCRIPT_IDLE,
    SCRIPT_RUNS = 1,
    SCRIPT_WROTE = 2,
    SCRIPT_IS_FUNCTION = 4,
    SCRIPT_SENT = 8
};

/* Publishes the `state` of the script that `call` runs, and checks for a kill. `first` is true at
 * the first call for this run. False: the script must stop, and all that it did must be undone. */
bool script_busy_check(const struct cmd *call, uint32_t state, bool first, const char *name);
/* Its run has ended. If it runs again, that run inherits its time and a kill (rerun.h). */
void script_busy_end(struct engine *e, bool runs_again);

/* Returns the -BUSY error if a script in any process has passed the threshold; else NULL. */
const char *script_busy_anywhere(const struct engine *e);
/* The function that has run longest, in any process. One that has just begun is not visible yet. */
struct script_busy_function {
    int64_t ms;
    struct script_busy_sh call; /* a copy: its len bytes are whole */
};
bool script_busy_find_function(const struct engine *e, struct script_busy_function *found);
/* Returns the -BUSY error if this process answers only commands with CMD_ALLOW_BUSY now; else
 * NULL. */
const char *script_busy_refusal(const struct engine *e);
/* Returns the -BUSY error if the command cannot get its shards because a script has held one for
 * longer than busy-reply-threshold; else NULL. */
const char *script_busy_answer(const struct cmd *c);
/* SCRIPT KILL, FUNCTION KILL: stops the scripts that have passed busy-reply-threshold, or 5 s if
 * that is 0. Replies, or sets c->again while a script may yet pass it. */
void script_kill(struct cmd *c, bool eval);

#endif
