/* type_vectors_ids.c - see type_vectors_ids.h.
 *
 * The hash table has powers of two places, is filled to two thirds at most, and is searched linearly.
 *
 * Process: workers, loaders. Locks: none. Fails: private memory.
 */
#include "types/vector/type_vectors_ids.h"

#include <string.h>

#define PLACES_MIN 64u
#define FREE UINT32_MAX

static size_t
places_of(const struct buf *hashed)
{
    return hashed->len / sizeof(uint32_t);
}

static uint64_t
hash(uint64_t seed, uint64_t id)
{
    uint64_t x = (id ^ seed) * 0xd6e8feb86659fd93ull;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93ull;
    return x ^ x >> 32;
}

/* The place of this id, or the free one where it would stand. */
static uint32_t *
find(const struct buf table[2], uint64_t seed, uint64_t id)
{
    const uint64_t *ids = (const void *)table[0].data;
    uint32_t *places = (void *)table[1].data;
    size_t last = places_of(&table[1]) - 1, at = hash(seed, id) & last;
    while (places[at] != FREE && ids[places[at]] != id)
        at = (at + 1) & last;
    return &places[at];
}

/* Makes the hash table anew, with room for one more id. */
static bool
grow(struct buf table[2], uint64_t seed, size_t n)
{
    size_t places = PLACES_MIN;
    while (n * 3 >= places * 2)
        places *= 2;
    buf_truncate(&table[1], 0);
    if (!buf_reserve(&table[1], places * sizeof(uint32_t)))
        return false;
    table[1].len = places * sizeof(uint32_t);
    memset(table[1].data, 0xff, table[1].len);
    for (size_t i = 0; i < n; i++) {
        uint64_t id;
        memcpy(&id, table[0].data + i * sizeof id, sizeof id);
        *find(table, seed, id) = (uint32_t)i;
    }
    return true;
}

bool
type_vectors_ids_number(
    struct buf table[2], uint64_t seed, uint64_t most, uint64_t id, uint32_t *number)
{
    size_t n = table[0].len / sizeof id;
    if (n * 3 >= places_of(&table[1]) * 2 && !grow(table, seed, n))
        return false;
    uint32_t *place = find(table, seed, id);
    if (*place == FREE) {
        if (n >= most)
            return false;
        buf_append(&table[0], &id, sizeof id);
        if (buf_failed(&table[0]))
            return false;
        *place = (uint32_t)n;
    }
    *number = *place;
    return true;
}
