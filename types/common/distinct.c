/* distinct.c - counts the bits that the strings' hashes set in a bitmap (see distinct.h). */
#include "types/common/distinct.h"

#include <stdlib.h>

#include "shm/index/shm_table.h"

#define BITS_FOR_EACH 16u
#define BITS_MAX (1u << 24)

uint64_t
distinct_in_pairs(const struct cmd *c, int first)
{
    const struct shm_region *r = c->engine->region;
    size_t bits = 64;
    while (bits < (size_t)(c->argc - first) / 2 * BITS_FOR_EACH && bits < BITS_MAX)
        bits *= 2;
    uint64_t distinct = 0, *seen = calloc(bits / 64, sizeof *seen);
    for (int i = first; seen && i < c->argc; i += 2) {
        const size_t bit = shm_table_field_position(r, cmd_arg(c, i), cmd_arg_len(c, i)) &
            (bits - 1);
        distinct += ~seen[bit / 64] >> bit % 64 & 1;
        seen[bit / 64] |= 1ull << bit % 64;
        shm_region_progress(r);
    }
    free(seen);
    return distinct;
}
