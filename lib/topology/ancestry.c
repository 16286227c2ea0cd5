/* ancestry.c - see ancestry.h. */
#include "lib/topology/ancestry.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

static uint64_t
push_tag(uint64_t ancestry, uint32_t tag)
{
    xassert(ancestry_is_valid(ancestry) && tag == ancestry_last(tag));
    return (ancestry << ANCESTRY_TAG_BITS | tag) %
        (UINT64_C(1) << ANCESTRY_TAGS * ANCESTRY_TAG_BITS);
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
    return earlier <= ANCESTRY_ROOT || earlier == ancestry_last(former);
}

bool
ancestry_misses(uint64_t ancestry, uint64_t other)
{
    xassert(ancestry_is_valid(ancestry) && ancestry_is_valid(other));
    return ancestry != 0 && other != 0 && !has_tag(ancestry, ancestry_last(other)) &&
        RULE(ANCESTRY);
}
