/* remote_wake.h - runs parked commands again as soon as another server answers (remote_watch).
 *
 * Process: worker. Locks: none. Fails: without memory a command waits for its regular retry.
 */
#ifndef KVSTASH_WORKER_REMOTE_WAKE_H
#define KVSTASH_WORKER_REMOTE_WAKE_H

struct worker;
void remote_wake_start(struct worker *w);

#endif
