/* etcd_members_leave.c - removes members from etcd: at a shutdown, on request, or when dead
 * (etcd_members.h).
 *
 * A member is removed from etcd first, and then from the record.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"

#define TOGETHER_MS 1000 /* nodes that shut down together have all announced it by then */
#define ENDING_MS 60000  /* a node that shuts down takes no member for so long, while it saves */
/* without another etcd_members_hand_over for so long, the shutdown is cancelled */
#define ASKS_MS 2000
#define SUCCESSOR_MS 15000 /* another sentinel has taken a member's place by then */
#define LEAVES "this server is leaving"
#define MOVES "a better placed node has taken it over"

static void
member_removed(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    struct sentinel *s = arg;
    struct etcd_cluster *e = etcd_of(s);
    e->refusal[0] = '\0';
    if (!etcd_members_answered(s, status, why, "remove a member"))
        snprintf(e->refusal, sizeof e->refusal, "%s", why);
    else if (strcmp(e->removing, s->id) == 0)
        etcd_members_retire(s, e->leaves ? LEAVES : MOVES);
}

/* Ignores errors: usually the local member was not the Raft leader. */
static void
leadership_transferred(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)status;
    (void)answer;
    (void)why;
    etcd_members_request(s, "remove", json_pack("{s:s}", "ID", etcd_of(s)->number), member_removed);
}

/* Removes the member from etcd first and from the record last, so that the record shows unfinished
 * work. The local member first transfers its Raft leadership, or the others would have no leader
 * for seconds. */
void
etcd_members_remove(struct sentinel *s, const json_t *list)
{
    struct etcd_cluster *e = etcd_of(s);
    bool own = strcmp(e->removing, s->id) == 0;
    const json_t *m, *successor = NULL,
                     *leaving = own ? etcd_members_find_local(e, list)
                                    : etcd_members_find(list, "name", e->removing);
    size_t i;
    json_array_foreach(list, i, m)
    {
        if (own && m != leaving && etcd_members_get(e, etcd_members_text(m, "name")))
            successor = m;
    }
    snprintf(e->number, sizeof e->number, "%s", etcd_members_text(leaving, "ID"));
    if (leaving && successor) {
        e->busy = true;
        etcd_cluster_call_local(s, "/v3/maintenance/transfer-leadership",
            json_pack("{s:s}", "targetID", etcd_members_text(successor, "ID")),
            ETCD_MEMBERS_TIMEOUT_MS, leadership_transferred);
    } else if (leaving) {
        leadership_transferred(s, 0, NULL, "");
    } else if (own && e->member) {
        etcd_members_retire(s, e->leaves ? LEAVES : MOVES);
    } else if (etcd_members_get(e, e->removing)) {
        etcd_members_write(s, etcd_members_without(e, e->removing), etcd_members_joiner(e), "");
    }
}

/* Whose member is removed next? Dead members go before the local one, because etcd needs a majority
 * of those that remain. NULL: the local member is the last, and another one must join first. */
static const char *
next_to_go(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    const json_t *m;
    bool stays = false;
    size_t i;
    if (e->expels[0])
        return e->expels;
    json_array_foreach(etcd_members_recorded(e), i, m)
    {
        const char *id = etcd_members_text(m, "id");
        if (etcd_members_is_away(s, id))
            return id;
        stays |= strcmp(id, s->id) != 0;
    }
    return stays ? s->id : NULL;
}

bool
etcd_members_has_left(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    return e->is_external ||
        (!e->member && (!etcd_members_get(e, s->id) || !consensus_is_fresh(s)));
}

/* With fewer than three members, etcd is lost with any one's disk. So a cluster's node stays until
 * a fourth member has joined. The wait is bounded, because a node that exits with its member may
 * take etcd's majority with it. */
static bool
waits_for_fourth_member(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    return s->node && json_array_size(etcd_members_recorded(e)) <= PLACEMENT_MEMBERS &&
        etcd_members_has_spare(s) && clock_ms() < e->stays_until_ms;
}

void
etcd_members_leave_step(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    const char *id = next_to_go(s);
    bool may_leave = strcmp(etcd_members_leaver(e), s->id) == 0 && !waits_for_fourth_member(s);
    if (e->member && !e->learner[0] && !etcd_members_get(e, s->id)) {
        /* the record must list the member before it leaves */
        etcd_members_list(s, etcd_members_check_local);
    } else if (id && (strcmp(id, s->id) != 0 || !etcd_members_get(e, id) || may_leave)) {
        snprintf(e->removing, sizeof e->removing, "%s", id);
        etcd_members_list(s, etcd_members_remove);
    } else if (!etcd_members_get(e, etcd_members_leaver(e))) {
        if (waits_for_fourth_member(s))
            log_notice("waiting for another node to join etcd before this node's member leaves");
        /* one at a time: two that leave together could hand etcd's leadership to each other */
        etcd_members_write(s, etcd_members_without(e, ""), etcd_members_joiner(e), s->id);
    }
}

bool
etcd_members_leave(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    if (!e->leaves)
        e->stays_until_ms = clock_ms() + SUCCESSOR_MS;
    e->leaves = true;
    return etcd_members_has_left(s);
}

/* The members whose sentinels are shutting down, including the local one. */
static unsigned
count_ending(const struct sentinel *s)
{
    unsigned ending = 1;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        ending += consensus_is_alive(s, o) && etcd_members_include(s, o->id) && o->is_unfit;
    return ending;
}

/* Would etcd be better off without the local member? Counts on the sentinels that are not shutting
 * down, and have written to etcd since seen_ms.
 *
 * etcd shrinks only for a cluster that goes on. If all nodes stop in turn, the last one would
 * otherwise be left with the only member, and the others could never start without it. */
static bool
should_hand_over(const struct sentinel *s, int64_t seen_ms, const struct etcd_shutdown *stop)
{
    const struct etcd_cluster *e = etcd_of(s);
    size_t members = json_array_size(etcd_members_recorded(e)), staying = 0, spare = 0;
    for (const struct other_sentinel *o = s->others; o; o = o->next) {
        bool is_member = etcd_members_get(e, o->id) != NULL;
        if (!consensus_is_alive(s, o))
            continue;
        staying += is_member && !o->is_unfit && o->seen_ms >= seen_ms;
        spare += etcd_members_could_join(s, o, "") && o->seen_ms >= seen_ms;
    }
    const size_t ending = count_ending(s);
    if (2 * ending < members)
        return spare > 0 && !stop->served_slots;
    return stop->cluster_goes_on ? staying + spare > 0 : spare >= ending;
}

static bool
others_stay(const struct sentinel *s)
{
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (!o->is_unfit && !etcd_members_is_away(s, o->id))
            return true;
    return false;
}

/* Announces that this sentinel is not available to run a member. */
static void
decline_member(struct sentinel *s, int64_t for_ms)
{
    struct etcd_cluster *e = etcd_of(s);
    if (!advert_is_unfit(s))
        consensus_sync_now(s);
    if (e->unfit_until_ms < clock_ms() + for_ms)
        e->unfit_until_ms = clock_ms() + for_ms;
}

bool
etcd_members_hand_over(struct sentinel *s, const struct etcd_shutdown *stop)
{
    struct etcd_cluster *e = etcd_of(s);
    int64_t known_ms = stop->since_ms + TOGETHER_MS;
    decline_member(s, ENDING_MS);
    if (etcd_members_has_left(s) || !others_stay(s))
        return true;
    if (e->handover_ms || should_hand_over(s, known_ms, stop)) {
        e->handover_ms = clock_ms();
        int64_t share_ms = stop->wait_ms / count_ending(s); /* members leave one at a time */
        e->stays_until_ms = stop->since_ms + (share_ms < SUCCESSOR_MS ? share_ms : SUCCESSOR_MS);
        e->leaves = true;
        return false;
    }
    consensus_sync_now(s); /* so that seen_ms is close to the time of each write */
    return !should_hand_over(s, 0, stop) && (stop->served_slots || clock_ms() > known_ms);
}

static bool
is_leaving_group(const struct sentinel *s)
{
    return s->settings.is_removed && !etcd_members_has_left(s) && others_stay(s);
}

/* Does etcd lack a member, or has one just fallen silent? */
static bool
is_changing(const struct sentinel *s)
{
    const json_t *all = etcd_members_recorded(etcd_of(s));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const struct other_sentinel *o = other_find(
            s, etcd_members_text(json_array_get(all, i), "id"));
        if (o && !consensus_is_alive(s, o) && consensus_away_ms(s, o->id) < SUCCESSOR_MS)
            return true;
    }
    return json_array_size(all) < PLACEMENT_MEMBERS;
}

/* Until the member that was given up has a successor, etcd survives no failure, even if this
 * sentinel restarts. An exit would suggest to the administrator that the next machine may be
 * stopped. */
static bool
awaits_successor(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    size_t staying = json_array_size(etcd_members_recorded(e)) -
        (etcd_members_get(e, s->id) != NULL);
    return e->leaves && !s->settings.is_member && staying < PLACEMENT_MEMBERS &&
        etcd_members_has_spare(s);
}

bool
etcd_members_may_exit(struct sentinel *s, int64_t since_ms)
{
    struct etcd_cluster *e = etcd_of(s);
    if (s->node || !others_stay(s))
        return true;
    if (etcd_members_has_left(s))
        return !awaits_successor(s);
    if (e->leaves || is_leaving_group(s))
        return false;
    if (e->learner[0] || !etcd_members_has_spare(s))
        return true;
    decline_member(s, ENDING_MS);
    if (is_changing(s))
        return false;
    if (s->settings.is_member) /* its server is still listed, so it will return */
        return true;
    /* only for a sentinel that has outlived the start of this shutdown: all may be stopping */
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        e->leaves |= etcd_members_could_join(s, o, "") && o->seen_ms > since_ms + TOGETHER_MS;
    consensus_sync_now(s);
    return false;
}

void
etcd_members_leave_if_removed(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    if (s->settings.is_removed)
        decline_member(s, ASKS_MS);
    if (is_leaving_group(s)) {
        e->handover_ms = clock_ms();
        etcd_members_leave(s);
    } else if (e->handover_ms && clock_ms() - e->handover_ms > ASKS_MS) {
        e->handover_ms = 0;
        e->leaves = false;
    }
}

bool
etcd_members_expel(struct sentinel *s, const char *id)
{
    struct etcd_cluster *e = etcd_of(s);
    bool there = !e->is_external && etcd_members_get(e, id);
    snprintf(e->expels, sizeof e->expels, "%s", there && etcd_members_is_away(s, id) ? id : "");
    /* the record may not have been read yet, or not yet written by the first member */
    return !there && (e->is_external || json_array_size(etcd_members_recorded(e)) > 0);
}

const char *
etcd_members_wait_reason(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    if (!e->expels[0] && (!e->leaves || etcd_members_has_left(s)))
        return NULL;
    if (!consensus_is_fresh(s))
        return "etcd does not answer, and other nodes may still need this node's etcd member";
    if (e->refusal[0])
        return e->refusal;
    return "this node runs the cluster's etcd, and no other node has taken it over yet";
}

void
etcd_members_stay(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    e->leaves = false;
    e->expels[0] = e->refusal[0] = '\0';
}
