/* exec.h - runs one request of one session: checks, locks, the command's function, commit.
 *
 * Everything between the parsed request and the reply is decided here: the row, its arity,
 * authentication, the memory limit; which keys, which shards; the transaction; what is logged;
 * statistics, slow log, MONITOR.
 *
 * Process: workers (and tests). Locks: holds none before and after. Crash: what a command changed
 * is its transaction's.
 */
#ifndef KVSTASH_EXEC_EXEC_H
#define KVSTASH_EXEC_EXEC_H

#include <stdbool.h>

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

enum exec_result {
    EXEC_DONE, /* one reply was written (or none: CLIENT REPLY OFF) */
    /* Nothing happened, and there is no reply: the request must wait for memory, the log or a lock,
     * so run it again later. exec_run names the reason in exec_state.wait (wait_event.h). */
    EXEC_AGAIN,
    /* The connection must be closed. The caller may send what the buffer had before it failed. */
    EXEC_CLOSE,
};

/* Runs a request. argv points into the caller's input and stays valid during the call. */
enum exec_result exec_run(struct engine *e, struct session *s, int argc,
    const struct resp_arg *argv, struct resp_out *out);

struct cmd;
/* Makes the client's replies wait until the disk, and the replicas that must acknowledge writes,
 * have what the command has written or seen. For a command without keys (c->nkeys) that is all that
 * any client has written. */
void exec_note_ticket(const struct cmd *c);

/* ---- replay of an append-only file, by a loader while the gate is closed --------------------- */

enum exec_replay {
    EXEC_REPLAY_READY,
    EXEC_REPLAY_UNKNOWN,
    EXEC_REPLAY_ARITY,
    EXEC_REPLAY_NO_MEMORY,
};
/* Finds the row and the keys, so that the caller sees which shards the command concerns; nothing is
 * run. c->keys is valid until the next request of this engine. */
enum exec_replay exec_replay_open(struct cmd *c, struct engine *e, struct session *s, int argc,
    const struct resp_arg *argv, struct resp_out *out);
/* Runs it without checks of permissions, limits or pauses, and without statistics, slow log or
 * MONITOR. EXEC_DONE: it has replied, maybe with an error. */
enum exec_result exec_replay(struct cmd *c);

#endif
