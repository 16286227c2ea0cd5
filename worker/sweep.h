/* sweep.h - checks connections regularly (conn_cron), at a cost that idle ones do not raise.
 *
 * A connection is in one of two queues. Any input or output makes it active, and the worker checks
 * each active one at least once a second. One that time cannot change any more becomes idle. The
 * worker checks a few of these in turn, or with `timeout` each once a second.
 *
 * Process: worker. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_WORKER_SWEEP_H
#define KVSTASH_WORKER_SWEEP_H

struct worker;

/* Ten times a second. It may close connections. */
void sweep_cron(struct worker *w);

#endif
