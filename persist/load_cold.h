/* load_cold.h - the dictionaries of a load with cold-compression: the file's, or else its own.
 *
 * A loader compresses each value as it stores it. Whenever its data have grown by half, it walks
 * over them as the cooler does, and draws a sample. With a new dictionary, all loaders pack their
 * values again and compact their shards. While one loader trains, the others wait: they would fill
 * the region with values that take several times their due.
 *
 * Once a file has given a dictionary (runtime/memory/cold_share.h), their walks draw no sample: it
 * would lack the keys that are yet to come.
 *
 * Process: loaders, and the persister when it loads. Locks: none. Crash: the load begins again.
 */
#ifndef KVSTASH_PERSIST_LOAD_COLD_H
#define KVSTASH_PERSIST_LOAD_COLD_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/resp/resp_parse.h"

struct loader;

/* A loader's state; starts as zeros. Bytes are counted as by tx.grown. */
struct load_cold {
    uint64_t looked_bytes, sampled_bytes; /* when it last looked at the limits, and last sampled */
    uint64_t sample_bytes;                /* that a sample of all its values had then */
    uint64_t dictionary_id;               /* that its records use */
    bool was_tight;
    bool is_given; /* a file has had a dictionary */
};

/* Between two transactions, for the shards of l->room. Cheap unless a walk is due. False: memory
 * has run out, and the load must end. */
bool load_cold_tend(struct loader *l);
/* Each loader calls this when it comes to a dictionary, at this offset of the current file. They
 * meet there, unless the first one has all shards (alone). False: the load was given up. */
bool load_cold_take(struct loader *l, struct resp_arg dictionary, uint64_t offset, bool alone);

#endif
