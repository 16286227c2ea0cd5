/* script_run.h - runs a compiled script or function in one transaction with the commands that it
 * calls.
 *
 *     the function in a VM, keys and arguments in the request
 *     script_run(c, s, &what)        replies; or tx->want says that all is undone and runs again
 *
 * The shards of the declared keys are taken at once. A command that needs another one takes it if
 * that goes in order or the lock is free; else everything is undone and run again with it, so that
 * nothing of the first run shows: not in the data, the log, the statistics, or what the script sees
 * of time and chance. The same holds when it runs again in an offload worker. Only ACL refusals
 * count in each run: in ACL LOG, and in INFO's acl_access_denied_*.
 *
 * A script that fails keeps what its commands have changed, as with redis-server, unless it or its
 * session asks for a rollback (exec_savepoint.h). One that cannot go on for other reasons
 * (tx->want), or is killed, is stopped at its next instruction, whatever it catches.
 *
 * script_busy.h covers the other clients while a slow script runs.
 *
 * Process: workers, loaders. Locks: those of the commands. Crash: the transaction's.
 */
#ifndef KVSTASH_LUA_SCRIPT_RUN_H
#define KVSTASH_LUA_SCRIPT_RUN_H

#include "runtime/exec/exec_block.h"
#include "runtime/long/exec_timer.h"
#include "runtime/long/script_busy.h"
#include "runtime/lua/script_engine.h"

struct script_invocation {
    char name[64];  /* SHA1 or function's name, for errors */
    uint32_t flags; /* enum script_flag */
    struct script_vm *vm;
    int function;   /* its place in the VM's registry */
    bool read_only; /* called by a command that may change nothing */
    /* a script, whose keys and arguments are globals; else a function, which gets them */
    bool eval;
    uint64_t libraries; /* of a function: function_store_version before it was looked up */
    int nkeys;          /* from argument SCRIPT_FIRST_KEY on; the other arguments follow */
};
#define SCRIPT_FIRST_KEY 3

/* Marks errors of calls, which are counted; redis-server's scripts see this field too. */
#define SCRIPT_COUNTED "ignore_error_stats_update"

/* The script that runs, for redis.call and the like. */
struct script_run {
    const struct script_invocation *what;
    struct exec_block block;
    struct buf *reply; /* of the command that it calls */
    int resp;          /* redis.setresp */
    int slot;          /* in a cluster: of the keys so far; -1: there were none */
    bool may_write;    /* it is not read-only */
    bool rolls_back;   /* if its reply is an error, its commands are undone */
    bool wrote;        /* it has called a command that changes data */
    bool over_limit;   /* the memory in use was above the limit at its beginning */
    bool silent;       /* redis.set_repl: the log gets nothing */
    bool stopped;      /* it must not go on */
    bool killed;
    uint64_t looked; /* how often it was checked; only slow ones are */
    struct exec_timer timer;
};

/* Reads the number of keys, argument 2 of EVAL, FCALL and their like. False: an error was replied;
 * no_number: the error for an argument that is not a number, or NULL for the usual one. */
bool script_read_keys(struct cmd *c, struct script_invocation *what, const char *no_number);
/* Takes those of the shards that are not held. False: tx->want, maybe that all is to be run again
 * with them. */
bool script_take_shards(struct cmd *c, const uint64_t set[EXEC_SHARD_WORDS]);
/* False: an error was replied, or tx->want is set. */
bool script_run(struct cmd *c, struct script_engine *s, const struct script_invocation *what);
/* For a slow command that a script calls: reports the script to other processes, and answers this
 * worker's clients, as while Lua runs. */
void script_run_look(struct engine *e);
/* From now on every instruction of the script raises an error. */
void script_stop(struct script_engine *s);

#endif
