/* kept_rule.c - see kept_rule.h. */
#include "lib/base/kept_rule.h"

#include "lib/base/xassert.h"

static uint64_t
staying_bytes(const struct kept_copy *copy, size_t count)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += copy[i].fate == KEPT_STAYS ? copy[i].bytes : 0;
    return bytes;
}

static void
limit_superseded(struct kept_copy *copy, size_t count, size_t most)
{
    size_t newer = 0;
    for (size_t i = count; i-- > 0;)
        if (copy[i].fate == KEPT_STAYS && copy[i].worth == 0 && newer++ >= most)
            copy[i].fate = KEPT_TOO_MANY;
}

static struct kept_copy *
least_worth(struct kept_copy *copy, size_t count)
{
    struct kept_copy *least = NULL;
    for (size_t i = 0; i < count; i++)
        if (copy[i].fate == KEPT_STAYS && (!least || copy[i].worth < least->worth))
            least = &copy[i];
    xassert(least);
    return least;
}

static void
limit_bytes(struct kept_copy *copy, size_t count, uint64_t most, enum kept_fate fate)
{
    /* smaller copies need not make room for one that cannot stay anyway */
    for (size_t i = 0; i < count; i++)
        if (copy[i].fate == KEPT_STAYS && copy[i].bytes > most)
            copy[i].fate = fate;
    while (staying_bytes(copy, count) > most)
        least_worth(copy, count)->fate = fate;
}

void
kept_rule_decide(struct kept_copy *copy, size_t count, const struct kept_limits *limits)
{
    for (size_t i = 0; i < count; i++)
        copy[i].fate = KEPT_STAYS;
    const uint64_t bytes = staying_bytes(copy, count);
    const uint64_t room = bytes > limits->lacking_bytes ? bytes - limits->lacking_bytes : 0;
    for (size_t i = 0; i < count; i++)
        if (copy[i].until_s <= limits->now_s)
            copy[i].fate = KEPT_EXPIRED;
    limit_superseded(copy, count, limits->max_superseded);
    limit_bytes(copy, count, limits->max_bytes, KEPT_TOO_LARGE);
    limit_bytes(copy, count, room, KEPT_NO_ROOM);
}
