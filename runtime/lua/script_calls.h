/* script_calls.h - counts the commands that scripts call in INFO's statistics of commands and
 * errors.
 *
 * The calls are noted while a script runs, and counted when no lock is held. A script that is
 * undone drops its notes, so each call counts once. An error that the script passes on as its own
 * reply is counted with that one.
 *
 * Process: workers, loaders. Locks: none. Fails: without private memory, or after some ten
 * thousands of errors in one script, a call is not counted.
 */
#ifndef KVSTASH_LUA_SCRIPT_CALLS_H
#define KVSTASH_LUA_SCRIPT_CALLS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "runtime/call/command_row.h"

struct engine;

struct script_calls {
    struct buf notes;
    size_t own; /* where those of the script that runs begin */
};

/* A command has run for ns. `error` is its error reply without the '-', of n bytes; or NULL. */
void script_calls_ran(struct script_calls *calls, const struct command_row *row, uint64_t ns,
    const char *error, size_t n);
/* It was refused; `row` is NULL if there is none. */
void script_calls_refused(
    struct script_calls *calls, const struct command_row *row, const char *error, size_t n);
/* The script replies with the error of a call. */
void script_calls_passed_on(struct script_calls *calls, const char *error, size_t n);
/* The script was rolled back for its error. */
void script_calls_rolled_back(struct script_calls *calls);
/* Counts all notes. */
void script_calls_count(struct engine *e, struct script_calls *calls);

#endif
