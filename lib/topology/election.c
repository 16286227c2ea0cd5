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

/* Each set of write_quorum servers that could have confirmed a write has a member in each set of so
 * many. */
static unsigned
whole_needed(unsigned members, unsigned write_quorum)
{
    return write_quorum > members ? 1 : members - write_quorum + 1;
}

void
election_by_vote(struct election *e, unsigned members, unsigned write_quorum, bool ordered)
{
    unsigned majority = count(members) / 2 + 1, whole = whole_needed(count(members), write_quorum);
    *e = (struct election){.members = members,
        .candidates = members,
        .holds_needed = majority,
        .ordered = ordered,
        .whole_needed = larger(whole, majority),
        .patience_ms = ELECTION_PATIENCE_MS + (ordered ? 0 : ELECTION_ORDERED_FIRST_MS)};
}

void
election_by_order(struct election *e, unsigned members, unsigned write_quorum)
{
    *e = (struct election){.members = members,
        .candidates = members,
        .holds_needed = 1,
        .whole_needed = write_quorum > 1 ? whole_needed(count(members), write_quorum) : 1,
        .patience_ms = ELECTION_PATIENCE_MS};
}

/* ---- who has the newest data ----------------------------------------------------------------- */

/* It wrote the stream itself, and has all of it: nobody else can have more. */
static bool
has_whole_stream(const struct election_answer *a)
{
    return a->led != 0 && a->led == a->data && a->memory == ELECTION_WHOLE;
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
    return a->led >
        b->led; /* files do not tell how far they are: those of the last leader have most */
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

/* ---- the last leader ------------------------------------------------------------------------- */

/* How long may a leader still answer clients to whom one of these members is bound? */
static int64_t
still_answers_ms(const struct election *e, unsigned here)
{
    uint64_t stopped = 0;
    int64_t left = 0;
    for (unsigned i = 0; here >> i && RULE(STOPPED); i++)
        if ((here >> i & 1) && e->answer[i].led > stopped)
            stopped = e->answer[i].led;
    for (unsigned i = 0; here >> i && RULE(SILENCE); i++) {
        const struct election_answer *a = &e->answer[i];
        if ((here >> i & 1) && (a->bound_to > stopped || stopped == 0) &&
            a->bound_until_ms - e->now_ms > left)
            left = a->bound_until_ms - e->now_ms;
    }
    return left;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* What has to be waited for before members lead that may lack writes; 0: nothing any more. */
static int64_t
patience_left_ms(const struct election *e, unsigned here)
{
    int64_t alone = INT64_MAX;
    for (unsigned i = 0; here >> i; i++)
        if ((here >> i & 1) && e->answer[i].alone_ms < alone)
            alone = e->answer[i].alone_ms;
    if (!RULE(TAKE_OVER))
        return e->patience_ms;
    return alone >= e->patience_ms || !RULE(PATIENCE) ? 0 : e->patience_ms - alone;
}

/* A server of an earlier version does not say since when it has been alone: then the others are waited for
 * until they come, as that version does. */
static bool
waits_for_all(const struct election *e, unsigned here)
{
    for (unsigned i = 0; here >> i; i++)
        if ((here >> i & 1) && e->answer[i].alone_ms < 0)
            return RULE(PATIENCE);
    return false;
}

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
those_that_hold(const struct election *e)
{
    unsigned all = 0, sure = 0;
    for (unsigned i = 0; e->members >> i; i++) {
        if (!(e->members >> i & 1) || !e->answer[i].holds)
            continue;
        all |= 1u << i;
        sure |= e->answer[i].needs_all ? 0 : 1u << i;
    }
    return all == e->members ? all : sure;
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

/* No member has a leader's data. Returns those whose data the group may begin with; 0: an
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
    r->here = those_that_hold(e);
    unsigned whole = those_with(e, r->here, ELECTION_WHOLE);
    unsigned filled = those_with(e, r->here, ELECTION_LACKS), from = whole;
    r->needed = e->holds_needed;
    if (count(r->here) < r->needed && RULE(MAJORITY))
        return ELECTION_NEEDS_MEMBERS;
    bool has_all = (count(whole) >= e->whole_needed || (whole && !RULE(WHOLE))) &&
        (whole & e->candidates); /* else one leads that may lack what those have */
    if (!has_all && r->here != e->members) {
        if (!filled && RULE(EMPTY_LAST))
            return ELECTION_NEEDS_DATA;
        if (waits_for_all(e, r->here))
            return ELECTION_NEEDS_WHOLE;
        r->wait_ms = patience_left_ms(e, r->here);
        if (r->wait_ms > 0)
            return ELECTION_NEEDS_WHOLE;
    }
    if (!has_all)
        from = filled && RULE(EMPTY_LAST) ? filled : founders(e, r->here);
    if (!from)
        return ELECTION_NEEDS_CHOICE;
    int winner = newest(e, from & e->candidates);
    if (winner < 0)
        return ELECTION_NEEDS_MEMBERS;
    r->winner = winner;
    r->may_lack = !has_all && e->answer[winner].data != 0; /* 0: no leader has confirmed anything */
    r->wait_ms = still_answers_ms(e, r->here);
    return r->wait_ms > 0 ? ELECTION_NEEDS_TIME : ELECTION_WON;
}

enum election_result
election_decide(const struct election *e, struct elected *r)
{
    xassert(e->members != 0 && e->members < 1u << ELECTION_MEMBERS);
    xassert((e->candidates & ~e->members) == 0);
    xassert(e->holds_needed >= 1 && e->whole_needed >= 1);
    *r = (struct elected){.winner = -1};
    enum election_result result = decide(e, r);
    bool chosen = result == ELECTION_WON || result == ELECTION_NEEDS_TIME;
    xassert(chosen == (r->winner >= 0));
    xassert(!chosen || e->answer[r->winner].holds);
    xassert(!chosen || (e->candidates & r->here) >> r->winner & 1);
    xassert(!chosen || r->may_lack || e->answer[r->winner].data == 0 ||
        e->answer[r->winner].memory == ELECTION_WHOLE);
    xassert(!chosen || count(r->here) >= r->needed || !RULE(MAJORITY));
    xassert(result != ELECTION_WON || r->wait_ms == 0);
    return result;
}

/* ---- words ----------------------------------------------------------------------------------- */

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

/* Start those that are away, and wait for those that run and have no vote now, as while they load their data. */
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
        add_names(&w, r->here, name, " and ");
        if (r->wait_ms == 0) {
            add(&w,
                " may lack the last writes, and one runs an older version that waits for all "
                "servers: ");
            add_help(&w, away, busy, name, " and ");
            break;
        }
        add(&w,
            " may lack the last writes; %s has %" PRId64
            " s to return before one of them is promoted",
            count(away | busy) == 1 ? "the missing server" : "each missing server",
            (r->wait_ms + 999) / 1000);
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
election_may_hold(uint64_t promised, uint64_t token)
{
    return token > promised || !RULE(HOLD_HIGHER);
}

/* A restored backup puts tokens one step ahead of the time of day. Up to 0.5.0 steps added up. */
static uint64_t
token_from_time(uint64_t highest, uint64_t now_s)
{
    const uint64_t skew_s = 3600; /* so far ahead is still the clocks' difference */
    if (highest <= now_s + skew_s || !RULE(BACKUP_TOKEN))
        return now_s;
    return now_s + ((highest - now_s - skew_s) / ELECTION_BACKUP_STEP + 1) * ELECTION_BACKUP_STEP;
}

uint64_t
election_next_token(uint64_t highest, bool forgets, uint64_t now_s)
{
    uint64_t timed = token_from_time(highest, now_s);
    uint64_t next = forgets && timed > highest && RULE(NEW_TOKEN) ? timed : highest + 1;
    xassert(next > highest || highest == UINT64_MAX);
    return next;
}
