/* exec_limits.c - see exec_limits.h: the checks `database`, `memory`, `saves`, `log`, `restore`
 * and `move`. */
#include "runtime/exec/exec_limits.h"

#include <stdio.h>
#include <string.h>

#include "runtime/call/command_databases.h"
#include "runtime/call/command_table.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/multi.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"
#include "runtime/server/moving.h"
#include "runtime/server/refusals.h"
#include "runtime/server/restoring.h"

static const char saves_text[] =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). Please check the Redis logs for details about the RDB error.";
#define LOG_TEXT "MISCONF Errors writing to the AOF file: %s"

#define DATABASE_TEXT "OOM command not allowed when used memory > 'database-limit' of database %u."

static uint64_t
bytes_of(int argc, const struct resp_arg *argv)
{
    uint64_t bytes = 0;
    for (int i = 0; i < argc; i++)
        bytes += argv[i].len;
    return bytes;
}

/* MOVE needs no more memory in all, but it does in the target database. */
static bool
fills_database(const struct command_row *row)
{
    return (row->flags & CMD_DENYOOM) || row->databases == DATABASE_ARGS_MOVES;
}

/* Makes room in the database that r writes to. True: there is none, and it has replied the error.
 * Scripts are checked when they write (exec_refuses_database). */
static bool
lacks_room(const struct check_request *q, const struct command_request *r)
{
    struct session *s = q->session;
    if (!fills_database(r->row) && !(r->row->acl & ACL_SCRIPTING))
        return false;
    unsigned db = command_databases_target(r);
    enum evict_result room = evict_make_room_in(q->engine, db, bytes_of(r->argc, r->argv), s);
    q->engine->exec.database_waits = room == EVICT_LATER;
    if (room != EVICT_NOTHING || !fills_database(r->row))
        return false;
    db_usage_note_refused(q->engine, db);
    resp_out_errorf(q->out, DATABASE_TEXT, db);
    return true;
}

/* EXEC needs room in each database that its commands store in. */
static bool
lacks_room_for_multi(const struct check_request *q)
{
    const struct multi *m = q->session->multi;
    unsigned db = q->session->db;
    for (int i = 0; i < m->count && !q->engine->exec.database_waits; i++) {
        const struct multi_command *c = &m->command[i];
        const struct command_request r = {
            c->row, c->argc, c->argv, db, q->engine->region->databases};
        if (lacks_room(q, &r))
            return true;
        db = command_databases_after(&r);
    }
    return false;
}

/* May set session->room.waits, and then the request runs again. */
bool
check_database(const struct check_request *q)
{
    struct engine *e = q->engine;
    struct session *s = q->session;
    const struct command_request r = {q->row, q->argc, q->argv, q->db, e->region->databases};
    bool is_exec = s->multi && q->row->in_multi == IN_MULTI_EXEC;
    e->exec.database_waits = false;
    if (e->exec.busy || e->exec.gated || restoring_is_on(e->control))
        return false;
    return is_exec ? lacks_room_for_multi(q) : lacks_room(q, &r);
}

bool
exec_refuses_database(struct engine *e, const struct command_request *r, char *text, size_t room)
{
    if (config_number(e, PARAM_DATABASE_LIMIT) == 0 || e->exec.applies || e->tx.bare ||
        (r->row && !fills_database(r->row)))
        return false;
    unsigned db = r->row ? command_databases_target(r) : r->db;
    if (!evict_is_stuck(e, db))
        return false;
    db_usage_note_refused(e, db);
    snprintf(text, room, "-" DATABASE_TEXT, db);
    return true;
}

/* A queued command takes memory, so before Redis 7.2 any command in MULTI was refused. A script is
 * not refused here; exec.no_room makes its writes fail. May set session->room.waits, and then the
 * request runs again. */
bool
check_memory(const struct check_request *q)
{
    struct engine *e = q->engine;
    bool takes = (q->flags & CMD_DENYOOM) ||
        (multi_queues(q->session, q->row) && !redis_is(e, REDIS_7_2));
    if (e->exec.database_waits) { /* session->room is the database's for now */
        e->exec.database_waits = false;
        return false;
    }
    if (e->exec.busy || (!takes && !(q->row->acl & ACL_SCRIPTING)) || restoring_is_on(e->control)) {
        q->session->room.waits = false;
        return false;
    }
    uint64_t bytes = bytes_of(q->argc, q->argv);
    if (q->session->multi && q->row->in_multi == IN_MULTI_EXEC)
        bytes = q->session->multi->bytes;
    e->exec.no_room = evict_make_room(e, bytes, q->session) == EVICT_NOTHING;
    if (!takes || !e->exec.no_room)
        return false;
    refusals_count(e->region, REFUSAL_MAXMEMORY);
    resp_out_error(q->out, EXEC_OOM_TEXT);
    return true;
}

bool
exec_needs_saves(const struct engine *e)
{
    return config_yes(e, PARAM_STOP_WRITES_ON_BGSAVE_ERROR) && config_number(e, PARAM_SAVE) > 0;
}

bool
check_saves(const struct check_request *q)
{
    if (!exec_needs_saves(q->engine))
        return false;
    refusals_count(q->engine->region, REFUSAL_SNAPSHOT);
    resp_out_error(q->out, saves_text);
    return true;
}

bool
check_log(const struct check_request *q)
{
    refusals_count(q->engine->region, REFUSAL_LOG);
    resp_out_errorf(q->out, LOG_TEXT, strerror((int)q->engine->exec.log_errno));
    return true;
}

/* Administrative commands still run, so that sentinels and replicas can do their work. EXEC has the
 * flags of the commands that it will run. */
static bool
needs_data(const struct check_request *q)
{
    if ((q->flags & CMD_LOADING) || (q->row->flags & (CMD_ADMIN | CMD_ALLOW_BUSY)))
        return false;
    return (q->flags & (CMD_WRITE | CMD_READONLY | CMD_MAY_REPLICATE)) ||
        (command_acl(q->row) & (ACL_READ | ACL_WRITE | ACL_KEYSPACE | ACL_SCRIPTING));
}

bool
check_restore(const struct check_request *q)
{
    if (!needs_data(q) || !restoring_refuses(q->engine->control, q->session->id))
        return false;
    resp_out_error(q->out, RESTORING_TEXT);
    return true;
}

/* A tool that another one has replaced stays locked out after the switch too. In a cluster, the
 * check `slot` refuses its keys. Administrative writes still run, because an agent defines search
 * indexes with them. */
static bool
is_kept_out_by_move(const struct engine *e, const struct session *s)
{
    const bool was_tool = (s->flags & SESSION_FILLS) && !e->cluster;
    return (moving_is_on(e->control) || was_tool) && !moving_admits(e->control, s->id);
}

bool
check_move(const struct check_request *q)
{
    if (!(q->flags & CMD_WRITE) || (q->row->flags & CMD_ADMIN) ||
        !is_kept_out_by_move(q->engine, q->session))
        return false;
    resp_out_error(q->out, MOVING_TEXT);
    return true;
}

/* ---- scripts: the same checks as for a command, in Redis's order -------------------------------- */

static const struct command_row called = {
    .name = "a script's"}; /* the checks need only its flags */

/* Copies the error that a check has replied into b, without its line ending, and frees b. */
static bool
copy_error_text(struct buf *b, char *text, size_t room)
{
    if (buf_failed(b))
        snprintf(text, room, "-" EXEC_OOM_TEXT);
    else if (buf_pending(b) > 2)
        snprintf(text, room, "%.*s", (int)buf_pending(b) - 2, buf_head(b));
    buf_destroy(b);
    return true;
}

bool
exec_refuses_writes(struct engine *e, char *text, size_t room)
{
    struct buf b;
    struct resp_out out = {.buf = &b, .version = 2};
    const struct check_request q = {.engine = e, .row = &called, .flags = CMD_WRITE, .out = &out};
    const struct exec_state *x = &e->exec;
    bool too_few = config_number(e, PARAM_MIN_REPLICAS_TO_WRITE) != 0 && !x->follows;
    if (x->applies) /* the primary has accepted it */
        return false;
    buf_init(&b);
    return ((x->follows && check_readonly(&q)) || (x->saves_fail && check_saves(&q)) ||
               (x->log_errno && check_log(&q)) || (too_few && check_replicas(&q)) ||
               check_unmanaged(&q)) &&
        copy_error_text(&b, text, room);
}

bool
exec_refuses_script_writes(const struct cmd *c, char *text, size_t room)
{
    if (exec_refuses_writes(c->engine, text, room))
        return true;
    if (c->tx->bare || c->engine->exec.applies || !is_kept_out_by_move(c->engine, c->session))
        return false;
    snprintf(text, room, "-" MOVING_TEXT);
    return true;
}

bool
exec_refuses_stale(struct engine *e, char *text, size_t room)
{
    struct buf b;
    struct resp_out out = {.buf = &b, .version = 2};
    const struct check_request q = {.engine = e, .row = &called, .out = &out};
    if (!e->exec.stale || e->exec.applies)
        return false;
    buf_init(&b);
    return check_masterdown(&q) && copy_error_text(&b, text, room);
}
