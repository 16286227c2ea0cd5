/* etcd_members_choose.c - decides which sentinel gets a member of etcd, and in whose place
 * (etcd_members.h).
 *
 * All sentinels apply these rules to the same record and heartbeats. Nothing here sends a request.
 */
#include <stdio.h>
#include <string.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"

#define REPLACES_MS 10000 /* a new cluster node waits so long for a member that is away */
#define AWAY_MS 5000      /* without a heartbeat for so long, a member counts as dead */
#define JOINER_MS 15000   /* a sentinel that joins keeps its place so long without a heartbeat */

static bool
is_loopback(const char *ip)
{
    return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}

/* Does this machine run a member, other than the one that leaves? Both address and boot ID must
 * match: several machines may share a public address, and containers with their own addresses count
 * as separate machines. */
static bool
has_machine(const struct sentinel *s, const char *ip, const char *machine, const char *leaves)
{
    const struct etcd_cluster *e = etcd_of(s);
    for (const struct other_sentinel *o = s->others; o && !is_loopback(ip); o = o->next)
        if (etcd_members_get(e, o->id) && strcmp(o->at.ip, ip) == 0 && strcmp(o->id, leaves) != 0 &&
            (!machine[0] || !o->machine[0] || strcmp(machine, o->machine) == 0))
            return true;
    return false;
}

/* The member that this machine ran before it lost its data or was reinstalled. NULL: none. */
static const char *
former_own(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    const json_t *m = etcd_members_get(e, s->id)
        ?: etcd_members_find(etcd_members_recorded(e), "client", e->process.client);
    if (m)
        return etcd_members_text(m, "id");
    /* a joining member may already vote, though the record does not show it yet */
    bool has_place = etcd_members_get(e, e->succeeds) ||
        strcmp(etcd_members_joiner(e), e->succeeds) == 0;
    return e->succeeds[0] && has_place ? e->succeeds : NULL;
}

/* A silent member is replaced early if it had announced that it leaves, or if this sentinel has
 * never seen it, and so was probably started in its place. */
static bool
is_gone(const struct sentinel *s, const char *id)
{
    const struct other_sentinel *o = other_find(s, id);
    int64_t away = consensus_away_ms(s, id);
    bool is_silent = away > 3 * consensus_period_ms(s) && (!s->node || away > REPLACES_MS);
    bool was_leaving = !s->node && strcmp(etcd_members_leaver(etcd_of(s)), id) == 0;
    return away > s->settings.etcd_member_ms || (is_silent && (!o || !o->seen_ms || was_leaving));
}

/* A member whose sentinel has been away for too long. NULL: none. */
static const char *
gone_member(const struct sentinel *s)
{
    size_t i;
    const json_t *m;
    json_array_foreach(etcd_members_recorded(etcd_of(s)), i,
        m) if (is_gone(s, etcd_members_text(m, "id"))) return etcd_members_text(m, "id");
    return NULL;
}

const char *
etcd_members_outgoing(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    const char *id = etcd_members_leaver(e);
    size_t members = json_array_size(etcd_members_recorded(e));
    bool waits = members == 1 ||
        (s->node && members <= PLACEMENT_MEMBERS && !etcd_members_is_away(s, id));
    return waits && etcd_members_get(e, id) ? id : "";
}

bool
etcd_members_could_join(
    const struct sentinel *s, const struct other_sentinel *o, const char *leaves)
{
    return consensus_is_alive(s, o) && !etcd_members_get(etcd_of(s), o->id) && !o->is_unfit &&
        !has_machine(s, o->at.ip, o->machine, leaves);
}

bool
etcd_members_has_better_joiner(const struct sentinel *s, const char *leaves)
{
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (o->merit > etcd_of(s)->merit && etcd_members_could_join(s, o, leaves))
            return true;
    return false;
}

/* Is this sentinel first among those that could run a member, and are enough sentinels running? */
static bool
is_next(const struct sentinel *s, const char *leaves)
{
    const struct etcd_cluster *e = etcd_of(s);
    bool inherits = etcd_members_outgoing(s)[0] && !leaves[0];
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    unsigned alive = 1;
    leaves = inherits ? etcd_members_leaver(e) : leaves;
    bool first = !etcd_members_has_better_joiner(s, leaves);
    for (const struct other_sentinel *o = s->others; o; o = o->next) {
        alive += consensus_is_alive(s, o);
        if (o->merit == e->merit && strcmp(o->id, s->id) < 0 &&
            etcd_members_could_join(s, o, leaves))
            first = false;
    }
    if (!first || (alive < PLACEMENT_MEMBERS && !inherits) || !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    return !has_machine(s, own.ip, advert_boot_id(), leaves);
}

const char *
etcd_members_free_place(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    const struct other_sentinel *joining = other_find(s, etcd_members_joiner(e));
    if ((joining && consensus_is_alive(s, joining) && !joining->is_unfit) || advert_is_unfit(s))
        return NULL;
    const char *leaves = former_own(s);
    if (leaves)
        return leaves;
    /* The start of its etcd delays a busy machine's heartbeats. The next sentinel would remove that
     * learner, and then be late itself. */
    if (joining && !joining->is_unfit && consensus_away_ms(s, joining->id) < JOINER_MS)
        return NULL;
    if (e->move == PLACEMENT_JOIN && json_array_size(etcd_members_recorded(e)) == PLACEMENT_MEMBERS)
        return "";
    bool has_room = json_array_size(etcd_members_recorded(e)) < PLACEMENT_MEMBERS ||
        (etcd_members_outgoing(s)[0] && !etcd_members_blocks_successor(s));
    leaves = has_room ? "" : gone_member(s);
    return leaves && is_next(s, leaves) ? leaves : NULL;
}

/* Does the record list a sentinel that this one has never seen? This one may have to replace it. */
static bool
lacks_member(const struct sentinel *s)
{
    const json_t *all = etcd_members_recorded(etcd_of(s));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *id = etcd_members_text(json_array_get(all, i), "id");
        const struct other_sentinel *o = other_find(s, id);
        if ((!o || !o->seen_ms) && !is_gone(s, id))
            return true;
    }
    return false;
}

bool
etcd_members_is_away(const struct sentinel *s, const char *id)
{
    int64_t away_ms = consensus_away_ms(s, id);
    return away_ms > AWAY_MS && away_ms > 3 * consensus_period_ms(s);
}

bool
etcd_members_has_spare(const struct sentinel *s)
{
    unsigned running = 1;
    bool found = false;
    for (const struct other_sentinel *o = s->others; o; o = o->next) {
        if (!o->seen_ms || etcd_members_is_away(s, o->id))
            continue;
        running++;
        found |= !etcd_members_include(s, o->id) && !o->is_unfit &&
            !has_machine(s, o->at.ip, o->machine, "");
    }
    return found && running >= PLACEMENT_MEMBERS;
}

bool
etcd_members_awaits_member(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    if (json_array_size(etcd_members_recorded(e)) >= PLACEMENT_MEMBERS ||
        !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    bool has_joiner = e->member ? !etcd_members_get(e, s->id)
                                : !has_machine(s, own.ip, advert_boot_id(), "");
    unsigned running = 1;
    for (const struct other_sentinel *o = s->others; o; o = o->next) {
        if (etcd_members_is_away(s, o->id))
            continue;
        bool is_here = e->member && !is_loopback(own.ip) && strcmp(o->at.ip, own.ip) == 0;
        has_joiner |= !etcd_members_get(e, o->id) && !o->is_unfit && !is_here &&
            !has_machine(s, o->at.ip, o->machine, "");
        running++;
    }
    return has_joiner && running >= PLACEMENT_MEMBERS;
}

/* Does etcd have all its members without this sentinel? */
static bool
is_complete(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    return json_array_size(etcd_members_recorded(e)) >= PLACEMENT_MEMBERS &&
        !etcd_members_get(e, s->id) && !former_own(s) && !gone_member(s) && !lacks_member(s);
}

bool
etcd_members_are_settled(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    if (e->is_external)
        return true;
    /* a sentinel that was too slow to join tries again, and etcd may need it */
    if (advert_is_unfit(s))
        return e->failed_joins == 0 || is_complete(s);
    if (!s->was_ready && etcd_members_awaits_member(s))
        return false;
    if (e->member)
        return e->has_voted && !e->learner[0] && etcd_members_get(e, s->id);
    bool grows = etcd_members_joiner(e)[0] &&
        json_array_size(etcd_members_recorded(e)) < PLACEMENT_MEMBERS;
    return e->record && strcmp(etcd_members_joiner(e), s->id) != 0 && !grows && !lacks_member(s) &&
        !etcd_members_free_place(s);
}

bool
etcd_members_blocks_successor(const struct sentinel *s)
{
    const json_t *all = etcd_members_recorded(etcd_of(s));
    for (size_t i = 0; i < json_array_size(all) && json_array_size(all) >= PLACEMENT_MEMBERS; i++)
        if (etcd_members_is_away(s, etcd_members_text(json_array_get(all, i), "id")))
            return true;
    return false;
}

/* ---- moving members between cluster nodes ---------------------------------------------------- */

void
etcd_members_replace(struct sentinel *s, const char *id)
{
    snprintf(etcd_of(s)->succeeds, sizeof etcd_of(s)->succeeds, "%s", id);
}

bool
etcd_members_wait_for(const struct sentinel *s, const char *id)
{
    const struct etcd_cluster *e = etcd_of(s);
    const struct other_sentinel *joining = other_find(s, etcd_members_joiner(e));
    return !e->is_external &&
        (!e->record || etcd_members_get(e, id) || strcmp(etcd_members_joiner(e), id) == 0 ||
            strcmp(etcd_members_joiner(e), s->id) == 0 ||
            (joining && consensus_is_alive(s, joining)));
}

void
etcd_members_move(struct sentinel *s, enum placement_action step)
{
    etcd_of(s)->move = step;
}

void
etcd_members_rate(struct sentinel *s, const char *id, unsigned merit)
{
    if (!id || strcmp(id, s->id) == 0)
        etcd_of(s)->merit = merit;
    for (struct other_sentinel *o = s->others; o; o = o->next)
        if (!id || strcmp(id, o->id) == 0)
            o->merit = merit;
}
