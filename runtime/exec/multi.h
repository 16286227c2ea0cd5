/* multi.h - the queue of the commands that a client has sent since MULTI, until EXEC or DISCARD.
 *
 * Each command is a copy in private memory, charged to its client (CLIENT LIST's multi-mem).
 * cmd_multi.c and exec_block.h run them.
 *
 * Process: workers. Locks: none. Crash: a copy outlives the worker (worker/progress.h).
 */
#ifndef KVSTASH_EXEC_MULTI_H
#define KVSTASH_EXEC_MULTI_H

#include "lib/base/buf.h"
#include "lib/resp/resp_parse.h"
#include "runtime/call/command_row.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

struct multi_command {
    const struct command_row *row;
    int argc;
    struct resp_arg *argv; /* owned: the arguments, followed by their bytes */
    size_t bytes;          /* of that memory */
    /* for cmd_multi.c */
    bool behind;      /* a part of it runs after the commit */
    struct buf reply; /* its reply, if the transaction is `parted` or was rolled back */
    size_t reply_at;  /* else the reply begins at this offset in the client's output */
    uint64_t ns;      /* what its run took */
};

struct multi {
    struct multi_command *command;
    int count, room;
    uint64_t any, all; /* flags that some of the rows have, and those that all have */
    size_t bytes;      /* private memory in all */
    int last_select;   /* 1 + the index of the last command that selects a database; 0: none */
    bool aborted;      /* a command could not be queued: EXEC will refuse */
    /* for cmd_multi.c: the state of EXEC, which may run again */
    bool parted;    /* some commands continue after the commit */
    bool unchanged; /* no watched key has changed */
    bool moved;     /* the session has changed: SELECT, HELLO, AUTH, CLIENT REPLY */
    int failed;     /* 1 + the index of the command whose error has rolled all back; 0: none */
    bool committed; /* the transaction has committed */
    int finished;   /* commands that have also finished their part after the commit */
    uint64_t led;   /* exec_state.led at the commit, if replicas must acknowledge it; else 0 */
};

/* False: no private memory. */
bool multi_begin(struct session *s);
/* Queues a command for EXEC, unless an earlier one was refused. False: no private memory. */
bool multi_add(
    struct multi *m, const struct command_row *row, int argc, const struct resp_arg *argv);
/* Frees the queue: the client is no longer in MULTI. */
void multi_end(struct engine *e, struct session *s);

/* Do some of its commands touch data? The others administer the server. */
static inline bool
multi_has_data(const struct multi *m)
{
    return m->any & (CMD_WRITE | CMD_READONLY | CMD_MAY_REPLICATE | CMD_IN_TX);
}
/* Returns the database of a client in MULTI after its last queued SELECT. `databases` is how many
 * the server has. EXEC checks each command again, so a SELECT that will fail does no harm. */
unsigned multi_database(const struct session *s, unsigned databases);
/* Returns the private memory of the queue. */
size_t multi_bytes(const struct session *s);
/* The flags of a request's row; EXEC has those of what it will run too. */
uint64_t multi_flags(const struct session *s, const struct command_row *row);
/* Is the command kept for EXEC, because the client is in MULTI? */
static inline bool
multi_queues(const struct session *s, const struct command_row *row)
{
    return s->multi && row->in_multi != IN_MULTI_NOW && row->in_multi != IN_MULTI_EXEC;
}

#endif
