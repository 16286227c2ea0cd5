/* cmd_function.c - FCALL and FUNCTION.
 *
 * A library is compiled before any lock is taken. If another process changes the libraries before
 * the command has the locks, it runs again.
 *
 * Process: workers, loaders. Locks: function_store.h's; script_run.c takes those of the commands.
 * Crash: changes are the transaction's.
 */
#include "runtime/lua/cmd_script.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/glob.h"
#include "lib/format/rdb_function.h"
#include "lib/format/reserved.h"
#include "runtime/lua/function_engine.h"
#include "runtime/lua/function_store.h"
#include "runtime/lua/script_run.h"
#include "runtime/server/control.h"
#include "runtime/value/type_rdb.h"

#define LOAD_LIMIT_MS 500

static void
reply_error(struct cmd *c, const struct buf *text)
{
    cmd_error(c, "ERR %.*s", (int)buf_pending(text), buf_head(text));
}

/* ---- FCALL ----------------------------------------------------------------------------------- */

static void
call_function(struct cmd *c, bool read_only)
{
    struct script_invocation what = {
        .read_only = read_only, .libraries = function_store_version(c->engine)};
    struct functions *f = functions_of(c);
    if (!f)
        return;
    const struct function *function = function_set_find(&f->set, cmd_arg(c, 1), cmd_arg_len(c, 1));
    if (!function) {
        cmd_error(c, "ERR Function not found");
        return;
    }
    if (!script_read_keys(c, &what, "ERR Bad number of keys provided"))
        return;
    what.flags = function->flags;
    what.vm = function->library->vm;
    what.function = function->ref;
    snprintf(what.name, sizeof what.name, "%s", function->name);
    script_run(c, &f->script, &what);
}

void
cmd_fcall(struct cmd *c)
{
    call_function(c, false);
}

void
cmd_fcall_ro(struct cmd *c)
{
    call_function(c, true);
}

uint64_t
cmd_fcall_declared(struct engine *e, int argc, const struct resp_arg *argv)
{
    struct buf error;
    (void)argc;
    buf_init(&error);
    struct functions *all = functions_open(e, false, &error);
    const struct function *f = all ? function_set_find(&all->set, argv[1].data, argv[1].len) : NULL;
    buf_destroy(&error);
    return !f ? 0 : f->flags & SCRIPT_NO_WRITES ? CMD_READONLY : CMD_WRITE;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Takes the locks. False: tx->want; maybe because others have changed libraries since this
 * version. */
static bool
enter_at_version(struct cmd *c, uint64_t version)
{
    if (!function_store_enter(c))
        return false;
    if (function_store_version(c->engine) == version)
        return true;
    c->tx->want = SHM_WANT_SHARDS; /* the same ones again */
    return false;
}

static bool
store_library(struct cmd *c, const struct function_library *l)
{
    return function_store_put(c, l->name, strlen(l->name), l->code, l->len);
}

static bool
is_from_client(const struct cmd *c)
{
    return !c->tx->bare && !c->engine->exec.applies;
}

/* A function of that name would keep replicas from loading the reserved library. */
static bool
takes_name(const struct function_library *l, const char *name)
{
    for (const struct function *f = l->first; f; f = f->next)
        if (strcasecmp(f->name, name) == 0)
            return true;
    return strcmp(l->name, name) == 0;
}

/* True: an error was replied. */
static bool
refuses_name(struct cmd *c, const struct function_library *l)
{
    for (enum reserved_id id = 0; id < RESERVED_NONE && is_from_client(c); id++) {
        const struct reserved_row *row = &reserved_rows[id];
        if (takes_name(l, row->name)) {
            cmd_error(c, "ERR The library name %s is reserved%s", row->name, row->why);
            return true;
        }
    }
    return false;
}

/* Returns the index of the text, after the options; 0: an error was replied. */
static int
read_options(struct cmd *c, bool *replace)
{
    for (int i = 2; i < c->argc - 1; i++) {
        if (!cmd_arg_is(c, i, "replace")) {
            cmd_error(c, "ERR Unknown option given: %.*s", (int)cmd_arg_len(c, i), cmd_arg(c, i));
            return 0;
        }
        *replace = true;
    }
    return c->argc - 1;
}

void
cmd_function_load(struct cmd *c)
{
    bool replace = false;
    struct buf error;
    uint64_t version = function_store_version(c->engine);
    int text = read_options(c, &replace);
    struct functions *f = text ? functions_of(c) : NULL;
    if (!f)
        return;
    buf_init(&error);
    struct function_loader with = functions_loader(
        c->engine, is_from_client(c) ? LOAD_LIMIT_MS : 0);
    const struct function_library *l = function_set_load(
        &f->set, &with, cmd_arg(c, text), cmd_arg_len(c, text), replace, &error);
    if (!l) {
        reply_error(c, &error);
    } else {
        f->version = 0; /* the store has yet to get it */
        if (!refuses_name(c, l) && enter_at_version(c, version) && store_library(c, l)) {
            functions_mark_current(c->engine);
            c->dirty++;
            resp_out_bulk_str(c->out, l->name);
        }
    }
    buf_destroy(&error);
}

void
cmd_function_delete(struct cmd *c)
{
    bool found = false;
    bool hidden = is_from_client(c) &&
        reserved_is(reserved_of_name(cmd_arg(c, 2), cmd_arg_len(c, 2)), RESERVED_HIDDEN);
    if (!function_store_enter(c))
        return;
    struct function_set *set = functions_current(c->engine);
    if (!hidden && !function_store_delete(c, cmd_arg(c, 2), cmd_arg_len(c, 2), &found))
        return;
    if (set) {
        struct function_library *l = function_set_library(set, cmd_arg(c, 2), cmd_arg_len(c, 2));
        if (found && l) /* no set has the receipts */
            function_set_remove(set, l);
        functions_mark_current(c->engine);
    }
    if (!found) {
        cmd_error(c, "ERR Library not found");
        return;
    }
    c->dirty++;
    resp_out_ok(c->out);
}

void
cmd_function_flush(struct cmd *c)
{
    if (c->argc > 3) {
        cmd_error_subcommand(c);
        return;
    }
    if (c->argc == 3 && !cmd_arg_is(c, 2, "sync") && !cmd_arg_is(c, 2, "async")) {
        cmd_error(c, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        return;
    }
    if (!function_store_enter(c) || !function_store_flush(c))
        return;
    c->dirty++;
    resp_out_ok(c->out);
}

/* ---- DUMP and RESTORE ------------------------------------------------------------------------ */

void
cmd_function_dump(struct cmd *c)
{
    struct functions *f = functions_of(c);
    struct buf payload;
    bool compress = config_yes(c->engine, PARAM_RDBCOMPRESSION);
    if (!f)
        return;
    buf_init(&payload);
    for (const struct function_library *l = function_set_sorted(&f->set); l; l = l->next)
        rdb_function_write(&payload, l->code, l->len, compress ? RDB_COMPRESS : RDB_PLAIN);
    type_rdb_save_footer(&payload);
    if (buf_failed(&payload))
        cmd_error(c, "ERR out of process memory for functions");
    else
        resp_out_bulk(c->out, buf_head(&payload), buf_pending(&payload));
    buf_destroy(&payload);
}

enum policy { APPEND, REPLACE, FLUSH };

static bool
read_policy(struct cmd *c, enum policy *policy)
{
    static const char *const words[] = {"append", "replace", "flush"};
    *policy = APPEND;
    if (c->argc > 4) {
        cmd_error_subcommand(c);
        return false;
    }
    if (c->argc == 3)
        return true;
    for (unsigned i = 0; i < sizeof words / sizeof words[0]; i++)
        if (cmd_arg_is(c, 3, words[i])) {
            *policy = i;
            return true;
        }
    cmd_error(
        c, "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    return false;
}

/* Compiles the next library of a payload. */
static bool
load_next(struct rdb_read *r, struct function_set *set, const struct function_loader *with,
    struct buf *error)
{
    struct buf text;
    unsigned opcode = r->bytes[r->at++];
    if (opcode != RDB_OP_FUNCTION2 && opcode != RDB_OP_FUNCTION_PRE_GA) {
        buf_append_str(error, "given type is not a function");
        return false;
    }
    buf_init(&text);
    bool ok = rdb_function_read(r, opcode, &text) && !buf_failed(&text);
    if (!ok)
        buf_append_str(error, "Failed loading library payload");
    else
        ok = function_set_load(set, with, buf_head(&text), buf_pending(&text), false, error);
    buf_destroy(&text);
    return ok;
}

/* Puts the libraries of a payload in the store. */
static void
store_payload(struct cmd *c, const struct function_set *set, enum policy policy, uint64_t version)
{
    for (const struct function_library *l = set->first; l; l = l->next)
        if (refuses_name(c, l))
            return;
    if (!enter_at_version(c, version) || (policy == FLUSH && !function_store_flush(c)))
        return;
    for (const struct function_library *l = set->first; l; l = l->next)
        if (!store_library(c, l))
            return;
    c->dirty++;
    resp_out_ok(c->out);
}

void
cmd_function_restore(struct cmd *c)
{
    enum policy policy;
    struct buf error;
    struct function_set set = {0};
    uint64_t version = function_store_version(c->engine);
    if (!read_policy(c, &policy))
        return;
    if (!type_rdb_verify(
            cmd_arg(c, 2), cmd_arg_len(c, 2), !atomic_load(&c->engine->control->sums_off))) {
        cmd_error(c, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    struct functions *f = functions_of(c);
    if (!f)
        return;
    struct function_loader with = functions_loader(c->engine, 0);
    struct rdb_read r = rdb_read_of(cmd_arg(c, 2), 0, cmd_arg_len(c, 2) - TYPE_RDB_FOOTER);
    bool ok = true;
    buf_init(&error);
    while (ok && rdb_read_left(&r) > 0)
        ok = load_next(&r, &set, &with, &error);
    if (ok && (policy == FLUSH || function_set_may_join(&f->set, &set, policy == REPLACE, &error)))
        store_payload(c, &set, policy, version);
    else
        reply_error(c, &error);
    function_set_clear(&set);
    buf_destroy(&error);
}

/* ---- LIST ---- */

static void
reply_function(struct cmd *c, const struct function *f)
{
    unsigned flags = 0;
    resp_out_map(c->out, 3);
    resp_out_bulk_str(c->out, "name");
    resp_out_bulk_str(c->out, f->name);
    resp_out_bulk_str(c->out, "description");
    if (f->description)
        resp_out_bulk(c->out, f->description, f->description_len);
    else
        resp_out_null(c->out);
    resp_out_bulk_str(c->out, "flags");
    for (const struct script_flag_name *n = script_flag_names; n->name; n++)
        flags += (f->flags & n->flag) != 0;
    resp_out_set(c->out, flags);
    for (const struct script_flag_name *n = script_flag_names; n->name; n++)
        if (f->flags & n->flag)
            resp_out_simple(c->out, n->name);
}

static void
reply_library(struct cmd *c, const struct function_library *l, bool with_code)
{
    size_t functions = 0;
    for (const struct function *f = l->first; f; f = f->next)
        functions++;
    resp_out_map(c->out, with_code ? 4 : 3);
    resp_out_bulk_str(c->out, "library_name");
    resp_out_bulk_str(c->out, l->name);
    resp_out_bulk_str(c->out, "engine");
    resp_out_bulk_str(c->out, l->vm->ops->engine);
    resp_out_bulk_str(c->out, "functions");
    resp_out_array(c->out, functions);
    for (const struct function *f = l->first; f; f = f->next)
        reply_function(c, f);
    if (!with_code)
        return;
    resp_out_bulk_str(c->out, "library_code");
    resp_out_bulk(c->out, l->code, l->len);
}

struct list_options {
    bool with_code;
    int pattern; /* argument, 0: none */
};

static bool
read_list_options(struct cmd *c, struct list_options *o)
{
    for (int i = 2; i < c->argc; i++) {
        if (!o->with_code && cmd_arg_is(c, i, "withcode")) {
            o->with_code = true;
        } else if (!o->pattern && cmd_arg_is(c, i, "libraryname")) {
            if (i == c->argc - 1) {
                cmd_error(c, "ERR library name argument was not given");
                return false;
            }
            o->pattern = ++i;
        } else {
            cmd_error(c, "ERR Unknown argument %.*s", (int)cmd_arg_len(c, i), cmd_arg(c, i));
            return false;
        }
    }
    return true;
}

/* Appends a text in lower case, because patterns of names ignore case. */
static void
add_lower(struct buf *to, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        buf_append(to, &(char){(char)tolower((unsigned char)text[i])}, 1);
}

static bool
matches_pattern(struct cmd *c, const struct list_options *o, const struct function_library *l)
{
    struct buf text;
    if (!o->pattern)
        return true;
    size_t len = cmd_arg_len(c, o->pattern);
    buf_init(&text);
    add_lower(&text, cmd_arg(c, o->pattern), len);
    add_lower(&text, l->name, strlen(l->name));
    bool fits = !buf_failed(&text) && glob_match(text.data, len, text.data + len, text.len - len);
    c->out->buf->failed |= buf_failed(&text);
    buf_destroy(&text);
    return fits;
}

void
cmd_function_list(struct cmd *c)
{
    struct list_options o = {0};
    size_t shown = 0;
    struct functions *f = read_list_options(c, &o) ? functions_of(c) : NULL;
    if (!f)
        return;
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (const struct function_library *l = function_set_sorted(&f->set); l; l = l->next) {
        if (!matches_pattern(c, &o, l))
            continue;
        reply_library(c, l, o.with_code);
        shown++;
    }
    resp_out_deferred_array(c->out, place, shown);
}

/* ---- STATS and KILL ---- */

/* The next word of a call, at *at. */
static void
reply_word(struct cmd *c, const char **at)
{
    uint32_t n;
    memcpy(&n, *at, sizeof n);
    resp_out_bulk(c->out, *at + sizeof n, n);
    *at += sizeof n + n;
}

static void
reply_running(struct cmd *c, const struct script_busy_function *f)
{
    const char *at = f->call.call, *end = at + f->call.len;
    resp_out_map(c->out, 3);
    resp_out_bulk_str(c->out, "name");
    reply_word(c, &at);
    resp_out_bulk_str(c->out, "command");
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    size_t words = 0;
    for (; at < end; words++)
        reply_word(c, &at);
    resp_out_deferred_array(c->out, place, words);
    resp_out_bulk_str(c->out, "duration_ms");
    resp_out_int(c->out, f->ms);
}

static void
reply_engine(struct cmd *c, const char *engine, const struct function_count *count)
{
    resp_out_bulk_str(c->out, engine);
    resp_out_map(c->out, 2);
    resp_out_bulk_str(c->out, "libraries_count");
    resp_out_int(c->out, (int64_t)count->libraries);
    resp_out_bulk_str(c->out, "functions_count");
    resp_out_int(c->out, (int64_t)count->functions);
}

void
cmd_function_stats(struct cmd *c)
{
    struct script_busy_function running;
    bool runs = script_busy_find_function(c->engine, &running);
    const char *busy = runs ? NULL : script_busy_refusal(c->engine);
    if (busy) {
        cmd_error(c, "%s", busy);
        return;
    }
    const struct functions *f = functions_of(c);
    if (!f)
        return;
    resp_out_map(c->out, 2);
    resp_out_bulk_str(c->out, "running_script");
    if (runs)
        reply_running(c, &running);
    else
        resp_out_null(c->out);
    resp_out_bulk_str(c->out, "engines");
    const struct function_count *counts = f->set.counts;
    bool both = counts[SCRIPT_LUA53].libraries > 0; /* redis-server has one */
    resp_out_map(c->out, 1 + both);
    reply_engine(c, script_ops_51.engine, &counts[SCRIPT_LUA51]);
    if (both)
        reply_engine(c, script_ops_53.engine, &counts[SCRIPT_LUA53]);
}

void
cmd_function_kill(struct cmd *c)
{
    script_kill(c, false);
}
