/* eligibility.c - see eligibility.h.
 *
 * The decision has two steps. judge_server checks whether a server could be promoted without those
 * that are silent; a new condition for candidates belongs there. The second step compares the
 * candidates' data, and always leaves at least one of them.
 */
#include "lib/topology/eligibility.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define PING_MS 10000        /* the default of repl-ping-replica-period */
#define SENTINEL_VALIDITY 10 /* redis-sentinel's fixed factor */

/* ---- may a silent server have more? ---- */

/* If etcd's last renewal lacks the primary's settings, the server's own stand in. */
static bool
is_cache(const struct eligibility_group *g, const struct eligibility_server *s)
{
    const enum persistence persistence = g->durability.persistence ?: s->durability.persistence;
    return persistence <= PERSISTENCE_NONE && RULE(CACHE);
}

/* Did the link break long before the primary failed? Both limits are those of Redis. */
static bool
lost_link_early(const struct eligibility_group *g, const struct eligibility_server *s)
{
    if (!g->is_cluster)
        return s->link_down_ms - g->primary_down_ms > SENTINEL_VALIDITY * g->timeout_ms;
    const int64_t silent_ms = g->primary_down_ms > 0 ? g->primary_down_ms + g->timeout_ms : 0;
    return g->validity > 0 && s->link_down_ms - silent_ms > g->validity * g->timeout_ms + PING_MS;
}

/* Do the server and etcd know enough to detect missing writes? Not while the group is new. */
static bool
has_history(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return g->had_lease && s->reported && !s->first_replica;
}

/* A primary goes on when its replica stops. So a restarted replica has about as much only if both
 * failed together, and it has kept its region or a log. */
static bool
is_stale_in_cluster(const struct eligibility_group *g, const struct eligibility_server *s)
{
    if (lost_link_early(g, s))
        return true;
    if (g->validity == 0 || !has_history(g, s))
        return false;
    if (s->complete && s->from_files)
        return RULE(OLD_FILES);
    if (!s->restarted || is_cache(g, s))
        return !s->complete && !s->was_linked;
    if (s->complete)
        return (s->shut_down || !s->was_linked) && RULE(OLD_REGION);
    const bool has_log = s->durability.persistence >= PERSISTENCE_LOG && s->token != 0;
    return !s->was_linked || (!has_log && RULE(OLD_SNAPSHOT));
}

/* redis-sentinel promotes a restarted replica of any age, and its users rely on that. */
static bool
is_stale_under_sentinels(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return has_history(g, s) && !is_cache(g, s) && !s->restarted && lost_link_early(g, s) &&
        RULE(OLD_LINK);
}

/* ---- may a server that answers have more? ---- */

/* Are a's data certainly newer than b's? This is a strict order, so not all candidates can lose. */
static bool
is_newer(const struct eligibility_server *a, const struct eligibility_server *b)
{
    const bool a_has_all = a->wrote_data && a->complete, b_has_all = b->wrote_data && b->complete;
    if (!(a->complete || a->stated) || !RULE(NEWEST))
        return false;
    if (a->token != b->token)
        return a->token > b->token;
    return a_has_all != b_has_all ? a_has_all : a->offset > b->offset;
}

static bool
has_doubtful_data(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return (has_history(g, s) && (s->from_files || !s->complete)) || lost_link_early(g, s);
}

/* A log of 0.9.0 has no offset, nor have its snapshots from after repl-backlog-ttl. Any other
 * snapshot without one is older than the first replica. */
static bool
may_have_more(const struct eligibility_group *g, const struct eligibility_server *primary,
    const struct eligibility_server *s)
{
    if (primary->token == 0 || !RULE(MASTER_FILES))
        return false;
    if (primary->token != s->token)
        return primary->token > s->token;
    if (primary->offset != 0)
        return primary->offset > s->offset || primary->takes_writes;
    return primary->complete || primary->durability.persistence >= PERSISTENCE_LOG ||
        lost_link_early(g, s);
}

/* Must this replica leave the shard or group to its primary? */
static bool
awaits_primary(const struct eligibility_group *g, const struct eligibility_server *s)
{
    bool answers = g->all_answer || g->all_compared, has_more = false;
    for (const struct eligibility_server *x = g->servers; x < g->servers + g->count; x++) {
        if (x != s && x->answers && x->was_primary) {
            answers = true;
            has_more |= may_have_more(g, x, s);
        }
    }
    if (g->is_cluster ? is_stale_in_cluster(g, s) : is_stale_under_sentinels(g, s))
        return !answers || has_more;
    return g->is_cluster && g->validity > 0 && has_doubtful_data(g, s) && has_more;
}

/* ---- with a list of the nodes in sync ---- */

static bool
is_in_sync(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return g->in_sync &&
        (s->synced || (s->caught_up && RULE(CAUGHT_UP_WINS)) || !RULE(ONLY_SYNCED)) &&
        !s->restored && (s->complete || !RULE(STILL_COMPLETE));
}

static bool
has_data(const struct eligibility_server *s)
{
    return s->token != 0 || s->offset != 0;
}

/* A primary with data does not wait for a replica with cluster-replica-no-failover. The other
 * replicas must not wait then either, or it would replace their newer data. */
static bool
primary_goes_on(const struct eligibility_group *g)
{
    for (const struct eligibility_server *x = g->servers; x < g->servers + g->count; x++)
        if (x->was_primary && x->synced && x->answers && x->priority != 0 && has_data(x))
            return true;
    return false;
}

/* Step 2 compares only candidates, but a node that has just returned is none until the others have
 * probed it again. */
static bool
would_pass_over(const struct eligibility_group *g, const struct eligibility_server *s,
    const struct eligibility_server *x)
{
    const bool is_barred = s->was_primary || primary_goes_on(g) ? x->missed : x->manual;
    return x->synced && is_barred && is_newer(x, s);
}

/* Two settings show that the operator puts service before data. in-sync overrides both, and a
 * number the second. */
bool
eligibility_prefers_data(const struct eligibility_group *g)
{
    const unsigned quorum = g->durability.write_quorum;
    const bool prefers_service = (quorum != 0 && g->durability.persistence == PERSISTENCE_NONE) ||
        (quorum == 1 && g->is_cluster && g->validity == 0);
    return g->in_sync && !(prefers_service && RULE(SERVICE_FIRST));
}

/* A primary that went on alone lacks only the end of its log, as a single server does, if that log
 * still ran at its last renewal. With a write-quorum above 1 an unlisted replica may have that end. */
static bool
has_only_copy(const struct eligibility_group *g, const struct eligibility_server *s)
{
    return g->durability.write_quorum == 1 && s->was_primary && s->synced && g->synced == 1 &&
        s->stated && s->durability.persistence >= PERSISTENCE_LOG &&
        g->durability.persistence >= PERSISTENCE_LOG && RULE(ONLY_COPY);
}

/* Must this server leave the shard to a node that is in sync, or may be? If all nodes answer and
 * none is, the other rules find the newest data, unless an order excludes those of the primary. */
static bool
awaits_synced_node(const struct eligibility_group *g, const struct eligibility_server *s)
{
    if (!g->in_sync || is_in_sync(g, s) || s->restored)
        return false;
    for (const struct eligibility_server *x = g->servers; x < g->servers + g->count; x++)
        if (x->answers && (is_in_sync(g, x) || would_pass_over(g, s, x)))
            return true;
    const bool awaits_silent = eligibility_prefers_data(g) && !has_only_copy(g, s);
    return (awaits_silent && !g->all_compared && RULE(ALL_COMPARED)) || g->replaces_primary;
}

/* ---- step 1: each server ---- */

static enum election_memory
memory_of(const struct eligibility_server *s, bool is_recent)
{
    if (s->complete || (s->first_replica && is_recent && RULE(BEGINS)))
        return ELECTION_WHOLE;
    return has_data(s) ? ELECTION_LACKS : ELECTION_EMPTY;
}

static struct eligibility
judge_server(const struct eligibility_group *g, const struct eligibility_server *s)
{
    struct eligibility r = {.is_in_sync = is_in_sync(g, s)};
    const bool is_stale = !r.is_in_sync && !s->was_primary && awaits_primary(g, s);
    const bool is_out = awaits_synced_node(g, s);
    r.is_recent = r.is_in_sync || (!is_out && !is_stale && !lost_link_early(g, s));
    /* `listed` goes by addresses, and guards a lease. If all nodes hold, none has one. Nor can a
     * primary acknowledge a write without a synced node, which is enough for FORCE. */
    const bool is_known = s->listed || (s->synced && (g->all_compared || s->forced));
    if (is_out && !s->forced)
        r.obstacles |= OBSTACLE_OUT_OF_SYNC;
    if (!s->obeys || (s->priority == 0 && RULE(PRIORITY)) ||
        (s->was_primary ? g->replaces_primary : !is_known && RULE(KNOWN)))
        r.obstacles |= OBSTACLE_EXCLUDED;
    if (!s->ordered) {
        r.obstacles |= (g->in_sync && s->was_primary ? s->missed : s->manual) ? OBSTACLE_MANUAL : 0;
        r.obstacles |= is_stale ? OBSTACLE_STALE : 0;
        r.obstacles |= s->has_unreached_rival && RULE(VERDICT) ? OBSTACLE_UNREACHED_RIVAL : 0;
    }
    r.is_current = (s->complete || s->first_replica) &&
        (s->was_primary || (!s->from_files && !s->restarted && r.is_recent));
    r.memory = memory_of(s, r.is_recent);
    r.rank = s->complete ? s->priority : 0;
    return r;
}

/* ---- step 2: the newest data win ---- */

/* A comparison changes the results of two servers that have promised the token; `b` is a
 * candidate. */
typedef void comparison(
    const struct eligibility_group *g, struct eligibility r[], unsigned a, unsigned b);

/* If b would be promoted anyway, a stale replica with newer data is the better choice. */
static void
admit_newer_replica(
    const struct eligibility_group *g, struct eligibility r[], unsigned a, unsigned b)
{
    const struct eligibility_server *s = g->servers;
    if (r[a].obstacles == OBSTACLE_STALE && !s[b].ordered && !s[b].was_primary &&
        r[b].memory != ELECTION_EMPTY && is_newer(&s[a], &s[b]))
        r[a].obstacles = 0;
}

static void
prefer_primary(const struct eligibility_group *g, struct eligibility r[], unsigned a, unsigned b)
{
    const struct eligibility_server *s = g->servers;
    if (r[a].obstacles == 0 && s[a].was_primary && !s[b].was_primary &&
        has_doubtful_data(g, &s[b]) && may_have_more(g, &s[a], &s[b]))
        r[b].obstacles |= OBSTACLE_OLDER;
}

/* Under sentinels, replica-priority comes first among recent replicas, as in Redis. */
static void
prefer_newer(const struct eligibility_group *g, struct eligibility r[], unsigned a, unsigned b)
{
    const struct eligibility_server *s = g->servers;
    const bool has_priority = !g->is_cluster && !s[a].was_primary && !s[b].was_primary &&
        r[b].is_recent && s[b].priority < s[a].priority;
    if (r[a].obstacles != 0 || has_priority || !is_newer(&s[a], &s[b]))
        return;
    r[b].obstacles |= OBSTACLE_OLDER;
    if (r[b].memory == ELECTION_WHOLE) { /* a has all of that, so it need not wait longer than b */
        r[a].memory = ELECTION_WHOLE;
        r[a].rank = s[a].priority;
    }
}

static void
compare_pairs(const struct eligibility_group *g, struct eligibility r[], comparison *compare)
{
    for (unsigned a = 0; a < g->count; a++)
        for (unsigned b = 0; b < g->count && g->servers[a].holds; b++)
            if (a != b && g->servers[b].holds && r[b].obstacles == 0)
                compare(g, r, a, b);
}

static bool
has_candidate(const struct eligibility_group *g, const struct eligibility r[])
{
    for (unsigned i = 0; i < g->count; i++)
        if (g->servers[i].holds && r[i].obstacles == 0)
            return true;
    return false;
}

void
eligibility_decide(const struct eligibility_group *g, struct eligibility results[])
{
    xassert(g->count > 0 && g->servers[0].was_primary);
    xassert(g->in_sync || !g->all_compared);
    for (unsigned i = 0; i < g->count; i++)
        results[i] = judge_server(g, &g->servers[i]);
    const bool had_candidate = has_candidate(g, results);
    compare_pairs(g, results, admit_newer_replica);
    compare_pairs(g, results, prefer_primary);
    compare_pairs(g, results, prefer_newer);
    xassert(has_candidate(g, results) == had_candidate);
}
