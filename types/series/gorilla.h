/* gorilla.h - samples as the compressed chunks of RedisTimeSeries's files have them.
 *
 * The first sample stands beside the bits. Each further one has the change of its time step, and
 * then the XOR of its value with the one before:
 *
 *   time    k ones and a zero (no zero if k is 6), then 0, 5, 8, 11, 15, 32 or 64 bits, signed
 *   value   0: the same | 1 0: XOR in the last window | 1 1, leading zeros:5, length - 1:6, XOR
 *
 * Source: T. Pelkonen et al., "Gorilla", VLDB 2015; the widths are those of files of Redis 8.
 */
#ifndef KVSTASH_TYPES_GORILLA_H
#define KVSTASH_TYPES_GORILLA_H

#include "types/series/bits.h"
#include "types/series/sample.h"

#define GORILLA_SAMPLE_BYTES_MAX 19u /* 6 + 64 + 2 + 5 + 6 + 64 bits */

/* What writer and reader know of the last sample. */
struct gorilla {
    uint64_t time, step, value;
    unsigned leading, trailing; /* zeros on both sides of the window */
};

struct gorilla gorilla_begin(struct sample first);
/* The sample is newer than the last one. */
void gorilla_put(struct gorilla *g, struct bits_writer *w, struct sample next);
/* Trusts no bit. False: they end, or make no sense. The caller judges the time. */
bool gorilla_get(struct gorilla *g, struct bits_reader *r, struct sample *next);

#endif
