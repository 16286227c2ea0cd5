/* test_order.c - orders: what becomes of one that meets another, and who waits for how long. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "runtime/server/order.h"

#define SLOT 1u

static struct engine engine;
static struct session session;
static struct cmd command = {.engine = &engine, .session = &session};
static unsigned woken_master, woken_slot;

static void
wake_master(void *arg)
{
    (void)arg;
    woken_master++;
}

static void
wake(void *arg, unsigned slot, uint32_t wanted)
{
    (void)arg;
    (void)wanted;
    woken_slot = slot;
}

static void
begin(void)
{
    size_t bytes = (control_bytes(SLOT + 1, 0) + 63) / 64 * 64;
    engine.control = aligned_alloc(64, bytes);
    cr_assert(engine.control);
    memset(engine.control, 0, bytes);
    engine.control->workers = SLOT + 1;
    engine.control->first_slot[SHM_PROC_PERSISTER] = SLOT + 2;
    engine.slot = SLOT;
    engine.hooks = (struct engine_hooks){.wake = wake, .wake_master = wake_master};
}

static void
end(void)
{
    free(engine.control);
}

TestSuite(order, .init = begin, .fini = end);

Test(order, each_is_done_or_there_is_one_or_they_are_the_same)
{
    const struct control_sh *c = engine.control;
    cr_assert_eq(order_give(c, ORDER_SAVE, 0), 1);
    cr_assert_eq(order_give(c, ORDER_SAVE, 0), 2);
    cr_assert_eq(order_give(c, ORDER_BGSAVE, 0), 1);
    cr_assert_eq(order_give(c, ORDER_BGSAVE, 0), 0);
    cr_assert_eq(order_give(c, ORDER_SHUTDOWN, 4), 1);
    cr_assert_eq(order_give(c, ORDER_SHUTDOWN, 8), 1);
    cr_assert_eq(order_last(order_of(c, ORDER_SHUTDOWN)).what, 4);
    order_answer(order_of(c, ORDER_BGSAVE), 1, 0);
    order_answer(order_of(c, ORDER_SHUTDOWN), 1, 0);
    cr_assert_eq(order_give(c, ORDER_BGSAVE, 0), 2);
    cr_assert_eq(order_give(c, ORDER_SHUTDOWN, 8), 2);
}

Test(order, a_command_comes_again_until_the_answer_has_its_number)
{
    struct order_sh *save = order_of(engine.control, ORDER_SAVE);
    unsigned answer;
    order_give(engine.control, ORDER_SAVE, 0); /* another's */
    session.awaits = order_ask(&engine, ORDER_SAVE, 0);
    cr_assert_eq(woken_slot, SLOT + 2);
    cr_assert_eq(order_awaited(&session), ORDER_SAVE);
    order_answer(save, 1, 0);
    cr_assert(!order_wait(&command, &answer) && command.again && order_is_open(save));
    order_answer(save, 2, 1);
    cr_assert(order_wait(&command, &answer) && !command.again && !order_is_open(save));
    cr_assert(answer == 1 && session.awaits == 0);
}

Test(order, who_is_refused_comes_again_to_ask)
{
    unsigned answer;
    order_give(engine.control, ORDER_RELOAD, 3);
    session.awaits = order_ask(&engine, ORDER_RELOAD, 5);
    cr_assert(!order_wait(&command, &answer) && command.again);
    order_answer(order_of(engine.control, ORDER_RELOAD), 1, 0);
    session.awaits = order_ask(&engine, ORDER_RELOAD, 5);
    cr_assert_eq(order_last(order_of(engine.control, ORDER_RELOAD)).what, 5);
}

Test(order, each_worker_has_a_master_request_of_its_own)
{
    unsigned answer;
    session.awaits = order_ask(&engine, ORDER_MASTER_REQUEST, 2);
    cr_assert_eq(woken_master, 1);
    cr_assert(order_is_open(order_of_worker(engine.control, SLOT)));
    cr_assert(!order_is_open(order_of_worker(engine.control, 0)));
    order_answer(order_of_worker(engine.control, SLOT), 1, 13);
    cr_assert(order_wait(&command, &answer) && answer == 13);
}

Test(order, only_the_last_one_is_amended)
{
    struct order_sh *end_of_all = order_of(engine.control, ORDER_SHUTDOWN);
    uint64_t number = order_give(engine.control, ORDER_SHUTDOWN, 1 | 4);
    order_amend(end_of_all, number, 1, 2);
    cr_assert_eq(order_last(end_of_all).what, 2 | 4);
    order_answer(end_of_all, number, 0);
    order_give(engine.control, ORDER_SHUTDOWN, 1);
    order_amend(end_of_all, number, 1, 2);
    cr_assert_eq(order_last(end_of_all).what, 1);
}
