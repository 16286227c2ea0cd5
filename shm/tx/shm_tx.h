/* shm_tx.h - transactions: how anything of class T in the region is changed.
 *
 * A transaction notes the old content of what it changes in its slot's journal, so that whoever finds its
 * process dead puts the old state back, or, past the commit point, finishes the new one:
 *
 *     shm_tx_begin(tx)                      no lock held; journal ACTIVE
 *     shm_tx_enter(tx, ids, n)              locks in ascending order; sequences odd
 *       shm_tx_set64 / shm_tx_note + store  old content first, then its count, then the change
 *       shm_tx_alloc / shm_tx_free          blocks; a freed one that an undo needs stays until the commit
 *     shm_tx_commit(tx)                     commit point, redo items, IDLE, sequences even, unlock all
 *   or shm_tx_abort(tx)                     everything as it was
 *
 * Between enter and commit: no blocking call, no I/O, no logging. Work that cannot go on for want of memory
 * is aborted: shm_tx_alloc returns 0 and tx->want says why (SHM_WANT_POOL: wait with nothing held for the
 * housekeeper and run again; SHM_WANT_LIMIT: -OOM).
 *
 * Reading commands that must see one state of several words take the locks without a journal:
 *     shm_tx_enter_read(tx, ids, n) ... shm_tx_leave_read(tx)
 *
 * One struct shm_tx a process, used by one thread. The protocol: README.md;
 * tests/proofs/model holds its Promela model, whose names are this file's.
 */
#ifndef KVSTASH_SHM_TX_H
#define KVSTASH_SHM_TX_H

#include <string.h>

#include "shm/shm_region.h"

enum shm_want {
    SHM_WANT_NOTHING = 0,
    SHM_WANT_POOL,
    SHM_WANT_LIMIT,
    SHM_WANT_RING,
    SHM_WANT_HEAP,
    SHM_WANT_SHARD,
    SHM_WANT_MODE,
    SHM_WANT_LOCK,
    SHM_WANT_MAIL,
    SHM_WANT_SHARDS, /* the caller's: locks that may not be taken any more, of lower rank: it begins anew with them */
    SHM_WANT_OFFLOAD, /* the caller's: the work is long, and another process is to begin it anew */
};

/* What a transaction does at the region's closed gate (shm_gate.h): waits, holding nothing; turns back with SHM_WANT_LOCK, as
 * those with little patience do; or is of the process that closed it. */
enum shm_tx_gate { SHM_TX_WAITS = 0, SHM_TX_TURNS_BACK, SHM_TX_INSIDE };

#define SHM_TX_LONG_UNDO (256u << 10)

/* A moment in which others may have what the caller holds beside the transaction. False: it is to give up. */
typedef bool shm_tx_rest(void *arg);

struct shm_claim {
    uint64_t span;
    uint64_t word;      /* its span word now: CLAIMED by this slot */
    uint16_t owner;     /* gets it at the commit; for a span of blocks its meta decides */
    uint8_t class;
};

/* How much of a transaction's changes in one shard its payers were charged with (shm_account.h). */
struct shm_account_mark {
    int64_t charged; /* bytes allocated less bytes freed */
    int64_t freed;   /* bytes of the shard among the first nfreed_marked freed blocks */
};

struct shm_tx {
    struct shm_region *region;
    struct shm_journal_sh *journal;
    unsigned slot;
    uint32_t generation;   /* of the slot, when taken */
    bool active;           /* between begin and commit or abort */
    bool reading;          /* between enter_read and leave_read */
    bool bare;             /* of a loader: see shm_tx_make_bare */
    bool broken;           /* bare, and something was to be taken back, which cannot be: the load must end */
    enum shm_tx_gate gate;
    enum shm_want want;    /* why the last alloc or enter failed */
    bool too_long;         /* its undo or redo log is full: it will never fit */
    bool urgent;           /* makes room, or must go on: may use the reserve of spans. Its owner's to set, for each transaction or for good */
    uint32_t patience_us;  /* how long enter waits for a lock's living holder; SHM_LOCK_PATIENT: as long as it takes */
    const uint64_t *cut_notes; /* two words that belong to the state of a snapshot (shm_cut.h); NULL: none */
    uint32_t patience_sum_us; /* the same for all locks together, until its owner sets it anew */
    bool stays;            /* its owner's to set: a transaction that has done much waits for memory where it stands (shm_supply.h) */
    bool final;            /* its owner's to set, for each transaction: it cannot be run again, so it waits for any memory that may yet come */
    shm_tx_rest *rest;     /* of one that is built apart (shm_apart.h): called with rest_arg before each span that it claims */
    void *rest_arg;
    uint64_t progress_at_begin;
    uint16_t refused;      /* SHM_WANT_SHARD: the shard that is not ON */
    bool logging;          /* latched when the first lock was taken */
    uint64_t mode;         /* the mode word, as at the begin */
    unsigned nlocked;
    uint16_t locked[SHM_LOCKS_MAX]; /* lock ids, ascending */
    uint64_t locked_bits[SHM_HELD_WORDS];
    unsigned held_high;    /* words of journal->held that may be non-zero */
    uint64_t undo_end;     /* private copy of journal->undo_bytes */
    uint64_t values_end;   /* the same as undo_end while all that was noted are values */
    uint64_t undo_room;    /* end of the piece of the undo log that undo_end lies in */
    unsigned undo_spans, redo_spans;
    uint64_t rover;        /* extent at which the next search for a span begins */
    int64_t *used_delta;   /* change of used_bytes, by shard; applied at the commit */
    bool resized;          /* a used_delta may be other than 0 */
    uint16_t payer;        /* whose account gets what is allocated and freed (shm_account.h); it outlasts the transaction */
    uint64_t grown;        /* bytes that this process's transactions have added to shards; it never falls */
    uint64_t needed_bytes; /* SHM_WANT_LIMIT: about the size of the value that did not fit; 0: unknown */
    /* blocks freed by this transaction: their bits are cleared just before the commit */
    shm_off *freed;
    size_t nfreed, freed_cap;
    size_t nfreed_seen;    /* so many of them were found not to be fresh (shm_reclaim_recycle) */
    bool recycles;         /* its owner's to set: it runs one of many commands, and calls shm_reclaim_recycle between them */
    struct shm_own *own;   /* what it has made meanwhile (shm_own.h) */
    /* spans claimed by this transaction, published at the commit */
    struct shm_claim *claims;
    size_t nclaims, claims_cap;
    size_t nclaims_noted;  /* so many are older than the last savepoint: they are noted like any other span */
    uint64_t aborted_spans; /* that the last aborted transaction held, for data and for its journal */
    uint64_t *emptied;     /* spans that the commit gives back, or to another shard */
    size_t nemptied, emptied_cap;
    uint64_t nredo;        /* items in the redo list that the commit prepares */
    /* effects for the log, as the persister and followers will see them (shm_ring.h) */
    char *record;
    size_t record_len, record_cap;
    size_t deferred_len;   /* bytes of its owner's private list of work for the commit: 0 at the begin, restored by a savepoint */
    uint32_t record_effects;
    uint16_t record_database, record_flags;
    /* Its owner's to set; may be NULL. Called if the ring is full (record_bytes is 0), and before a long record takes memory. It may
     * switch a use of the log off (shm_ring_stop), or set `want` for a long record. Without any use the transaction goes on unlogged. */
    void (*log_hinders)(struct shm_tx *tx, uint64_t record_bytes);
    bool log_failed;       /* no private memory for the record: the commit refuses */
    uint64_t spilled;      /* the chain that holds a record too long for the ring; 0: it goes into the ring */
    struct shm_outbox *outbox; /* messages that the commit sends (shm_mail.h); NULL: never sent any */
    size_t outbox_len;         /* how much lies in it; 0: this transaction sends nothing */
    const struct shm_mail_router *router; /* knows who gets what was posted; its owner's to set */
    uint64_t last_ticket;  /* of the last committed transaction; 0 = not logged */
    uint64_t floor;        /* no later transaction draws a lower ticket: one above the last that this handle drew */
    struct {               /* the memory of this slot's log ring (shm_ring_back.h) */
        uint64_t start, end; /* these positions have memory; end 0: not known, UINT64_MAX: all have */
        uint64_t looked_head;
        int64_t looked_ns; /* when the head stood at looked_head */
    } ring;
    struct shm_account_mark *marks; /* by shard; zeros in a shard without accounts, and between transactions */
    size_t nfreed_marked;
    uint64_t live_grown;   /* bytes that this process has added to databases with accounts; it never falls */
    /* statistics of this process since its start */
    uint64_t commits, aborts, recoveries, waits;
    uint64_t lock_waits, lock_wait_ns; /* for locks that others had */
};

struct shm_savepoint {
    uint64_t undo_end, undo_room;
    size_t nfreed_seen, nclaims_noted; /* as they were before it */
    size_t nfreed, nclaims, record_len, deferred_len, outbox_len;
    uint32_t record_effects;
    int64_t used_delta[SHM_SHARDS_MAX + 1]; /* by shard */
};

/* Binds a handle to a slot that this process owns. False if private memory is short. */
bool shm_tx_open(struct shm_tx *tx, struct shm_region *r, unsigned slot);
void shm_tx_close(struct shm_tx *tx);
/* Regular work, between transactions: gives back what is kept for the next one where memory is to fall free (shm_span_is_to_vacate). */
void shm_tx_vacate(struct shm_tx *tx);
/* From now on this handle's transactions take no locks, note nothing and cannot be undone, at a third of the cost: for those who
 * fill a region whose gate is closed (state LOADING), where a death in the middle makes the whole worthless (shm_wipe.h).
 * Shards are shared out between loaders by agreement. An allocation waits for the pool; what fails all the same (tx->want), or
 * would have to be aborted, ends the load. Everything else, counts and bytes in use, is kept as always. */
void shm_tx_make_bare(struct shm_tx *tx);

/* False: the log ring is full (tx->want = SHM_WANT_RING); nothing is begun, park and try again. */
bool shm_tx_begin(struct shm_tx *tx);
/* Takes locks, ids ascending and above all that are held already. Shard ids are 0 .. nshards-1, registry i
 * is shm_registry_id(). Finishes the journals of dead holders on the way. A shard that is not ON sets tx->want to
 * SHM_WANT_SHARD and tx->refused: nothing of it may be looked at, the caller aborts. With tx->patience_us set, a lock that
 * is not to be had in that time sets SHM_WANT_LOCK: the caller aborts (or leaves) as well, and tries again later. */
void shm_tx_enter(struct shm_tx *tx, const uint16_t *ids, unsigned n);
/* Adds a shard of any rank to the locks that a transaction or a reader holds, if its lock is free. It never
 * waits, so it cannot deadlock. False: nothing has changed, and the caller must start again to get the shard. */
bool shm_tx_try_enter(struct shm_tx *tx, unsigned shard);
void shm_tx_enter_all(struct shm_tx *tx); /* every shard */
/* The commit, with everything that must happen if and only if it commits. False (and aborted) only if
 * tx->want says why: private or pool memory for the log record or for mail was short, or a mailbox full (SHM_WANT_MAIL:
 * wait with nothing held for its reader and run again). */
bool shm_tx_commit(struct shm_tx *tx);
void shm_tx_abort(struct shm_tx *tx);
/* A part of a transaction that may fail alone (a command inside EXEC). */
void shm_tx_savepoint(struct shm_tx *tx, struct shm_savepoint *sp);
/* NULL: to the transaction's beginning. Either way it keeps its locks. */
void shm_tx_rollback_to(struct shm_tx *tx, const struct shm_savepoint *sp);
/* The caller will not go back to this savepoint or a later one: spans that were fresh before it are so again. */
void shm_tx_release(struct shm_tx *tx, const struct shm_savepoint *sp);

/* Likewise, but only a shard that is OFF is refused. */
void shm_tx_enter_read(struct shm_tx *tx, const uint16_t *ids, unsigned n);
void shm_tx_leave_read(struct shm_tx *tx);

static inline uint16_t
shm_registry_id(const struct shm_region *r, unsigned registry)
{
    return (uint16_t)(r->nshards + registry);
}
static inline bool
shm_tx_holds(const struct shm_tx *tx, unsigned id)
{
    return tx->locked_bits[id / 64] >> (id % 64) & 1;
}

/* ---- changing T words. The lock of what is changed is held. ---- */

/* Notes the old content of n bytes at p (any alignment, any length). False only if the undo log cannot grow: abort. */
bool shm_tx_note(struct shm_tx *tx, void *p, size_t n);
/* The same for bytes of an entry that change where they lie. A transaction that does nothing else leaves the index as it is, and lets
 * others know by the sequence (shm_lock.h). */
bool shm_tx_note_value(struct shm_tx *tx, void *p, size_t n);
/* Has it changed anything that was there before it? */
static inline bool
shm_tx_has_changed(const struct shm_tx *tx)
{
    return tx->undo_end > 0;
}
/* Has it changed nothing but values so far? */
static inline bool
shm_tx_moved_nothing(const struct shm_tx *tx)
{
    return tx->values_end == tx->undo_end && !tx->bare;
}
/* Note, then store. */
bool shm_tx_set64(struct shm_tx *tx, uint64_t *p, uint64_t v);
bool shm_tx_set32(struct shm_tx *tx, uint32_t *p, uint32_t v);
bool shm_tx_set16(struct shm_tx *tx, uint16_t *p, uint16_t v);
bool shm_tx_write(struct shm_tx *tx, void *p, const void *bytes, size_t n);

/* Does p lie in a span that this transaction has claimed since its last savepoint (or in its meta)? An abort or a rollback gives the span
 * back whole, and so does the sweep after a death: nothing in it needs a note, and the note functions leave it out by themselves. */
bool shm_tx_is_fresh(const struct shm_tx *tx, const void *p);
/* Is its undo log so long that what is new should rather go into fresh spans, which need no notes, than over what is there? Not
 * behind a savepoint: there they need notes too, and each block would take a span of its own. */
static inline bool
shm_tx_is_long(const struct shm_tx *tx)
{
    return __builtin_expect(tx->undo_end > SHM_TX_LONG_UNDO, 0) && tx->nclaims_noted == 0;
}

/* ---- blocks ---- */

/* A block of at least n bytes (1 .. SHM_BLOCK_MAX) of the shard, 8-byte aligned (segments: 64), content
 * undefined; needs no note until the transaction ends. 0: see tx->want. `table` asks for type-stable memory that
 * readers without locks may scribble access clocks into (segments only). */
shm_off shm_tx_alloc(struct shm_tx *tx, unsigned shard, size_t n);
shm_off shm_tx_alloc_table(struct shm_tx *tx, unsigned shard, size_t n);
/* Likewise, for what is worth having but not needed. 0 with tx->want NOTHING: no span is to be had for it, and nothing was changed. */
shm_off shm_tx_try_alloc_table(struct shm_tx *tx, unsigned shard, size_t n);
/* The same for a list that a snapshot needs; at most SHM_KEEP_BYTES, from the reserve if need be. */
shm_off shm_tx_alloc_keep(struct shm_tx *tx, unsigned shard, size_t n);
/* The same for what a shard has one of, in neighbouring blocks of another class's span if one in use has room, else in a span of its
 * own; 8-byte aligned, freed by shm_tx_free_run with the same n. */
shm_off shm_tx_alloc_run(struct shm_tx *tx, unsigned shard, size_t n);
void shm_tx_free_run(struct shm_tx *tx, shm_off run, size_t n);
/* Frees at the commit. The block's content stays untouched until then, or until shm_alloc_reuse_fresh. */
void shm_tx_free(struct shm_tx *tx, shm_off block);
/* Usable bytes of a block (its class's size), and the size a request of n would get. */
size_t shm_block_size(const struct shm_region *r, shm_off block);
size_t shm_class_size_for(size_t n);

/* ---- the log ---- */

/* Adds one effect (a command as it is to be replayed: argc arguments) to the transaction's record; does nothing while
 * nobody reads the log. db may have SHM_EFFECT_NOT_FILE or SHM_EFFECT_NOT_STREAM beside its number. */
struct shm_effect_arg {
    const char *data;
    size_t len;
};
void shm_tx_effect(struct shm_tx *tx, unsigned db, int argc, const struct shm_effect_arg *argv);
bool shm_tx_logging(const struct shm_tx *tx);

#endif
