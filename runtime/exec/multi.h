/* multi.h - what a client has collected since MULTI, until EXEC runs it or DISCARD forgets it.
 *
 * Each command is a copy in private memory, charged to its client (CLIENT LIST's multi-mem).
 * Not its job: to run them (cmd_multi.c, exec_block.h).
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
    struct resp_arg *argv; /* owned: the arguments, behind them their bytes */
    size_t bytes;          /* of that memory */
    /* cmd_multi.c's */
    bool behind;      /* something remains to be done for it behind the commit */
    struct buf reply; /* kept here if the transaction is parted, or was rolled back; */
    size_t reply_at;  /* else it begins here in the client's replies */
    uint64_t ns;      /* what its run took */
};

struct multi {
    struct multi_command *command;
    int count, room;
    uint64_t any, all; /* flags that some of the rows have, and those that all have */
    size_t bytes;      /* private memory in all */
    int last_select;   /* 1 + the place of the last command that selects a database; 0: none */
    bool aborted;      /* a command could not be queued: EXEC will refuse */
    /* cmd_multi.c's: of EXEC, which may come again */
    bool parted;    /* some commands go on behind the commit */
    bool unchanged; /* what was watched */
    bool moved;     /* the session is another one now: SELECT, HELLO, AUTH, CLIENT REPLY */
    int failed;     /* 1 + the place of the command whose error has rolled all back; 0: none */
    bool committed; /* the others are done; */
    int finished;   /* and so many of all */
    uint64_t led;   /* exec_state's when they were, if others must have that; 0: they need not */
};

/* False: no private memory. */
bool multi_begin(struct session *s);
/* Keeps a command for EXEC. False: no private memory. Nothing is kept once something was refused. */
bool multi_add(
    struct multi *m, const struct command_row *row, int argc, const struct resp_arg *argv);
/* The client is no longer in MULTI. */
void multi_end(struct engine *e, struct session *s);

/* Do some of its commands touch data? The others administer the server. */
static inline bool
multi_has_data(const struct multi *m)
{
    return m->any & (CMD_WRITE | CMD_READONLY | CMD_MAY_REPLICATE | CMD_IN_TX);
}
/* Of a client in MULTI: the database behind the SELECT that it has queued last. The server has so
 * many databases. EXEC asks again for each command, so a SELECT that will fail does no harm. */
unsigned multi_database(const struct session *s, unsigned databases);
/* Private memory of what was collected. */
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
