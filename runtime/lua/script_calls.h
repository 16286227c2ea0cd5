/* script_calls.h - what the commands that scripts call add to INFO's statistics of commands and errors.
 *
 * Noted while a script runs, counted when no lock is held: a script that is undone and run again takes
 * its notes back, so each call counts once. An error that the script passes on as its own reply is
 * counted with that one.
 *
 * Process: workers, loaders. Locks: none. Fails: without private memory, and behind some ten thousands of
 * errors in one script, a call is not counted.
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

/* A command has run for ns; `error` of n bytes, from behind its '-', is what it answered, NULL: none. */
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
