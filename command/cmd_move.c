/* cmd_move.c - see cmd_move.h. */
#include "command/cmd_move.h"

#include "lib/format/move_record.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/waiting_copy.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/lua/function_store.h"
#include "runtime/server/moving.h"

static void
move_get(struct cmd *c)
{
    struct buf code = {0};
    if (function_store_copy_reserved(c->engine, RESERVED_MOVE, &code))
        resp_out_bulk(c->out, code.len > 0 ? code.data : "", code.len);
    else
        cmd_error(c, "ERR out of process memory");
    buf_destroy(&code);
}

static void
move_wait(struct cmd *c)
{
    if (!cmd_await_others(c))
        return;
    if (moving_is_on(c->engine->control)) /* they would wait for ever, or take the tool's data */
        waiting_copy_unblock_all(c->engine);
    resp_out_ok(c->out);
}

static void
move_begin(struct cmd *c, bool is_from_redis)
{
    if (!c->session->awaits) {
        if (!cmd_others_answer(c))
            return;
        atomic_store(&restoring_shared(c->engine->control)->mover, c->session->id);
        atomic_store(&restoring_shared(c->engine->control)->mover_from_redis,
            is_from_redis ? c->session->id : 0);
        c->session->flags |= SESSION_FILLS | SESSION_NO_EVICT;
        clients_update(c->engine, c->session);
    }
    move_wait(c);
}

void
cmd_kvstash_move(struct cmd *c)
{
    if (c->argc == 4 && cmd_arg_is(c, 2, "begin") && cmd_arg_is(c, 3, "redis"))
        move_begin(c, true);
    else if (c->argc != 3)
        cmd_error_syntax(c);
    else if (cmd_arg_is(c, 2, "get"))
        move_get(c);
    else if (cmd_arg_is(c, 2, "begin"))
        move_begin(c, false);
    else if (cmd_arg_is(c, 2, "wait"))
        move_wait(c);
    else
        cmd_error_syntax(c);
}

static void
delete_record(struct cmd *c)
{
    bool found;
    if (!function_store_delete(c, MOVE_RECORD_NAME, strlen(MOVE_RECORD_NAME), &found))
        return;
    if (found) {
        cmd_effectf(c, "FUNCTION DELETE %s", MOVE_RECORD_NAME);
        c->dirty++;
    }
    resp_out_ok(c->out);
}

static void
put_record(struct cmd *c, const char *code, size_t len)
{
    if (!function_store_put(c, MOVE_RECORD_NAME, strlen(MOVE_RECORD_NAME), code, len))
        return;
    cmd_effectf(c, "FUNCTION LOAD REPLACE %b", code, len);
    c->dirty++;
    resp_out_ok(c->out);
}

void
cmd_kvstash_move_record(struct cmd *c)
{
    struct move_record record;
    const size_t len = cmd_arg_len(c, 2);
    if (len > 0 && !move_record_read(&record, cmd_arg(c, 2), len))
        cmd_error(c, "ERR This is no record of kvstash-cli move");
    else if (atomic_load(&restoring_shared(c->engine->control)->mover) != c->session->id)
        cmd_error(
            c, "ERR This connection has not sent KVSTASH MOVE BEGIN, or another one has since");
    else if (!function_store_enter(c))
        return;
    else if (len == 0)
        delete_record(c);
    else
        put_record(c, cmd_arg(c, 2), len);
}
