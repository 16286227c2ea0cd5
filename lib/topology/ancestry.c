/* ancestry.c - see ancestry.h. */
#include "lib/topology/ancestry.h"

#include "lib/topology/rule.h"

#define TAGS 3

static uint64_t
push_tag(uint64_t ancestry, uint32_t tag)
{
    return (ancestry << ANCESTRY_TAG_BITS | tag) % (UINT64_C(1) << TAGS * ANCESTRY_TAG_BITS);
}

static bool
has_tag(uint64_t ancestry, uint32_t tag)
{
    while (ancestry != 0 && ancestry_last(ancestry) != tag)
        ancestry >>= ANCESTRY_TAG_BITS;
    return ancestry != 0 || tag <= ANCESTRY_ROOT;
}

uint64_t
ancestry_fork(uint64_t ancestry, uint64_t random)
{
    while (has_tag(ancestry, ancestry_last(random)))
        random++;
    return push_tag(ancestry, ancestry_last(random));
}

uint64_t
ancestry_restore(uint64_t ancestry, uint64_t checksum)
{
    if (ancestry & ANCESTRY_PENDING) /* repeated attempts must not push the group's tags out */
        ancestry = (ancestry & ~ANCESTRY_PENDING) >> ANCESTRY_TAG_BITS;
    return ancestry_fork(ancestry, checksum) | ANCESTRY_PENDING;
}

uint64_t
ancestry_merge(uint64_t ancestry, uint64_t other)
{
    if (!ancestry_misses(ancestry, other))
        return ancestry;
    uint64_t earlier = ancestry - ancestry_last(ancestry) + ancestry_last(other);
    return push_tag(earlier, ancestry_last(ancestry));
}

bool
ancestry_extends(uint64_t ancestry, uint64_t former)
{
    uint32_t earlier = ancestry_last(ancestry >> ANCESTRY_TAG_BITS);
    return (former & ANCESTRY_PENDING) || earlier <= ANCESTRY_ROOT ||
        earlier == ancestry_last(former);
}

bool
ancestry_misses(uint64_t ancestry, uint64_t other)
{
    return ancestry_is_settled(ancestry) && ancestry_is_settled(other) &&
        !has_tag(ancestry, ancestry_last(other)) && RULE(ANCESTRY);
}

bool
ancestry_repeats(uint64_t ancestry, uint64_t other)
{
    return (ancestry & ANCESTRY_PENDING) && ancestry_is_settled(other) &&
        has_tag(other, ancestry_last(ancestry)) && RULE(ANCESTRY);
}
