/* saved_session.h - saves a session's state as requests, and restores it from them in the worker
 * that continues the client (worker/progress.h, worker/takeover.h).
 *
 *     CLIENT SETINFO ..., CLIENT WRITE-QUORUM ...      as the client sent them
 *     CLIENT TRACE ...                                 likewise
 *     TRACKING flags redirect slot address prefix ...  the result of CLIENT TRACKING
 *     WATCHED slot generation id db position ...       the keys that it watches (watch.h)
 *     SUBSCRIBE channel ...                            and its kin
 *
 * TRACKING and WATCHED are not commands. The others have their usual names, even if renamed.
 *
 * Process: worker. Locks: none. Crash: the restored state is private memory.
 */
#ifndef KVSTASH_CLIENTS_SAVED_SESSION_H
#define KVSTASH_CLIENTS_SAVED_SESSION_H

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* Writes the requests. Without `has_room` it leaves out the watched keys, unless the session has
 * moved. */
void saved_session_write(
    const struct engine *e, const struct session *s, bool has_room, struct resp_out *out);

enum saved_session_result {
    SAVED_SESSION_OTHER,   /* the caller must run it as a command */
    SAVED_SESSION_TAKEN,   /* it is restored */
    SAVED_SESSION_REFUSED, /* it cannot be restored: no private memory */
};
/* Applies one such request to a session that is taken over. */
enum saved_session_result saved_session_take(
    struct engine *e, struct session *s, const struct resp_request *request);

#endif
