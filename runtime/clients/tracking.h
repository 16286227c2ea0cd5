/* tracking.h - client-side caching: clients that keep values, and are told when these are no longer
 * good.
 *
 * What this worker's clients have read stands in private memory (watch/cached.h). When another process,
 * or this one, has changed a key that some worker may know of, that worker gets a message (interest.h),
 * tells its clients and forgets the key, as Redis does. So
 *   - a message is looked at behind the reply: no invalidation comes before the value that it follows;
 *   - a message that finds the mailbox full leaves a mark, and all clients are told to forget
 *     everything, as they are after FLUSHALL.
 * Clients in BCAST mode hear of all keys with a prefix (tracking_prefix.h); a client may have
 * another one hear for it (tracking_redirect.h).
 *
 * Process: worker. Locks: none. Crash: nobody knows any more who has read what: the successor tells all
 * clients that track to forget everything, and they go on as before.
 */
#ifndef KVSTASH_CLIENTS_TRACKING_H
#define KVSTASH_CLIENTS_TRACKING_H

#include "runtime/call/cmd.h"
#include "runtime/clients/tracking_prefix.h"
#include "runtime/clients/tracking_redirect.h"

struct tracking {
    uint64_t elsewhere; /* keys of other workers, at the last regular look */
    uint64_t clients;
    uint64_t unseen; /* an epoch: until it has passed others may not know that somebody tracks; 0 */
    struct buf letters; /* keys that have changed, of the mail that is being looked at */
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
/* It does so no more. */
void tracking_end(struct engine *e, struct session *s);
/* Says that no client of this worker tracks, if that is so and its predecessor's are dealt with. */
void tracking_rest(struct engine *e);

/* MAIL_CHANGED. */
void tracking_deliver(struct engine *e, const char *bytes, size_t len);
/* Tells clients of what was delivered: behind the replies that came with it, for those who had waited for data. */
void tracking_tell(struct engine *e);
/* All mail that was there is told. No transaction is under way. */
void tracking_told_all(struct engine *e);
/* Its mark. */
void tracking_forget_all(struct engine *e);
/* Tells a session: `keys` is a RESP array; len 0: all. */
void tracking_push(struct engine *e, struct session *s, const char *keys, size_t len);

/* ---- for a successor, and by him (saved.h) ---- */

/* Writes what a session that tracks has said of it. */
#define TRACKING_SAVED "TRACKING"
void tracking_save(const struct engine *e, const struct session *s, struct resp_out *out);
/* The session tracks as this says, and is told to forget everything. False: no private memory. */
bool tracking_resume(struct engine *e, struct session *s, int argc, const struct resp_arg *argv);

/* At a worker's start: what clients of its predecessor had told to others is no longer sure. */
void tracking_inherit(struct engine *e);
/* Lets keys beyond tracking-table-max-keys go, some at a time. */
void tracking_limit(struct engine *e);
/* Regular work: the same, and memory of what was forgotten. */
void tracking_cron(struct engine *e);
void tracking_close(struct engine *e);

#endif
