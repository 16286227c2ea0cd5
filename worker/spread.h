/* spread.h - decides how many workers a load needs, and which clients move. These rules use no
 * state of the server; balance.h applies them.
 *
 * A worker with little to do sleeps and wakes for nearly every request, which costs more than the
 * request. So only the first `width` workers get clients. Ten times a second (a tick) every worker
 * publishes its load, and decides from the numbers of all:
 *
 *   - If it is full and no other worker has time to spare, the width doubles. If it is saturated,
 *     it cannot measure how much more its clients want, so the width becomes all workers.
 *   - A worker also looks full while it waits for a core, for example because a client on the same
 *     machine has it. More workers seldom help then, so the width doubles only if that lasts.
 *   - The first worker narrows the width to what the last second needed.
 *   - A worker beyond the width gives away its active clients. A busy one within the width gives
 *     away what it has above the mean.
 *
 * Idle clients cost nothing, so they stay where they are.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_WORKER_SPREAD_H
#define KVSTASH_WORKER_SPREAD_H

#include <stdbool.h>
#include <stdint.h>

#define SPREAD_WORKERS_MAX 128u
#define SPREAD_MOVES_MAX 256u /* from one worker in one tick: a few milliseconds */
/* No more clients are packed onto a worker: after its death they wait until its successor has
 * restored them all. */
#define SPREAD_CLIENTS_MAX 256u
#define SPREAD_FULL 75u /* a worker with this load, in percent, has no time for more clients */

struct spread_worker {
    bool ready;       /* it can take clients; otherwise its numbers may be old */
    unsigned load;    /* percent of the last tick in which it worked */
    unsigned active;  /* clients that sent something in that tick */
    unsigned clients; /* all of them */
};

struct spread_view {
    unsigned workers; /* 1 .. SPREAD_WORKERS_MAX */
    unsigned width;   /* 1 .. workers */
    unsigned self;    /* the worker that decides, */
    unsigned cpu;     /* and its processor time in the last tick, in percent */
    struct spread_worker worker[SPREAD_WORKERS_MAX];
};

/* One worker's history and plan; zero at first. */
struct spread {
    unsigned full_ticks;          /* in a row, */
    unsigned running_ticks;       /* and the last of them that were full by processor time too */
    unsigned width;               /* after the last tick, */
    unsigned ticks, load_sum;     /* and the total load while it has not changed */
    unsigned active, credit;      /* `planned` of every `active` clients move */
    unsigned planned, moved;      /* in this tick */
    uint8_t to[SPREAD_MOVES_MAX]; /* the receiver of each */
};

/* Plans the moves until the next tick. Returns the new width. */
unsigned spread_tick(struct spread *s, const struct spread_view *v);
/* A client sends its first request in this tick. Returns the worker that it must move to, or -1.
 * Clients are dealt out in turns, which separates the busiest ones: they tend to come first. */
int spread_deal(struct spread *s, bool can_move);

#endif
