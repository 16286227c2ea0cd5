/* script_engine.h - keeps a process's Lua states and compiled scripts.
 *
 * The first script creates the state. Each worker compiles a text once; if another worker loaded
 * it, the text comes from the store (script_store.h).
 *
 * A text runs in Lua 5.1, or in 5.3 if it asks for that, or if only 5.3 can read it. Each version's
 * memory is limited; when it is full, and after SCRIPT FLUSH, the states are destroyed and created
 * again.
 *
 * Process: workers, loaders. Locks: as script_store.h. Fails: texts that do not compile are an
 * error reply.
 */
#ifndef KVSTASH_LUA_SCRIPT_ENGINE_H
#define KVSTASH_LUA_SCRIPT_ENGINE_H

#include "lib/base/buf.h"
#include "lib/base/hash_table.h"
#include "runtime/call/cmd.h"
#include "runtime/lua/script_calls.h"
#include "runtime/lua/script_ops.h"
#include "runtime/lua/script_sha.h"
#include "runtime/lua/script_store.h"

/* The flags that a script declares in its first line ("#!lua flags=no-writes", "#!lua5.3"). */
enum script_flag {
    SCRIPT_NO_WRITES = 1 << 0,
    SCRIPT_ALLOW_OOM = 1 << 1,
    SCRIPT_ALLOW_STALE = 1 << 2,
    SCRIPT_NO_CLUSTER = 1 << 3,
    SCRIPT_CROSS_SLOT = 1 << 4,
    SCRIPT_COMPAT = 1 << 5, /* no "#!" line: each command is checked when it is called */
    SCRIPT_ROLLS_BACK = 1 << 6,
};
extern const struct script_flag_name {
    const char *name;
    uint32_t flag;
} script_flag_names[]; /* a NULL ends them */

struct script_run;
struct function_loading;

/* A text's function. */
struct script_compiled {
    struct hash_table_node node;
    char sha[SCRIPT_SHA];
    uint32_t flags;
    struct script_vm *vm;
    int function; /* its place in the VM's registry */
    bool shared;  /* the store has its text, for as long as this is here */
};

struct script_engine {
    const struct control_sh *control;
    /* By enum script_version; NULL: not created yet, or destroyed. That of 5.1 comes first, others
     * when a text needs them. */
    struct script_vm *vm[SCRIPT_VERSIONS];
    bool functions;                   /* it is for libraries of functions, which see less */
    size_t bytes_max;                 /* of each VM */
    uint64_t generation;              /* of the store, whose texts were compiled */
    struct hash_table compiled;       /* struct script_compiled by the SHA1 of their texts */
    struct script_shas shas;          /* of the last texts */
    struct script_run *run;           /* the script that runs now (script_run.c) */
    struct function_loading *loading; /* the library that is loaded now (function_library.c) */
    struct buf reply;                 /* of the command that it calls */
    struct buf log;                   /* lines of redis.log, until no lock is held */
    struct script_calls calls;        /* likewise the calls for the statistics */
    uint64_t block;                   /* see script_engine_mark */
    size_t log_mark, calls_mark;
};

/* Returns the process's script engine, and creates it at the first call. NULL: an error was
 * replied. */
struct script_engine *script_engine_of(struct cmd *c);
void script_engine_close(struct engine *e);
/* Gives back the memory of scripts that were flushed, also if no others come. No lock is held. */
void script_engine_tidy(struct engine *e);
/* Makes the first VM. False: no private memory. */
bool script_engine_begin(const struct engine *e, struct script_engine *s);
static inline bool
script_engine_has_begun(const struct script_engine *s)
{
    return s->vm[SCRIPT_LUA51] != NULL;
}
/* Destroys the VMs with all their contents. No script may be running. */
void script_engine_end(struct script_engine *s);
/* The bytes that the VMs use. */
size_t script_engine_bytes(const struct script_engine *s);
/* Compiles a text for the version that it asks for. If that is 5.1, and only 5.3 can read the text,
 * it is compiled for 5.3. Returns the function's place in the registry of *vm. Negative: *error has
 * the first version's message. */
int script_engine_load(struct script_engine *s, enum script_version asked, const char *text,
    size_t n, const char *name, struct script_vm **vm, struct buf *error);
/* Collects garbage if much memory is in use. False: more than half is still in use. */
bool script_engine_make_room(struct script_engine *s);
/* Writes what scripts gave to redis.log, and counts what they called. No lock is held. NULL: none
 * ever ran. */
void script_engine_report(struct engine *e, struct script_engine *s);
/* Marks where the running transaction's lines and calls begin, unless that is marked already. It
 * may run one script, or several in EXEC. */
void script_engine_mark(const struct engine *e, struct script_engine *s);
/* The command's transaction was undone: drops its lines and calls. */
void script_engine_drop_notes(const struct cmd *c, struct script_engine *s);
/* The function of a text, which is compiled if it must be. NULL: an error was replied. */
struct script_compiled *script_engine_compile(
    struct cmd *c, struct script_engine *s, const char sha[SCRIPT_SHA], const char *text, size_t n);
/* The function of this SHA1, if any worker has its text. NULL: there is none, or tx->want. */
struct script_compiled *script_engine_find(
    struct cmd *c, struct script_engine *s, const char sha[SCRIPT_SHA]);
/* Likewise, but only if this process has compiled it already. It takes no lock. */
const struct script_compiled *script_engine_peek(
    const struct engine *e, const char sha[SCRIPT_SHA]);
/* Does the store have its text, so that other workers find it by SHA1? A committed yes is
 * cached. */
bool script_is_shared(struct cmd *c, struct script_compiled *it);
/* The contents of a text's first line. */
struct script_head {
    uint32_t flags; /* enum script_flag */
    enum script_version asked;
    size_t skip; /* its length */
};
/* NULL, or what is wrong with it (without "ERR "), in memory of the caller. */
const char *script_read_shebang(
    const char *text, size_t n, struct script_head *head, char error[256]);
/* Is the word the mark of a version, "#!lua" or "#!lua5.3"? */
bool script_read_version(
    const char *word, size_t n, bool either_case, enum script_version *version);

#endif
