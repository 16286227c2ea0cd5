/* grow_place.c - decides which sentinel gets a member of etcd, and in whose place (grow.h).
 *
 * All sentinels apply these rules to the same record and heartbeats. Nothing here sends a request.
 */
#include <stdio.h>
#include <string.h>

#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/grow_own.h"
#include "sentinel/engine/part.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"

#define REPLACES_MS 10000 /* a new cluster node waits so long for a member that is away */
#define AWAY_MS 5000      /* without a sign for so long a member is dead for one that leaves */

static bool
is_loopback(const char *ip)
{
    return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}

/* Has the machine with this address a member, other than the one that leaves? Several machines may
 * have one address for others; and one may have several, of containers that count as machines. */
static bool
has_machine(const struct sentinel *s, const char *ip, const char *machine, const char *leaves)
{
    const struct engine *e = engine_of(s);
    for (const struct other *o = s->others; o && !is_loopback(ip); o = o->next)
        if (grow_member(e, o->id) && strcmp(o->at.ip, ip) == 0 && strcmp(o->id, leaves) != 0 &&
            (!machine[0] || !o->machine[0] || strcmp(machine, o->machine) == 0))
            return true;
    return false;
}

/* The member that this machine had, before it lost its data, or was set up anew. NULL: none. */
static const char *
former_own(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const json_t *m = grow_member(e, s->id) ?: grow_find(grow_members(e), "client", e->etcd.client);
    if (m)
        return grow_text(m, "id");
    /* a member that was about to join may have its vote, though the record does not say so yet */
    bool has_place = grow_member(e, e->succeeds) || strcmp(grow_joiner(e), e->succeeds) == 0;
    return e->succeeds[0] && has_place ? e->succeeds : NULL;
}

/* A silent member is replaced early if it had announced that it leaves, or if this sentinel has
 * never seen it, and so was probably started in its place. */
static bool
is_gone(const struct sentinel *s, const char *id)
{
    const struct other *o = other_find(s, id);
    int64_t away = agree_away_ms(s, id);
    bool is_silent = away > 3 * agree_period_ms(s) && (!s->node || away > REPLACES_MS);
    bool was_leaving = !s->node && strcmp(grow_leaver(engine_of(s)), id) == 0;
    return away > s->settings.engine_member_ms || (is_silent && (!o || !o->seen_ms || was_leaving));
}

/* One whose sentinel has been away for long. NULL: none. */
static const char *
gone_member(const struct sentinel *s)
{
    size_t i;
    const json_t *m;
    json_array_foreach(grow_members(engine_of(s)), i,
        m) if (is_gone(s, grow_text(m, "id"))) return grow_text(m, "id");
    return NULL;
}

/* Does the only member leave? Then the engine needs another one at once. */
static bool
needs_heir(const struct engine *e)
{
    return json_array_size(grow_members(e)) == 1 && grow_member(e, grow_leaver(e));
}

bool
grow_could_join(const struct sentinel *s, const struct other *o, const char *leaves)
{
    return agree_lives(s, o) && !grow_member(engine_of(s), o->id) && !o->is_unfit &&
        !has_machine(s, o->at.ip, o->machine, leaves);
}

bool
grow_has_better_joiner(const struct sentinel *s, const char *leaves)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (o->merit > engine_of(s)->merit && grow_could_join(s, o, leaves))
            return true;
    return false;
}

/* Is this sentinel the next of those that could have a member, and are there enough? */
static bool
is_next(const struct sentinel *s, const char *leaves)
{
    const struct engine *e = engine_of(s);
    bool inherits = needs_heir(e);
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    unsigned alive = 1;
    leaves = inherits ? grow_leaver(e) : leaves;
    bool first = !grow_has_better_joiner(s, leaves);
    for (const struct other *o = s->others; o; o = o->next) {
        alive += agree_lives(s, o);
        if (o->merit == e->merit && strcmp(o->id, s->id) < 0 && grow_could_join(s, o, leaves))
            first = false;
    }
    if (!first || (alive < PLACEMENT_MEMBERS && !inherits) || !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    return !has_machine(s, own.ip, part_machine(), leaves);
}

const char *
grow_free_place(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    const struct other *joining = other_find(s, grow_joiner(e));
    if ((joining && agree_lives(s, joining) && !joining->is_unfit) || part_is_unfit(s))
        return NULL;
    const char *leaves = former_own(s);
    if (leaves)
        return leaves;
    if (e->move == PLACEMENT_JOIN && json_array_size(grow_members(e)) == PLACEMENT_MEMBERS)
        return "";
    leaves = json_array_size(grow_members(e)) < PLACEMENT_MEMBERS ? "" : gone_member(s);
    return leaves && is_next(s, leaves) ? leaves : NULL;
}

/* Does the engine count on a sentinel that has not been heard? This one may have to replace it. */
static bool
lacks_member(const struct sentinel *s)
{
    const json_t *all = grow_members(engine_of(s));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *id = grow_text(json_array_get(all, i), "id");
        const struct other *o = other_find(s, id);
        if ((!o || !o->seen_ms) && !is_gone(s, id))
            return true;
    }
    return false;
}

bool
grow_is_away(const struct sentinel *s, const char *id)
{
    int64_t away_ms = agree_away_ms(s, id);
    return away_ms > AWAY_MS && away_ms > 3 * agree_period_ms(s);
}

bool
grow_has_spare(const struct sentinel *s)
{
    unsigned running = 1;
    bool found = false;
    for (const struct other *o = s->others; o; o = o->next) {
        if (!o->seen_ms || grow_is_away(s, o->id))
            continue;
        running++;
        found |= !grow_is_member(s, o->id) && !o->is_unfit &&
            !has_machine(s, o->at.ip, o->machine, "");
    }
    return found && running >= PLACEMENT_MEMBERS;
}

/* Is a place free, and will one of the running sentinels take it? */
static bool
awaits_member(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    struct endpoint own;
    char host[ENDPOINT_HOST];
    int port;
    if (json_array_size(grow_members(e)) >= PLACEMENT_MEMBERS || !hello_own_address(s, host, &port))
        return false;
    endpoint_set(&own, host, port, s->settings.resolve);
    bool has_joiner = !e->member && !has_machine(s, own.ip, part_machine(), "");
    unsigned running = 1;
    for (const struct other *o = s->others; o; o = o->next) {
        if (grow_is_away(s, o->id))
            continue;
        bool is_here = e->member && !is_loopback(own.ip) && strcmp(o->at.ip, own.ip) == 0;
        has_joiner |= !grow_member(e, o->id) && !o->is_unfit && !is_here &&
            !has_machine(s, o->at.ip, o->machine, "");
        running++;
    }
    return has_joiner && running >= PLACEMENT_MEMBERS;
}

/* Has the engine all its members without this sentinel? */
static bool
is_complete(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    return json_array_size(grow_members(e)) >= PLACEMENT_MEMBERS && !grow_member(e, s->id) &&
        !former_own(s) && !gone_member(s) && !lacks_member(s);
}

bool
grow_is_settled(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    if (e->given)
        return true;
    /* one that was too slow to join tries again, and the engine may need it */
    if (part_is_unfit(s))
        return e->vain == 0 || is_complete(s);
    if (!s->was_ready && awaits_member(s))
        return false;
    if (e->member)
        return e->has_voted && !e->learner[0] && grow_member(e, s->id);
    bool grows = grow_joiner(e)[0] && json_array_size(grow_members(e)) < PLACEMENT_MEMBERS;
    return e->record && strcmp(grow_joiner(e), s->id) != 0 && !grows && !lacks_member(s) &&
        !grow_free_place(s);
}

bool
grow_blocks_successor(const struct sentinel *s)
{
    const json_t *all = grow_members(engine_of(s));
    for (size_t i = 0; i < json_array_size(all) && json_array_size(all) >= PLACEMENT_MEMBERS; i++)
        if (grow_is_away(s, grow_text(json_array_get(all, i), "id")))
            return true;
    return false;
}

/* ---- members of a cluster that move ---------------------------------------------------------- */

void
grow_succeed(struct sentinel *s, const char *id)
{
    snprintf(engine_of(s)->succeeds, sizeof engine_of(s)->succeeds, "%s", id);
}

bool
grow_misses(const struct sentinel *s, const char *id)
{
    const struct engine *e = engine_of(s);
    const struct other *joining = other_find(s, grow_joiner(e));
    return !e->given &&
        (!e->record || grow_member(e, id) || strcmp(grow_joiner(e), id) == 0 ||
            strcmp(grow_joiner(e), s->id) == 0 || (joining && agree_lives(s, joining)));
}

void
grow_move(struct sentinel *s, enum placement_action step)
{
    engine_of(s)->move = step;
}

void
grow_rate(struct sentinel *s, const char *id, unsigned merit)
{
    if (!id || strcmp(id, s->id) == 0)
        engine_of(s)->merit = merit;
    for (struct other *o = s->others; o; o = o->next)
        if (!id || strcmp(id, o->id) == 0)
            o->merit = merit;
}
