/* grow.c - see grow.h. Chooses the next step for this sentinel's member, and updates its URLs.
 *
 * Each step starts from what etcd and the record contain. So a sentinel that dies in the middle
 * continues where it was, or another one takes its place.
 */
#include "sentinel/engine/grow.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow_own.h"
#include "sentinel/engine/ports.h"
#include "sentinel/engine/way.h"
#include "sentinel/groups/agree.h"

#define PAUSE_MS 1000 /* from one look to the next, */
#define STEP_MS 250   /* and from one step of an entry to the next */

/* ---- new names, and engines of earlier versions ---------------------------------------------- */

static void
moved(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)answer;
    if (!grow_answered(s, status, why, "update this member's URL"))
        return;
    engine_name_member(s, false);
    engine_remember(engine_of(s));
    log_notice("the other etcd members now reach this one through the sentinel port; it needs no "
               "ports of its own");
}

/* etcd has listened on its sockets, too, since this version started it: it goes on as it is. Its
 * ports end with its next start. */
static void
give_ports_up(struct sentinel *s, const json_t *list)
{
    const json_t *own = grow_own_in(engine_of(s), list);
    char url[sizeof(struct etcd){0}.peer];
    snprintf(url, sizeof url, WAY_PEER, s->id);
    if (own)
        grow_ask(s, "update",
            json_pack("{s:s, s:[s]}", "ID", grow_text(own, "ID"), "peerURLs", url), moved);
}

/* This machine has another address now. Nothing depends on a member's name, but users read it. */
static void
rename_own(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    char old[sizeof e->etcd.client];
    memcpy(old, e->etcd.client, sizeof old);
    if (!e->member || etcd_has_ports(&e->etcd) || !engine_name_member(s, false) ||
        strcmp(old, e->etcd.client) == 0)
        return;
    memcpy(e->before, old, sizeof old);
    way_add(s, s->id, e->etcd.client);
    grow_aim(s); /* nothing leads to the old one any more */
    engine_remember(e);
}

/* ---- turns ----------------------------------------------------------------------------------- */

static bool
has_surplus(const struct engine *e)
{
    return json_array_size(grow_members(e)) > PLACEMENT_MEMBERS;
}

void
grow_turn(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    grow_follow_server(s);
    bool lets_go = e->expels[0] || (e->leaves && !grow_is_out(s));
    bool is_leaver = e->record && strcmp(grow_leaver(e), s->id) == 0;
    bool hurries = strcmp(grow_joiner(e), s->id) == 0 || lets_go || is_leaver || e->move;
    bool is_newcomer = !s->node && !s->was_ready;
    int64_t pause = hurries || is_newcomer ? STEP_MS : PAUSE_MS;
    if (e->busy || !agree_is_fresh(s) || clock_ms() - e->tried_ms < pause)
        return;
    e->tried_ms = clock_ms();
    rename_own(s);
    if (e->member)
        ports_try_without(s);
    if (lets_go) {
        grow_leave_step(s);
    } else if (e->leaves) {
        return; /* for good */
    } else if (is_leaver && (has_surplus(e) || (!e->member && grow_member(e, s->id)))) {
        memcpy(e->goes, s->id, sizeof s->id);
        grow_list(s, grow_take_out);
    } else if (is_leaver) {
        grow_write(s, grow_without(e, ""), grow_joiner(e), ""); /* it stays */
    } else if (e->member && e->learner[0]) {
        grow_promote_step(s);
    } else if (e->member && (!grow_member(e, s->id) || !e->etcd.pid)) {
        grow_list(s, grow_look_up);
    } else if (e->member && !grow_is_entered(s)) {
        grow_write(s, grow_with_own(s), grow_joiner(e), grow_leaver(e));
    } else if (e->member && e->move == PLACEMENT_LEAVE && has_surplus(e) &&
        !grow_member(e, grow_leaver(e))) {
        grow_write(
            s, grow_without(e, ""), grow_joiner(e), s->id); /* so no second one leaves meanwhile */
    } else if (e->member && etcd_has_ports(&e->etcd) && ports_may_close(s)) {
        grow_list(s, give_ports_up);
    } else if (!e->member && e->record && engine_name_member(s, ports_are_needed(s))) {
        grow_join_step(s);
    }
}
