/* function_library.h - compiles libraries of functions, and keeps a process's set of them.
 *
 * A library's text is run once, in an environment that has nothing but redis.register_function,
 * redis.log and Redis's version, and so registers its functions. From then on its functions see the
 * same globals as scripts do, except KEYS and ARGV, which they get as arguments.
 *
 * A set is what FUNCTION LIST shows: libraries by name, and all their functions by name in either
 * case, each once. To add or remove one takes the same time however many there are. Private memory,
 * one thread; functions lie in the Lua of a struct script_engine that outlives the set.
 *
 * Fails: a text that is no library leaves the set as it was, and its error, in Redis's words and
 * without "ERR ", in a buffer.
 */
#ifndef KVSTASH_LUA_FUNCTION_LIBRARY_H
#define KVSTASH_LUA_FUNCTION_LIBRARY_H

#include "lib/base/buf.h"
#include "lib/base/hash_table.h"
#include "runtime/lua/script_engine.h"

struct function {
    struct hash_table_node node; /* in the set */
    struct function *next;       /* of its library, in the order in which they were registered */
    struct function_library *library;
    char *description; /* NULL: none */
    size_t description_len;
    uint32_t flags; /* enum script_flag */
    int ref;        /* the Lua function, in the registry of the library's VM */
    char name[];
};

#define FUNCTION_NONE (-1) /* instead of a `ref` */

struct function_library {
    struct hash_table_node by_name, by_text; /* in the set */
    struct function_library *next, *prev;    /* in the set */
    struct function *first, *last;
    struct script_vm *vm; /* where it was compiled */
    uint64_t seen;        /* function_engine.c's */
    char *name;           /* follows the code */
    size_t len;
    char code[]; /* the whole text */
};

struct function_count {
    size_t libraries, functions;
};

struct function_set { /* all zero: empty */
    struct function_library *first;
    struct hash_table names, texts; /* of libraries */
    struct hash_table functions;
    struct function_count counts[SCRIPT_VERSIONS];
    bool sorted;
};

/* Where texts are run, and for how long. */
struct function_loader {
    struct script_engine *engine;
    const struct shm_region *region; /* the process reports its progress there */
    int64_t limit_ms;                /* 0: as long as it takes */
};

/* Compiles a text and adds the library; one of the same name is replaced if `replace` is true.
 * NULL: *error. */
struct function_library *function_set_load(struct function_set *set,
    const struct function_loader *with, const char *code, size_t len, bool replace,
    struct buf *error);
void function_set_remove(struct function_set *set, struct function_library *l);
void function_set_clear(struct function_set *set);
/* The libraries in the order of their names. */
const struct function_library *function_set_sorted(struct function_set *set);

/* NULL: there is none. */
struct function_library *function_set_library(
    const struct function_set *set, const char *name, size_t len);
struct function_library *function_set_text(
    const struct function_set *set, const char *code, size_t len);
struct function *function_set_find(const struct function_set *set, const char *name, size_t len);
/* Could the libraries of `more` join the set? Those of the same name are replaced if `replace` is
 * true. */
bool function_set_may_join(const struct function_set *set, const struct function_set *more,
    bool replace, struct buf *error);

/* ---- a text that runs (function_register.c) ---- */

struct function_loading {
    const struct shm_region *region;
    struct function_library *library;
    struct hash_table names; /* of its functions, until it joins a set */
    struct buf *error;
    int64_t until_ns; /* 0: as long as it takes */
};
/* Adds a function to the library, which owns it from then on. NULL: *wrong has the reason, in
 * Redis's words. */
struct function *function_loading_add(
    struct function_loading *job, const char *name, size_t len, const char **wrong);

#endif
