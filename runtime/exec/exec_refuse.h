/* exec_refuse.h - may a request run now? What is wrong with it, or speaks against it at the moment.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_EXEC_EXEC_REFUSE_H
#define KVSTASH_EXEC_EXEC_REFUSE_H

#include "lib/base/apart.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/write_hold.h"

#define EXEC_OOM_TEXT "OOM command not allowed when used memory > 'maxmemory'."
#define EXEC_TOO_LONG_TEXT                                                                         \
    "ERR this command would create a value of more than 512 MB, or change too much to roll back "  \
    "on failure: split it into several commands"

#define EXEC_FINAL_TEXT                                                                            \
    "ERR the script has sent keys to another server, but its local changes could not be "          \
    "committed: these keys now exist on both servers"

/* Is the request like the last one that exec_may_run let pass, and no check has to ask each request
 * (CHECK_EACH)? Requests for data, and those that only say something, change nothing that the other checks
 * look at, so this one may run too.
 * What other processes change takes effect with the next batch, which is soon enough for a process that
 * waits for an epoch. In a cluster the last one had one key, whose slot is this node's: so must this one's be. */
static inline bool
exec_is_as_passed(const struct exec_state *x, const struct command_row *row,
    const struct session *s, int argc, const struct exec_ahead *ahead)
{
    return row && row == x->passed && s == x->passed_session && argc == x->passed_argc &&
        (__builtin_expect(!x->own_slots, 1) || (ahead && exec_slots_has(x, ahead->key.position)));
}

/* May the request run? *row is what its first word names, NULL if nothing, and becomes the
 * subcommand's if it has one. False: *result; an error was replied and counted, or the request
 * comes again. */
APART bool exec_may_run(struct engine *e, struct session *s, const struct command_row **row,
    int argc, const struct resp_arg *argv, struct resp_out *out, enum exec_result *result);

/* The request was refused with the error that stands in out from mark on: the command's row may have
 * something to do then (EXEC), and between MULTI and EXEC it makes EXEC refuse. */
void exec_note_refusal(struct engine *e, struct session *s, const struct command_row *row,
    struct resp_out *out, size_t mark);

#endif
