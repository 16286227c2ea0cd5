/* etcd_members.c - chooses the next membership step for the local etcd member, and updates its URLs
 * (etcd_members.h).
 *
 * Each step starts from what etcd and the record contain. So a sentinel that dies in the middle
 * continues where it was, or another one takes its place.
 */
#include "sentinel/etcd/etcd_members.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/legacy_ports.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"

#define PAUSE_MS 1000 /* between checks */
#define STEP_MS 250   /* between steps while a member joins or leaves */

/* ---- new URLs, and members that 0.3.0 created ------------------------------------------------ */

static void
moved(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (!etcd_members_answered(s, status, why, "update this member's URL"))
        return;
    etcd_cluster_name_member(s);
    etcd_cluster_save(etcd_of(s));
    log_notice("the other etcd members now reach this one through the sentinel port; it needs no "
               "ports of its own");
}

/* Switches the peer URL to the relays. etcd needs no restart, because this version always makes it
 * listen on its unix sockets too. Its ports close at its next start. */
static void
give_ports_up(struct sentinel *s, const json_t *list)
{
    const json_t *own = etcd_members_find_local(etcd_of(s), list);
    char url[sizeof(struct etcd_process){0}.peer];
    snprintf(url, sizeof url, TRANSPORT_PEER_URL, s->id);
    if (own)
        etcd_members_request(s, "update",
            json_pack("{s:s, s:[s]}", "ID", etcd_members_text(own, "ID"), "peerURLs", url), moved);
}

/* Updates the client URL if this machine's address has changed. Connections do not depend on that
 * URL, but users read it. */
static void
rename_own(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    char old[sizeof e->process.client];
    memcpy(old, e->process.client, sizeof old);
    if (!e->member || etcd_process_has_ports(&e->process) || !etcd_cluster_name_member(s) ||
        strcmp(old, e->process.client) == 0)
        return;
    memcpy(e->before, old, sizeof old);
    transport_add(s, s->id, e->process.client);
    etcd_members_update_urls(s); /* the old URL has no route any more */
    etcd_cluster_save(e);
}

/* ---- periodic work --------------------------------------------------------------------------- */

static bool
has_surplus(const struct etcd_cluster *e)
{
    return json_array_size(etcd_members_recorded(e)) > PLACEMENT_MEMBERS;
}

/* A sentinel that died after it had announced that its member leaves cannot remove that member. */
static bool
leaver_is_away(const struct sentinel *s)
{
    const char *id = etcd_members_leaver(etcd_of(s));
    return etcd_members_include(s, id) && etcd_members_is_away(s, id);
}

void
etcd_members_turn(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    etcd_members_leave_if_removed(s);
    bool lets_go = e->expels[0] || (e->leaves && !etcd_members_has_left(s));
    bool is_leaver = e->record && strcmp(etcd_members_leaver(e), s->id) == 0;
    bool hurries = strcmp(etcd_members_joiner(e), s->id) == 0 || lets_go || is_leaver || e->move ||
        etcd_members_outgoing(s)[0];
    bool is_newcomer = !s->node && !s->was_ready;
    int64_t pause = hurries || is_newcomer ? STEP_MS : PAUSE_MS;
    if (e->busy || !consensus_is_fresh(s) || clock_ms() - e->tried_ms < pause)
        return;
    e->tried_ms = clock_ms();
    rename_own(s);
    if (e->member)
        legacy_ports_try_without(s);
    if (lets_go) {
        etcd_members_leave_step(s);
    } else if (e->leaves) {
        return; /* it has left, and does not join again */
    } else if (is_leaver && (has_surplus(e) || (!e->member && etcd_members_get(e, s->id)))) {
        memcpy(e->removing, s->id, sizeof s->id);
        etcd_members_list(s, etcd_members_remove);
    } else if (is_leaver) {
        /* it stays */
        etcd_members_write(s, etcd_members_without(e, ""), etcd_members_joiner(e), "");
    } else if (e->member && e->learner[0]) {
        etcd_members_promote_step(s);
    } else if (e->member && (!etcd_members_get(e, s->id) || !e->process.pid)) {
        etcd_members_list(s, etcd_members_check_local);
    } else if (e->member && !etcd_members_has_local(s)) {
        etcd_members_write(
            s, etcd_members_with_local(s), etcd_members_joiner(e), etcd_members_leaver(e));
    } else if (e->member && has_surplus(e) && leaver_is_away(s)) {
        snprintf(e->removing, sizeof e->removing, "%s", etcd_members_leaver(e));
        etcd_members_list(s, etcd_members_remove);
    } else if (e->member && e->move == PLACEMENT_LEAVE && has_surplus(e) &&
        !etcd_members_get(e, etcd_members_leaver(e))) {
        etcd_members_write(
            /* so no second one leaves meanwhile */
            s, etcd_members_without(e, ""), etcd_members_joiner(e), s->id);
    } else if (e->member && etcd_process_has_ports(&e->process) && legacy_ports_may_close(s)) {
        etcd_members_list(s, give_ports_up);
    } else if (!e->member && e->record && etcd_cluster_name_member(s)) {
        etcd_members_join_step(s);
    }
}
