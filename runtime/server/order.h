/* order.h - one process has another do something, and learns what came of it.
 *
 * An order is a pair of words in the control page. The process that gives it raises the number in
 * the first word and wakes the one that carries it out, which then stores the number in the second
 * word. If either dies or comes late, nothing is missed: its successor finds the numbers. The
 * orders are the rows of tbl_orders.h. (The master tells its children to end in another way:
 * process.h.)
 *
 * A command that waits for the answer is run again until it is there, while its worker serves
 * others:
 *
 *     if (!c->session->awaits)
 *         c->session->awaits = order_ask(c->engine, ORDER_SAVE, 0);
 *     if (!order_wait(c, &answer))
 *         return;
 *
 * Process: any. Locks: none. Crash: an order of a dead process is carried out; nobody looks at the
 * answer.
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
    /* C: number of the last one, and what exactly it asks for */
    _Atomic uint64_t asked;
    /* S of the process that carries it out: number of the last one done, and what came of it */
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
/* A worker's ERRAND. */
static inline struct order_sh *
order_of_worker(const struct control_sh *c, unsigned slot)
{
    return part_of_worker(c, PART_orders, slot);
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* Gives the order and wakes the process that carries it out. The result is for session->awaits, if
 * the command is to wait; 0: refused, because another one has no answer yet. */
uint64_t order_ask(struct engine *e, enum order_id id, unsigned what);
/* The same in two steps; the first returns the number. Not for ERRAND. */
uint64_t order_give(const struct control_sh *c, enum order_id id, unsigned what);
void order_wake(struct engine *e, enum order_id id);
/* The same with a number of the caller's, which never falls. */
static inline void
order_give_number(struct order_sh *o, uint64_t number)
{
    atomic_store(&o->asked, number << ORDER_BITS);
}
/* Changes what the order with this number asks for, as long as it is the last. */
void order_amend(struct order_sh *o, uint64_t number, unsigned without, unsigned with);

/* ---- waiting --------------------------------------------------------------------------------- */

/* Waits for what session->awaits says, which is 0 afterwards. False: the command comes again. */
bool order_wait(struct cmd *c, unsigned *answer);
/* Which order is it? ORDER_NONE: none, or what is waited for is the command's own affair: an epoch,
 * a change of users. */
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
/* Has the order with this number its answer? */
bool order_is_done(const struct order_sh *o, uint64_t number, unsigned *answer);

/* ---- carrying out ---------------------------------------------------------------------------- */

/* Is there one without an answer? */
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
/* All up to this number are done. */
static inline void
order_answer(struct order_sh *o, uint64_t number, unsigned answer)
{
    atomic_store(&o->answered, number << ORDER_BITS | answer);
}

#endif
