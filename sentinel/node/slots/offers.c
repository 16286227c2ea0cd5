/* offers.c - see offers.h. */
#include "sentinel/node/slots/offers.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"

static const char *
enter(struct sentinel *s, struct roster *r, void *arg)
{
    const struct consent *c = arg;
    const char *own = node_group_in(s, r);
    if (!node_leads(s))
        return "this node is not a primary";
    if (roster_is_owner(r, c->slot, own))
        return NULL;
    if (!roster_owner(r, c->slot) || !consent_counts(s, r, c))
        return "the slot's owner may have resumed serving it";
    if (roster_leaves(r, c->slot))
        return "another primary may have keys of the slot";
    roster_give(r, c->slot, own);
    return NULL;
}

static void
entered(struct sentinel *s, void *arg, const char *wrong)
{
    struct offer *o = &s->node->offer;
    (void)arg;
    o->writes = false;
    o->failed = wrong != NULL;
    if (wrong)
        log_verbose("cannot take over the offered slot %d: %s", o->consent.slot, wrong);
}

const char *
offers_take(struct sentinel *s, const struct consent *offered)
{
    struct offer *o = &s->node->offer;
    const struct roster *r = &s->node->roster;
    const char *own = node_own_group(s), *from = imports_from(s, offered->slot);
    bool same = offered->slot == o->consent.slot && offered->strikes == o->consent.strikes;
    if (roster_is_owner(r, offered->slot, own))
        return "OK";
    if (o->writes)
        return same ? "WAIT" : "ERR The target node is busy taking over another slot";
    if (same && o->failed) {
        o->failed = false;
        return "ERR The slot's owner may have resumed serving it";
    }
    if (!node_leads(s) || !from || strcmp(from, offered->from) != 0 ||
        !roster_is_owner(r, offered->slot, from) || moves_has(s, (unsigned)offered->slot))
        return "ERR The target node is not importing the slot";
    *o = (struct offer){.consent = *offered, .writes = true};
    o->consent.at_ms = clock_ms();
    node_change_led(s, o->consent.from, enter, entered, &o->consent);
    return "WAIT";
}
