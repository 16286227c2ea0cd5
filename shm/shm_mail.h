/* shm_mail.h - messages between processes: sent if and only if the sender's transaction commits.
 *
 * Each process slot has a mailbox: a ring of bytes that its owner reads. A message is handed to a transaction, kept in private
 * memory, and written into the rings by the commit, under registry locks MAIL, behind what can be read. What moves the
 * rings' heads are redo items: so it arrives at the commit point, whole, whatever the sender's death; before it, there is
 * nothing to take back. A message too long for its place lies in a chain of spans (shm_spill.h) that are the reader's to free.
 *
 *     sender     shm_mail_send(tx, ...) in a transaction; shm_tx_commit wakes those who sleep
 *     receiver   shm_mail_open; then shm_mail_next, shm_mail_read, shm_mail_take until there is none; shm_mail_sleep; ...
 *
 * Who is to get a message may depend on what others change, and then is found out at the commit, under the locks of that: such a
 * message is posted, and the transaction's router asked for its receivers (pubsub/publish.h).
 *
 * Order: each box has a lock, which it may share with others. A transaction takes those of all its receivers, and holds them to
 * its end. So messages come in one order per receiver, that of the commits, and what goes to several receivers is seen in the same
 * order by all of them.
 *
 * Why a ring and not a chain of blocks pushed by compare-and-swap: a push that recovery may repeat must know whether it was
 * done, and the receiver may have taken the block off, freed it, and died meanwhile; a store of an absolute value may be
 * repeated as long as the journal holds the lock, and the receiver never writes what the sender writes.
 *
 * A transaction may have more for a receiver than a box holds. What is more than half a box goes as one message, which lies in
 * spans and holds the others in their order (SHM_MAIL_BUNDLE): so every transaction finds room once the receiver has read.
 *
 * A full box: a message that must arrive makes the commit refuse (SHM_WANT_MAIL: park, and run again). Wake-ups and
 * invalidations may instead set the bit of their kind in the box's look word: the receiver looks at everything of that kind.
 *
 * Death of the receiver: a box has an address that its owner's death does not change. So messages go on to lie down in it, and the heir
 * reads them in their order (shm_mail_inherit). One that cannot go on where the dead one stopped shuts the box, looks at what lies in it,
 * and opens it under a new address. What is sent to the old one vanishes then, or is not sent (SHM_MAIL_REACH): the commit compares
 * addresses under the lock.
 *
 * Waking: store, fence, look on both sides. A sender that dies between its commit and the wake-up has an heir, which makes
 * everybody look (process_take).
 *
 * Process: all. Locks: those named MAIL, of the highest ranks, by the commit, open and close; the caller of these two holds no registry.
 * Crash: as above; a receiver that dies half-way through a message leaves it in the box, and it vanishes with the rest.
 * Fails: want of memory in tx->want, told by the commit.
 */
#ifndef KVSTASH_SHM_MAIL_H
#define KVSTASH_SHM_MAIL_H

#include <limits.h>

#include "shm/tx/shm_tx.h"

#define SHM_MAIL_INLINE 4096u /* bytes that lie in the ring; longer messages in spans */
#define SHM_MAIL_KINDS 64u
#define SHM_MAIL_BUNDLE SHM_MAIL_KINDS /* the kind of a message that holds others: shm_mail_unbundle */

struct shm_mail_address {
    uint16_t slot;
    uint32_t generation; /* of the owner that has opened the box, or of one that he has inherited it from */
};

/* What becomes of a message that finds the box full; the stricter the higher. */
enum shm_mail_full {
    SHM_MAIL_LOOK,  /* the receiver is told to look at everything of this kind; at most SHM_MAIL_INLINE bytes */
    SHM_MAIL_PARK,  /* the commit refuses */
    SHM_MAIL_REACH, /* the same, and also if the address holds no more: other messages vanish then */
};

/* The front message of a box. */
struct shm_letter {
    uint32_t length;
    uint16_t kind, from; /* below SHM_MAIL_KINDS, of the upper layers' making, or SHM_MAIL_BUNDLE; the sender's slot */
    shm_off spill;       /* 0: its bytes lie in the ring */
    uint64_t at;         /* its position in the box */
};

/* ---- sending: in a transaction ---- */

/* Adds a message to n addresses to what the commit sends. Want of private memory is told by the commit. */
void shm_mail_send(struct shm_tx *tx, const struct shm_mail_address *to, unsigned n, unsigned kind, enum shm_mail_full full,
    const char *bytes, size_t len);

/* The same for a message whose receivers tx->router names at the commit. Returns where its bytes go, before anything else is handed
 * over; NULL: tx->want. */
char *shm_mail_post(struct shm_tx *tx, unsigned kind, enum shm_mail_full full, size_t len);
struct shm_mail_router {
    /* Fills in who gets the posted message, each slot once, and returns how many these are. It may enter registries of lower rank
     * than MAIL. SHM_MAIL_REFUSED: the commit refuses, tx->want says why. */
    unsigned (*route)(void *arg, struct shm_tx *tx, unsigned kind, const char *bytes, size_t len, struct shm_mail_address to[SHM_SLOTS_MAX]);
    /* Asked under the receivers' locks: are they still the right ones? False: the commit refuses with SHM_WANT_LOCK. May be NULL. */
    bool (*confirm)(void *arg);
    void *arg;
};
#define SHM_MAIL_REFUSED UINT_MAX

/* ---- receiving: the slot's owner ---- */

/* Takes the lock of its own box for the rest of a transaction that sends nothing: no message is on its way then. False: tx->want. */
bool shm_mail_enter_own(struct shm_tx *tx);
/* From now on what is sent to the slot's present owner arrives; what a dead one has left is freed. */
void shm_mail_open(struct shm_region *r, unsigned slot);
/* An heir, which holds the life lock, when the dead one's journal is finished: reads on where that one stopped, under his address. A message
 * that he was done with has gone; one that he had not taken is the front one, whatever he had done with it. False: nobody had opened the
 * box. */
bool shm_mail_inherit(struct shm_region *r, unsigned slot);
/* The same who does not: what is sent from now on is dropped; what lies in the box stays till it is opened. */
void shm_mail_shut(struct shm_region *r, unsigned slot);
/* Is that so, and does something lie in it? Also if the last owner died with all others. */
bool shm_mail_is_left(const struct shm_region *r, unsigned slot);
/* Then, or by the owner: calls fn for each message that the owner had not begun to take; one for which there is no private memory is left out. */
void shm_mail_left(
    const struct shm_region *r, unsigned slot, void (*fn)(void *arg, const struct shm_letter *letter, const char *bytes), void *arg);
/* Overwrites n <= 8 bytes of a message in the box, from this one on, none of them behind a multiple of 8. Of its position the lower
 * half is enough. Does nothing if the message has left the box. */
void shm_mail_amend(struct shm_region *r, unsigned slot, uint64_t at, size_t from, const void *bytes, size_t n);
/* The same by the owner at its end: what lies in the box is freed. */
void shm_mail_close(struct shm_region *r, unsigned slot);
struct shm_mail_address shm_mail_address(const struct shm_region *r, unsigned slot);
/* Positions in the box: that of the front message, and that behind the last. */
uint64_t shm_mail_front(const struct shm_region *r, unsigned slot);
uint64_t shm_mail_end(const struct shm_region *r, unsigned slot);
/* The front message; false: none. */
bool shm_mail_next(const struct shm_region *r, unsigned slot, struct shm_letter *letter);
/* Copies its bytes (letter->length) out. */
void shm_mail_read(const struct shm_region *r, unsigned slot, const struct shm_letter *letter, char *out);
/* Of a bundle's bytes, 8-byte aligned, as shm_mail_read gave them: the message at *at, which moves behind it. Returns its bytes, aligned
 * likewise; NULL: there are no more. */
const char *shm_mail_unbundle(const char *bundle, size_t len, size_t *at, struct shm_letter *letter);
/* Done with it. */
void shm_mail_take(struct shm_region *r, unsigned slot, const struct shm_letter *letter);
/* Bits (1 << kind) of what the receiver has to look at as a whole, from now on; cleared by the call. */
uint64_t shm_mail_looks(struct shm_region *r, unsigned slot);
/* Says that the owner is going to sleep. False: there is mail, it must not. */
bool shm_mail_sleep(struct shm_region *r, unsigned slot);
void shm_mail_woken(struct shm_region *r, unsigned slot);

/* ---- the commit's side: shm_tx.c ---- */

/* Back to what was handed over when tx->outbox_len was this. */
void shm_mail_rewind(struct shm_tx *tx, size_t mark);
/* Of a transaction with an outbox: writes the messages behind the heads, under MAIL locks, which it takes. False: tx->want. */
bool shm_mail_put(struct shm_tx *tx);
/* The i-th store that makes them arrive; false: there is none. */
bool shm_mail_store(const struct shm_tx *tx, unsigned i, shm_off *word, uint64_t *value);
/* Likewise: wakes the receivers that sleep. No lock is held. */
void shm_mail_wake(struct shm_tx *tx);
void shm_mail_forget(struct shm_tx *tx);

/* ---- the region check ---- */

/* NULL, or what is wrong with the box; senders and its reader may be at it meanwhile: what is wrong for long is a fault. */
const char *shm_mail_check(const struct shm_region *r, unsigned slot);
/* Does a message of the box lie in this span? */
bool shm_mail_holds(const struct shm_region *r, unsigned slot, uint64_t span);
/* Of a region that nobody else uses: shuts all boxes, whose next owners find what lies in them. */
void shm_mail_shut_all(struct shm_region *r);
/* The same, and empties them: their next owners are of another program, which does not know these messages. */
void shm_mail_reset(struct shm_region *r);

#endif
