/* election.c - see election.h. */
#include "lib/topology/election.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

static unsigned
count(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

static unsigned
larger(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

/* Any set of this many members overlaps each set of write_quorum servers that could have confirmed
 * a write. */
static unsigned
whole_needed(unsigned members, unsigned write_quorum)
{
    return write_quorum > members ? 1 : members - write_quorum + 1;
}

void
election_by_vote(struct election *e, unsigned members, unsigned write_quorum, bool ordered)
{
    unsigned majority = RULE(MAJORITY) ? count(members) / 2 + 1 : 1;
    unsigned whole = RULE(MAJORITY) ? whole_needed(count(members), write_quorum) : 1;
    *e = (struct election){.members = members,
        .candidates = members,
        .votes_needed = majority,
        .ordered = ordered,
        .whole_needed = larger(whole, majority)};
}

void
election_by_order(struct election *e, unsigned members, unsigned write_quorum)
{
    *e = (struct election){.members = members,
        .candidates = members,
        .votes_needed = 1,
        .whole_needed = write_quorum > 1 ? whole_needed(count(members), write_quorum) : 1};
}

/* ---- finding the newest data ----------------------------------------------------------------- */

/* It wrote the stream itself, and has all of it: nobody else can have more. */
static bool
has_whole_stream(const struct election_answer *a)
{
    return a->last_primary_token != 0 && a->last_primary_token == a->data &&
        a->memory == ELECTION_WHOLE;
}

static bool
is_newer(const struct election_answer *a, const struct election_answer *b)
{
    if (a->data != b->data && RULE(TOKEN_FIRST))
        return a->data > b->data;
    if (a->rank != b->rank)
        return a->rank < b->rank;
    if (has_whole_stream(a) != has_whole_stream(b))
        return has_whole_stream(a);
    if (a->offset != b->offset)
        return a->offset > b->offset;
    return a->last_primary_token >
        b->last_primary_token; /* if files state no offset, the last primary's have the most */
}

static int
newest(const struct election *e, unsigned set)
{
    int best = -1;
    for (unsigned i = 0; set >> i; i++) {
        if (!(set >> i & 1))
            continue;
        if (best < 0 || is_newer(&e->answer[i], &e->answer[best]) ||
            ((e->preferred >> i & 1) && !is_newer(&e->answer[best], &e->answer[i])))
            best = (int)i;
    }
    return best;
}

/* ---- the previous primary -------------------------------------------------------------------- */

/* How long may a primary still serve clients because of these members' acknowledgements? */
static int64_t
old_lease_left_ms(const struct election *e, unsigned here)
{
    uint64_t stopped = 0;
    int64_t left = 0;
    for (unsigned i = 0; here >> i && RULE(STOPPED); i++)
        if ((here >> i & 1) && e->answer[i].last_primary_token > stopped)
            stopped = e->answer[i].last_primary_token;
    for (unsigned i = 0; here >> i && RULE(SILENCE); i++) {
        const struct election_answer *a = &e->answer[i];
        if ((here >> i & 1) && (a->bound_to > stopped || stopped == 0) &&
            a->bound_until_ms - e->now_ms > left)
            left = a->bound_until_ms - e->now_ms;
    }
    return left;
}

/* ---- the decision ---------------------------------------------------------------------------- */

static unsigned
those_with(const struct election *e, unsigned set, enum election_memory worst)
{
    unsigned found = 0;
    for (unsigned i = 0; set >> i; i++)
        if ((set >> i & 1) && e->answer[i].memory <= worst)
            found |= 1u << i;
    return found;
}

static unsigned
those_that_voted(const struct election *e)
{
    unsigned found = 0;
    for (unsigned i = 0; e->members >> i; i++)
        found |= (unsigned)e->answer[i].holds << i;
    return found & e->members;
}

/* Does `best`, the newest complete member, have every confirmed write that `a` has acknowledged? */
static bool
vouches_for(const struct election_answer *a, const struct election_answer *best)
{
    if (a->new_disk)
        return !RULE(ADMITTED);
    if (a->memory == ELECTION_WHOLE || !RULE(WHOLE))
        return true;
    return a->followed != 0 && !best->new_disk &&
        (a->followed < best->data || (a->followed == best->data && has_whole_stream(best)));
}

static bool
has_all_writes(const struct election *e, unsigned here, unsigned whole)
{
    int best = newest(e, whole & e->candidates);
    unsigned votes = 0;
    for (unsigned i = 0; best >= 0 && here >> i; i++)
        votes += (here >> i & 1) && vouches_for(&e->answer[i], &e->answer[best]);
    return votes >= e->whole_needed;
}

static unsigned
those_with_keys(const struct election *e, unsigned set, enum election_keys least)
{
    unsigned found = 0;
    for (unsigned i = 0; set >> i; i++)
        if ((set >> i & 1) && e->answer[i].keys >= least)
            found |= 1u << i;
    return found;
}

static bool
origins_differ(const struct election *e, unsigned set)
{
    uint64_t seen = 0;
    for (unsigned i = 0; set >> i; i++) {
        uint64_t origin = set >> i & 1 ? e->answer[i].origin : 0;
        if (origin != 0 && seen != 0 && origin != seen)
            return true;
        seen = origin ? origin : seen;
    }
    return false;
}

/* No member has data with a token. Returns those whose data the group may begin with; 0: an
 * administrator must choose. */
static unsigned
founders(const struct election *e, unsigned here)
{
    unsigned owners = those_with_keys(e, here, ELECTION_OWN_KEYS);
    if (origins_differ(e, owners))
        return e->ordered ? owners & e->preferred : 0;
    return owners ? those_with_keys(e, here, ELECTION_COPIED_KEYS) : here;
}

static enum election_result
decide(const struct election *e, struct elected *r)
{
    r->here = those_that_voted(e);
    unsigned whole = those_with(e, r->here, ELECTION_WHOLE);
    unsigned filled = those_with(e, r->here, ELECTION_LACKS), from = whole;
    r->needed = e->votes_needed;
    if (count(r->here) < r->needed)
        return ELECTION_NEEDS_MEMBERS;
    if (e->diverged)
        return ELECTION_NEEDS_ANCESTRY;
    bool has_all = has_all_writes(e, r->here, whole);
    if (!has_all && !e->forced && r->here != e->members)
        return filled ? ELECTION_NEEDS_WHOLE : ELECTION_NEEDS_DATA;
    if (!has_all && !e->forced && e->list_in_doubt)
        return ELECTION_NEEDS_LIST;
    if (!has_all)
        from = filled ? filled : founders(e, r->here);
    if (!from)
        return ELECTION_NEEDS_CHOICE;
    int winner = newest(e, from & e->candidates);
    if (winner < 0)
        return ELECTION_NEEDS_MEMBERS;
    r->winner = winner;
    /* 0: no primary has confirmed anything */
    r->may_lack = !has_all && e->answer[winner].data != 0;
    r->wait_ms = old_lease_left_ms(e, r->here);
    return r->wait_ms > 0 ? ELECTION_NEEDS_TIME : ELECTION_WON;
}

enum election_result
election_decide(const struct election *e, struct elected *r)
{
    xassert(e->members != 0 && e->members < 1u << ELECTION_MEMBERS);
    xassert((e->candidates & ~e->members) == 0);
    xassert(e->votes_needed >= 1 && e->whole_needed >= 1);
    *r = (struct elected){.winner = -1};
    enum election_result result = decide(e, r);
    bool chosen = result == ELECTION_WON || result == ELECTION_NEEDS_TIME;
    xassert(chosen == (r->winner >= 0));
    xassert(!chosen || e->answer[r->winner].holds);
    xassert(!chosen || (e->candidates & r->here) >> r->winner & 1);
    xassert(!chosen || r->may_lack || e->answer[r->winner].data == 0 ||
        e->answer[r->winner].memory == ELECTION_WHOLE);
    xassert(!chosen || count(r->here) >= r->needed);
    xassert(result != ELECTION_WON || r->wait_ms == 0);
    return result;
}

/* ---- messages -------------------------------------------------------------------------------- */

struct words {
    char *text;
    size_t n;
};

__attribute__((format(printf, 2, 3))) static void
add(struct words *w, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    int n = vsnprintf(w->text + w->n, ELECTION_TEXT - w->n, format, ap);
    va_end(ap);
    w->n = n < 0 || w->n + (size_t)n >= ELECTION_TEXT ? ELECTION_TEXT - 1 : w->n + (size_t)n;
}

static void
add_names(struct words *w, unsigned set, const char *const name[ELECTION_MEMBERS], const char *and)
{
    for (unsigned i = 0, left = count(set); i < ELECTION_MEMBERS; i++)
        if (set >> i & 1)
            add(w, "%s%s", name[i], --left == 0 ? "" : left == 1 ? and : ", ");
}

/* Advises the operator to start the absent members, and to wait for those that run but cannot vote
 * yet, for example while they load their data. */
static void
add_help(struct words *w, unsigned away, unsigned busy, const char *const name[ELECTION_MEMBERS],
    const char *and)
{
    if (away) {
        add(w, "start ");
        add_names(w, away, name, and);
    }
    if (busy) {
        add(w, "%swait for ", away ? ", or " : "");
        add_names(w, busy, name, and);
    }
}

const char *
election_explain(const struct election *e, const struct elected *r, enum election_result result,
    const char *const name[ELECTION_MEMBERS], char text[ELECTION_TEXT])
{
    struct words w = {.text = text};
    unsigned away = e->members & ~r->here & ~e->running;
    unsigned busy = e->members & ~r->here & e->running;
    text[0] = '\0';
    switch (result) {
    case ELECTION_WON:
        add(&w, "%s can become the primary", name[r->winner]);
        break;
    case ELECTION_NEEDS_MEMBERS:
        add(&w, "%u of %u servers can vote, but electing a primary needs %u: ", count(r->here),
            count(e->members), r->needed);
        add_help(&w, away, busy, name, " or ");
        break;
    case ELECTION_NEEDS_DATA:
        add_names(&w, r->here, name, " and ");
        add(&w, " %s no data, and another server may have the group's data: ",
            count(r->here) == 1 ? "has" : "have");
        add_help(&w, away, busy, name, " and ");
        break;
    case ELECTION_NEEDS_CHOICE:
        add(&w,
            "several servers have keys from before the group: send REPLICAOF NO ONE to the one "
            "whose keys the group should have, ");
        add_names(&w, those_with_keys(e, r->here, ELECTION_OWN_KEYS), name, " or ");
        break;
    case ELECTION_NEEDS_WHOLE:
        add(&w, "the servers that can vote may lack the last writes: ");
        add_help(&w, away, busy, name, " and ");
        break;
    case ELECTION_NEEDS_LIST:
        add(&w,
            "too many servers have new disks, and the group may go on with other members, or a "
            "joining server has newer data: start all servers of quorum-members, or name the "
            "group's primary with REPLICAOF");
        break;
    case ELECTION_NEEDS_ANCESTRY:
        add(&w, "the members' data have diverged after a restore or takeover: ");
        add_help(&w, away, busy, name, " and ");
        add(&w, "%srun KVSTASH TAKEOVER on the one whose data the group should have, ",
            away | busy ? ", or " : "");
        add_names(&w, e->diverged, name, " or ");
        break;
    case ELECTION_NEEDS_TIME:
        add(&w,
            "%s becomes the primary in %" PRId64 " ms, when the old primary's lease has expired",
            name[r->winner], r->wait_ms);
        break;
    }
    return text;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

bool
election_may_vote(uint64_t promised, uint64_t token)
{
    return token > promised || !RULE(HOLD_HIGHER);
}

uint64_t
election_forced_token(uint64_t highest, uint64_t now_s)
{
    uint64_t timed = now_s + ELECTION_FORCED_STEP;
    return timed > highest && RULE(FORCED_TOKEN) ? timed : highest + 1;
}
