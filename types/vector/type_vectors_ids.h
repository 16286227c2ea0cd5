/* type_vectors_ids.h - the ids that members of a vector set have in a file, and their numbers here.
 *
 * Redis counts ids up for ever, so they may be of any size and have gaps. Here a number is a place in a blob:
 * members get 0, 1, ... in the order in which their ids are first met, be it as a link of another member.
 *
 * Private memory, one thread. All zero: no id was met.
 */
#ifndef KVSTASH_TYPES_TYPE_VECTORS_IDS_H
#define KVSTASH_TYPES_TYPE_VECTORS_IDS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* table: [0] the ids by number, [1] a hash table of numbers; buf_destroy frees them. seed: the same each time,
 * and unknown to whom the file comes from. most: ids that there may be. False: this would be one more, or
 * memory is short (buf_failed of either). */
bool type_vectors_ids_number(
    struct buf table[2], uint64_t seed, uint64_t most, uint64_t id, uint32_t *number);

#endif
