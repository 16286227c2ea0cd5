/* tracking_redirect.h - CLIENT TRACKING with REDIRECT: one client hears what another one tracks.
 *
 * The two may be on different workers, so what is to be told goes there by mail. All of it waits until
 * the replies of this turn have left: the value first, then what ends it. A client that is not there
 * any more is told back, and who redirected to it learns that its redirection is broken, as in Redis.
 * If it has only gone to another worker (worker/moves.h), it is told to forget everything.
 *
 * A worker that dies may have had something to hand on, and nobody knows any more which client has read
 * which key. So the heir has every client that ever heard for others forget everything.
 *
 * Process: worker. Locks: those of the mail. Crash: as told.
 */
#ifndef KVSTASH_CLIENTS_TRACKING_REDIRECT_H
#define KVSTASH_CLIENTS_TRACKING_REDIRECT_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"
#include "shm/shm_mail.h"

struct tracking_redirect {
    struct buf waiting; /* what is to be handed on */
    /* others may have heard for clients of this slot's dead owner, and are to be told */
    bool orphans;
};

/* The session has another client hear for it; that one's worker is told. False: there is no such
 * client. */
bool tracking_redirect_to(struct engine *e, struct session *s, uint64_t client);
/* Hands keys (a RESP array; len 0: all) to the client that hears for the session. */
void tracking_redirect_push(
    struct engine *e, const struct session *s, const char *keys, size_t len);
/* Does what waits. The replies have left. */
void tracking_redirect_go(struct engine *e);
/* MAIL_HANDED_ON, and its mark. */
void tracking_redirect_deliver(struct engine *e, const char *bytes, size_t len);
void tracking_redirect_forget_all(struct engine *e);
/* For one client, if it hears for others. */
void tracking_redirect_forget(struct engine *e, struct session *s);

#endif
