/* load_cold.h - compresses values during a load, with the file's dictionary or a newly trained one.
 *
 * A loader compresses each value as it stores it. Whenever its data have grown by half, it walks
 * over them as the cooler does, and draws a sample. With a new dictionary, all loaders pack their
 * values again and compact their shards. While one loader trains, the others wait: they would fill
 * the region with values that are several times too large.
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
    /* at the last check of the limits, and at the last sample */
    uint64_t looked_bytes, sampled_bytes;
    uint64_t sample_bytes;  /* that a sample of all its values had then */
    uint64_t dictionary_id; /* that its records use */
    bool was_tight;
    bool is_given; /* a file has had a dictionary */
};

/* Between two transactions, for the shards of l->room. Cheap unless a walk is due. False: memory
 * has run out, and the load must end. */
bool load_cold_tend(struct loader *l);
/* Each loader calls this when it reaches a dictionary, at this offset of the current file. The
 * loaders wait for each other there, unless the first one has all shards (alone). False: the load
 * was cancelled. */
bool load_cold_take(struct loader *l, struct resp_arg dictionary, uint64_t offset, bool alone);

#endif
