/* membership.c - see membership.h. */
#include "lib/topology/membership.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

static unsigned
size_of(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

static unsigned
first_of(unsigned set)
{
    return set & -set;
}

static bool
has_majority(unsigned set, unsigned list)
{
    return 2 * size_of(set & list) > size_of(list);
}

bool
membership_is_newer(struct membership_version a, struct membership_version b)
{
    return a.token != b.token ? a.token > b.token : a.step > b.step;
}

/* One common member is too few: a server of another group may have got a member's address. */
bool
membership_is_related(unsigned size_a, unsigned size_b, unsigned common)
{
    return common >= 2 || (common == 1 && (size_a == 1 || size_b == 1));
}

bool
membership_desired_wins(bool is_member, int64_t since_ms, int64_t newest_ms)
{
    return is_member && since_ms > newest_ms && RULE(NEWEST_DESIRED);
}

/* The list grows before it shrinks, and loses absent members first, so it keeps its majority. */
static unsigned
next_change(unsigned in_force, unsigned desired, unsigned caught_up, unsigned most)
{
    unsigned missing = desired & ~in_force, surplus = in_force & ~desired;
    if (missing && size_of(in_force) < most)
        return first_of(missing);
    return first_of(surplus & ~caught_up ? surplus & ~caught_up : surplus);
}

unsigned
membership_next(unsigned in_force, unsigned desired, unsigned caught_up, unsigned most)
{
    xassert(in_force != 0 && desired != 0 && size_of(desired) <= most);
    if (!RULE(ONE_BY_ONE))
        return desired;
    if (!RULE(CAUGHT_UP))
        caught_up = in_force | desired;
    if ((desired & ~caught_up) || !has_majority(caught_up, in_force))
        return in_force;
    unsigned next = in_force ^ next_change(in_force, desired, caught_up, most);
    xassert(size_of(next ^ in_force) <= 1 && size_of(next) <= most);
    xassert(((next ^ in_force) & ~(desired ^ in_force)) == 0); /* it is a step towards `desired` */
    xassert(has_majority(caught_up, next));
    return next;
}

unsigned
membership_successors(unsigned staying, const unsigned reaches[], unsigned quorum)
{
    unsigned able = 0;
    for (unsigned i = 0; staying >> i; i++) {
        unsigned mutual = 0;
        for (unsigned k = 0; staying >> k; k++)
            mutual |= (reaches[k] >> i & 1) << k;
        mutual &= staying & reaches[i];
        able |= size_of(mutual) >= quorum ? mutual & 1u << i : 0;
    }
    return able;
}

enum membership_vote
membership_vote(const struct membership_voter *v)
{
    if (v->same_list || (v->related && v->in_force))
        return MEMBERSHIP_VOTE;
    return v->same_desired || v->related ? MEMBERSHIP_VOTE_IF_ALL : MEMBERSHIP_NO_VOTE;
}

bool
membership_has_moved(unsigned size, unsigned moved)
{
    return 2 * moved > size;
}
