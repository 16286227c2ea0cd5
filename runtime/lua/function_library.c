/* function_library.c - loads libraries into a set (see function_library.h).
 *
 * A text is compiled and run in Lua, where it registers its functions (function_register.c).
 *
 * Source: redis-server's documentation of functions, and what version 7.0.15 answers.
 * Process: workers, loaders. Locks: none. Fails: see function_library.h; lack of memory is an error
 * too.
 */
#include "runtime/lua/function_library.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "lib/resp/resp_parse.h"

#define CHUNK "@user_function"
#define NAME_RULE                                                                                  \
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one " \
    "character long"
#define NO_MEMORY "out of process memory for functions"

/* ---- the set --------------------------------------------------------------------------------- */

/* Names are the same in either case. */
static uint64_t
hash_of(const char *name, size_t len)
{
    uint64_t hash = 0xcbf29ce484222325ull; /* FNV-1a */
    for (size_t i = 0; i < len; i++)
        hash = (hash ^
                   (unsigned char)(name[i] >= 'A' && name[i] <= 'Z' ? name[i] | 0x20 : name[i])) *
            0x100000001b3ull;
    return hash;
}

struct function *
function_set_find(const struct function_set *set, const char *name, size_t len)
{
    struct hash_table_node *n = hash_table_find(&set->functions, hash_of(name, len));
    for (; n; n = hash_table_find_next(n)) {
        struct function *f = HASH_TABLE_OWNER(n, struct function, node);
        if (strncasecmp(f->name, name, len) == 0 && f->name[len] == '\0')
            return f;
    }
    return NULL;
}

struct function_library *
function_set_library(const struct function_set *set, const char *name, size_t len)
{
    struct hash_table_node *n = hash_table_find(&set->names, hash_of(name, len));
    for (; n; n = hash_table_find_next(n)) {
        struct function_library *l = HASH_TABLE_OWNER(n, struct function_library, by_name);
        if (strncmp(l->name, name, len) == 0 && l->name[len] == '\0')
            return l;
    }
    return NULL;
}

struct function_library *
function_set_text(const struct function_set *set, const char *code, size_t len)
{
    struct hash_table_node *n = hash_table_find(&set->texts, XXH3_64bits(code, len));
    for (; n; n = hash_table_find_next(n)) {
        struct function_library *l = HASH_TABLE_OWNER(n, struct function_library, by_text);
        if (l->len == len && memcmp(l->code, code, len) == 0)
            return l;
    }
    return NULL;
}

static struct function_library *
library_of_name(const struct function_set *set, const char *name)
{
    return function_set_library(set, name, strlen(name));
}

static void
free_library(struct function_library *l)
{
    for (struct function *f = l->first, *next; f; f = next) {
        next = f->next;
        if (f->ref != FUNCTION_NONE)
            l->vm->ops->forget(l->vm, f->ref);
        free(f->description);
        free(f);
    }
    free(l);
}

/* Counts a library that is added (1) or removed (-1). */
static void
count_library(struct function_set *set, const struct function_library *l, int change)
{
    struct function_count *of = &set->counts[l->vm->ops->version];
    of->libraries += (size_t)change;
    for (const struct function *f = l->first; f; f = f->next)
        of->functions += (size_t)change;
}

static void
unlink_library(struct function_set *set, struct function_library *l)
{
    count_library(set, l, -1);
    *(l->prev ? &l->prev->next : &set->first) = l->next;
    if (l->next)
        l->next->prev = l->prev;
    hash_table_remove(&set->names, &l->by_name);
    hash_table_remove(&set->texts, &l->by_text);
    for (struct function *f = l->first; f; f = f->next)
        hash_table_remove(&set->functions, &f->node);
}

/* False: no memory, and the set is as it was. */
static bool
link_library(struct function_set *set, struct function_library *l)
{
    struct function *f = l->first;
    bool named = hash_table_add(&set->names, &l->by_name, hash_of(l->name, strlen(l->name)));
    bool noted = named && hash_table_add(&set->texts, &l->by_text, XXH3_64bits(l->code, l->len));
    while (
        noted && f && hash_table_add(&set->functions, &f->node, hash_of(f->name, strlen(f->name))))
        f = f->next;
    if (!noted || f) {
        for (struct function *g = l->first; noted && g != f; g = g->next)
            hash_table_remove(&set->functions, &g->node);
        if (noted)
            hash_table_remove(&set->texts, &l->by_text);
        if (named)
            hash_table_remove(&set->names, &l->by_name);
        return false;
    }
    l->prev = NULL;
    l->next = set->first;
    if (l->next)
        l->next->prev = l;
    set->first = l;
    set->sorted = false;
    count_library(set, l, 1);
    return true;
}

/* Merges two lists in the order of names. */
static struct function_library *
merge_by_name(struct function_library *a, struct function_library *b)
{
    struct function_library *first = NULL, **end = &first;
    while (a && b) {
        struct function_library **less = strcmp(a->name, b->name) < 0 ? &a : &b;
        *end = *less;
        end = &(*less)->next;
        *less = *end;
    }
    *end = a ? a : b;
    return first;
}

const struct function_library *
function_set_sorted(struct function_set *set)
{
    struct function_library *part[64] = {NULL}, *all = NULL,
                            *prev = NULL; /* part[i]: 2^i libraries */
    if (set->sorted)
        return set->first;
    for (struct function_library *l = set->first, *next; l; l = next) {
        unsigned i = 0;
        next = l->next;
        l->next = NULL;
        for (; part[i]; part[i++] = NULL)
            l = merge_by_name(part[i], l);
        part[i] = l;
    }
    for (unsigned i = 0; i < sizeof part / sizeof part[0]; i++)
        all = merge_by_name(part[i], all);
    set->first = all;
    for (struct function_library *l = all; l; prev = l, l = l->next)
        l->prev = prev;
    set->sorted = true;
    return all;
}

void
function_set_remove(struct function_set *set, struct function_library *l)
{
    unlink_library(set, l);
    free_library(l);
}

void
function_set_clear(struct function_set *set)
{
    while (set->first)
        function_set_remove(set, set->first);
    hash_table_close(&set->names);
    hash_table_close(&set->texts);
    hash_table_close(&set->functions);
    *set = (struct function_set){0};
}

/* Are l's function names free in the set? Libraries that will be replaced do not count: `old`, and
 * those with the names of `more`. */
static bool
is_unique(const struct function_set *set, const struct function_library *l,
    const struct function_library *old, const struct function_set *more, struct buf *error)
{
    for (const struct function *f = l->first; f; f = f->next) {
        const struct function *other = function_set_find(set, f->name, strlen(f->name));
        if (!other || other->library == old ||
            (more && library_of_name(more, other->library->name)))
            continue;
        buf_printf(error, "Function %s already exists", f->name);
        return false;
    }
    return true;
}

bool
function_set_may_join(const struct function_set *set, const struct function_set *more, bool replace,
    struct buf *error)
{
    for (const struct function_library *l = more->first; l && !replace; l = l->next)
        if (library_of_name(set, l->name)) {
            buf_printf(error, "Library %s already exists", l->name);
            return false;
        }
    for (const struct function_library *l = more->first; l; l = l->next)
        if (!is_unique(set, l, NULL, replace ? more : NULL, error))
            return false;
    return true;
}

/* ---- a library's functions ------------------------------------------------------------------- */

static bool
is_name(const char *name, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (name[i] != '_' && !(name[i] >= '0' && name[i] <= '9') &&
            !((name[i] | 0x20) >= 'a' && (name[i] | 0x20) <= 'z'))
            return false;
    return len > 0;
}

struct function *
function_loading_add(struct function_loading *job, const char *name, size_t len, const char **wrong)
{
    struct function_library *l = job->library;
    uint64_t hash = hash_of(name, len);
    *wrong = is_name(name, len) ? NULL : NAME_RULE;
    for (struct hash_table_node *n = hash_table_find(&job->names, hash); n;
         n = hash_table_find_next(n))
        if (!*wrong && strcmp(HASH_TABLE_OWNER(n, struct function, node)->name, name) == 0)
            *wrong = "Function already exists in the library";
    if (*wrong)
        return NULL;
    struct function *f = calloc(1, sizeof *f + len + 1);
    if (!f || !hash_table_add(&job->names, &f->node, hash)) {
        free(f);
        *wrong = NO_MEMORY;
        return NULL;
    }
    memcpy(f->name, name, len);
    f->library = l;
    f->ref = FUNCTION_NONE;
    *(l->last ? &l->last->next : &l->first) = f;
    l->last = f;
    return f;
}

/* ---- a text ---------------------------------------------------------------------------------- */

/* Checks one word after the engine's name. False: *error. */
static bool
read_option(const struct resp_arg *word, const struct resp_arg *name, struct buf *error)
{
    if (word->len < 5 || strncasecmp(word->data, "name=", 5) != 0)
        buf_printf(error, "Invalid metadata value given: %.*s", (int)word->len, word->data);
    else if (name->data)
        buf_append_str(error, "Invalid metadata value, name argument was given multiple times");
    else
        return true;
    return false;
}

/* The words of the first line, which are decoded where they lie. False: *error. */
static bool
read_words(
    char *line, char *end, struct resp_arg *name, enum script_version *asked, struct buf *error)
{
    struct resp_arg word, engine = {0};
    int got;
    *name = engine;
    while ((got = resp_split_next(&line, end, &word)) == 1)
        if (!engine.data)
            engine = word;
        else if (read_option(&word, name, error))
            *name = (struct resp_arg){.data = word.data + 5, .len = word.len - 5};
        else
            return false;
    if (got < 0 || !engine.data)
        buf_append_str(error, "Invalid library metadata");
    else if (!name->data)
        buf_append_str(error, "Library name was not given");
    else if (!is_name(name->data, name->len))
        buf_append_str(error, NAME_RULE);
    else if (!script_read_version(engine.data, engine.len, true, asked))
        buf_printf(error, "Engine '%.*s' not found", (int)engine.len - 2, engine.data + 2);
    else
        return true;
    return false;
}

/* The library of a text, without its functions. NULL: *error. */
static struct function_library *
read_head(const char *code, size_t len, struct script_head *head, struct buf *error)
{
    struct resp_arg name;
    struct buf line;
    const char *end = len < 2 ? NULL : memchr(code, '\n', strnlen(code, len));
    if (len < 2 || memcmp(code, "#!", 2) != 0 || !end) {
        bool marked = len >= 2 && memcmp(code, "#!", 2) == 0;
        buf_append_str(error, marked ? "Invalid library metadata" : "Missing library metadata");
        return NULL;
    }
    head->skip = (size_t)(end - code);
    buf_init(&line);
    buf_append(&line, code, head->skip);
    struct function_library *l = NULL;
    if (buf_failed(&line)) {
        buf_append_str(error, NO_MEMORY);
    } else if (read_words(
                   buf_head(&line), buf_head(&line) + head->skip, &name, &head->asked, error)) {
        l = calloc(1, sizeof *l + len + name.len + 1);
        if (!l)
            buf_append_str(error, NO_MEMORY);
    }
    if (l) {
        l->len = len;
        l->name = l->code + len;
        memcpy(l->code, code, len);
        memcpy(l->name, name.data, name.len);
    }
    buf_destroy(&line);
    return l;
}

static void
check_load_timeout(struct script_vm *vm)
{
    const struct function_loading *job = vm->owner->loading;
    shm_region_progress(job->region);
    if (job->until_ns && clock_ns() > job->until_ns)
        vm->ops->stop(vm);
}

/* Runs the text, which is compiled: so it registers its functions. */
static void
run_text(struct function_loading *job, int function)
{
    struct script_vm *vm = job->library->vm;
    xassert(vm); /* that compiled the text */
    struct function_loading *outer =
        vm->owner->loading; /* DEBUG can let functions load libraries */
    script_look outer_look = vm->look;
    vm->owner->loading = job;
    vm->look = check_load_timeout;
    vm->ops->load_library(vm, function);
    vm->look = outer_look;
    vm->stopped = false;
    vm->owner->loading = outer;
    vm->ops->forget(vm, function);
    hash_table_close(&job->names); /* the functions are the library's */
}

/* Finds out which functions the library has. False: *job->error. */
static bool
find_functions(
    struct script_engine *s, struct function_loading *job, const struct script_head *head)
{
    static const char compiling[] = "Error compiling function: ";
    struct function_library *l = job->library;
    struct buf *error = job->error;
    size_t before = error->len;
    buf_append_str(error, compiling);
    int function = script_engine_load(
        s, head->asked, l->code + head->skip, l->len - head->skip, CHUNK, &l->vm, error);
    if (function < 0)
        return false;
    buf_truncate(error, before);
    run_text(job, function);
    return error->len == before && !buf_failed(error);
}

struct function_library *
function_set_load(struct function_set *set, const struct function_loader *with, const char *code,
    size_t len, bool replace, struct buf *error)
{
    struct script_head head = {0};
    struct function_loading job = {.region = with->region, .error = error};
    struct function_library *l = job.library = read_head(code, len, &head, error);
    if (!l)
        return NULL;
    struct function_library *old = library_of_name(set, l->name);
    job.until_ns = with->limit_ms ? clock_ns() + with->limit_ms * 1000000 : 0;
    if (old && !replace)
        buf_printf(error, "Library '%s' already exists", l->name);
    else if (find_functions(with->engine, &job, &head) && is_unique(set, l, old, NULL, error)) {
        if (link_library(set, l)) {
            if (old)
                function_set_remove(set, old);
            return l;
        }
        buf_append_str(error, NO_MEMORY);
    }
    free_library(l);
    return NULL;
}
