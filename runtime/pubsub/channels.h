/* channels.h - which workers have clients that listen to a channel, and how many.
 *
 * One record for each channel, shard channel and pattern lies in the common shard, with a part for
 * each worker. A worker changes only its own part, in a transaction under the lock CHANNELS, before
 * it tells its client so (subscriptions.h). Who publishes looks the receivers up under the same lock
 * and holds it until the message lies in their mailboxes (publish.h): so all that listen to a
 * channel see one order, and whoever was told that it listens misses nothing from there on. A lone
 * PUBLISH or SPUBLISH gets the same result from the lock's sequence (publish_commit_unlocked).
 *
 * That nobody listens is seen without a lock. Patterns are all looked at for each message, so each
 * process has a copy of them (patterns.h).
 *
 * A part carries the address of its worker's mailbox. An heir that goes on with the mail and the
 * clients has the part as well, so nobody tells anything of a death, and no message passes it by. Where
 * the mailbox was shut, the part counts for nothing from then on. What does not speak of listeners that
 * are there is made good by the heir (channels_mend).
 *
 * Process: workers; the housekeeper looks. Locks: registry CHANNELS. Crash: class T.
 */
#ifndef KVSTASH_SERVER_CHANNELS_H
#define KVSTASH_SERVER_CHANNELS_H

#include "runtime/server/engine.h"
#include "shm/shm_mail.h"

/* Numbers of the common shard's trees. */
enum channels_kind { CHANNELS_PLAIN, CHANNELS_SHARD, CHANNELS_PATTERNS, CHANNELS_KINDS };

/* Who gets a message. */
struct channels_audience {
    uint64_t clients; /* subscriptions that it fits */
    unsigned n;       /* workers that have them */
    struct shm_mail_address worker[SHM_SLOTS_MAX];
};

/* Adds those that listen to this very name. Without a lock if it can; a transaction that is to send
 * something to them holds CHANNELS (channels_enter). */
void channels_add_listeners(struct engine *e, enum channels_kind kind, const char *name, size_t len,
    struct channels_audience *a);
/* Adds those of a record that was found. */
void channels_add_entry(
    const struct engine *e, const struct shm_entry_sh *entry, struct channels_audience *a);

/* Takes CHANNELS for the rest of the transaction. False: tx->want. */
bool channels_enter(struct engine *e);
/* How many clients of this worker listen, as the others know it. */
uint32_t channels_told(struct engine *e, enum channels_kind kind, const char *name, size_t len);
/* So many clients of this worker listen from now on. Needs channels_enter. False: tx->want. */
bool channels_tell(
    struct engine *e, enum channels_kind kind, const char *name, size_t len, uint32_t clients);

/* CHANNELS for reading, whether a transaction holds it already or not. */
void channels_lock(struct engine *e);
void channels_unlock(struct engine *e);
/* Calls fn for each name that has listeners; it may only read. The entry's key is the name. Needs
 * channels_lock. */
typedef void channels_fn(void *arg, const struct shm_entry_sh *entry);
void channels_each(struct engine *e, enum channels_kind kind, channels_fn *fn, void *arg);
/* How many clients listen to this very name. Needs channels_lock. */
uint64_t channels_listeners(
    struct engine *e, enum channels_kind kind, const char *name, size_t len);
uint64_t channels_count(struct engine *e, enum channels_kind kind);

/* A bounded step of comparing what is told of this worker with what it knows to be so, from where the
 * last one stood; all zero at the start. Predecessors may have left something, or clients could not be
 * taken over. False: all is done. */
struct channels_place {
    unsigned kind;
    uint64_t cursor;
};
typedef uint32_t channels_known_fn(
    const struct engine *e, enum channels_kind kind, const char *name, size_t len);
bool channels_mend(struct engine *e, struct channels_place *at, channels_known_fn *known);

#endif
