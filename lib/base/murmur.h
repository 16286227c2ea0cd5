/* murmur.h - MurmurHash2 and MurmurHash64A of Austin Appleby, whose description is in the public
 * domain.
 *
 * Use them where other programs compute the same hash (HyperLogLogs, sketches). Do not use them for
 * tables that clients fill: their collisions are known.
 */
#ifndef KVSTASH_BASE_MURMUR_H
#define KVSTASH_BASE_MURMUR_H

#include <stddef.h>
#include <stdint.h>

uint32_t murmur_32(const char *bytes, size_t n, uint32_t seed);
uint64_t murmur_64(const char *bytes, size_t n, uint64_t seed);

#endif
