/* command_row.h - one row of the command table: a command's name, arguments, flags, functions and
 * documentation.
 *
 * COMMAND, COMMAND DOCS, COMMAND GETKEYS, HELP, the manual and the execution of commands read the
 * same row. The rows stand in command/rows_*.c, a file for each group, which use the macros below.
 *
 * Facts (arity, flags, categories, key specifications, arguments, versions, tips) are those that
 * Redis 7.0.15 reports with COMMAND and COMMAND DOCS; the sentences are our own.
 */
#ifndef KVSTASH_SERVER_COMMAND_ROW_H
#define KVSTASH_SERVER_COMMAND_ROW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cmd;
struct command_key;
struct engine;
struct resp_arg;
struct resp_out;
struct session;
typedef void command_fn(struct cmd *c);

/* A row's flags are two words of 32 bits in one uint64_t, so that one mask tests flags of both.
 * The first word has the flags that Redis knows, in the order in which COMMAND shows them;
 * command/cmd_command.c has their names. */
enum command_flag {
    CMD_WRITE = 1 << 0,
    CMD_READONLY = 1 << 1,
    CMD_DENYOOM = 1 << 2,
    CMD_ADMIN = 1 << 3,
    CMD_PUBSUB = 1 << 4,
    CMD_NOSCRIPT = 1 << 5,
    CMD_BLOCKING = 1 << 6,
    CMD_LOADING = 1 << 7,
    CMD_STALE = 1 << 8,
    CMD_SKIP_MONITOR = 1 << 9,
    CMD_SKIP_SLOWLOG = 1 << 10,
    CMD_ASKING = 1 << 11,
    CMD_FAST = 1 << 12,
    CMD_NO_AUTH = 1 << 13,
    CMD_NO_MANDATORY_KEYS = 1 << 14,
    CMD_NO_ASYNC_LOADING = 1 << 15,
    CMD_NO_MULTI = 1 << 16,
    CMD_MOVABLE_KEYS =
        1 << 17, /* keys are found through the specifications, not through first, last, step */
    CMD_ALLOW_BUSY = 1 << 18,
};

/* The second word has our own flags. COMMAND does not show them, and nothing stores them. */
#define CMD_OWN_FLAG(n) (UINT64_C(1) << (32 + (n)))
/* It writes, but first runs once as a reading command, to plan its change without a lock (VADD).
 * Work that depends on the arguments alone needs no flag: see cmd_prepare. */
#define CMD_READS_FIRST CMD_OWN_FLAG(0)
/* It changes neither its session nor what decides whether requests may run. */
#define CMD_REPLIES_ONLY CMD_OWN_FLAG(1)
/* It answers from data that its keys do not name. */
#define CMD_SEES_MORE CMD_OWN_FLAG(2)
/* It is not a writing command, but it publishes something, or may write after all (a script). */
#define CMD_MAY_REPLICATE CMD_OWN_FLAG(3)
/* A client that is subscribed in RESP2 may send it. */
#define CMD_WHILE_LISTENING CMD_OWN_FLAG(4)
/* It is refused like a writing command while files cannot be written, so health checks notice. */
#define CMD_REPORTS_FAULTS CMD_OWN_FLAG(5)
/* A setting decides who may use it (protected.c). */
#define CMD_PROTECTED CMD_OWN_FLAG(6)
/* The server's log records who ran it (admin_log.h). */
#define CMD_LOGGED CMD_OWN_FLAG(7)
/* It reads, unless it names a key to store in (SORT, GEORADIUS). */
#define CMD_MAY_STORE CMD_OWN_FLAG(8)
/* It runs in a transaction, although it changes no data. */
#define CMD_IN_TX CMD_OWN_FLAG(9)
/* The arguments in the positions of keys are not keys. */
#define CMD_NOT_KEYS CMD_OWN_FLAG(10)
/* A lookup without locks leaves the access clock as it is. */
#define CMD_NO_TOUCH CMD_OWN_FLAG(11)
/* It may run on private copies of its keys' entries, without locks. */
#define CMD_COPY_OK CMD_OWN_FLAG(12)
/* It writes in several transactions, and a dead worker's successor may run it again: it continues
 * where it stopped (MIGRATE). */
#define CMD_RESUMES CMD_OWN_FLAG(13)
/* It may change keys that it does not name, but that its keys are linked to: the other end of a time
 * series' rule. */
#define CMD_FOLLOWS_LINKS CMD_OWN_FLAG(14)
/* No rollback undoes it: it changes its session, or acts on another process. Rows that run after
 * EXEC's commit need no flag (command_is_irreversible). */
#define CMD_IRREVERSIBLE CMD_OWN_FLAG(15)
/* Sentinels send it in the transactions with which they change a server's role. */
#define CMD_FOR_FAILOVER CMD_OWN_FLAG(16)

/* ACL categories, in the order in which COMMAND shows them. Those that follow from the flags (write, read, admin,
 * dangerous, pubsub, fast, slow, blocking) are not repeated in rows: command_acl() adds them. */
enum command_acl {
    ACL_KEYSPACE = 1 << 0,
    ACL_READ = 1 << 1,
    ACL_WRITE = 1 << 2,
    ACL_SET = 1 << 3,
    ACL_SORTEDSET = 1 << 4,
    ACL_LIST = 1 << 5,
    ACL_HASH = 1 << 6,
    ACL_STRING = 1 << 7,
    ACL_BITMAP = 1 << 8,
    ACL_HYPERLOGLOG = 1 << 9,
    ACL_GEO = 1 << 10,
    ACL_STREAM = 1 << 11,
    ACL_PUBSUB = 1 << 12,
    ACL_ADMIN = 1 << 13,
    ACL_FAST = 1 << 14,
    ACL_SLOW = 1 << 15,
    ACL_BLOCKING = 1 << 16,
    ACL_DANGEROUS = 1 << 17,
    ACL_CONNECTION = 1 << 18,
    ACL_TRANSACTION = 1 << 19,
    ACL_SCRIPTING = 1 << 20,
    /* of Redis 8 */
    ACL_JSON = 1 << 21,
    ACL_BLOOM = 1 << 22,
    ACL_CUCKOO = 1 << 23,
    ACL_CMS = 1 << 24,
    ACL_TOPK = 1 << 25,
    ACL_TDIGEST = 1 << 26,
    ACL_TIMESERIES = 1 << 27,
    ACL_SEARCH = 1 << 28,
    ACL_ARRAY = 1 << 29,
};

/* How EXEC runs a command that follows MULTI, unless it is refused there (CMD_NO_MULTI). */
enum command_in_multi {
    /* in its transaction; but a CMD_ADMIN row that changes no data runs after the commit */
    IN_MULTI_QUEUED,
    /* after the commit, because it waits for other processes, or notifies them in a transaction of
     * its own */
    IN_MULTI_AFTER_COMMIT,
    IN_MULTI_NOW,  /* it is not queued, but runs at once */
    IN_MULTI_EXEC, /* EXEC itself: likewise, and it also has the flags of the queued commands */
};

/* Which arguments name channels, for the ACL check. */
enum command_channels {
    CHANNEL_ARGS_NONE,
    CHANNEL_ARGS_FIRST,
    CHANNEL_ARGS_ALL,
    CHANNEL_ARGS_PATTERNS
};

/* Which arguments name databases (command_databases.h). */
enum command_databases {
    DATABASE_ARGS_NONE,
    DATABASE_ARGS_SELECTS, /* the first becomes the client's */
    DATABASE_ARGS_SWAPS,   /* both; it does not use the client's */
    DATABASE_ARGS_MOVES,   /* it writes to the second */
    DATABASE_ARGS_OPTION,  /* it writes to that of its option DB */
    DATABASE_ARGS_EVERY,   /* none, but it changes all */
};

/* ---- keys --------------------------------------------------------------------------------------------------------- */

/* How a command uses a key: the key as a whole (one of the first four flags), its value (the next
 * four), and special cases. */
enum command_key_flag {
    KEY_RO = 1 << 0,
    KEY_RW = 1 << 1,
    KEY_OW = 1 << 2,
    KEY_RM = 1 << 3,
    KEY_ACCESS = 1 << 4,
    KEY_UPDATE = 1 << 5,
    KEY_INSERT = 1 << 6,
    KEY_DELETE = 1 << 7,
    KEY_NOT_KEY = 1 << 8,         /* not a key, but it is routed like one */
    KEY_INCOMPLETE = 1 << 9,      /* the specification may miss keys */
    KEY_VARIABLE_FLAGS = 1 << 10, /* the arguments decide: row->key_flags */
};

enum command_key_begin { KEY_BEGIN_UNKNOWN, KEY_BEGIN_INDEX, KEY_BEGIN_KEYWORD };
enum command_key_find { KEY_FIND_UNKNOWN, KEY_FIND_RANGE, KEY_FIND_KEYNUM };

/* A key specification: where the search begins, and which arguments from there on are keys. */
struct command_key_spec {
    uint32_t flags; /* enum command_key_flag; 0 ends the list */
    enum command_key_begin begin;
    const char *keyword; /* KEYWORD: begin after this word */
    /* KEYWORD: search for it from here (negative: backwards from the end); INDEX: begin here */
    int index;
    enum command_key_find find;
    /* RANGE: last key, counted from the start, or if negative from the end of the arguments */
    int last;
    int step;      /* RANGE, KEYNUM: distance between keys */
    int limit;     /* RANGE with last -1: 2 or more stops after that part of the rest */
    int keynum_at; /* KEYNUM: where the number of keys stands, counted from the start */
    int first;     /* KEYNUM: where the first key stands, counted from the start */
    const char *notes;
};

/* ---- documentation -------------------------------------------------------------------------------------------------- */

enum command_arg_type {
    ARG_STRING,
    ARG_INTEGER,
    ARG_DOUBLE,
    ARG_KEY,
    ARG_PATTERN,
    ARG_UNIX_TIME,
    ARG_PURE_TOKEN,
    ARG_ONEOF,
    ARG_BLOCK,
};
enum command_arg_flag { ARG_OPTIONAL = 1 << 0, ARG_MULTIPLE = 1 << 1, ARG_MULTIPLE_TOKEN = 1 << 2 };

struct command_arg {
    const char *name; /* NULL ends the list */
    enum command_arg_type type;
    unsigned flags;
    int key_spec; /* KEY: number of the key's specification */
    const char *token, *since, *deprecated_since, *summary;
    const struct command_arg *args; /* of ONEOF and BLOCK */
};

struct command_history {
    const char *since; /* NULL ends the list */
    const char *change;
};

enum command_doc_flag { DOC_DEPRECATED = 1 << 0, DOC_SYSCMD = 1 << 1 };

/* ---- the row ---------------------------------------------------------------------------------------------------------- */

struct command_row {
    const char *name; /* lower case; "container|name" for a subcommand; NULL ends a list of rows */
    command_fn
        *run;       /* NULL: the command does not exist (yet), or is a container and nothing more */
    uint64_t flags; /* enum command_flag, and CMD_OWN_FLAG */
    int arity;      /* argument count with the name (and the subcommand's); negative: at least */
    /* Positions of keys, first 0: none; last negative: from the end. Unless CMD_MOVABLE_KEYS they are all keys. */
    int16_t first, last, step;
    uint8_t in_multi;  /* enum command_in_multi */
    uint8_t channels;  /* enum command_channels */
    uint8_t databases; /* enum command_databases */
    /* For prefetching (exec_ahead.h); 0: none. first_named is the argument with the first key, for
     * a command with numkeys. member is the argument with the first member, field or element that
     * the command looks up in its key's value. */
    uint8_t first_named, member;
    /* It kills a script and touches no data. So it does not wait for a load, which may be waiting
     * for that script. CMD_LOADING would say so too, but COMMAND shows that flag. */
    bool ends_script;
    /* CMD_ADMIN, but it changes nothing: a worker's successor may run it again. */
    bool only_asks;
    /* It waits for replicas. CMD_BLOCKING would say so too, but would put it into @blocking, which
     * would take it away from users who have it. */
    bool waits_for_replicas;
    uint64_t acl; /* enum command_acl */
    const struct command_row *subs;
    const struct command_row *own_subs; /* subcommands that Redis 7.0 lacks (command_next_sub) */
    const char *like;                   /* of one of these: the command whose permission it needs */
    const struct command_key_spec *keys;
    /* The flags of the key at argument arg, where KEY_VARIABLE_FLAGS says that they depend on the arguments. */
    uint32_t (*key_flags)(int argc, const struct resp_arg *argv, int arg);
    /* Finds the keys that the command is going to use, where the specifications cannot tell or may be misled. Writes at
     * most cap of them, returns how many there are. */
    int (*find_keys)(int argc, const struct resp_arg *argv, struct command_key *found, int cap);
    /* Likewise, where COMMAND GETKEYS and the users' rights go by neither the specifications nor find_keys. */
    int (*tell_keys)(int argc, const struct resp_arg *argv, struct command_key *found, int cap);
    /* For scripts and functions: returns the flags that the request declares in the script's first
     * line. These are CMD_READONLY, CMD_WRITE, or 0. Exec calls it only while writes may be delayed
     * or refused, or may belong to another node. */
    uint64_t (*declared)(struct engine *e, int argc, const struct resp_arg *argv);
    /* Estimates how many elements the command will touch (command/touches.h). With very many it
     * moves to an offload worker (long/exec_offload.h). NULL: never many, or only with options that
     * it judges itself (SET). */
    uint64_t (*touches)(struct cmd *c);
    /* Returns the index in c->keys of the only key that the command changes, through the calls of
     * long/stored.h. -1: these arguments change more, or `elements` are too few to be worth it.
     * NULL: always -1. */
    int (*stores)(const struct cmd *c, uint64_t elements);
    /* Runs the rest of the command after its transaction has committed. EXEC calls it for the
     * queued commands. False: the command runs again. */
    bool (*finish)(struct cmd *c);
    /* Redoes, in EXEC's transaction, the part of the command that must survive a rollback, whether
     * the command had run or not. Nobody gets its reply. A failure stands in tx->want. */
    command_fn *remains;
    /* Called when the request was refused; the error stands in `out` from `mark` on. */
    void (*refused)(struct engine *e, struct session *s, struct resp_out *out, size_t mark);
    const char *group, *since, *complexity, *summary;
    unsigned doc_flags; /* enum command_doc_flag */
    const char *deprecated_since, *replaced_by;
    const char *const *tips; /* NULL ends the list */
    const struct command_history *history;
    const struct command_arg *args;
};

/* ---- macros for rows ------------------------------------------------------------------------- */

/* One range of keys with its flags; further members (.notes) may follow. For rows with one specification. */
#define KEYS_RANGE(at, to, every, what, ...)                                                       \
    .first = (at), .last = (to) < 0 ? (to) : (at) + (to), .step = (every),                         \
    .keys = (const struct command_key_spec[])                                                      \
    {                                                                                              \
        KEY_SPEC(at, to, every, what, __VA_ARGS__),                                                \
        {                                                                                          \
            0                                                                                      \
        }                                                                                          \
    }
#define KEY_AT(at, what, ...) KEYS_RANGE(at, 0, 1, what, __VA_ARGS__)
/* Several specifications, which together are the keys first to last. */
#define KEY_SPECS(from, to, every, ...)                                                            \
    .first = (from), .last = (to), .step = (every), .keys = (const struct command_key_spec[])      \
    {                                                                                              \
        __VA_ARGS__,                                                                               \
        {                                                                                          \
            0                                                                                      \
        }                                                                                          \
    }
#define KEY_SPEC(at, to, every, what, ...)                                                         \
    {                                                                                              \
        .flags = (what), .begin = KEY_BEGIN_INDEX, .index = (at), .find = KEY_FIND_RANGE,          \
        .last = (to), .step = (every), __VA_ARGS__                                                 \
    }

/* For KEY_SPECS: keys that follow their count; the key after a keyword; keys that no specification
 * can find. */
#define KEYS_COUNTED(at, what, ...)                                                                \
    {                                                                                              \
        .flags = (what), .begin = KEY_BEGIN_INDEX, .index = (at), .find = KEY_FIND_KEYNUM,         \
        .first = 1, .step = 1, __VA_ARGS__                                                         \
    }
#define KEY_AFTER_KEYWORD(word, from, what)                                                        \
    {                                                                                              \
        .flags = (what), .begin = KEY_BEGIN_KEYWORD, .keyword = (word), .index = (from),           \
        .find = KEY_FIND_RANGE, .step = 1                                                          \
    }
#define KEY_UNKNOWN(what, ...)                                                                     \
    {                                                                                              \
        .flags = (what), .begin = KEY_BEGIN_UNKNOWN, .find = KEY_FIND_UNKNOWN, __VA_ARGS__         \
    }

#define ARGS(...)                                                                                  \
    .args = (const struct command_arg[])                                                           \
    {                                                                                              \
        __VA_ARGS__,                                                                               \
        {                                                                                          \
            0                                                                                      \
        }                                                                                          \
    }
#define ARG(name_, type_, ...)                                                                     \
    {                                                                                              \
        .name = (name_), .type = ARG_##type_, __VA_ARGS__                                          \
    }
#define TOKEN(name_, token_, ...)                                                                  \
    {                                                                                              \
        .name = (name_), .type = ARG_PURE_TOKEN, .token = (token_), __VA_ARGS__                    \
    }
#define HISTORY(...)                                                                               \
    .history = (const struct command_history[])                                                    \
    {                                                                                              \
        __VA_ARGS__,                                                                               \
        {                                                                                          \
            0                                                                                      \
        }                                                                                          \
    }
#define TIPS(...)                                                                                  \
    .tips = (const char *const[])                                                                  \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }
#define DEPRECATED(version, instead)                                                               \
    .doc_flags = DOC_DEPRECATED, .deprecated_since = (version), .replaced_by = (instead)

/* Does the command take argc arguments, including its name? */
static inline bool
command_takes(const struct command_row *row, int argc)
{
    return row->arity > 0 ? argc == row->arity : argc >= -row->arity;
}

/* Does EXEC run it only after the commit? Administrative commands may have to wait for other
 * processes. */
static inline bool
command_runs_after_commit(const struct command_row *row)
{
    bool administration = (row->flags & CMD_ADMIN) && !(row->flags & (CMD_WRITE | CMD_READONLY));
    return administration || row->in_multi == IN_MULTI_AFTER_COMMIT;
}

/* Must a transaction or script that rolls back on an error refuse it? */
static inline bool
command_is_irreversible(const struct command_row *row)
{
    return (row->flags & CMD_IRREVERSIBLE) || command_runs_after_commit(row);
}

#endif
