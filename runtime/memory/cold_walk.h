/* cold_walk.h - walks over a shard's values to compress, count and sample them.
 *
 * A step copies a few values under the lock, and compresses them without it. Then one transaction
 * swaps those that are still the same. Records of an older dictionary are packed again. A value
 * that does not shrink is marked, and is tried again only with another dictionary.
 *
 * The walk goes by position, so it meets every value that stays under its key. It skips values that
 * a long command reads, or that a snapshot writes in pieces.
 *
 * Process: the cooler; loaders. Locks: the shard's, twice a step. Crash: a transaction at a time.
 */
#ifndef KVSTASH_MEMORY_COLD_WALK_H
#define KVSTASH_MEMORY_COLD_WALK_H

#include "runtime/memory/cold_train.h"

/* Counts of the values that the walk has visited since the caller cleared this, after its
 * changes. */
struct cold_tally {
    uint64_t values, plain_bytes, memory_bytes; /* of compressed values */
    uint64_t incompressible;
    uint64_t sample_bytes; /* that a sample of all values would have */
    uint64_t busy_bytes;   /* of plain values that are in use, outside of caches */
    uint64_t saved_bytes;  /* by this walk */
    uint32_t dictionaries; /* the set of those that records used before the walk's changes */
    bool has_skipped;      /* it could not try a value that was due */
};

/* Starts as zeros, except for `engine`. */
struct cold_walk {
    struct engine *engine;
    /* ---- the caller may set these between any two steps -------------------------------------- */
    bool takes_all;                     /* busy values too */
    bool retries;                       /* incompressible values too */
    bool guesses;                       /* it uses eviction's rank where clocks show no idle time */
    uint32_t after_s;                   /* a value is idle after this time */
    uint64_t allowance;                 /* of busy_bytes, which stay plain in short memory */
    bool is_pressed[SHM_DATABASES_MAX]; /* the database's memory is short */
    struct cold_train *train;           /* gets a sample; NULL: none is drawn */
    uint32_t sample_one_in;             /* at least 1 */
    struct cold_tally tally;
    int64_t locked_ns; /* spent under the read lock; it only grows */
    /* ---- private ----------------------------------------------------------------------------- */
    struct cold_cursor {
        unsigned shard, db;
        uint64_t key, field; /* positions of the next ones */
    } at;
    unsigned dictionary;             /* the dictionary for the chosen values */
    uint64_t dictionary_id, flushes; /* these must be unchanged at their swap */
    unsigned failures;               /* of that swap */
    struct buf chosen, copies, results, plain;
};

enum cold_step {
    COLD_STEP_MORE,
    COLD_STEP_LATER, /* a lock or memory is lacking; engine->tx.want tells which */
    COLD_STEP_DONE,  /* with this shard */
};

void cold_walk_begin(struct cold_walk *w, unsigned shard);
/* Takes some hundred microseconds, or as long as a few values take. The caller holds no lock. */
enum cold_step cold_walk_step(struct cold_walk *w);
/* Frees the buffers. The next call has to be cold_walk_begin. */
void cold_walk_release(struct cold_walk *w);

#endif
