/* cold_train.h - decides from a sample of all values whether they need a new dictionary.
 *
 * Training takes up to a second, and measuring a sample some milliseconds. So a dictionary is
 * trained only if the sample differs from the one of the last training: in the length of its
 * values, or in what they take with and without the current dictionary. A quarter of the sample is
 * held out, and the new dictionary has to gain on that.
 *
 * Process: the cooler, or one loader at a time. Locks: none, but all shards to store a dictionary.
 * Crash: that is one transaction; a successor trains again.
 */
#ifndef KVSTASH_MEMORY_COLD_TRAIN_H
#define KVSTASH_MEMORY_COLD_TRAIN_H

#include "lib/format/cold_codec.h"
#include "runtime/memory/cold.h"

/* A sample should have about this many bytes. */
#define COLD_TRAIN_BYTES (COLD_SAMPLE_MAX_BYTES / 3 * 4)

/* All zeros is an empty one. */
struct cold_train {
    struct cold_sample learned, held_out;
    uint64_t values;      /* in both */
    uint64_t flushes;     /* as in struct shm_cold_sh, when the sample was drawn */
    uint64_t total_bytes; /* of all values that it was drawn from */
    unsigned current;     /* the dictionary's number then; the process has its copy */
    /* the result */
    char *dictionary; /* owned; NULL: none is to be stored */
    size_t dictionary_bytes;
    struct cold_profile profile;
};

void cold_train_destroy(struct cold_train *t);
void cold_train_add(struct cold_train *t, const char *bytes, size_t n);
bool cold_train_is_full(const struct cold_train *t);
/* Trains if that is due, and sets t->dictionary if the result is worth having. is_tight: a load may
 * not fit, so it trains once more in any case, and takes a small gain too. */
void cold_train_judge(struct cold_train *t, struct engine *e, bool is_tight);
/* Makes t->dictionary the current one, in this shard's memory, unless all keys were removed since
 * the sample, or the primary has sent a dictionary. False: not now (tx.want). */
bool cold_train_store(struct cold_train *t, struct engine *e, uint16_t shard);

#endif
