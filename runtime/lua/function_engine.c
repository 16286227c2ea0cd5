/* function_engine.c - compiles the store's libraries in this process (see function_engine.h). */
#include "runtime/lua/function_engine.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/lua/function_store.h"
#include "runtime/server/part.h"
#include "runtime/server/restoring.h"

static void
report_functions(struct engine *e)
{
    if (e->functions)
        script_engine_report(e, &e->functions->script);
}

static void
tidy_functions(struct engine *e)
{
    functions_tidy(e);
    atomic_store_explicit(&e->control->slot[e->slot].function_vm,
        e->functions ? script_engine_bytes(&e->functions->script) : 0, memory_order_relaxed);
}

static void
on_transaction_undone(struct cmd *c)
{
    if (!c->engine->functions)
        return;
    script_engine_drop_notes(c, &c->engine->functions->script);
    functions_undone(c->engine);
}

/* A wipe takes the libraries with the keys; FLUSHALL leaves them. */
static bool
db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    (void)db;
    if (shard == PART_ALL)
        function_store_wiped(e);
    return true;
}

const struct part part_functions = {.name = "functions",
    .shared = sizeof(struct restoring_sh),
    .start = restoring_start,
    .inherit = function_store_find_mark,
    .turn = report_functions,
    .regular = tidy_functions,
    .close = functions_close,
    .undone = on_transaction_undone,
    .rolled_back = functions_undone,
    .db_flushed = db_flushed};

#define NO_MEMORY "out of process memory for functions"

/* ---- the Lua state ---- */

/* Frees the libraries and their Lua state. */
static void
drop_libraries(struct functions *f)
{
    if (!script_engine_has_begun(&f->script))
        return;
    function_set_clear(&f->set);
    script_engine_end(&f->script);
    f->version = 0;
}

void
functions_close(struct engine *e)
{
    struct functions *f = e->functions;
    if (!f)
        return;
    drop_libraries(f);
    buf_destroy(&f->script.reply);
    buf_destroy(&f->script.log);
    buf_destroy(&f->script.calls.notes);
    free(f);
    e->functions = NULL;
}

struct function_loader
functions_loader(struct engine *e, int64_t limit_ms)
{
    return (struct function_loader){&e->functions->script, e->region, limit_ms};
}

/* ---- reading the store ---- */

/* The next text; false: that was all. */
static bool
next_text(const struct buf *texts, size_t *at, const char **code, size_t *len)
{
    if (*at == texts->len)
        return false;
    memcpy(len, texts->data + *at, sizeof *len);
    *code = texts->data + *at + sizeof *len;
    *at += sizeof *len + *len;
    return true;
}

/* Makes the set match the texts. */
static bool
sync_set_with_texts(struct engine *e, const struct buf *texts, struct buf *error)
{
    struct functions *f = e->functions;
    struct function_loader with = functions_loader(e, 0);
    const char *code;
    size_t len;
    uint64_t round = ++f->rounds;
    for (size_t at = 0; next_text(texts, &at, &code, &len);) {
        struct function_library *l = function_set_text(&f->set, code, len);
        if (l)
            l->seen = round;
    }
    for (struct function_library *l = f->set.first, *next; l; l = next) {
        next = l->next;
        if (l->seen != round)
            function_set_remove(&f->set, l);
    }
    for (size_t at = 0; next_text(texts, &at, &code, &len);)
        if (!function_set_text(&f->set, code, len) &&
            !function_set_load(&f->set, &with, code, len, false, error))
            return false;
    return true;
}

static bool
read_store(struct engine *e, struct buf *error)
{
    struct functions *f = e->functions;
    struct buf texts;
    uint64_t version = function_store_version(e);
    size_t said = f->script.log.len; /* the first load has logged these lines */
    buf_init(&texts);
    bool ok = function_store_copy(e, &texts);
    if (!ok)
        buf_append_str(error, NO_MEMORY);
    else
        ok = sync_set_with_texts(e, &texts, error);
    buf_truncate(&f->script.log, said);
    buf_destroy(&texts);
    /* The running transaction's changes may be undone. */
    f->version = ok && !shm_tx_holds(&e->tx, shm_region_common(e->region)) ? version : 0;
    return ok;
}

struct functions *
functions_open(struct engine *e, bool fresh, struct buf *error)
{
    if (!e->functions)
        e->functions = calloc(1, sizeof *e->functions);
    struct functions *f = e->functions;
    if (f)
        f->script.functions = true;
    if (f && f->script.run) /* a running function keeps the libraries of its start */
        return f;
    if (f && !shm_tx_holds(&e->tx, shm_region_common(e->region)))
        f->changed = false;
    bool current = fresh || (f && f->version == function_store_version(e));
    if (f && !current && function_store_count(e) == 0)
        drop_libraries(f);
    if (f)
        script_engine_make_room(&f->script);
    if (!f || (!script_engine_has_begun(&f->script) && !script_engine_begin(e, &f->script))) {
        buf_append_str(error, NO_MEMORY);
        return NULL;
    }
    return current || read_store(e, error) ? f : NULL;
}

void
functions_tidy(struct engine *e)
{
    struct functions *f = e->functions;
    if (f && !f->script.run && f->version != function_store_version(e) &&
        function_store_count(e) == 0)
        drop_libraries(f);
}

struct function_set *
functions_current(struct engine *e)
{
    struct functions *f = e->functions;
    bool current = f && script_engine_has_begun(&f->script) && !f->script.run &&
        f->version == function_store_version(e);
    return current ? &f->set : NULL;
}

void
functions_mark_current(struct engine *e)
{
    e->functions->version = function_store_version(e);
    e->functions->changed = true;
}

void
functions_undone(struct engine *e)
{
    if (!e->functions || !e->functions->changed)
        return;
    e->functions->version = 0;
    e->functions->changed = false;
}

struct functions *
functions_of(struct cmd *c)
{
    struct buf error;
    buf_init(&error);
    struct functions *f = functions_open(c->engine, false, &error);
    if (f)
        script_engine_mark(c->engine, &f->script);
    else
        cmd_error(c, "ERR %.*s", (int)buf_pending(&error), buf_head(&error));
    buf_destroy(&error);
    return f;
}

uint64_t
functions_count(struct engine *e)
{
    struct buf error;
    bool ready = atomic_load(&e->region->header->state) == SHM_REGION_READY;
    if (!ready || function_store_count(e) == 0)
        return 0;
    buf_init(&error);
    const struct functions *f = functions_open(e, false, &error);
    buf_destroy(&error);
    return f ? f->set.functions.count : 0;
}
