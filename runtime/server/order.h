/* order.h - orders: one process asks another to do something, and gets the result.
 *
 * An order is a pair of words in the control page. The process that gives it raises the number in
 * the first word and wakes the one that carries it out, which then stores the number in the second
 * word. If either process dies or is late, no order is lost: its successor finds the numbers. The
 * orders are the rows of tbl_orders.h. (The master stops its children in another way: process.h.)
 *
 * A command that waits for the answer is run again until it is there, while its worker serves
 * others:
 *
 *     if (!c->session->awaits)
 *         c->session->awaits = order_ask(c->engine, ORDER_SAVE, 0);
 *     if (!order_wait(c, &answer))
 *         return;
 *
 * Process: any. Locks: none. Crash: a dead process's order is still carried out, and nobody reads
 * the answer.
 */
#ifndef KVSTASH_SERVER_ORDER_H
#define KVSTASH_SERVER_ORDER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/call/session.h"
#include "runtime/server/part.h"

enum order_id {
    ORDER_NONE,
#define ORDER(name, ...) ORDER_##name,
#include "runtime/server/tbl_orders.h"
    ORDERS
};

#define ORDER_BITS 16   /* of each word, below the number */
#define ORDER_ID_BITS 8 /* of session->awaits, above the number */

/* In the control page; zero at a server's start. */
struct order_sh {
    /* C: the number of the last order, and its argument */
    _Atomic uint64_t asked;
    /* S (the process that carries it out): the number of the last finished order, and its result */
    _Atomic uint64_t answered;
};

struct cmd;
struct control_sh;
struct engine;

static inline struct order_sh *
order_of(const struct control_sh *c, enum order_id id)
{
    return (struct order_sh *)part_shared(c, PART_orders) + id;
}
/* A worker's own ORDER_MASTER_REQUEST. */
static inline struct order_sh *
order_of_worker(const struct control_sh *c, unsigned slot)
{
    return part_of_worker(c, PART_orders, slot);
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* Gives the order and wakes the process that carries it out. Returns the value for session->awaits,
 * or 0 if the order is refused because another one has no answer yet. */
uint64_t order_ask(struct engine *e, enum order_id id, unsigned what);
/* The same in two steps; the first returns the number. Not for ORDER_MASTER_REQUEST. */
uint64_t order_give(const struct control_sh *c, enum order_id id, unsigned what);
void order_wake(struct engine *e, enum order_id id);
/* The same with a number that the caller chooses, and which must never fall. */
static inline void
order_give_number(struct order_sh *o, uint64_t number)
{
    atomic_store(&o->asked, number << ORDER_BITS);
}
/* Clears and sets bits in the argument of the order with this number, if it is still the last
 * one. */
void order_amend(struct order_sh *o, uint64_t number, unsigned without, unsigned with);

/* ---- waiting --------------------------------------------------------------------------------- */

/* Waits for the order in session->awaits, and then clears that field. False: the command runs
 * again. */
bool order_wait(struct cmd *c, unsigned *answer);
/* Returns the order that the session waits for. ORDER_NONE: it waits for none, or for something
 * else, such as an epoch or a change of users. */
static inline enum order_id
order_awaited(const struct session *s)
{
    return (enum order_id)(s->awaits >> (64 - ORDER_ID_BITS));
}
static inline uint64_t
order_awaits(enum order_id id, uint64_t number)
{
    return (uint64_t)id << (64 - ORDER_ID_BITS) | number;
}
/* Has the order with this number been answered? */
bool order_is_done(const struct order_sh *o, uint64_t number, unsigned *answer);

/* ---- carrying out ---------------------------------------------------------------------------- */

/* Is an order unanswered? */
static inline bool
order_is_open(const struct order_sh *o)
{
    return atomic_load(&o->asked) >> ORDER_BITS > atomic_load(&o->answered) >> ORDER_BITS;
}
/* The last one that was given. */
struct order_last {
    uint64_t number;
    unsigned what;
};
static inline struct order_last
order_last(const struct order_sh *o)
{
    uint64_t asked = atomic_load(&o->asked);
    return (struct order_last){
        .number = asked >> ORDER_BITS, .what = asked & ((1u << ORDER_BITS) - 1)};
}
/* Answers all orders up to this number. */
static inline void
order_answer(struct order_sh *o, uint64_t number, unsigned answer)
{
    atomic_store(&o->answered, number << ORDER_BITS | answer);
}

#endif
