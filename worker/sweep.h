/* sweep.h - the regular look at connections (conn_cron), at a cost that idle ones do not raise.
 *
 * A connection is in one of two queues. Any input or output makes it active, and the worker looks
 * at each active one at least once a second. One that time cannot change any more becomes idle. The
 * worker looks at a few of these in turn, or with `timeout` at each once a second.
 *
 * Process: worker. Locks: none. Crash: private memory.
 */
#ifndef KVSTASH_WORKER_SWEEP_H
#define KVSTASH_WORKER_SWEEP_H

struct worker;

/* Ten times a second. It may close connections. */
void sweep_cron(struct worker *w);

#endif
