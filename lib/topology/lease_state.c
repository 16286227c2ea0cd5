/* lease_state.c - see lease_state.h. */
#include "lib/topology/lease_state.h"

#include "lib/base/xassert.h"
#include "lib/topology/data_token.h"
#include "lib/topology/lease_rules.h"
#include "lib/topology/rule.h"

#define NOTE_NS (2 * VOTES_LEASE_NS / LEASE_STATE_NOTES) /* the notes cover two leases */
#define LACKS_NS (VOTES_LEASE_NS * 3 / 2)

static void
begin_term(const struct votes_store *s, bool owns_data)
{
    struct votes_sh *v = s->sh;
    uint64_t token = atomic_load(&v->promised);
    if (owns_data) /* else with its first lease: others may still have more */
        data_token_own(s, token);
    atomic_store(&v->forced_ns, 0);
    atomic_store(&v->from_files, 0);
    atomic_store(&v->restarted, 0);
    atomic_store(&v->last_primary_token, token);
    atomic_store(&v->lease_ns, -(int64_t)token);
    atomic_store(&v->primary_token, token);
}

void
lease_state_begin(const struct votes_store *s)
{
    begin_term(s, !atomic_load(&s->sh->lacks));
}

bool
lease_state_note(struct lease_state *l, int64_t now_ns, uint64_t end)
{
    if (now_ns - l->note[(l->next - 1) % LEASE_STATE_NOTES].ns < NOTE_NS)
        return false;
    l->note[l->next % LEASE_STATE_NOTES].ns = now_ns;
    l->note[l->next % LEASE_STATE_NOTES].end = end;
    l->next++;
    return true;
}

/* When was the stream last shorter than this? 0: not known. */
static int64_t
last_shorter(const struct lease_state *l, uint64_t offset)
{
    for (unsigned i = 1; i <= LEASE_STATE_NOTES && offset != 0; i++) {
        unsigned at = (l->next - i) % LEASE_STATE_NOTES;
        if (l->note[at].ns == 0 || l->note[at].end < offset)
            return l->note[at].ns;
    }
    return 0;
}

bool
lease_state_renew(const struct lease_state *l, const struct votes_store *s, int64_t had_ns,
    uint64_t confirmed, bool managed, int64_t now_ns)
{
    struct votes_sh *v = s->sh;
    uint64_t primary_token = atomic_load(&v->primary_token);
    xassert(primary_token != 0);
    int64_t since_ns = last_shorter(l, confirmed);
    int64_t until_ns = lease_rules_end(had_ns, since_ns, VOTES_LEASE_NS, now_ns, managed);
    if (until_ns == had_ns)
        return false;
    xassert(until_ns > had_ns);
    xassert(!managed || now_ns < had_ns); /* sentinels may have replaced an expired primary */
    if (!managed && atomic_load(&v->data) != primary_token) /* a majority has them now */
        data_token_own(s, primary_token);
    return atomic_compare_exchange_strong(&v->lease_ns, &had_ns, until_ns);
}

bool
lease_state_lacks_majority(struct lease_state *l, const struct votes_sh *v, int64_t now_ns)
{
    if (atomic_load(&v->primary_token) == 0 || lease_state_lasts(v, now_ns))
        l->served_ns = now_ns;
    return now_ns - l->served_ns >= LACKS_NS;
}

/* ---- under sentinels ------------------------------------------------------------------------- */

void
lease_state_begin_unrecorded(const struct votes_store *s)
{
    begin_term(s, !RULE(LATE_TOKEN));
}

bool
lease_state_own_data(const struct votes_store *s)
{
    const uint64_t primary_token = atomic_load(&s->sh->primary_token);
    if (primary_token == 0 || atomic_load(&s->sh->lease_ns) <= 0 ||
        atomic_load(&s->sh->data) == primary_token)
        return false;
    data_token_own(s, primary_token);
    return true;
}

enum lease_grant
lease_state_check(const struct votes_sh *v, uint64_t token, int64_t until_ns, int64_t now_ns)
{
    int64_t had_ns = atomic_load(&v->lease_ns);
    if (atomic_load(&v->primary_token) != token)
        return LEASE_NOT_PRIMARY;
    return (had_ns >= 0 && now_ns >= had_ns) || now_ns >= until_ns ? LEASE_LATE : LEASE_GRANTED;
}

enum lease_grant
lease_state_grant(struct votes_sh *v, uint64_t token, int64_t until_ns, int64_t now_ns)
{
    /* read before the token: the lease is that token's, or else the exchange fails */
    int64_t had_ns = atomic_load(&v->lease_ns);
    for (;;) {
        enum lease_grant result = lease_state_check(v, token, until_ns, now_ns);
        if (result != LEASE_GRANTED)
            return result;
        int64_t next_ns = until_ns > had_ns ? until_ns : had_ns + 1;
        if (had_ns == 0) /* the term has begun since; never replace a 0, which may be its end */
            had_ns = atomic_load(&v->lease_ns);
        else if (atomic_compare_exchange_strong(&v->lease_ns, &had_ns, next_ns))
            return LEASE_GRANTED;
    }
}

bool
lease_state_expire(struct votes_sh *v, int64_t now_ns)
{
    int64_t had_ns = atomic_load(&v->lease_ns);
    if (atomic_load(&v->primary_token) == 0 || had_ns < 0)
        return false;
    return had_ns == 0 ||
        (now_ns >= had_ns && atomic_compare_exchange_strong(&v->lease_ns, &had_ns, 0));
}
