/* batch_delay.h - decides how long a worker pauses between two turns, to read several requests at
 * once (request-batch-delay).
 *
 * Many clients that each send single requests wake the worker for nearly every one. A short pause
 * lets requests accumulate, so that they share the wake-up and the system calls. But it would slow
 * down a client that sends its next request as soon as it has a reply. So the pause is at most a
 * quarter of the shortest time that any recent client took for its next request, and there is one
 * only if more requests are likely to arrive in it. Both hold only while many clients are active.
 *
 * One caller whose pool rotates looks like many slow clients, and waits for every pause. The worker
 * cannot tell the two apart, so request-batch-delay is 0 by default.
 *
 * The caller supplies the times, in seconds. Process: worker. Locks: none.
 */
#ifndef KVSTASH_WORKER_BATCH_DELAY_H
#define KVSTASH_WORKER_BATCH_DELAY_H

/* Zero at first. */
struct batch_delay {
    double most_s;    /* the caller sets it: the longest pause */
    double pause_s;   /* decided by the last window of reads; 0: none */
    double since_s;   /* start of this window, */
    double allowed_s; /* the pause that all its clients allow, */
    unsigned reads;   /* and their number */
};

/* Notes a read from a client whose last request or reply was `quiet_s` ago. */
void batch_delay_note(struct batch_delay *c, double now_s, double quiet_s);
/* The least time from the start of one turn to the next, for ev_set_io_collect_interval. */
double batch_delay_interval(const struct batch_delay *c, double now_s);

#endif
