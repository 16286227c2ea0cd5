/* order.c - see order.h. */
#include "runtime/server/order.h"

#include <string.h>

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"
#include "shm/shm_proc.h"

enum overlap_rule { NEXT, ALONE, SAME };

static const struct {
    enum shm_proc_kind answers;
    enum overlap_rule meeting;
} orders[ORDERS] = {
#define ORDER(name, who, how) [ORDER_##name] = {.answers = SHM_PROC_##who, .meeting = how},
#include "runtime/server/tbl_orders.h"
};

/* At a start, no process waits for an answer any more. */
static void
clear_orders(struct control_sh *c)
{
    memset(part_shared(c, PART_orders), 0, ORDERS * sizeof(struct order_sh));
    for (unsigned slot = 0; slot < c->workers; slot++)
        memset(order_of_worker(c, slot), 0, sizeof(struct order_sh));
}

const struct part part_orders = {.name = "orders",
    .shared = ORDERS * sizeof(struct order_sh),
    .each = sizeof(struct order_sh),
    .start = clear_orders};

/* ---- asking ---------------------------------------------------------------------------------- */

static uint64_t
post_order(struct order_sh *o, enum overlap_rule meeting, unsigned what)
{
    uint64_t asked = atomic_load(&o->asked), next;
    do {
        bool meets = asked >> ORDER_BITS > atomic_load(&o->answered) >> ORDER_BITS;
        if (meets && meeting != NEXT)
            return meeting == SAME ? asked >> ORDER_BITS : 0;
        next = (asked >> ORDER_BITS) + 1;
    } while (!atomic_compare_exchange_weak(&o->asked, &asked, next << ORDER_BITS | what));
    return next;
}

uint64_t
order_give(const struct control_sh *c, enum order_id id, unsigned what)
{
    return post_order(order_of(c, id), orders[id].meeting, what);
}

static struct order_sh *
order_for_engine(const struct engine *e, enum order_id id)
{
    return id == ORDER_MASTER_REQUEST ? order_of_worker(e->control, e->slot)
                                      : order_of(e->control, id);
}

void
order_wake(struct engine *e, enum order_id id)
{
    enum shm_proc_kind kind = orders[id].answers;
    if (kind == SHM_PROC_MASTER) {
        if (e->hooks.wake_master)
            e->hooks.wake_master(e->hooks.arg);
    } else if (e->hooks.wake) {
        e->hooks.wake(e->hooks.arg, e->control->first_slot[kind], SHM_PROC_WANTED_LOOK);
    }
}

uint64_t
order_ask(struct engine *e, enum order_id id, unsigned what)
{
    uint64_t number = post_order(order_for_engine(e, id), orders[id].meeting, what);
    if (number == 0)
        return 0;
    order_wake(e, id);
    return order_awaits(id, number);
}

void
order_amend(struct order_sh *o, uint64_t number, unsigned without, unsigned with)
{
    uint64_t asked = atomic_load(&o->asked);
    while (asked >> ORDER_BITS == number &&
        !atomic_compare_exchange_weak(&o->asked, &asked, (asked & ~(uint64_t)without) | with))
        ;
}

/* ---- waiting --------------------------------------------------------------------------------- */

bool
order_is_done(const struct order_sh *o, uint64_t number, unsigned *answer)
{
    uint64_t answered = atomic_load(&o->answered);
    *answer = answered & ((1u << ORDER_BITS) - 1);
    return answered >> ORDER_BITS >= number;
}

bool
order_wait(struct cmd *c, unsigned *answer)
{
    struct session *s = c->session;
    uint64_t number = s->awaits & (UINT64_MAX >> ORDER_ID_BITS);
    c->again = s->awaits == 0 ||
        !order_is_done(order_for_engine(c->engine, order_awaited(s)), number, answer);
    if (!c->again)
        s->awaits = 0;
    return !c->again;
}
