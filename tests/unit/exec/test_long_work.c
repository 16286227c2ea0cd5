/* test_long_work.c - cmd_prepare, cmd_compute_unlocked and cmd_step, with commands of the test's
 * own that exec runs as it runs any other. */
#include <criterion/criterion.h>

#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/exec_dispatch.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/long_queue.h"
#include "tests/lib/rig.h"

static struct rig k;
static struct buf reply;
static unsigned calls, calls_with_locks;

static void
count_call(const struct cmd *c)
{
    calls++;
    calls_with_locks += c->tx->active || c->tx->reading;
}

static enum exec_result
run(command_fn *function, uint64_t flags, const char *words)
{
    struct command_row row = {.name = "test", .run = function, .flags = flags, KEY_AT(1, KEY_RW)};
    struct resp_out out = {.buf = &reply, .version = 2};
    struct rig_line line = {0};
    buf_clear(&reply, 0);
    rig_line_parse(&k, &line, words);
    if (line.argc == 1) /* a command without keys */
        row.first = row.last = row.step = 0;
    struct cmd c = cmd_of(&k.engine, &k.session, &row, line.argc, line.argv, &out);
    cr_assert(exec_find_keys(&c, 0));
    enum exec_result result = exec_dispatch(&c);
    cr_assert(!k.engine.tx.active && !k.engine.tx.reading);
    rig_line_free(&line);
    return result;
}

static bool
reply_begins(const char *text)
{
    return reply.len >= strlen(text) && memcmp(reply.data, text, strlen(text)) == 0;
}

static void
set_up(void)
{
    rig_open(&k, 24);
}

static void
tear_down(void)
{
    buf_destroy(&reply);
    rig_close(&k);
}

TestSuite(long_work, .init = set_up, .fini = tear_down);

/* ---- cmd_prepare ----------------------------------------------------------------------------- */

static unsigned busy_locks; /* so many runs find a lock busy behind their preparation */

/* The result is the first byte of argument 2: 'e' is an error, 'm' and 'h' find no memory. */
static bool
first_byte(struct cmd *c, struct buf *result)
{
    const char *text = cmd_arg(c, 2);
    count_call(c);
    buf_append(result, text, 1);
    if (*text == 'e')
        cmd_error_syntax(c);
    if (*text == 'h')
        c->tx->want = SHM_WANT_HEAP;
    return !strchr("emh", *text);
}

static void
prepares(struct cmd *c)
{
    const struct buf *result = cmd_prepare(c, first_byte);
    if (!result)
        return;
    cr_assert(shm_tx_holds(c->tx, c->keys[0].shard));
    resp_out_bulk(c->out, result->data, result->len);
    if (busy_locks > 0) {
        busy_locks--;
        c->tx->want = SHM_WANT_LOCK;
    }
}

Test(long_work, a_large_request_prepares_once_and_without_locks)
{
    busy_locks = 2;
    cr_assert_eq(run(prepares, CMD_WRITE, "T key @bytes:x:5000"), EXEC_AGAIN);
    cr_assert_eq(run(prepares, CMD_WRITE, "T key @bytes:x:5000"), EXEC_AGAIN);
    cr_assert_eq(run(prepares, CMD_WRITE, "T key @bytes:x:5000"), EXEC_DONE);
    cr_assert(reply_begins("$1\r\nx\r\n") && calls == 1);
    cr_assert_eq(run(prepares, CMD_READONLY, "T key @bytes:y:5000"), EXEC_DONE);
    cr_assert(reply_begins("$1\r\ny\r\n") && calls == 2 && calls_with_locks == 0);
}

Test(long_work, another_request_does_not_get_what_was_kept)
{
    busy_locks = 1;
    cr_assert_eq(run(prepares, CMD_WRITE, "T key @bytes:x:5000"), EXEC_AGAIN);
    cr_assert_eq(run(prepares, CMD_WRITE, "T key @bytes:y:5000"), EXEC_DONE);
    cr_assert(reply_begins("$1\r\ny\r\n"));
}

Test(long_work, failures_of_a_preparation_are_replied)
{
    static const char *const cases[][2] = {{"T key e", "-ERR syntax"}, {"T key m", "-OOM"},
        {"T key h", "-OOM"}, {"T key @bytes:h:5000", "-OOM"},
        {"T key @bytes:e:5000", "-ERR syntax"}, {"T key @bytes:m:5000", "-OOM"}};
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        cr_assert_eq(run(prepares, i % 2 ? CMD_WRITE : CMD_READONLY, cases[i / 2][0]), EXEC_DONE);
        cr_assert(reply_begins(cases[i / 2][1]), "%s", cases[i / 2][0]);
        cr_assert_eq(memchr(reply.data, '\n', reply.len), reply.data + reply.len - 1);
    }
}

/* ---- cmd_compute_unlocked -------------------------------------------------------------------- */

static enum cmd_look finds;

static bool
compute(struct cmd *c, void *arg)
{
    (void)arg;
    count_call(c);
    return true;
}

static enum cmd_look
look_again(struct cmd *c, void *arg)
{
    (void)arg;
    cr_assert(shm_tx_holds(c->tx, c->keys[0].shard));
    if (finds == CMD_LOOK_ENDED)
        resp_out_null(c->out);
    return finds;
}

static void
computes(struct cmd *c)
{
    if (!cmd_compute_unlocked(c, compute, look_again, NULL))
        return;
    cr_assert(shm_tx_holds(c->tx, c->keys[0].shard));
    resp_out_ok(c->out);
}

Test(long_work, a_computation_has_the_locks_only_when_it_must)
{
    static const struct {
        uint64_t flags;
        enum cmd_look finds;
        unsigned calls, with_locks;
        const char *reply;
    } cases[] = {{CMD_READONLY, CMD_LOOK_VALID, 1, 0, "+OK"},
        {CMD_READONLY, CMD_LOOK_ENDED, 1, 0, "$-1"}, {CMD_READONLY, CMD_LOOK_OUTDATED, 3, 1, "+OK"},
        {CMD_WRITE, CMD_LOOK_ENDED, 1, 1, "+OK"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        calls = calls_with_locks = 0;
        finds = cases[i].finds;
        cr_assert_eq(run(computes, cases[i].flags, "T key"), EXEC_DONE);
        cr_assert(calls == cases[i].calls && calls_with_locks == cases[i].with_locks, "%zu", i);
        cr_assert(reply_begins(cases[i].reply), "%zu", i);
    }
}

/* ---- cmd_step -------------------------------------------------------------------------------- */

static uint64_t rounds, steps_each;

static void
works(struct cmd *c)
{
    struct key_ref ref;
    if (c->row->flags & CMD_WRITE)
        cr_assert(keyspace_write(c, 0, &ref) && keyspace_delete(c, &ref));
    resp_out_ok(c->out);
    for (uint64_t i = 0; i < rounds; i++)
        if (!cmd_step(c, steps_each))
            return;
}

static enum exec_result
work(uint64_t flags, uint64_t n, uint64_t each)
{
    rounds = n;
    steps_each = each;
    return run(works, flags, "T key");
}

static bool
may_offload(void *arg, struct session *s)
{
    (void)arg;
    (void)s;
    return true;
}

Test(long_work, steps_move_a_long_command_and_undo_it)
{
    rig_do(&k, "SET key 1", NULL);
    const uint64_t digest = rig_digest(&k);
    k.engine.hooks.offload = may_offload;
    cr_assert_eq(work(CMD_READONLY, EXEC_LONG_ELEMENTS - 1, 1), EXEC_DONE);
    cr_assert_eq(work(CMD_READONLY, EXEC_LONG_ELEMENTS, 1), EXEC_AGAIN);
    cr_assert_eq(work(CMD_READONLY, 1, UINT64_MAX), EXEC_AGAIN);
    cr_assert_eq(work(CMD_WRITE, EXEC_LONG_ELEMENTS / 7 + 1, 7), EXEC_AGAIN);
    cr_assert(k.engine.tx.want == SHM_WANT_OFFLOAD && reply.len == 0);
    cr_assert_eq(rig_digest(&k), digest);
}

static void
works_and_needs_a_shard(struct cmd *c)
{
    works(c);
    if (c->tx->want == SHM_WANT_NOTHING && !c->engine->exec.needs_more)
        exec_tx_need_shard(c->engine, 0);
}

Test(long_work, a_command_that_begins_anew_counts_its_steps_anew)
{
    k.engine.hooks.offload = may_offload;
    rounds = EXEC_LONG_ELEMENTS - 1;
    steps_each = 1;
    cr_assert_eq(run(works_and_needs_a_shard, CMD_READONLY, "T key"), EXEC_DONE);
    cr_assert(reply_begins("+OK"));
}

Test(long_work, steps_report_progress_where_the_command_stays)
{
    const uint64_t before = k.region.slots[k.engine.slot].progress;
    cr_assert_eq(work(CMD_READONLY, 100 * CMD_STEP_BATCH, 1), EXEC_DONE);
    cr_assert_geq(k.region.slots[k.engine.slot].progress - before, 100);
    k.engine.exec.reads_long = true; /* an offload worker */
    cr_assert_eq(work(CMD_READONLY, 100, UINT64_MAX), EXEC_DONE);
    cr_assert(reply_begins("+OK") && !k.engine.exec.long_reads);
}

static void
reads_everywhere(struct cmd *c)
{
    cr_assert(cmd_enter_all_read(c) && cmd_step(c, EXEC_LONG_ELEMENTS));
    resp_out_int(c->out, c->engine->exec.long_reads);
    cmd_leave_read(c);
}

static void
reads_its_key(struct cmd *c)
{
    cr_assert(cmd_step(c, EXEC_LONG_ELEMENTS));
    resp_out_int(c->out, c->engine->exec.long_reads);
}

Test(long_work, an_offload_worker_shares_locks_only_if_marks_protect_the_values)
{
    k.engine.exec.reads_long = true;
    cr_assert(run(reads_its_key, CMD_READONLY, "T key") == EXEC_DONE && reply_begins(":1"));
    cr_assert(run(reads_everywhere, CMD_READONLY, "T") == EXEC_DONE && reply_begins(":0"));
}

/* ---- busy locks ------------------------------------------------------------------------------ */

static void
finds_a_lock_busy(struct cmd *c)
{
    c->tx->want = SHM_WANT_LOCK;
}

/* Long reads hold their locks most of the time, so a writer may never get as far as their marks. */
Test(long_work, a_busy_lock_gives_a_ticket_while_a_long_command_runs)
{
    static const _Atomic uint64_t one_reader[2] = {1u << RIG_BYSTANDER};
    cr_assert_eq(run(finds_a_lock_busy, CMD_WRITE, "T key"), EXEC_AGAIN);
    cr_assert_not(long_queue_has_tickets(k.engine.control, k.engine.slot));
    k.engine.exec.long_readers = one_reader;
    cr_assert_eq(run(finds_a_lock_busy, CMD_WRITE, "T key"), EXEC_AGAIN);
    cr_assert(long_queue_has_tickets(k.engine.control, k.engine.slot));
    long_queue_leave(&k.engine, &k.session);
}
