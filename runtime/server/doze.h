/* doze.h - slows down the timers of an idle server (a "doze"), so that its processes wake less
 * often.
 *
 * The master lets the server doze after two seconds without activity (master/supervise/tick.h).
 * Then workers, housekeeper and replicator wake together, every DOZE_MS. The master checks one tick
 * after them, so it finds a stall as soon as when the server is awake; only in a doze's first
 * period it may take one period more. Workers and the housekeeper do the rounds of regular work
 * that they have missed in one batch, so background work keeps its pace.
 *
 * A process that reports activity sets a timer, which wakes the master a tick later; the master
 * wakes the others. Their usual timers would be no sooner, and the request has the cores to itself.
 * A replicator with peers reports activity all the time, so the timers of replication and failover
 * never change.
 *
 * The persister dozes only while the append-only file lacks nothing, and the kernel reports changes
 * of the snapshot file to it (persist/dbfile_watch.h).
 *
 * Process: any. Locks: none. Crash: if a process dies before it has set that timer, the others
 * wake up to DOZE_MS later.
 */
#ifndef KVSTASH_SERVER_DOZE_H
#define KVSTASH_SERVER_DOZE_H

#include <ev.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/heritage.h"

#define DOZE_TICK_MS 50  /* the period of the master while the server is awake */
#define DOZE_CRON_MS 100 /* the period of an event loop's regular work while the server is awake */
#define DOZE_ROUNDS 4    /* of that work in one batch */
#define DOZE_MS (DOZE_ROUNDS * DOZE_CRON_MS)

struct control_sh;

/* Does the server doze, and has no process reported activity since? */
bool doze_is_on(const struct control_sh *c);
/* Reports activity. It makes a system call only if the server dozes. */
void doze_interrupt(const struct heritage *h);
/* Has a process reported activity since the master last checked? */
bool doze_is_interrupted(const struct control_sh *c);

/* Returns the nanoseconds from from_ns (monotonic) until dozing processes wake next. */
int64_t doze_sleep_ns(const struct control_sh *c, int64_t from_ns);

/* Starts the timer of a loop's regular work. */
void doze_start_cron(struct ev_loop *loop, ev_timer *cron,
    void (*callback)(struct ev_loop *loop, ev_timer *cron, int events));
/* Before each wait: sets that timer's period. At the end of a doze the timer fires at once. */
void doze_pace_cron(const struct control_sh *c, struct ev_loop *loop, ev_timer *cron);
/* The same for a process that may have to stay awake while the server dozes. */
void doze_set_cron(const struct control_sh *c, struct ev_loop *loop, ev_timer *cron, bool dozes);
/* How many rounds of regular work are due when that timer fires: 1, or DOZE_ROUNDS. */
unsigned doze_rounds(const struct control_sh *c, const ev_timer *cron);

/* The age of a slot's heartbeat. The time of a doze counts only if the beat is overdue. */
int64_t doze_heartbeat_age_ns(const struct shm_region *r, unsigned slot, int64_t now_ns);

/* ---- the master ---- */

/* Returns whether a process has reported activity since the last call, which ends a doze. */
bool doze_take_activity(struct control_sh *c, int64_t now_ns);
/* Begins a doze. False: a process has reported activity since doze_take_activity. */
bool doze_begin(struct control_sh *c);

#endif
