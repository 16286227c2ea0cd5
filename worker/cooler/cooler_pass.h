/* cooler_pass.h - walks all shards to compress idle values, and trains and retires dictionaries.
 *
 * A pass gives INFO its figures. If they have changed much since the last sample, the next pass
 * draws a sample, which may lead to a new dictionary.
 *
 * An older dictionary is retired if a whole pass has met none of its records. That is exact:
 * writers use only the current one, and a record gets past the walk only by changing its key or
 * database. Those commands report the record's dictionary (cold_sh.moved).
 *
 * Process: the cooler. Locks: see cold_walk.h; all shards to add or retire a dictionary. Crash: the
 * successor begins a new pass.
 */
#ifndef KVSTASH_COOLER_PASS_H
#define KVSTASH_COOLER_PASS_H

#include "runtime/memory/cold_walk.h"

/* Starts as zeros, but for walk.engine. */
struct cooler_pass {
    struct cold_walk walk;
    struct cold_train train;
    bool runs;
    uint64_t flushes, dictionary_id; /* at its start */
    bool has_sampled;                /* since the last flush */
    struct cold_tally sampled, last; /* of the last pass with a sample, and of the last one */
    int64_t guessed_ns;              /* when the last pass with walk.guesses began */
    unsigned store_failures;         /* of train.dictionary */
};

enum cooler_step {
    COOLER_MORE,
    COOLER_LATER,     /* a lock or memory is lacking: see engine->tx.want */
    COOLER_SHARD,     /* a shard is done */
    COOLER_TRAINED,   /* there is a new dictionary; the next step begins a pass with it */
    COOLER_PASS,      /* the pass is done, and another one is due */
    COOLER_PASS_REST, /* the pass is done, and nothing is due */
};

/* Takes as long as a step of the walk, or a second if it trains. */
enum cooler_step cooler_pass_step(struct cooler_pass *p);

#endif
