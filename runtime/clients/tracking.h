/* tracking.h - client-side caching: sends invalidations to clients that cache values.
 *
 * Private memory lists the keys that this worker's clients have read (watch/cached.h). When any
 * process changes a key that a worker may have listed, that worker gets a message (interest.h). It
 * notifies its clients and forgets the key, as Redis does.
 *   - The worker reads the message after it has written the reply, so no invalidation overtakes its
 *     value.
 *   - If the mailbox is full, the sender sets a mark, and all clients are told to forget
 *     everything, as after FLUSHALL.
 * Clients in BCAST mode get invalidations for all keys with a prefix (tracking_prefix.h). A client
 * may redirect its invalidations to another one (tracking_redirect.h).
 *
 * Process: worker. Locks: none. Crash: the list of keys is lost, so the successor tells all
 * tracking clients to forget everything. They keep tracking.
 */
#ifndef KVSTASH_CLIENTS_TRACKING_H
#define KVSTASH_CLIENTS_TRACKING_H

#include "runtime/call/cmd.h"
#include "runtime/clients/tracking_prefix.h"
#include "runtime/clients/tracking_redirect.h"

struct tracking {
    uint64_t elsewhere; /* keys of other workers, at the last cron */
    uint64_t clients;
    /* Until this epoch has passed, others may not know that a client tracks; or 0. */
    uint64_t unseen;
    struct buf letters; /* changed keys from the mail that is being read */
    struct tracking_prefixes prefixes;
    struct tracking_redirect redirect;
};

#define TRACKING_FLAGS                                                                             \
    (SESSION_TRACKING | SESSION_BCAST | SESSION_OPTIN | SESSION_OPTOUT | SESSION_NOLOOP |          \
        SESSION_CACHING | SESSION_REDIRECT_BROKEN)

/* Makes e->tracking and e->cached, if it is not there. False: no private memory. */
bool tracking_open(struct engine *e);
/* The session tracks from now on, with these flags. False: no private memory. */
bool tracking_begin(struct engine *e, struct session *s, uint32_t flags);
/* The session stops tracking. */
void tracking_end(struct engine *e, struct session *s);
/* Clears this worker's tracking bit, if no client tracks and the predecessor's redirect targets are
 * notified. */
void tracking_clear_if_unused(struct engine *e);

/* Handles MAIL_CHANGED. */
void tracking_deliver(struct engine *e, const char *bytes, size_t len);
/* Sends the invalidations for the delivered mail. They follow the replies for blocked clients that
 * came with it. */
void tracking_send_invalidations(struct engine *e);
/* All waiting mail is handled. No transaction is running. */
void tracking_mail_is_done(struct engine *e);
/* Tells all clients to forget everything, as when MAIL_CHANGED has found the mailbox full. */
void tracking_forget_all(struct engine *e);
/* Sends an invalidation to a session. `keys` is a RESP array; len 0: all keys. */
void tracking_push(struct engine *e, struct session *s, const char *keys, size_t len);
/* Sends a frame about tracking to the session itself, and destroys it. If the frame has lacked
 * memory, the session is closed, because its cache would go stale. */
void tracking_push_frame(struct engine *e, struct session *s, struct buf *frame);

/* ---- saving and restoring (saved_session.h) ---- */

/* Writes a tracking session's options as a request. */
#define TRACKING_SAVED "TRACKING"
void tracking_save(const struct engine *e, const struct session *s, struct resp_out *out);
/* Restores tracking from such a request, and tells the client to forget everything. False: no
 * private memory. */
bool tracking_resume(struct engine *e, struct session *s, int argc, const struct resp_arg *argv);

/* At a worker's start: redirected invalidations of its predecessor may be lost. */
void tracking_inherit(struct engine *e);
/* Evicts keys beyond tracking-table-max-keys, some at a time. */
void tracking_limit(struct engine *e);
/* Regular work: does the same, and frees forgotten keys. */
void tracking_cron(struct engine *e);
void tracking_close(struct engine *e);

#endif
