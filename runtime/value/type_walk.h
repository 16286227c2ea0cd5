/* type_walk.h - gives out the image of a snapshot: every key as it was at the cut, once, in bounded steps.
 *
 *     struct type_walk w;
 *     type_walk_begin(&w, tx, &cut);
 *     for (;;) {
 *         size_t mark = out->len;
 *         switch (type_walk_step(&w, &sink, budget)) {
 *         case TYPE_WALK_MORE: ...; what the step gave out stands
 *         case TYPE_WALK_BUSY: truncate to mark; do something else, try again
 *         case TYPE_WALK_DONE: the image is complete (this call gave out nothing)
 *         case TYPE_WALK_BROKEN: truncate; the snapshot was given up: shm_cut_is_broken; it cannot go on
 *         case TYPE_WALK_FAILED: truncate; the sink said false or a shard was switched off; the caller aborts the cut
 *         case TYPE_WALK_DAMAGED: likewise; the image would be wrong (check.result.first), and the shard is suspect now
 *
 * A step takes one shard's lock within tx->patience_us, gives out entries of about `budget` bytes (a single small value
 * may be more), drops it. Order: by database at the cut, then by shard, then by no order that matters. Large values come in
 * pieces over several steps, nothing else between their begin and end; the last piece of a large string ends its step.
 * With `old_first`, the old versions of all shards and databases come before that order, so that their memory is freed soon.
 *
 * The walk checks each piece before it gives it out (shm/shm_check_part.h), and compares the numbers of keys and members with
 * those at the cut. No piece shows that a changed offset leads to a sound block of another value. But that block has one
 * reference too many from then on, whoever frees or takes it. So the walk checks the whole shard behind it, if it has followed
 * an offset there and the shard is small. In a large shard it only notices a block that it meets twice.
 *
 * The sink's functions run under the shard's lock: they copy or render into private memory and do nothing else. A sink that
 * returns false stops the walk. Views are valid during the call only.
 *
 * Process: persister, its main thread. Crash: the walker's steps are transactions; the successor of a dead one cannot go on
 * with its image and gives it up. Fails: as above.
 */
#ifndef KVSTASH_TYPES_TYPE_WALK_H
#define KVSTASH_TYPES_TYPE_WALK_H

#include "shm/shm_check_part.h"
#include "shm/shm_cut.h"
#include "runtime/value/type_row.h"

#define TYPE_WALK_BUDGET 16384u /* bytes a step: some 9 us under the lock, tests/bench/cut_cost */

struct type_walk_sink {
    void *arg;
    /* A whole value that is not large (type_keep_is_large). The key: type_string_view_key. The expiry: shm_entry_expiry. */
    bool (*entry)(void *arg, unsigned db, const struct shm_entry_sh *e);
    /* The access clock of the key that is given out next (shm/index/shm_clock.h), if it still has one; may be NULL. */
    void (*clock)(void *arg, uint16_t clock);
    /* A large value begins: a string of `count` bytes, whose pieces follow, a value of `count` members, which follow, or one of
     * sequences, which comes in parts. The key, type and expiry are e's, its value must not be looked at. */
    bool (*begin)(void *arg, unsigned db, const struct shm_entry_sh *e, uint64_t count);
    /* One member, or field: an entry of SHM_TYPE_FIELD. */
    bool (*member)(void *arg, const struct shm_entry_sh *member);
    /* Some members of a set in leaves (type_is_in_leaves). */
    bool (*leaf_members)(void *arg, const struct string_view *members, unsigned n);
    /* A field whose value is large: its `bytes` bytes follow in pieces, up to the next field or the hash's end. Name and expiry are the entry's. */
    bool (*field_begin)(void *arg, const struct shm_entry_sh *field, uint64_t bytes);
    /* The next bytes of the string, or of the field's value. */
    bool (*piece)(void *arg, const char *bytes, size_t n);
    /* The next part of a value of sequences: what type_save_part takes. It adds that part's size to *bytes. */
    bool (*part)(void *arg, const struct type_at *v, uint64_t *place, size_t *bytes);
    /* The large value is complete. */
    bool (*end)(void *arg);
};

enum type_walk_result { TYPE_WALK_MORE, TYPE_WALK_DONE, TYPE_WALK_BUSY, TYPE_WALK_BROKEN, TYPE_WALK_FAILED, TYPE_WALK_DAMAGED };

#define TYPE_WALK_RECENT_BITS 14u

/* How far the large value is that has begun. */
struct type_walk_value {
    uint64_t members;  /* given out */
    unsigned sequence; /* the first one that is not checked to its end, */
    uint64_t element;  /* and where its check goes on */
};

/* What the walk has met in one shard. */
struct type_walk_shard {
    int64_t missing;     /* keys of its finished databases, less those given out */
    uint64_t leaf_bytes; /* of large strings: a check does not read them */
    bool has_references; /* a value refers to blocks */
};

struct type_walk {
    struct shm_tx *tx;
    uint64_t epoch;
    unsigned db, shard;  /* where it works */
    bool old_first;      /* the caller may change it between steps */
    bool in_value;       /* own: a large value has begun, so the next step continues it */
    bool detour;         /* own: the last step saved old versions, */
    bool drained;        /* and left none in its database and shard: */
    unsigned old_db, old_shard;
    uint64_t keys;       /* given out so far, large ones when they are complete */
    uint64_t steps, busy; /* statistics */
    uint64_t fresh;      /* own: keys of the step under way */
    struct shm_check_part check; /* of the last step: its shard, and the first fault */
    struct type_walk_value value;                 /* own */
    struct type_walk_shard met[SHM_SHARDS_MAX];   /* own */
    bool awaits_check;                            /* own: the last step has finished a shard that is to be checked whole */
    uint32_t recent[1u << TYPE_WALK_RECENT_BITS]; /* own: blocks that values referred to, by a hash of their offsets */
};

void type_walk_begin(struct type_walk *w, struct shm_tx *tx, const struct shm_cut *cut);
enum type_walk_result type_walk_step(struct type_walk *w, const struct type_walk_sink *sink, size_t budget);
/* The shard without whose lock the walk cannot go on; at its end, the number of shards. */
unsigned type_walk_next_shard(const struct type_walk *w);

#endif
