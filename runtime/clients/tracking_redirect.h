/* tracking_redirect.h - CLIENT TRACKING with REDIRECT: forwards one client's invalidations to
 * another client.
 *
 * The two may be on different workers, so invalidations travel by mail. They wait until this turn's
 * replies are sent, so the value precedes its invalidation. If the target has gone, its worker
 * reports that back, and the origin learns that its redirection is broken, as in Redis. If the
 * target has only moved to another worker (worker/moves.h), it is told to forget everything.
 *
 * A dead worker may have had invalidations to forward, and its list of read keys is lost. So its
 * successor tells every client that ever was a target to forget everything.
 *
 * Process: worker. Locks: those of the mail. Crash: see above.
 */
#ifndef KVSTASH_CLIENTS_TRACKING_REDIRECT_H
#define KVSTASH_CLIENTS_TRACKING_REDIRECT_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"
#include "shm/shm_mail.h"

struct tracking_redirect {
    struct buf waiting; /* messages to forward */
    /* The clients of this slot's dead owner may have had targets, which must be notified. */
    bool orphans;
};

/* Redirects the session's invalidations to a client, and notifies that client's worker. False:
 * there is no such client. */
bool tracking_redirect_to(struct engine *e, struct session *s, uint64_t client);
/* Queues keys (a RESP array; len 0: all) for the session's target. */
void tracking_redirect_push(
    struct engine *e, const struct session *s, const char *keys, size_t len);
/* Forwards the queued messages. Call it after the replies are sent. */
void tracking_redirect_flush(struct engine *e);
/* Handle MAIL_HANDED_ON, and the mark that it sets in a full mailbox. */
void tracking_redirect_deliver(struct engine *e, const char *bytes, size_t len);
void tracking_redirect_forget_all(struct engine *e);
/* The same for one client, if it is a target. */
void tracking_redirect_forget(struct engine *e, struct session *s);

#endif
