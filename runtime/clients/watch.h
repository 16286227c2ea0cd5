/* watch.h - WATCH: detects whether any process has changed a key since.
 *
 * A watched key has an observer in its shard (shm_observe.h). A writer marks it in the transaction
 * that changes the key (watch/watch_mark.h). EXEC takes the shards of all watched keys with those
 * of its commands, and reads the marks, so its decision stays true until it has committed. A key
 * expires without a writer, so EXEC also checks the time.
 *
 * A client that moves to an offload worker takes the list of its keys along (saved_session.h). Its
 * observers stay in place, so they miss no change, and they keep the name of the worker that ran
 * the first WATCH. If the client is killed between two workers, they remain until that worker ends.
 *
 * A list of at most WATCH_LASTING_MAX keys is in the saved session while that has room, so it
 * outlives its worker. Writers mark a dead worker's observers like any others, and the housekeeper
 * leaves these for a minute at least. So EXEC needs only one rule: a key is unchanged if its
 * observer is still there, without a mark. A lost observer is only ever recreated with the mark.
 *
 * Process: workers. Locks: the shards', as each function says. Crash: class T; a list that was not
 * saved counts as changed (watch_lost).
 */
#ifndef KVSTASH_CLIENTS_WATCH_H
#define KVSTASH_CLIENTS_WATCH_H

#include "runtime/call/cmd.h"
#include "runtime/clients/observing.h"

/* Each WATCH saves the whole list again, so a longer one would cost quadratic time. */
#define WATCH_LASTING_MAX 32u

/* Has a watched key changed? The session must watch some, and the transaction must hold their
 * shards. Its commit removes the observers; watch_done then frees the list. */
bool watch_was_changed(struct cmd *c);
void watch_done(struct engine *e, struct session *s);
/* The session watches as if one of its keys had changed: its list ended with another worker.
 * False: no private memory. */
bool watch_lost(struct engine *e, struct session *s);
/* Ends the session's watch. The caller holds no lock. */
void watch_end(struct engine *e, struct session *s);

/* ---- moving to another worker ---- */

#define WATCH_SAVED "WATCHED"

/* Does the session watch keys with observers that end with this process? */
bool watch_began_here(const struct engine *e, const struct session *s);
/* From now until the watching ends, the saved session lists the watched keys. The session watches
 * some, and the caller saves it next. */
void watch_keep_saved(struct session *s);
/* Writes that list as a request, if it is short or watch_keep_saved has asked for it. */
void watch_save(const struct session *s, bool has_room, struct resp_out *out);
/* Restores the watch from such a request. False: it is damaged, or no private memory. */
bool watch_resume(struct engine *e, struct session *s, int argc, const struct resp_arg *argv);

#endif
