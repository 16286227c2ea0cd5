/* load_cold.h - a load with cold-compression makes its own dictionaries, because files have none.
 *
 * A loader compresses each value as it stores it. Whenever its data have grown by half, it walks
 * over them as the cooler does, and draws a sample. If that leads to a new dictionary, all loaders
 * pack their values again and compact their shards. While one loader trains, the others wait: they
 * would fill the region with values that take several times their due.
 *
 * Process: loaders, and the persister when it loads. Locks: none. Crash: the load begins again.
 */
#ifndef KVSTASH_PERSIST_LOAD_COLD_H
#define KVSTASH_PERSIST_LOAD_COLD_H

#include <stdbool.h>
#include <stdint.h>

struct loader;

/* A loader's state; starts as zeros. Bytes are counted as by tx.grown. */
struct load_cold {
    uint64_t looked_bytes, sampled_bytes; /* when it last looked at the limits, and last sampled */
    uint64_t sample_bytes;                /* that a sample of all its values had then */
    uint64_t dictionary_id;               /* that its records use */
    bool was_tight;
};

/* Between two transactions, for the shards of l->room. Cheap unless a walk is due. False: memory
 * has run out, and the load must end. */
bool load_cold_tend(struct loader *l);
/* What to do about a load that does not fit, as the end of a message. */
const char *load_cold_remedy(const struct loader *l);

#endif
