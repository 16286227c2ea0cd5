/* waits.h - connections whose clients wait for data (clients/waiting.h): their time, their end, their answer.
 *
 * A waiting connection costs a timer, if it has a time, and nothing else. Its socket is looked at only to see
 * the client leave; if it says something more, that stays there until the answer is out.
 *
 * Process: worker. Locks: none held between calls. Crash: the client waits anew (takeover.h).
 */
#ifndef KVSTASH_WORKER_WAITS_H
#define KVSTASH_WORKER_WAITS_H

#include "worker/conn.h"

/* Before the worker serves. */
void waits_start(struct worker *w);
/* The connection's last command waits. */
void waits_begin(struct conn *c);
/* Its socket has something to read: more requests, or the client's end. That closes it once its earlier replies have left. */
void waits_heard(struct conn *c);
/* The regular look at one that has said more since: has the client left? */
bool waits_was_left(const struct conn *c);
/* The connection closes. */
void waits_forget(struct conn *c);

#endif
