/* script_engine.c - creates Lua states, and compiles scripts (see script_engine.h).
 *
 * Compiled functions lie in Lua's registry; a table in private memory has their places, so that a
 * look-up allocates nothing.
 */
#include "runtime/lua/script_engine.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/log/log.h"
#include "runtime/lua/function_engine.h"
#include "runtime/memory/reserve.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

static void
report_scripts(struct engine *e)
{
    script_engine_report(e, e->scripts);
}

static void
tidy_scripts(struct engine *e)
{
    script_engine_tidy(e);
    atomic_store_explicit(&e->control->slot[e->slot].script_vm,
        e->scripts ? script_engine_bytes(e->scripts) : 0, memory_order_relaxed);
}

static void
on_transaction_undone(struct cmd *c)
{
    if (c->engine->scripts)
        script_engine_drop_notes(c, c->engine->scripts);
}

static void
forget_debugger(struct engine *e, struct session *s)
{
    (void)e;
    s->flags &= ~(uint64_t)SESSION_DEBUGS;
}

const struct part part_scripts = {.name = "scripts",
    .turn = report_scripts,
    .regular = tidy_scripts,
    .close = script_engine_close,
    .undone = on_transaction_undone,
    .session_reset = forget_debugger};

#define BUFFER_KEPT 65536     /* bytes, between scripts */
#define BYTES_MANY (4u << 20) /* after so many, malloc_trim gives memory back */
#define CHUNK "@user_script"

/* ---- the engine ------------------------------------------------------------------------------ */

/* One worker's scripts may take this share of the memory limit for all clients' buffers. */
static size_t
bytes_max(const struct engine *e)
{
    size_t all = e->control->private_limit;
    int64_t given = config_number(e, PARAM_MAXMEMORY_CLIENTS);
    if (given > 0 && (size_t)given < all) /* negative: a percentage of the data's limit */
        all = (size_t)given;
    return script_bytes_max(all / (e->control->workers + 1));
}

static const struct script_ops *const versions[SCRIPT_VERSIONS] = {&script_ops_51, &script_ops_53};

/* In a full container a script gets an error, not a kill. The heap still has what the VM once
 * had. */
static void
fit_limit(const struct script_engine *s, struct script_vm *vm)
{
    if (reserve_spare(s->control) >= (int64_t)s->bytes_max && vm->bytes_max == s->bytes_max)
        return;
    vm->bytes_max = MIN(
        s->bytes_max, vm->bytes_most + MAX(reserve_share(s->control, 0, 1), BYTES_MANY));
    vm->collect_at = MIN(vm->collect_at, vm->bytes + (vm->bytes_max - vm->bytes) / 2);
}

/* NULL: no private memory. */
static struct script_vm *
vm_of(struct script_engine *s, enum script_version version)
{
    if (s->vm[version])
        return s->vm[version];
    s->vm[version] = versions[version]->create(s, s->bytes_max, s->functions);
    if (s->vm[version])
        fit_limit(s, s->vm[version]);
    return s->vm[version];
}

bool
script_engine_begin(const struct engine *e, struct script_engine *s)
{
    s->control = e->control;
    s->bytes_max = bytes_max(e);
    return vm_of(s, SCRIPT_LUA51) != NULL;
}

size_t
script_engine_bytes(const struct script_engine *s)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < SCRIPT_VERSIONS; i++)
        bytes += s->vm[i] ? s->vm[i]->bytes : 0;
    return bytes;
}

static void
forget_compiled(void *arg, struct hash_table_node *n)
{
    struct script_engine *s = arg;
    struct script_compiled *it = HASH_TABLE_OWNER(n, struct script_compiled, node);
    it->vm->ops->forget(it->vm, it->function);
    hash_table_remove(&s->compiled, n);
    free(it);
}

static void
forget_all_compiled(struct script_engine *s)
{
    hash_table_each(&s->compiled, forget_compiled, s);
}

void
script_engine_end(struct script_engine *s)
{
    bool many = false;
    forget_all_compiled(s);
    hash_table_close(&s->compiled);
    s->compiled = (struct hash_table){0};
    for (unsigned i = 0; i < SCRIPT_VERSIONS; i++) {
        struct script_vm *vm = s->vm[i];
        if (!vm)
            continue;
        many |= vm->bytes_most > BYTES_MANY;
        vm->ops->destroy(vm);
        s->vm[i] = NULL;
    }
    if (many)
        malloc_trim(0);
}

bool
script_engine_make_room(struct script_engine *s)
{
    bool room = true;
    for (unsigned i = 0; i < SCRIPT_VERSIONS; i++) {
        struct script_vm *vm = s->vm[i];
        if (vm)
            fit_limit(s, vm);
        if (!vm || vm->bytes <= s->bytes_max / 2)
            continue;
        vm->ops->collect(vm);
        room &= vm->bytes <= s->bytes_max / 2;
    }
    return room;
}

struct script_engine *
script_engine_of(struct cmd *c)
{
    struct engine *e = c->engine;
    uint64_t now = script_store_generation(e);
    if (!e->scripts)
        e->scripts = calloc(1, sizeof *e->scripts);
    struct script_engine *s = e->scripts;
    if (s && s->run && s->generation != now) /* DEBUG can let scripts call EVAL */
        forget_all_compiled(s);
    else if (s && !s->run && (s->generation != now || !script_engine_make_room(s)))
        script_engine_end(s);
    if (!s || (!script_engine_has_begun(s) && !script_engine_begin(e, s))) {
        cmd_error(c, "ERR out of process memory for scripts");
        return NULL;
    }
    s->generation = now;
    return s;
}

void
script_engine_tidy(struct engine *e)
{
    struct script_engine *s = e->scripts;
    if (s && !s->run && s->generation != script_store_generation(e))
        script_engine_end(s);
}

void
script_engine_close(struct engine *e)
{
    struct script_engine *s = e->scripts;
    if (!s)
        return;
    script_engine_end(s);
    script_shas_destroy(&s->shas);
    buf_destroy(&s->reply);
    buf_destroy(&s->log);
    buf_destroy(&s->calls.notes);
    free(s);
    e->scripts = NULL;
}

void
script_engine_report(struct engine *e, struct script_engine *s)
{
    if (!s)
        return;
    struct buf *log = &s->log;
    script_calls_count(e, &s->calls);
    while (buf_pending(log) > 0) { /* level, text, zero */
        const char *line = buf_head(log);
        log_line((enum log_level)line[0], "%s", line + 1);
        buf_consume(log, strlen(line + 1) + 2);
    }
    buf_clear(log, BUFFER_KEPT);
    buf_clear(&s->reply, BUFFER_KEPT);
}

void
script_engine_mark(const struct engine *e, struct script_engine *s)
{
    if (s->block == e->exec.blocks)
        return;
    s->block = e->exec.blocks;
    s->log_mark = s->log.len;
    s->calls_mark = s->calls.notes.len;
}

void
script_engine_drop_notes(const struct cmd *c, struct script_engine *s)
{
    if (!c->runs_others || s->block != c->engine->exec.blocks)
        return;
    if (s->log_mark >= s->log.off && s->log_mark <= s->log.len)
        buf_truncate(&s->log, s->log_mark);
    if (s->calls_mark <= s->calls.notes.len)
        buf_truncate(&s->calls.notes, s->calls_mark);
}

/* ---- texts ----------------------------------------------------------------------------------- */

const struct script_flag_name script_flag_names[] = {
    {"no-writes", SCRIPT_NO_WRITES},
    {"allow-oom", SCRIPT_ALLOW_OOM},
    {"allow-stale", SCRIPT_ALLOW_STALE},
    {"no-cluster", SCRIPT_NO_CLUSTER},
    {"allow-cross-slot-keys", SCRIPT_CROSS_SLOT},
    {"rollback-on-error", SCRIPT_ROLLS_BACK},
    {NULL, 0},
};

/* One flag of so many bytes. */
static bool
add_flag(const char *name, size_t n, uint32_t *flags)
{
    for (const struct script_flag_name *f = script_flag_names; f->name; f++)
        if (strlen(f->name) == n && memcmp(f->name, name, n) == 0) {
            *flags |= f->flag;
            return true;
        }
    return false;
}

bool
script_read_version(const char *word, size_t n, bool either_case, enum script_version *version)
{
    static const char *const marks[SCRIPT_VERSIONS] = {"#!lua", "#!lua5.3"};
    for (*version = 0; *version < SCRIPT_VERSIONS; ++*version)
        if (strlen(marks[*version]) == n &&
            (either_case ? strncasecmp : strncmp)(word, marks[*version], n) == 0)
            return true;
    return false;
}

const char *
script_read_shebang(const char *text, size_t n, struct script_head *head, char error[256])
{
    static const char option[] = "flags=";
    char line[256], *rest;
    *head = (struct script_head){.flags = SCRIPT_COMPAT, .asked = SCRIPT_LUA51};
    if (n < 2 || memcmp(text, "#!", 2) != 0)
        return NULL;
    const char *end = memchr(text, '\n', n);
    if (!end)
        return "Invalid script shebang";
    head->skip = (size_t)(end - text);
    head->flags = 0;
    snprintf(line, sizeof line, "%.*s", (int)head->skip, text);
    char *word = strtok_r(line, " \t\r", &rest);
    if (!word || !script_read_version(word, strlen(word), false, &head->asked)) {
        snprintf(error, 256, "Unexpected engine in script shebang: %s", word ? word : "");
        return error;
    }
    while ((word = strtok_r(NULL, " \t\r", &rest)) != NULL) {
        if (strncmp(word, option, sizeof option - 1) != 0) {
            snprintf(error, 256, "Unknown lua shebang option: %s", word);
            return error;
        }
        for (char *name = word + sizeof option - 1, *more = name; more; name = more) {
            more = strchr(name, ',');
            size_t len = more ? (size_t)(more++ - name) : strlen(name);
            if (add_flag(name, len, &head->flags) || (len == 0 && !more))
                continue;
            snprintf(error, 256, "Unexpected flag in script shebang: %.*s", (int)len, name);
            return error;
        }
    }
    return NULL;
}

/* ---- compiled functions ---------------------------------------------------------------------- */

static uint64_t
hash_of(const char sha[SCRIPT_SHA])
{
    uint64_t hash = 0;
    for (int i = 0; i < 16; i++)
        hash = hash << 4 | (uint64_t)((sha[i] & 15) + (sha[i] > '9' ? 9 : 0));
    return hash;
}

static struct script_compiled *
find_compiled(const struct script_engine *s, const char sha[SCRIPT_SHA])
{
    struct hash_table_node *n = hash_table_find(&s->compiled, hash_of(sha));
    for (; n; n = hash_table_find_next(n)) {
        struct script_compiled *it = HASH_TABLE_OWNER(n, struct script_compiled, node);
        if (memcmp(it->sha, sha, SCRIPT_SHA) == 0)
            return it;
    }
    return NULL;
}

const struct script_compiled *
script_engine_peek(const struct engine *e, const char sha[SCRIPT_SHA])
{
    const struct script_engine *s = e->scripts;
    return s && s->generation == script_store_generation(e) ? find_compiled(s, sha) : NULL;
}

bool
script_is_shared(struct cmd *c, struct script_compiled *it)
{
    if (it->shared)
        return true;
    bool found = script_store_find(c->engine, it->sha, NULL);
    /* A text that this transaction has stored may be undone. Others held the lock until they had
     * committed. */
    it->shared = found && !shm_tx_holds(c->tx, shm_region_common(c->engine->region));
    return found;
}

static int
compile_in_version(struct script_engine *s, enum script_version version, const char *text, size_t n,
    const char *name, struct script_vm **vm, struct buf *error)
{
    *vm = vm_of(s, version);
    if (*vm)
        return (*vm)->ops->compile(*vm, text, n, name, error);
    buf_append_str(error, "not enough memory");
    return SCRIPT_NO_ROOM;
}

int
script_engine_load(struct script_engine *s, enum script_version asked, const char *text, size_t n,
    const char *name, struct script_vm **vm, struct buf *error)
{
    size_t begin = error->len;
    int function = compile_in_version(s, asked, text, n, name, vm, error);
    if (function != SCRIPT_UNREADABLE || asked == SCRIPT_LUA53)
        return function;
    size_t said = error->len;
    function = compile_in_version(s, SCRIPT_LUA53, text, n, name, vm, error);
    buf_truncate(error, function < 0 ? said : begin);
    return function;
}

/* NULL: an error was replied. */
static struct script_compiled *
remember_compiled(struct cmd *c, struct script_engine *s, const char sha[SCRIPT_SHA],
    uint32_t flags, struct script_vm *vm, int function)
{
    struct script_compiled *it = malloc(sizeof *it);
    if (it) {
        *it = (struct script_compiled){.flags = flags, .vm = vm, .function = function};
        memcpy(it->sha, sha, SCRIPT_SHA);
        if (hash_table_add(&s->compiled, &it->node, hash_of(sha)))
            return it;
    }
    free(it);
    vm->ops->forget(vm, function);
    cmd_error(c, "ERR out of process memory for scripts");
    return NULL;
}

struct script_compiled *
script_engine_compile(
    struct cmd *c, struct script_engine *s, const char sha[SCRIPT_SHA], const char *text, size_t n)
{
    struct script_head head;
    struct script_vm *vm;
    struct buf error;
    char wrong_line[256];
    struct script_compiled *known = find_compiled(s, sha);
    if (known)
        return known;
    const char *wrong = script_read_shebang(text, n, &head, wrong_line);
    if (wrong) {
        cmd_error(c, "ERR %s", wrong);
        return NULL;
    }
    buf_init(&error);
    int function = script_engine_load(
        s, head.asked, text + head.skip, n - head.skip, CHUNK, &vm, &error);
    if (function < 0)
        cmd_error(c, "ERR Error compiling script (new function): %.*s", (int)buf_pending(&error),
            buf_head(&error));
    buf_destroy(&error);
    return function < 0 ? NULL : remember_compiled(c, s, sha, head.flags, vm, function);
}

struct script_compiled *
script_engine_find(struct cmd *c, struct script_engine *s, const char sha[SCRIPT_SHA])
{
    struct buf text;
    struct script_compiled *it = find_compiled(s, sha);
    if (it)
        return it;
    buf_init(&text);
    bool found = script_store_find(c->engine, sha, &text);
    if (buf_failed(&text))
        c->tx->want = SHM_WANT_HEAP;
    else if (found)
        it = script_engine_compile(c, s, sha, buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
    return it;
}
