/* write_hold.c - see write_hold.h. */
#include "runtime/exec/write_hold.h"

#include <string.h>

#include "lib/base/clock.h"
#include "runtime/exec/multi.h"
#include "runtime/pubsub/publish.h"
#include "runtime/server/check.h"
#include "runtime/server/moving.h"
#include "shm/tx/shm_mode.h"

typedef bool command_test_fn(
    struct engine *e, const struct command_row *row, int argc, const struct resp_arg *argv);

/* While a script runs this looks nothing up, because the process is in the middle of that
 * script's transaction. The request gets BUSY anyway. */
static uint64_t
declared(struct engine *e, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    return row->declared && !e->exec.busy ? row->declared(e, argc, argv) : 0;
}

static bool
command_may_write(
    struct engine *e, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    return (row->flags & (CMD_WRITE | CMD_MAY_REPLICATE)) && !(row->flags & CMD_PUBSUB) &&
        declared(e, row, argc, argv) != CMD_READONLY;
}

static bool
command_declares_write(
    struct engine *e, const struct command_row *row, int argc, const struct resp_arg *argv)
{
    return declared(e, row, argc, argv) == CMD_WRITE;
}

static bool
command_publishes(const struct command_row *row)
{
    return (row->flags & CMD_PUBSUB) && (row->flags & CMD_MAY_REPLICATE);
}

/* NULL: the request runs no queued commands. */
static const struct multi *
transaction_of(const struct check_request *q)
{
    return q->row->in_multi == IN_MULTI_EXEC ? q->session->multi : NULL;
}

static bool
any_command(const struct check_request *q, command_test_fn *test)
{
    const struct multi *m = transaction_of(q);
    for (int i = 0; m && i < m->count; i++)
        if (test(q->engine, m->command[i].row, m->command[i].argc, m->command[i].argv))
            return true;
    return test(q->engine, q->row, q->argc, q->argv);
}

bool
write_hold_may_write(const struct check_request *q)
{
    return any_command(q, command_may_write);
}

bool
write_hold_is_write(const struct check_request *q)
{
    return (q->flags & CMD_WRITE) || any_command(q, command_declares_write);
}

static bool
request_publishes(const struct check_request *q)
{
    const struct multi *m = transaction_of(q);
    for (int i = 0; m && i < m->count; i++)
        if (command_publishes(m->command[i].row))
            return true;
    return command_publishes(q->row);
}

bool
write_hold_pauses(const struct check_request *q)
{
    return atomic_load(&q->engine->control->pause_all) || write_hold_may_write(q) ||
        request_publishes(q);
}

/* A sentinel sends PING on the same connection, and would take a delay for a failure. */
static bool
is_sentinel_hello(const struct check_request *q)
{
    static const char channel[] = PUBLISH_HELLO;
    return q->argc > 1 && q->argv[1].len == strlen(channel) &&
        memcmp(q->argv[1].data, channel, strlen(channel)) == 0;
}

bool
write_hold_throttles_message(const struct check_request *q)
{
    /* A cluster's messages are not in the stream. */
    return !q->engine->broadcasts && request_publishes(q) && !is_sentinel_hello(q) &&
        persist_is_throttled(q->engine);
}

bool
write_hold_awaits_nodes(const struct check_request *q)
{
    if (!request_publishes(q) || is_sentinel_hello(q))
        return false;
    /* EXEC waits as PUBLISH does, whose backlog covers all nodes. */
    const bool is_sharded = q->row->flags & CMD_NOT_KEYS;
    return publish_must_wait(q->engine, q->session, is_sharded ? CHANNELS_SHARD : CHANNELS_PLAIN);
}

bool
write_hold_is_paused(const struct engine *e)
{
    int64_t until = atomic_load_explicit(&e->control->pause_until_ms, memory_order_relaxed);
    return __builtin_expect(until != 0, 0) && clock_wall_ms() < until;
}

bool
write_hold_is_on(const struct engine *e)
{
    return write_hold_is_paused(e) ||
        (atomic_load_explicit(&e->control->persist.refuse_writes, memory_order_relaxed) &
            PERSIST_REFUSE_ENDING);
}

bool
exec_rests(const struct engine *e)
{
    return write_hold_is_on(e) || lease_is_missing(e);
}

bool
exec_keeps_all(const struct engine *e)
{
    return __builtin_expect(shm_mode_role(e->region) == SHM_ROLE_REPLICA, 0) || exec_rests(e);
}

bool
exec_keeps_keys(const struct engine *e)
{
    return exec_keeps_all(e) || moving_is_on(e->control);
}
