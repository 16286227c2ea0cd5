/* exec_refuse.h - decides whether a request may run now, is refused, or must wait.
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

/* May the request skip the checks? It must be like the last one that exec_may_run passed, and no
 * CHECK_EACH may have applied. Data commands and those with CMD_REPLIES_ONLY change nothing that
 * the other checks read. Changes by other processes take effect with the next batch, which is soon
 * enough for a process that waits for an epoch. In a cluster the last request had one key, in a
 * slot of this node, and this one must too. */
static inline bool
exec_is_as_passed(const struct exec_state *x, const struct command_row *row,
    const struct session *s, int argc, const struct exec_ahead *ahead)
{
    return row && row == x->passed && s == x->passed_session && argc == x->passed_argc &&
        (__builtin_expect(!x->own_slots, 1) || (ahead && exec_slots_has(x, ahead->key.position)));
}

/* May the request run? *row is the row of its first word, or NULL, and becomes the subcommand's if
 * it has one. False: see *result; an error was replied and counted, or the request runs again
 * later. */
APART bool exec_may_run(struct engine *e, struct session *s, const struct command_row **row,
    int argc, const struct resp_arg *argv, struct resp_out *out, enum exec_result *result);

/* Handles a refused request, whose error stands in `out` from `mark` on: calls the row's `refused`
 * (EXEC), or within MULTI makes EXEC fail. */
void exec_note_refusal(struct engine *e, struct session *s, const struct command_row *row,
    struct resp_out *out, size_t mark);

#endif
