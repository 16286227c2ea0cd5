/* grow_leave.c - removes members from etcd: at a shutdown, on request, or when dead (grow.h).
 *
 * A member is removed from etcd first, and then from the record.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/grow_own.h"
#include "sentinel/engine/part.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"

#define TOGETHER_MS 1000   /* nodes that shut down together have all said so by then */
#define ENDING_MS 60000    /* a node that shuts down takes no member for so long, while it saves */
#define ASKS_MS 2000       /* without another grow_hand_over for so long, the shutdown is off */
#define SUCCESSOR_MS 15000 /* a new sentinel has replaced a silent member by then */
#define LEAVES "this server is leaving"
#define MOVES "a better placed node has taken it over"

static void
let_go(void *arg, long status, const json_t *answer, const char *why)
{
    (void)answer;
    struct sentinel *s = arg;
    struct engine *e = engine_of(s);
    e->refusal[0] = '\0';
    if (!grow_answered(s, status, why, "remove a member"))
        snprintf(e->refusal, sizeof e->refusal, "%s", why);
    else if (strcmp(e->goes, s->id) == 0)
        grow_retire(s, e->leaves ? LEAVES : MOVES);
}

/* Mostly the own member did not lead: that is no mistake. */
static void
handed_lead(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)status;
    (void)answer;
    (void)why;
    grow_ask(s, "remove", json_pack("{s:s}", "ID", engine_of(s)->number), let_go);
}

/* Out of the engine first, then out of the record: what is left to do is found there. If the own member leads, the
 * others would have no leader for seconds: it hands the lead to one of them before. */
void
grow_take_out(struct sentinel *s, const json_t *list)
{
    struct engine *e = engine_of(s);
    bool own = strcmp(e->goes, s->id) == 0;
    const json_t *m, *heir = NULL,
                     *goer = own ? grow_own_in(e, list) : grow_find(list, "name", e->goes);
    size_t i;
    json_array_foreach(list, i, m)
    {
        if (own && m != goer && grow_member(e, grow_text(m, "name")))
            heir = m;
    }
    snprintf(e->number, sizeof e->number, "%s", grow_text(goer, "ID"));
    if (goer && heir) {
        e->busy = true;
        engine_ask_own(s, "/v3/maintenance/transfer-leadership",
            json_pack("{s:s}", "targetID", grow_text(heir, "ID")), GROW_TIMEOUT_MS, handed_lead);
    } else if (goer) {
        handed_lead(s, 0, NULL, "");
    } else if (own && e->member) {
        grow_retire(s, e->leaves ? LEAVES : MOVES);
    } else if (grow_member(e, e->goes)) {
        grow_write(s, grow_without(e, e->goes), grow_joiner(e), "");
    }
}

/* Whose member is to go next? Dead ones before the own one: the engine needs a majority of those that
 * are left. NULL: the own one is the last, and another one is to join first. */
static const char *
next_to_go(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const json_t *m;
    bool stays = false;
    size_t i;
    if (e->expels[0])
        return e->expels;
    json_array_foreach(grow_members(e), i, m)
    {
        const char *id = grow_text(m, "id");
        if (grow_is_away(s, id))
            return id;
        stays |= strcmp(id, s->id) != 0;
    }
    return stays ? s->id : NULL;
}

bool
grow_is_out(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    return e->given || (!e->member && (!grow_member(e, s->id) || !agree_is_fresh(s)));
}

void
grow_leave_step(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    const char *id = next_to_go(s);
    if (e->member && !e->learner[0] && !grow_member(e, s->id)) {
        grow_list(s, grow_look_up); /* others are to know first what goes */
    } else if (id &&
        (strcmp(id, s->id) != 0 || !grow_member(e, id) || strcmp(grow_leaver(e), id) == 0)) {
        snprintf(e->goes, sizeof e->goes, "%s", id);
        grow_list(s, grow_take_out);
    } else if (!grow_member(e, grow_leaver(e))) {
        /* one at a time: two that leave together could hand etcd's leadership to each other */
        grow_write(s, grow_without(e, ""), grow_joiner(e), s->id);
    }
}

bool
grow_leave(struct sentinel *s)
{
    engine_of(s)->leaves = true;
    return grow_is_out(s);
}

/* Would etcd be better off without the own member? Counts on the sentinels that are not shutting
 * down, and have written to etcd since seen_ms. */
static bool
should_hand_over(const struct sentinel *s, int64_t seen_ms, bool served_slots)
{
    const struct engine *e = engine_of(s);
    size_t members = json_array_size(grow_members(e)), ending = 1, staying = 0, spare = 0;
    for (const struct other *o = s->others; o; o = o->next) {
        bool is_member = grow_member(e, o->id) != NULL;
        if (!agree_lives(s, o))
            continue;
        ending += is_member && o->is_unfit;
        staying += is_member && !o->is_unfit && o->seen_ms >= seen_ms;
        spare += grow_could_join(s, o, "") && o->seen_ms >= seen_ms;
    }
    return 2 * ending >= members ? staying + spare > 0 : spare > 0 && !served_slots;
}

static bool
others_stay(const struct sentinel *s)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (!o->is_unfit && !grow_is_away(s, o->id))
            return true;
    return false;
}

/* Tells the others not to count on this sentinel for a member. */
static void
decline_member(struct sentinel *s, int64_t for_ms)
{
    struct engine *e = engine_of(s);
    if (!part_is_unfit(s))
        agree_hurry(s);
    if (e->unfit_until_ms < clock_ms() + for_ms)
        e->unfit_until_ms = clock_ms() + for_ms;
}

bool
grow_hand_over(struct sentinel *s, int64_t since_ms, bool served_slots)
{
    struct engine *e = engine_of(s);
    int64_t known_ms = since_ms + TOGETHER_MS;
    decline_member(s, ENDING_MS);
    if (grow_is_out(s) || !others_stay(s))
        return true;
    if (e->hands_ms || should_hand_over(s, known_ms, served_slots)) {
        e->hands_ms = clock_ms();
        return grow_leave(s);
    }
    agree_hurry(s); /* so that seen_ms is close to the time of each write */
    return !should_hand_over(s, 0, served_slots) && (served_slots || clock_ms() > known_ms);
}

static bool
is_leaving_group(const struct sentinel *s)
{
    return s->settings.is_removed && !grow_is_out(s) && others_stay(s);
}

/* Does etcd lack a member, or has one just fallen silent? */
static bool
is_changing(const struct sentinel *s)
{
    const json_t *all = grow_members(engine_of(s));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const struct other *o = other_find(s, grow_text(json_array_get(all, i), "id"));
        if (o && !agree_lives(s, o) && agree_away_ms(s, o->id) < SUCCESSOR_MS)
            return true;
    }
    return json_array_size(all) < PLACEMENT_MEMBERS;
}

/* Until the member that was given up has a successor, etcd survives no failure, even if this
 * sentinel restarts. An exit would tell the administrator that the next machine may go. */
static bool
awaits_successor(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    size_t staying = json_array_size(grow_members(e)) - (grow_member(e, s->id) != NULL);
    return e->leaves && !s->settings.is_member && staying < PLACEMENT_MEMBERS && grow_has_spare(s);
}

bool
grow_may_exit(struct sentinel *s, int64_t since_ms)
{
    struct engine *e = engine_of(s);
    if (s->node || !others_stay(s))
        return true;
    if (grow_is_out(s))
        return !awaits_successor(s);
    if (e->leaves || is_leaving_group(s))
        return false;
    if (e->learner[0] || !grow_has_spare(s))
        return true;
    decline_member(s, ENDING_MS);
    if (is_changing(s))
        return false;
    if (s->settings.is_member) /* its server is still listed, so it will return */
        return true;
    /* only for a sentinel that has outlived the start of this shutdown: all may be stopping */
    for (const struct other *o = s->others; o; o = o->next)
        e->leaves |= grow_could_join(s, o, "") && o->seen_ms > since_ms + TOGETHER_MS;
    agree_hurry(s);
    return false;
}

void
grow_follow_server(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    if (s->settings.is_removed)
        decline_member(s, ASKS_MS);
    if (is_leaving_group(s)) {
        e->hands_ms = clock_ms();
        grow_leave(s);
    } else if (e->hands_ms && clock_ms() - e->hands_ms > ASKS_MS) {
        e->hands_ms = 0;
        e->leaves = false;
    }
}

bool
grow_expel(struct sentinel *s, const char *id)
{
    struct engine *e = engine_of(s);
    bool there = !e->given && grow_member(e, id);
    snprintf(e->expels, sizeof e->expels, "%s", there && grow_is_away(s, id) ? id : "");
    /* this process may not have read it yet, or the engine's founder has not written it */
    return !there && (e->given || json_array_size(grow_members(e)) > 0);
}

const char *
grow_trouble(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    if (!e->expels[0] && (!e->leaves || grow_is_out(s)))
        return NULL;
    if (!agree_is_fresh(s))
        return "etcd does not answer, and other nodes may still need this node's etcd member";
    if (e->refusal[0])
        return e->refusal;
    return "this node runs the cluster's etcd, and no other node has taken it over yet";
}

void
grow_stay(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    e->leaves = false;
    e->expels[0] = e->refusal[0] = '\0';
}
