/* script_api.c - implements the functions of the table `redis` (see script_api.h).
 *
 * Source: redis-server's documentation of its Lua API, and what version 7.0.15 answers.
 */
#include "runtime/acl/acl_permit.h"
#include "runtime/lua/script_api.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/base/decimal.h"
#include "lib/base/log/log.h"
#include "lib/base/ticks.h"
#include "runtime/call/command_databases.h"
#include "runtime/call/command_table.h"
#include "runtime/config/redis_version.h"
#include "runtime/exec/exec_limits.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/lua/script_reply.h"
#include "runtime/lua/script_run.h"
#include "runtime/lua/script_vm.h"
#include "runtime/observe/admin_log.h"
#include "runtime/observe/monitor.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"
#include "runtime/server/refusals.h"

#define NUMBER_TEXT 32
#define WHOLE_MAX 1e16
#define FEW 16
#define SAID_MAX (1u << 20) /* bytes; as much as the log takes at once */
#define REPL_AOF 1
#define REPL_REPLICA 2

static struct script_engine *
engine_of(lua_State *lua)
{
    return script_vm_of(lua)->owner;
}

static void
push_error(lua_State *lua, const char *text)
{
    script_reply_push_error(lua, text, strlen(text));
}

static int
raise_error(lua_State *lua, const char *text)
{
    push_error(lua, text);
    return lua_error(lua);
}

/* The script that runs; raises an error if there is none. */
static struct script_run *
run_of(lua_State *lua, const char *function)
{
    struct script_run *run = engine_of(lua)->run;
    if (!run)
        raise_error(lua,
            lua_pushfstring(
                lua, "redis.%s can only be called inside a script invocation", function));
    return run;
}

static const char explain; /* key of the function in the registry */

void
script_api_push_explain(lua_State *lua)
{
    script_vm_push_kept(lua, &explain);
}

static int
explain_error(lua_State *lua)
{
    lua_Debug at;
    if (!lua_istable(lua, 1)) {
        lua_getglobal(lua, "tostring");
        lua_pushvalue(lua, 1);
        lua_call(lua, 1, 1);
        const char *text = lua_tostring(lua, -1);
        lua_createtable(lua, 0, 3);
        lua_pushfstring(lua, "ERR %s", text ? text : "");
        lua_setfield(lua, -2, "err");
        lua_replace(lua, 1);
    }
    lua_settop(lua, 1);
    bool known = lua_getstack(lua, 1, &at) && lua_getinfo(lua, "S", &at);
    if (known && strcmp(at.what, "C") == 0) /* report its caller instead */
        known = lua_getstack(lua, 2, &at);
    if (known && lua_getinfo(lua, "Sl", &at)) {
        lua_pushstring(lua, at.source);
        lua_setfield(lua, 1, "source");
        lua_pushinteger(lua, at.currentline);
        lua_setfield(lua, 1, "line");
    }
    return 1;
}

/* ---- redis.call, redis.pcall ----------------------------------------------------------------- */

/* Room for the first arguments of a call, so that most calls leave no garbage in Lua. */
struct inline_arguments {
    struct resp_arg argv[FEW];
    char number[FEW][NUMBER_TEXT];
};

/* Writes the number at the index as "%.17g" would. That format is slow, so whole numbers take a
 * shortcut. */
static size_t
write_number(lua_State *lua, int index, char text[NUMBER_TEXT])
{
    lua_Number x = lua_tonumber(lua, index);
    bool whole = lua_both_is_integer(lua, index) ||
        (fabs(x) < WHOLE_MAX && x == trunc(x) && !(x == 0 && signbit(x)));
    size_t n = whole ? decimal_write(lua_both_whole(lua, index), text)
                     : (size_t)snprintf(text, NUMBER_TEXT, "%.17g", x);
    text[n] = '\0';
    return n;
}

/* The call's arguments, which stay on the stack meanwhile, in `few` if they have room there;
 * numbers are written with all their digits. NULL: an error is on top. */
static struct resp_arg *
read_call_arguments(lua_State *lua, struct inline_arguments *few, int *argc)
{
    int n = *argc = lua_gettop(lua);
    if (n <= 0) {
        push_error(lua, "Please specify at least one argument for this redis lib call");
        return NULL;
    }
    /* Lua gives a C function LUA_MINSTACK places, also when its arguments fill the stack's
     * limit. */
    struct resp_arg *argv = n <= FEW ? few->argv : lua_newuserdata(lua, (size_t)n * sizeof *argv);
    for (int i = 1; i <= n; i++) {
        int type = lua_type(lua, i);
        if (type == LUA_TNUMBER && i <= FEW) {
            char *text = few->number[i - 1];
            argv[i - 1] = (struct resp_arg){.data = text, .len = write_number(lua, i, text)};
            continue;
        }
        if (type == LUA_TNUMBER) {
            char text[NUMBER_TEXT];
            lua_pushlstring(lua, text, write_number(lua, i, text));
            lua_replace(lua, i);
        } else if (type != LUA_TSTRING) {
            push_error(lua, "Lua redis lib command arguments must be strings or integers");
            return NULL;
        }
        size_t len;
        const char *data = lua_tolstring(lua, i, &len);
        argv[i - 1] = (struct resp_arg){.data = data, .len = len};
    }
    return argv;
}

/* Why a script may not call the command now; NULL: it may. */
static const char *
call_refusal(const struct script_run *run, const struct command_row *row, int argc,
    const struct resp_arg *argv, char text[512])
{
    struct engine *e = run->block.outer->engine;
    if (!row || !row->run)
        return "Unknown Redis command called from script";
    if (!command_takes(row, argc))
        return "Wrong number of args calling Redis command from script";
    if ((command_flags(e, row) & CMD_NOSCRIPT) && !atomic_load(&e->control->scripts_call_all))
        return "This Redis command is not allowed from script";
    const char *denied = acl_permit_called(e, run->block.outer->session, row, argc, argv);
    if (denied)
        return denied;
    if (run->rolls_back && command_is_irreversible(row)) {
        snprintf(text, 512,
            "'%s' cannot be rolled back: call it outside the script, or run the script without "
            "rollback-on-error",
            row->name);
        return text;
    }
    if (!(row->flags & CMD_STALE) && exec_refuses_stale(e, text, 512))
        return "Can not execute the command on a stale replica";
    if (e->exec.follows && (denied = role_refuses_read(e, row, row->flags)) != NULL)
        return denied;
    if (!run->may_write && (row->flags & (CMD_WRITE | CMD_MAY_REPLICATE)))
        return "Write commands are not allowed from read-only scripts.";
    if (!(row->flags & CMD_WRITE) || run->wrote)
        return NULL;
    if (exec_refuses_script_writes(run->block.outer, text, 512))
        return text;
    if (run->over_limit && (row->flags & CMD_DENYOOM) && !(run->what->flags & SCRIPT_ALLOW_OOM)) {
        refusals_count(e->region, REFUSAL_MAXMEMORY);
        return "-" EXEC_OOM_TEXT;
    }
    const struct command_request r = {
        row, argc, argv, run->block.outer->session->db, e->region->databases};
    if (!(run->what->flags & SCRIPT_ALLOW_OOM) && exec_refuses_database(e, &r, text, 512))
        return text;
    return NULL;
}

/* Runs the command and pushes its reply; *ns: how long that took. False: an error was pushed,
 * because its keys are another node's. */
static bool
call_command(lua_State *lua, struct script_engine *s, const struct command_row *row, int argc,
    const struct resp_arg *argv, uint64_t *ns)
{
    struct script_run *run = s->run;
    struct shm_tx *tx = run->block.outer->tx;
    struct resp_out out = redis_out(run->block.outer->engine, run->resp, run->reply);
    struct cmd c = {.row = row, .argc = argc, .argv = argv, .out = &out};
    size_t record = tx->active ? tx->record_len : 0;
    uint32_t effects = tx->active ? tx->record_effects : 0;
    uint64_t ns_per_tick = run->timer.ns_per_tick;
    uint64_t begin = ticks_now(ns_per_tick);
    if (exec_timer_is_due(&run->timer, begin)) { /* a few instructions may call slow commands */
        script_vm_look(lua);
        begin = ticks_now(ns_per_tick);
    }
    buf_clear(run->reply, 1 << 16);
    if (!exec_block_expect_next(&run->block, &c))
        tx->want = SHM_WANT_HEAP;
    bool ran = tx->want == SHM_WANT_NOTHING &&
        script_take_shards(run->block.outer, run->block.shards);
    ran = ran && exec_block_run(&run->block, &c);
    if (ran && run->block.refused) {
        push_error(lua, run->block.refused);
        return false;
    }
    if (ran && buf_failed(run->reply))
        tx->want = SHM_WANT_HEAP; /* else the script would end without a reply */
    if (!ran || tx->want != SHM_WANT_NOTHING) {
        script_stop(s);
        raise_error(lua, "the script was stopped");
    }
    if (run->silent) {
        tx->record_len = record;
        tx->record_effects = effects;
    }
    *ns = ticks_to_ns(ns_per_tick, ticks_now(ns_per_tick) - begin);
    buf_append(run->reply, "", 1);
    admin_log_called(&c);
    monitor_note_called(c.engine, run->block.outer, &c);
    lua_settop(lua, 0); /* the arguments may fill the stack, and the reply needs room */
    script_reply_push(lua, buf_head(run->reply));
    return true;
}

/* Notes the call for the statistics. An error on top is marked as redis-server marks it: it is
 * counted. */
static void
note_call(lua_State *lua, struct script_engine *s, const struct command_row *row, uint64_t ns,
    bool refused, bool failed)
{
    size_t n = 0;
    const char *error = NULL;
    if (failed) {
        lua_pushboolean(lua, 1);
        lua_setfield(lua, -2, SCRIPT_COUNTED);
        lua_getfield(lua, -1, "err");
        error = lua_tolstring(lua, -1, &n);
        lua_pop(lua, 1); /* the table has it */
    }
    if (refused)
        script_calls_refused(&s->calls, row, error, n);
    else
        script_calls_ran(&s->calls, row, ns, error, n);
}

static int
call_or_pcall(lua_State *lua, bool raises)
{
    struct script_engine *s = engine_of(lua);
    struct script_run *run = run_of(lua, "call/pcall");
    struct inline_arguments few;
    char text[512];
    int argc;
    const struct resp_arg *argv = read_call_arguments(lua, &few, &argc);
    if (!argv)
        return raises ? lua_error(lua) : 1;
    const struct command_row *row = command_find(argv[0].data, argv[0].len);
    if (row && row->subs && argc > 1)
        row = command_find_sub(row, argv[1].data, argv[1].len);
    const char *wrong = call_refusal(run, row, argc, argv, text);
    uint64_t ns = 0;
    if (wrong)
        push_error(lua, wrong);
    bool refused = wrong || !call_command(lua, s, row, argc, argv, &ns);
    bool failed = refused || *buf_head(run->reply) == '-';
    note_call(lua, s, row, ns, refused, failed);
    return failed && raises ? lua_error(lua) : 1;
}

static int
redis_call(lua_State *lua)
{
    return call_or_pcall(lua, true);
}

static int
redis_pcall(lua_State *lua)
{
    return call_or_pcall(lua, false);
}

/* ---- the other functions ---- */

static int
redis_sha1hex(lua_State *lua)
{
    char sha[SCRIPT_SHA];
    size_t n;
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "wrong number of arguments");
    const char *text = lua_tolstring(lua, 1, &n);
    script_vm_look(lua); /* the text may be long */
    script_sha(text ? text : "", text ? n : 0, sha);
    lua_pushlstring(lua, sha, sizeof sha);
    return 1;
}

/* Is the one argument a string? Else an error is on top. */
static bool
has_text(lua_State *lua)
{
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING)
        return true;
    push_error(lua, "wrong number or type of arguments");
    return false;
}

static int
redis_error_reply(lua_State *lua)
{
    if (!has_text(lua))
        return 1;
    const char *text = lua_tostring(lua, 1);
    if (*text != '-')
        text = lua_pushfstring(lua, "-%s", text);
    push_error(lua, text);
    return 1;
}

static int
redis_status_reply(lua_State *lua)
{
    if (!has_text(lua))
        return 1;
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
    return 1;
}

static int
redis_setresp(lua_State *lua)
{
    struct script_run *run = run_of(lua, "setresp");
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "redis.setresp() requires one argument.");
    int64_t version = lua_both_whole(lua, 1);
    if (version != 2 && version != 3)
        return raise_error(lua, "RESP version must be 2 or 3.");
    run->resp = (int)version;
    return 0;
}

static int
redis_set_repl(lua_State *lua)
{
    struct script_run *run = run_of(lua, "set_repl");
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "redis.set_repl() requires two arguments.");
    int flags = (int)lua_tonumber(lua, 1);
    if (flags & ~(REPL_AOF | REPL_REPLICA))
        return raise_error(
            lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    run->silent = flags == 0; /* replicas and the append-only file get the same log */
    return 0;
}

/* Appends text, up to the length of a log line. */
static void
append_log_text(struct buf *log, size_t begin, const char *text)
{
    size_t room = begin + LOG_TEXT_MAX - log->len;
    buf_append(log, text, strnlen(text, room));
}

/* The lines are kept until the script commits, so a script that runs again logs them once. Lines
 * beyond SAID_MAX are lost. */
static int
redis_log(lua_State *lua)
{
    struct script_engine *s = engine_of(lua);
    int n = lua_gettop(lua);
    if (n < 2)
        return raise_error(lua, "redis.log() requires two arguments or more.");
    if (!lua_isnumber(lua, 1))
        return raise_error(lua, "First argument must be a number (log level).");
    int level = (int)lua_tonumber(lua, 1);
    if (level < LOG_LEVEL_DEBUG || level > LOG_LEVEL_WARNING)
        return raise_error(lua, "Invalid debug level.");
    char mark = (char)level;
    for (int i = 2; i <= n; i++)
        lua_tostring(lua, i); /* may raise an error, which must not come in the middle of a line */
    if (!log_wants((enum log_level)level) || buf_pending(&s->log) >= SAID_MAX)
        return 0;
    size_t begin = s->log.len;
    buf_append(&s->log, &mark, 1);
    for (int i = 2; i <= n; i++) {
        const char *text = lua_tostring(lua, i);
        if (!text)
            continue;
        if (i > 2)
            append_log_text(&s->log, begin, " ");
        append_log_text(&s->log, begin, text);
    }
    buf_append(&s->log, "", 1);
    if (buf_failed(&s->log)) { /* a line is there whole or not at all */
        buf_truncate(&s->log, begin);
        s->log.failed = false;
    }
    return 0;
}

static int
redis_acl_check_cmd(lua_State *lua)
{
    struct inline_arguments few;
    int argc;
    const struct script_run *run = run_of(lua, "acl_check_cmd");
    const struct resp_arg *argv = read_call_arguments(lua, &few, &argc);
    if (!argv)
        return lua_error(lua);
    const struct command_row *row = command_find(argv[0].data, argv[0].len);
    if (row && row->subs && argc > 1)
        row = command_find_sub(row, argv[1].data, argv[1].len);
    if (!row || !command_takes(row, argc))
        return raise_error(lua, "Invalid command passed to redis.acl_check_cmd()");
    lua_pushboolean(lua, acl_permit_would_allow(run->block.outer, row, argc, argv));
    return 1;
}

/* Scripts are always logged by their effects. */
static int
redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, 1);
    return 1;
}

/* There is no debugger. */
static int
redis_breakpoint(lua_State *lua)
{
    lua_pushboolean(lua, 0);
    return 1;
}

static int
redis_debug(lua_State *lua)
{
    (void)lua;
    return 0;
}

static const luaL_Reg functions[] = {
    {"acl_check_cmd", redis_acl_check_cmd},
    {"breakpoint", redis_breakpoint},
    {"call", redis_call},
    {"debug", redis_debug},
    {"error_reply", redis_error_reply},
    {"log", redis_log},
    {"pcall", redis_pcall},
    {"replicate_commands", redis_replicate_commands},
    {"set_repl", redis_set_repl},
    {"setresp", redis_setresp},
    {"sha1hex", redis_sha1hex},
    {"status_reply", redis_status_reply},
    {NULL, NULL},
};

static const struct {
    const char *name;
    int value;
} constants[] = {
    {"LOG_DEBUG", LOG_LEVEL_DEBUG},
    {"LOG_VERBOSE", LOG_LEVEL_VERBOSE},
    {"LOG_NOTICE", LOG_LEVEL_NOTICE},
    {"LOG_WARNING", LOG_LEVEL_WARNING},
    {"REPL_NONE", 0},
    {"REPL_AOF", REPL_AOF},
    {"REPL_SLAVE", REPL_REPLICA},
    {"REPL_REPLICA", REPL_REPLICA},
    {"REPL_ALL", REPL_AOF | REPL_REPLICA},
};

/* os.clock of Redis 7.4: seconds of processor time that the process has used. Not by clock(), which
 * stands still in what is linked for Lua 5.3 (script_inner53.c). */
static int
os_clock(lua_State *lua)
{
    struct timespec used;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    lua_pushnumber(lua, (lua_Number)used.tv_sec + (lua_Number)used.tv_nsec / 1e9);
    return 1;
}

/* Adds the names that came after Redis 7.0; `server` is Valkey's name for `redis`. */
static void
add_later_names(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, os_clock);
    lua_setfield(lua, -2, "clock");
    lua_setglobal(lua, "os");
    lua_getglobal(lua, "redis");
    lua_setglobal(lua, "server");
}

void
script_api_open(lua_State *lua)
{
    lua_newtable(lua);
    lua_both_register(lua, functions);
    for (size_t i = 0; i < sizeof constants / sizeof constants[0]; i++) {
        lua_pushinteger(lua, constants[i].value);
        lua_setfield(lua, -2, constants[i].name);
    }
    const struct control_sh *control = script_vm_of(lua)->owner->control;
    lua_pushstring(lua, control->redis_version);
    lua_setfield(lua, -2, "REDIS_VERSION");
    lua_pushinteger(lua, (lua_Integer)control->redis_number);
    lua_setfield(lua, -2, "REDIS_VERSION_NUM");
    lua_setglobal(lua, "redis");
    if (control->redis_number >= REDIS_7_4)
        add_later_names(lua);
    lua_pushcfunction(lua, explain_error);
    lua_pushvalue(lua, -1);
    script_vm_keep(lua, &explain);
    lua_setglobal(lua, "__redis__err__handler");
}
