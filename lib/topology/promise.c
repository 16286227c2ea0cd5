/* promise.c - see promise.h. */
#include "lib/topology/promise.h"

#include "lib/base/xassert.h"
#include "lib/topology/data_token.h"
#include "lib/topology/elector.h"
#include "lib/topology/lease_rules.h"
#include "lib/topology/lease_state.h"
#include "lib/topology/ancestry.h"

#define NS_PER_MS 1000000

static uint64_t
higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* A candidate's token must also be above that of the data, and one that could not be stored. */
static uint64_t
highest_token(const struct votes_sh *v)
{
    return higher(atomic_load(&v->asked), higher(atomic_load(&v->data), atomic_load(&v->promised)));
}

static bool
is_plausible(const struct votes_sh *v, uint64_t token)
{
    return elector_is_token(atomic_load(&v->promised), token);
}

/* ---- votes ----------------------------------------------------------------------------------- */

bool
promise_ask(struct votes_sh *v, uint64_t token, bool ordered)
{
    if (!election_may_vote(highest_token(v), token) || !is_plausible(v, token))
        return false;
    if (ordered)
        atomic_store(&v->ordered, token);
    atomic_store(&v->asked, token);
    return true;
}

bool
promise_yields(const struct votes_sh *v)
{
    return atomic_load(&v->ordered) > atomic_load(&v->promised);
}

uint64_t
promise_claim(struct votes_sh *v, uint64_t above)
{
    uint64_t token = higher(highest_token(v), is_plausible(v, above) ? above : 0) + 1;
    atomic_store(&v->asked, token);
    return token;
}

/* For how long is the server still bound to its last primary? */
static long
bound_ms(const struct votes_sh *v, int64_t now_ns)
{
    int64_t most_ns = lease_rules_promise(VOTES_LEASE_NS);
    int64_t left_ns = atomic_load(&v->acked_ns) + most_ns - now_ns;
    return left_ns <= 0 ? 0 : (long)((left_ns < most_ns ? left_ns : most_ns) / NS_PER_MS + 1);
}

/* A member that is loading a full sync may soon have complete data, so candidates wait for it. */
static bool
hears_primary(const struct promise_facts *f)
{
    return (f->syncs && f->loads) ||
        ((f->syncs || f->streams) && lease_rules_is_alive(f->syncs, f->silent_ms));
}

static enum election_keys
keys_of(const struct promise_facts *f)
{
    if (!f->outside_keys || (f->follows && !f->has_data))
        return ELECTION_NO_KEYS;
    return f->follows ? ELECTION_COPIED_KEYS : ELECTION_OWN_KEYS;
}

void
promise_describe(const struct votes_sh *v, const struct promise_facts *f, struct votes_answer *a)
{
    a->granted = false;
    a->primary_token = atomic_load(&v->primary_token);
    a->promised = atomic_load(&v->promised);
    a->last_primary_token = a->primary_token ? 0 : atomic_load(&v->last_primary_token);
    a->data = f->has_data ? atomic_load(&v->data) : 0;
    a->offset = a->primary_token || f->has_data ? f->offset : 0;
    a->complete = f->has_data && atomic_load(&v->complete);
    a->memory = f->has_data ? data_token_memory(v) : ELECTION_EMPTY;
    a->lasts_ms = bound_ms(v, f->now_ns);
    a->alive = a->primary_token != 0 || hears_primary(f);
    a->unserved = a->primary_token == 0 || !lease_state_lasts(v, f->now_ns);
    a->outside = a->list.version.token == 0 && a->data != 0;
    bool admitted = a->list.version.token != 0;
    a->ancestry = admitted ? atomic_load(&v->ancestry) : 0;
    if (admitted && a->data == 0 && a->ancestry == 0) /* in its first full sync */
        a->ancestry = atomic_load(&v->next_ancestry);
    a->ancestry_since = atomic_load(&v->ancestry_since);
    a->keys = keys_of(f);
    /* a server with a list in force has been a member before, so its keys are the group's */
    a->origin = a->keys == ELECTION_OWN_KEYS && a->list.version.token == 0 ? f->origin : 0;
}

void
promise_answer(const struct votes_sh *v, uint64_t stored, struct votes_answer *a)
{
    a->granted = stored != 0 && a->promised == stored;
    a->promised = highest_token(v);
}

/* ---- a primary ------------------------------------------------------------------------------- */

void
promise_hear(struct votes_sh *v, uint64_t token)
{
    uint64_t heard = atomic_load(&v->heard);
    while (heard < token && is_plausible(v, token) &&
        !atomic_compare_exchange_weak(&v->heard, &heard, token))
        ;
}

/* A member that has lost its promises replicates no primary that lacks a lease. That primary might
 * wait for it forever, so the members elect again. */
void
promise_hear_replica(struct votes_sh *v, uint64_t token, bool listed, int64_t now_ns)
{
    uint64_t primary_token = atomic_load(&v->primary_token);
    bool counts = lease_rules_counts(token == 0, lease_state_lasts(v, now_ns));
    promise_hear(v, primary_token != 0 && listed && !counts ? primary_token + 1 : token);
}

bool
promise_is_deposed(const struct votes_sh *v)
{
    uint64_t primary_token = atomic_load(&v->primary_token);
    return primary_token != 0 && !lease_rules_may_replicate(atomic_load(&v->heard), primary_token);
}

uint64_t
promise_token(const struct votes_sh *v)
{
    uint64_t primary_token = atomic_load(&v->primary_token);
    return primary_token ? primary_token : atomic_load(&v->data);
}

uint64_t
promise_ancestry(const struct votes_sh *v)
{
    return atomic_load(atomic_load(&v->primary_token) ? &v->next_ancestry : &v->ancestry);
}

/* ---- a replica ------------------------------------------------------------------------------- */

/* Two takeovers may choose the same token, and this member may have replicated the other one. */
static bool
has_elected(const struct votes_sh *v, const struct promise_offer *o)
{
    return atomic_load(&v->promised) == o->token &&
        (v->list.version.token < o->token || atomic_load(&v->next_ancestry) == o->ancestry);
}

enum promise_verdict
promise_judge(const struct votes_sh *v, const struct promise_offer *o)
{
    uint64_t promised = atomic_load(&v->promised), ancestry = atomic_load(&v->ancestry);
    xassert(ancestry_is_valid(ancestry) && ancestry_is_valid(o->ancestry));
    /* Two members that replicated each other would never notice that there is no primary. Other
     * servers may replicate a replica, but the token of one without a list is not the group's. */
    if (!o->is_primary && o->votes && !(atomic_load(&v->unlisted) && o->has_list))
        return PROMISE_NO_PRIMARY;
    if (v->list.named && !o->named && !o->same_list && ancestry_misses(ancestry, o->ancestry))
        return PROMISE_SPLIT_OFF;
    if (!lease_rules_may_replicate(promised, o->token) || !is_plausible(v, o->token))
        return PROMISE_BAD_TOKEN;
    if (o->votes && !lease_rules_counts(promised == 0, o->serves))
        return PROMISE_FORGOTTEN;
    /* Members that have all lost their disks count from 1 again, so a vote among them does not
     * show that this primary, with its higher token, is the newest. */
    bool is_new = atomic_load(&v->data) == 0 && v->list.version.token == 0;
    if (o->votes && o->named && !lease_rules_counts(is_new && promised != o->token, o->serves))
        return PROMISE_DEPOSE;
    /* A takeover may have chosen the very token of the data that it gave up. */
    if (ancestry_misses(ancestry, o->ancestry) &&
        (atomic_load(&v->data) == o->token || atomic_load(&v->last_primary_token) == o->token))
        return PROMISE_DEPOSE;
    /* Only a lease, or this member's own vote, shows that a primary with diverged data is the later
     * one. Its ancestry has no room for the tags of all voters. */
    bool diverged = v->list.version.token != 0 && ancestry_misses(o->ancestry, ancestry);
    if (diverged && !o->serves && !has_elected(v, o))
        return o->named ? PROMISE_DEPOSE : PROMISE_SPLIT_OFF;
    return PROMISE_REPLICATE;
}

bool
promise_acknowledge(struct votes_sh *v, bool votes, bool copies, int64_t now_ns)
{
    if (votes && (copies || !atomic_load(&v->complete)))
        return false;
    atomic_store(&v->acked_ns, now_ns);
    return true;
}

/* ---- under sentinels ------------------------------------------------------------------------- */

enum promise_refusal
promise_check_order(const struct votes_sh *v, const struct promise_order *o)
{
    if (o->token < atomic_load(&v->promised))
        return PROMISE_STALE;
    if (!is_plausible(v, o->token))
        return PROMISE_TOO_HIGH;
    if ((o->promotes || o->adopts) && o->loads)
        return PROMISE_LOADING;
    if (o->promotes && o->held != o->token)
        return PROMISE_NOT_HELD;
    return o->adopts && !o->is_primary ? PROMISE_NOT_PROMOTED : PROMISE_OBEY;
}
