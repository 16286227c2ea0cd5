/* cmd.h - the contract of a command's function: struct cmd, and the calls that read its arguments
 * and write its reply.
 *
 * A command is one row of the table and one function. Exec (exec/exec.h) has already checked name,
 * arity, authentication and memory limit, found the keys, and, for commands with keys, holds the
 * locks of their shards: in a transaction for CMD_WRITE rows, for reading otherwise. The function
 *   - looks keys up through exec/keyspace.h, changes values through types/,
 *   - writes exactly one reply into c->out,
 *   - just returns when a changing call fails (false, 0 or NULL with c->tx->want set). Exec then
 *     takes the reply back, undoes the transaction, and answers -OOM or runs the command again when
 *     there is memory. So before its first changing call the function must have finished all checks
 *     that end in an error reply, or change nothing, even in private memory, that would affect a
 *     second run.
 *   - reports each change with keyspace_changed, which counts it in c->dirty. If c->dirty > 0 at
 *     the end and the function gave no effect, exec logs the command as it came. A command whose
 *     replay would depend on time or chance gives its effect with cmd_effect().
 *
 * Commands without keys run without locks; those that need data take them (exec/cmd_enter.h).
 * No blocking, no I/O and no logging while locks are held.
 *
 * A command never asks how it is being run: alone or in MULTI, in a script, from a log, in an offload
 * worker. The three calls under "long work" decide that for it. types/README.md has a worked example.
 */
#ifndef KVSTASH_SERVER_CMD_H
#define KVSTASH_SERVER_CMD_H

#include <stdarg.h>

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/command_row.h"
#include "runtime/server/engine.h"
#include "runtime/call/session.h"
#include "shm/index/shm_table.h"
#include "runtime/value/type_string.h"

#define CMD_KEYS_STACK 16

/* A key among the arguments, ready for a lookup. */
struct cmd_key {
    uint32_t arg; /* index in argv */
    uint16_t shard;
    uint64_t position;
};

/* Does the command run without locks, on private copies of its keys' entries? exec_copy.h decides;
 * keyspace.h's lookups answer accordingly. */
enum cmd_copy {
    CMD_COPY_NONE,
    CMD_COPY_ABSENT,  /* its only key does not exist */
    CMD_COPY_ENTRY,   /* engine->read_block has the entry of its only key */
    CMD_COPY_SEVERAL, /* engine->copies has those of all its keys */
};

/* The kind of element that a command has popped; for a list, from which end. */
enum cmd_popped {
    CMD_POPPED_NOTHING,
    CMD_POPPED_LEFT,
    CMD_POPPED_RIGHT,
    CMD_POPPED_MEMBERS,
    CMD_POPPED_IS_BACK, /* it has been put back (worker/inbox.h) */
};

/* The progress of cmd_prepare; private to runtime/long/prepared.c and exec_dispatch.c. */
enum cmd_prepared { CMD_PREPARED_NOTHING, CMD_PREPARED_WANTED, CMD_PREPARED_READY };

struct cmd {
    const struct command_row *row;
    int argc;
    /* the session's at the start of the command; it stands here to fill a hole in the struct */
    unsigned db;
    const struct resp_arg *argv;
    struct resp_out *out;
    struct session *session;
    struct engine *engine;
    struct shm_tx *tx;
    struct cmd_key *keys;          /* in the order of the arguments */
    const struct shm_ahead *ahead; /* the prefetched lookup of the first key; NULL: none */
    unsigned nkeys;
    uint32_t steps;  /* counted by cmd_step; it stops growing once the command is long */
    int64_t time_ms; /* frozen clock, 0 = not read yet: use cmd_now() */
    uint64_t dirty;
    uint64_t
        freed_lazily; /* values that redis-server would hand to its thread for freeing (here all large ones are freed in steps) */
    bool effect_given;
    bool failed; /* an error reply was written (for statistics) */
    /* enum cmd_popped, to put it back if the client disconnects first (undelivered.h) */
    uint8_t popped;
    uint8_t prepared; /* enum cmd_prepared */
    enum cmd_copy copy;
    bool reads_only; /* this request writes no key, whatever the row says (SORT without STORE) */
    /* a reading command has found something to change: it has not replied, and runs again in a
     * transaction */
    bool changes_after_all;
    /* it runs within MULTI or a script (exec_block.h), or after that commit, so it never blocks */
    bool inside;
    bool stores_apart;  /* it must start again, and build its value without locks (stored.h) */
    bool runs_others;   /* it runs other commands in its transaction: EXEC, or a script */
    bool found_nothing; /* it would have blocked, but may not (waiting.h) */
    /* its transaction serves only its session (WATCH): the command is done when the session is
     * saved (worker/progress.h), and runs again if the worker dies before that */
    bool session_only;
    /* it waits for other processes, and wants to run again a little later: exec drops its reply so
     * far, and keeps its changes. session->awaits says what it waits for */
    bool again;
};

/* Makes the struct cmd for a request of the session, on the session's database. */
static inline struct cmd
cmd_of(struct engine *e, struct session *s, const struct command_row *row, int argc,
    const struct resp_arg *argv, struct resp_out *out)
{
    return (struct cmd){.row = row,
        .argc = argc,
        .argv = argv,
        .out = out,
        .session = s,
        .engine = e,
        .tx = &e->tx,
        .db = s->db};
}

/* Must replicas acknowledge the command before its client may see the reply (replica/quorum.h)? */
static inline bool
cmd_needs_others(const struct cmd *c)
{
    const struct exec_state *x = &c->engine->exec;
    return x->quorum || (c->session->quorum > 1 && !x->follows);
}

/* Returns the command's time: the wall clock in ms, read once, under the locks, at the first
 * call. */
int64_t cmd_now(struct cmd *c);
/* Reads the wall clock, in milliseconds, for a command's time_ms, and lets other processes know that
 * this time is in use (exec_tx_clock_is_current). */
int64_t cmd_read_clock(const struct engine *e);
/* Does the command write into slots that are moving to this node? Then the other node decides what
 * expires, because it may have extended a key's time to live. */
static inline bool
cmd_fills(const struct cmd *c)
{
    return c->session && (c->session->flags & SESSION_FILLS);
}
/* Has this time passed? Never while data are loaded, as in Redis: the sweep deletes such keys
 * later. */
static inline bool
cmd_is_over(struct cmd *c, int64_t when_ms)
{
    return !c->tx->bare && !c->engine->exec.applies && cmd_now(c) >= when_ms && !cmd_fills(c);
}
/* Arguments by number. */
static inline const char *
cmd_arg(const struct cmd *c, int i)
{
    return c->argv[i].data;
}
static inline size_t
cmd_arg_len(const struct cmd *c, int i)
{
    return c->argv[i].len;
}
/* Case-insensitive comparison of argument i with a lower-case word. */
bool cmd_arg_is(const struct cmd *c, int i, const char *word);

/* Parse an argument, or write the usual error reply and return false. */
bool cmd_arg_int(
    struct cmd *c, int i, int64_t *v); /* ERR value is not an integer or out of range */
bool cmd_arg_int_range(
    struct cmd *c, int i, int64_t min, int64_t max, int64_t *v, const char *error);
/* A cursor as Redis reads one (strtoul), or the error reply. */
bool cmd_arg_cursor(struct cmd *c, int i, uint64_t *cursor);
bool cmd_arg_long_double(struct cmd *c, int i, long double *v); /* ERR value is not a valid float */
/* Parses a blocking command's timeout in seconds; 0: for ever. */
bool cmd_arg_timeout(struct cmd *c, int i, int64_t *ms);
/* The same in whole milliseconds. */
bool cmd_arg_timeout_ms(struct cmd *c, int i, int64_t *ms);
/* Floats as Redis reads them (strtold, no blanks, no NaN), from bytes and from a value. */
bool cmd_parse_long_double(const char *bytes, size_t n, long double *v);
bool cmd_view_long_double(const struct string_view *view, long double *v);
/* As INCRBYFLOAT writes them: "%.17Lf" without trailing zeros. Returns the length. */
#define CMD_LONG_DOUBLE_MAX 5120
size_t cmd_render_long_double(long double v, char text[CMD_LONG_DOUBLE_MAX]);
/* proto-max-bulk-len, at most SHM_BLOB_MAX. */
size_t cmd_bulk_max(const struct cmd *c);

/* Replies with a value from the region, or with n bytes of it. */
void cmd_out_view(struct cmd *c, const struct string_view *v);
void cmd_out_view_range(struct cmd *c, const struct string_view *v, size_t at, size_t n);
/* The same for a command that only reads, and replies with nothing else. The worker may then send a
 * large value straight from the region. */
void cmd_reply_view(struct cmd *c, const struct string_view *v);

/* Usual error replies. */
void cmd_error(struct cmd *c, const char *format, ...)
    __attribute__((format(printf, 2, 3))); /* text with its code: "ERR ..." */
void cmd_error_syntax(struct cmd *c);
void cmd_error_arity(struct cmd *c); /* ERR wrong number of arguments for '...' command */
void cmd_error_wrongtype(struct cmd *c);
void cmd_error_no_such_key(struct cmd *c);
void cmd_error_subcommand(struct cmd
        *c); /* ERR unknown subcommand or wrong number of arguments for '...'. Try ... HELP. */

/* ---- long work (runtime/long/prepared.c, long_work.c) ---------------------------------------- */

/* Appends to `result` what it makes of c's arguments: a parsed document, a compiled query. It must
 * depend on the arguments alone and look at no key. It may call cmd_step. Returns false after an
 * error reply, or when cmd_step has. False without either, or a failed buffer, means that private
 * memory is short: the client gets -OOM. */
typedef bool cmd_prepare_fn(struct cmd *c, struct buf *result);

/* Prepares once, without locks. Call it at most once in a command's function, before the first
 * lookup. Returns what `prepare` has made, valid until the function returns; the caller frees
 * nothing. NULL: return at once; an error was replied, or the command runs again.
 *
 * If the command runs again in this process, it gets the same result without a second call of
 * `prepare`. Requests below 1 KiB, and commands in MULTI or a script, prepare under their locks. */
const struct buf *cmd_prepare(struct cmd *c, cmd_prepare_fn *prepare);

/* The result of the check that a command makes when it has its locks again. */
enum cmd_look {
    CMD_LOOK_VALID,    /* the result holds */
    CMD_LOOK_OUTDATED, /* compute again; the input has changed */
    CMD_LOOK_ENDED,    /* the reply is written, or the command runs again */
};

/* Computes without the locks, and then checks the result under them. A reading command drops its
 * locks, calls `compute`, takes the locks again, and calls `look_again`, which must look its keys
 * up again. After two outdated results, `compute` runs under the locks. It also does so in a
 * writing command, in MULTI and in a script; `look_again` is not called then.
 *
 * `compute` reads private copies, or structures that are made for readers without a lock. It
 * returns false after an error reply, or when cmd_step has.
 * True: the locks are held, and the result is valid. False: return at once. */
bool cmd_compute_unlocked(struct cmd *c, bool (*compute)(struct cmd *c, void *arg),
    enum cmd_look (*look_again)(struct cmd *c, void *arg), void *arg);

#define CMD_STEP_BATCH 1000u /* cmd_step only counts, until it has this many more steps */
bool cmd_step_batch(struct cmd *c, uint64_t steps); /* only for cmd_step */

/* Counts steps of long work, before they are done. A step is about a microsecond of work: one
 * element, or 1 KB of a string. Call it in each loop whose length a client decides, or once with
 * the total if that is known. It reports progress to the watchdog. From 10,000 steps on, it moves
 * the command to an offload worker (runtime/long/exec_offload.h), where it starts again. There a
 * reading command releases its locks during this call; its keys' values stay as they are.
 *
 * False: free private memory and return at once. Exec takes back the reply and all changes. */
static inline __attribute__((warn_unused_result)) bool
cmd_step(struct cmd *c, uint64_t steps)
{
    if (steps >= CMD_STEP_BATCH - c->steps % CMD_STEP_BATCH)
        return cmd_step_batch(c, steps);
    c->steps += (uint32_t)steps;
    return true;
}

/* The part of cmd_step that cannot fail, for work that cannot stop half-way or was counted before.
 * Call it every few thousand elements, or the watchdog takes the process for stuck. A reading
 * command may release its locks here (long/long_read.h). */
static inline void
cmd_progress(const struct cmd *c)
{
    shm_region_progress(c->engine->region);
    if (__builtin_expect(c->engine->region->rest != NULL, 0)) {
        c->engine->exec.long_steps = 0; /* thousands of elements lie between two calls */
        c->engine->region->rest(c->engine->region->rest_arg);
    }
}
/* The same as a callback, for code that knows no commands; arg is the struct cmd. */
void cmd_progress_callback(void *arg);

/* Logs this instead of the command as it came; may be called several times (MULTI ... EXEC in the log). */
void cmd_effect(struct cmd *c, int argc, const struct shm_effect_arg *argv);
/* printf-like convenience: "%s" C string, "%b" pointer and size_t, "%l" int64_t; blanks separate arguments. */
void cmd_effectf(struct cmd *c, const char *format, ...);
/* The arguments that such a format yields. */
#define CMD_WORDS_MAX 18 /* of a waiting XREADGROUP with all its options */
struct cmd_words {
    int n;
    struct shm_effect_arg arg[CMD_WORDS_MAX];
    char digits[CMD_WORDS_MAX][TYPE_STRING_DIGITS];
};
void cmd_words(struct cmd_words *w, const char *format, va_list ap);
/* Logs nothing, although the command is dirty. */
void cmd_effect_none(struct cmd *c);

#endif
