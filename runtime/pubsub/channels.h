/* channels.h - records in the region how many subscribers each worker has for each channel.
 *
 * The common shard has one record for each channel, shard channel and pattern, with a part for each
 * worker. A worker changes only its own part, in a transaction under the lock CHANNELS, before it
 * confirms to its client (subscriptions.h). A publisher looks up the receivers under the same lock,
 * and holds it until the message is in their mailboxes (publish.h). So all subscribers of a channel
 * see one order, and none misses a message after its confirmation. A lone PUBLISH or SPUBLISH gets
 * the same result from the lock's sequence (publish_commit_unlocked).
 *
 * A publisher needs no lock to see that a channel has no subscribers. It compares each message with
 * all patterns, so each process has a copy of them (patterns.h).
 *
 * A part carries the address of its worker's mailbox. A successor that inherits the mail and the
 * clients inherits the part too, so a death needs no update, and loses no message. If the mailbox
 * was shut, the part no longer counts. The successor corrects parts that do not match its
 * subscribers (channels_mend).
 *
 * Process: workers; the housekeeper reads. Locks: registry CHANNELS. Crash: class T.
 */
#ifndef KVSTASH_SERVER_CHANNELS_H
#define KVSTASH_SERVER_CHANNELS_H

#include "runtime/server/engine.h"
#include "shm/shm_mail.h"

/* Numbers of the common shard's trees. */
enum channels_kind { CHANNELS_PLAIN, CHANNELS_SHARD, CHANNELS_PATTERNS, CHANNELS_KINDS };

/* The receivers of a message. */
struct channels_audience {
    uint64_t clients; /* matching subscriptions */
    unsigned n;       /* workers that have them */
    struct shm_mail_address worker[SHM_SLOTS_MAX];
};

/* Adds the subscribers of exactly this name, without a lock if it can. A transaction that sends to
 * them holds CHANNELS (channels_enter). */
void channels_add_listeners(struct engine *e, enum channels_kind kind, const char *name, size_t len,
    struct channels_audience *a);
/* Adds the subscribers of one record. */
void channels_add_entry(
    const struct engine *e, const struct shm_entry_sh *entry, struct channels_audience *a);

/* Takes CHANNELS for the rest of the transaction. False: tx->want. */
bool channels_enter(struct engine *e);
/* How many subscribers the region records for this worker. */
uint32_t channels_own_count(
    struct engine *e, enum channels_kind kind, const char *name, size_t len);
/* Sets that number. Needs channels_enter. False: tx->want. */
bool channels_set_own_count(
    struct engine *e, enum channels_kind kind, const char *name, size_t len, uint32_t clients);

/* Takes CHANNELS for reading, unless the transaction holds it already. */
void channels_lock(struct engine *e);
void channels_unlock(struct engine *e);
/* Calls fn for each name that has listeners; it may only read. The entry's key is the name. Needs
 * channels_lock. */
typedef void channels_fn(void *arg, const struct shm_entry_sh *entry);
void channels_each(struct engine *e, enum channels_kind kind, channels_fn *fn, void *arg);
/* How many clients subscribe to exactly this name. Needs channels_lock. */
uint64_t channels_listeners(
    struct engine *e, enum channels_kind kind, const char *name, size_t len);
uint64_t channels_count(struct engine *e, enum channels_kind kind);

/* Takes a bounded step of correcting this worker's counts in the region, from *at, which is zero at
 * first. Predecessors may have left counts, or clients were lost in a takeover. False: all is
 * done. */
struct channels_place {
    unsigned kind;
    uint64_t cursor;
};
typedef uint32_t channels_known_fn(
    const struct engine *e, enum channels_kind kind, const char *name, size_t len);
bool channels_mend(struct engine *e, struct channels_place *at, channels_known_fn *known);

#endif
