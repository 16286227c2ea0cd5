/* watch.h - WATCH: was a key changed since, by whomever?
 *
 * A watched key has an observer in its shard (shm_observe.h), which whoever changes the key marks
 * (watch/watch_mark.h), in the transaction that changes it. EXEC takes the shards of all watched keys with those of its commands
 * and looks at the marks: so what it decides on is true until it has committed. Expiry changes a key
 * without anybody's doing; EXEC looks whether it came since.
 *
 * Process: workers. Locks: the shards', as told. Crash: class T; what a dead worker's clients watched is
 * swept, and counts as changed (watch_lost).
 */
#ifndef KVSTASH_CLIENTS_WATCH_H
#define KVSTASH_CLIENTS_WATCH_H

#include "runtime/call/cmd.h"
#include "runtime/clients/observing.h"

/* Was a key changed that the session watches? It does watch some, and the transaction holds their
 * shards. It ends the watching if it commits; watch_done then forgets it here too. */
bool watch_was_changed(struct cmd *c);
void watch_done(struct engine *e, struct session *s);
/* The session watches as if one of its keys had changed: another worker served it before. False: no
 * private memory. */
bool watch_lost(struct engine *e, struct session *s);
/* The session watches nothing any more. No lock is held. */
void watch_end(struct engine *e, struct session *s);

#endif
