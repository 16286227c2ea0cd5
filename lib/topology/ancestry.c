/* ancestry.c - see ancestry.h. */
#include "lib/topology/ancestry.h"

#include "lib/topology/rule.h"

#define TAG_BITS 16

static bool
has_tag(uint64_t ancestry, uint16_t tag)
{
    while (ancestry != 0 && ancestry_last(ancestry) != tag)
        ancestry >>= TAG_BITS;
    return ancestry != 0 || tag <= ANCESTRY_ROOT;
}

uint64_t
ancestry_fork(uint64_t ancestry, uint64_t random)
{
    uint16_t tag = (uint16_t)random;
    while (has_tag(ancestry, tag))
        tag++;
    return ancestry << TAG_BITS | tag;
}

uint64_t
ancestry_merge(uint64_t ancestry, uint64_t other)
{
    if (!ancestry_misses(ancestry, other))
        return ancestry;
    uint64_t earlier = ancestry - ancestry_last(ancestry) + ancestry_last(other);
    return earlier << TAG_BITS | ancestry_last(ancestry);
}

bool
ancestry_misses(uint64_t ancestry, uint64_t other)
{
    return ancestry != 0 && !has_tag(ancestry, ancestry_last(other)) && RULE(ANCESTRY);
}
