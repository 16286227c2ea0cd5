/* script_ops.h - one interface to Lua 5.1 and 5.3, for files that include neither's headers.
 *
 * Both libraries define the same names, so a file sees only one of them. Those that include lua.h
 * are compiled once for each version, and export a table of functions. module.am lists those files,
 * and links them into one program:
 *
 *     commands, transactions, texts          script_engine.c, script_run.c, function_library.c ...
 *        |                   |
 *     script_ops_51       script_ops_53      struct script_ops
 *     script_vm.c ...     script_vm.c ...    what scripts see, values and replies: one source,
 *     compiled twice
 *     liblua5.1.a         liblua5.3.a
 *
 * No function here raises an error of Lua's: those stay among the files that know Lua.
 *
 * Process: any that runs scripts; a VM belongs to one process and one thread. Locks: none.
 */
#ifndef KVSTASH_LUA_SCRIPT_OPS_H
#define KVSTASH_LUA_SCRIPT_OPS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/lua/script_blocks.h"

struct buf;
struct lua_State;
struct script_engine;
struct script_ops;
struct script_vm;

enum script_version { SCRIPT_LUA51, SCRIPT_LUA53, SCRIPT_VERSIONS };

/* Called every SCRIPT_LOOK_EVERY instructions; it may stop the script by ->stop. */
typedef void (*script_look)(struct script_vm *vm);
#define SCRIPT_LOOK_EVERY 1000 /* some microseconds, unless they call slow library functions */

/* A Lua state with its own memory. */
struct script_vm {
    const struct script_ops *ops;
    struct lua_State *lua;
    struct lua_State *running; /* the coroutine that runs, or lua */
    struct script_engine *owner;
    struct script_blocks blocks;
    size_t bytes;      /* of Lua's memory in use */
    size_t bytes_max;  /* a script that needs more ends with "not enough memory" */
    size_t bytes_most; /* that ever were in use */
    size_t allocated;  /* bytes that it has asked for since the last check */
    size_t collect_at; /* bytes in use at which garbage is collected at once */
    /* The state of math.random (script_random.h). It is restored before a script runs again. */
    uint64_t random;
    bool has_json_settings; /* a script may have changed those of cjson */
    script_look look;       /* NULL: no check */
    bool stopped;           /* every instruction raises an error, whatever the script catches */
};

/* The bytes that a VM may take, if `share` bytes are left for it. To fill more than 1 GB takes
 * long, in which nobody can be served. And Lua's lexer (CVE-2025-46819) and cjson.decode count the
 * bytes of a text in an int. */
static inline size_t
script_bytes_max(size_t share)
{
    const size_t least = 64ul << 20, most = 1ul << 30;
    return share < least ? least : share < most ? share : most;
}

/* ->compile returns these instead of a function. */
enum {
    SCRIPT_UNREADABLE = -10, /* this version cannot read the text */
    SCRIPT_NO_ROOM = -11     /* its memory is full */
};

struct script_ops {
    enum script_version version;
    const char *engine; /* as FUNCTION LIST names it */
    /* Makes a VM with all that scripts see, or functions. NULL: no private memory, or a Lua library
     * of another form. */
    struct script_vm *(*create)(struct script_engine *owner, size_t bytes_max, bool functions);
    void (*destroy)(struct script_vm *vm);
    /* Collects all garbage. */
    void (*collect)(struct script_vm *vm);
    /* Stops the running script at its next instruction. The owner resets vm->stopped. */
    void (*stop)(struct script_vm *vm);
    /* Compiles a text: the place of its function in Lua's registry, for the calls below. Negative:
     * see above, and *error has the library's message. `name` is what errors call the text, after
     * an '@'. Bytecode is refused. */
    int (*compile)(
        struct script_vm *vm, const char *text, size_t n, const char *name, struct buf *error);
    /* Takes the function out of the registry. */
    void (*forget)(struct script_vm *vm, int function);
    /* Calls the function of owner->run with its keys and arguments, and replies, unless it was
     * stopped. False: there was no memory for the reply. */
    bool (*call)(struct script_vm *vm);
    /* Runs the text of the library owner->loading, which registers its functions. Errors go to
     * loading->error. */
    void (*load_library)(struct script_vm *vm, int function);
};
extern const struct script_ops script_ops_51, script_ops_53;

#endif
