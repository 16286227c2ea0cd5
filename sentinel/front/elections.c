/* elections.c - see elections.h. */
#include "sentinel/front/elections.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/failover_start.h"
#include "sentinel/groups/groups.h"

const struct member *
elections_primary(const struct group *g)
{
    const struct member *elected = g->failover.state == FAILOVER_IDLE
        ? failover_start_find_elected(g)
        : NULL;
    return elected ? elected : group_current_primary(g);
}

/* NULL: there is no room for another group. */
static struct seen_election *
present_of(struct elections *all, const struct group *g)
{
    struct seen_election *place = NULL;
    for (struct seen_election *x = all->present; x < all->present + all->groups; x++)
        if (strcmp(x->group, g->name) == 0)
            return x;
    for (unsigned i = 0; i < all->groups && !place; i++)
        if (!group_find(g->sentinel, all->present[i].group))
            place = &all->present[i];
    if (!place && all->groups == ELECTIONS_GROUPS)
        return NULL;
    place = place ? place : &all->present[all->groups++];
    *place = (struct seen_election){0};
    snprintf(place->group, sizeof place->group, "%s", g->name);
    return place;
}

static void
note_primary(struct elections *all, struct seen_election *present, const struct member *primary)
{
    char now[ENDPOINT_TEXT];
    endpoint_text(&primary->at, primary->group->sentinel->settings.announce_names, now);
    if (present->to[0] && strcmp(present->to, now) != 0) {
        all->count += all->count < ELECTIONS_KEPT;
        memmove(all->past + 1, all->past, (all->count - 1) * sizeof *all->past);
        all->past[0] = *present;
        all->past[0].at_ms = clock_wall_ms();
        memcpy(all->past[0].from, present->to, sizeof now);
        memcpy(all->past[0].to, now, sizeof now);
    }
    memcpy(present->to, now, sizeof now);
    present->epoch = primary->group->epoch;
}

/* Only the next epoch counts: a later failover may have the same result. */
static bool
is_in_history(const struct group *g, const struct seen_election *x)
{
    const struct failover_entry *next = NULL;
    for (unsigned i = 0; i < g->history.n && g->history.failover[i].epoch > x->epoch; i++)
        next = &g->history.failover[i];
    return next && strcmp(next->from, x->from) == 0 && strcmp(next->to, x->to) == 0;
}

void
elections_look(struct elections *all, const struct sentinel *s)
{
    unsigned kept = 0;
    for (const struct group *g = s->groups; g; g = g->next) {
        const struct member *primary = elections_primary(g);
        const bool serves = primary->votes && primary->commands && primary->state.primary_token;
        struct seen_election *present = serves ? present_of(all, g) : NULL;
        if (present)
            note_primary(all, present, primary);
    }
    for (unsigned i = 0; i < all->count; i++) {
        const struct group *g = group_find(s, all->past[i].group);
        if (g && !is_in_history(g, &all->past[i]))
            memmove(&all->past[kept++], &all->past[i], sizeof *all->past);
    }
    all->count = kept;
}
