/* waits.h - runs the timeouts of blocked clients (clients/waiting.h), notices when they disconnect,
 * and queues their replies.
 *
 * A blocked connection costs only a timer, if it has a timeout. The worker watches its socket only
 * to see the client leave. Further requests stay in the socket until the reply is out.
 *
 * Process: worker. Locks: none held between calls. Crash: the client blocks again (takeover.h).
 */
#ifndef KVSTASH_WORKER_WAITS_H
#define KVSTASH_WORKER_WAITS_H

#include "worker/conn.h"

/* Before the worker serves. */
void waits_start(struct worker *w);
/* The connection's last command has blocked. */
void waits_begin(struct conn *c);
/* Its socket is readable: more requests have arrived, or the client has closed. In that case the
 * connection closes once its earlier replies are sent. */
void waits_readable(struct conn *c);
/* Has a client that sent more input while it waited disconnected since? Regular work. */
bool waits_was_left(const struct conn *c);
/* The connection closes. */
void waits_forget(struct conn *c);

#endif
