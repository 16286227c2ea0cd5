/* murmur.c - see murmur.h. */
#include "lib/base/murmur.h"

#include <string.h>

#include "lib/base/bytes.h"

uint32_t
murmur_32(const char *bytes, size_t n, uint32_t seed)
{
    const uint32_t m = 0x5bd1e995;
    uint32_t h = seed ^ (uint32_t)n, word, tail = 0;
    for (; n >= sizeof word; bytes += sizeof word, n -= sizeof word) {
        memcpy(&word, bytes, sizeof word);
        word *= m;
        h = h * m ^ (word ^ word >> 24) * m;
    }
    if (n > 0) {
        memcpy(&tail, bytes, n);
        h = (h ^ tail) * m;
    }
    h = (h ^ h >> 13) * m;
    return h ^ h >> 15;
}

uint64_t
murmur_64(const char *bytes, size_t n, uint64_t seed)
{
    const uint64_t m = 0xc6a4a7935bd1e995ull;
    uint64_t h = seed ^ n * m, tail = 0;
    for (; n >= sizeof tail; bytes += sizeof tail, n -= sizeof tail) {
        uint64_t word = bytes_load8(bytes) * m;
        h = (h ^ (word ^ word >> 47) * m) * m;
    }
    if (n > 0) {
        memcpy(&tail, bytes, n);
        h = (h ^ tail) * m;
    }
    h = (h ^ h >> 47) * m;
    return h ^ h >> 47;
}
