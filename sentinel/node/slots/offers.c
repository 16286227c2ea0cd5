/* offers.c - see offers.h. */
#include "sentinel/node/slots/offers.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"

static const char *
enter(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct consent *c = arg;
    const char *own = node_group_in(s, r);
    if (!node_is_primary(s))
        return "this node is not a primary";
    if (stored_map_is_owner(r, c->slot, own))
        return NULL;
    if (!stored_map_owner(r, c->slot) || !consent_is_valid(s, r, c))
        return "the slot's owner may have resumed serving it";
    if (stored_map_migrates_to(r, c->slot))
        return "another primary may have keys of the slot";
    stored_map_assign(r, c->slot, own);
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
    const struct stored_map *r = &s->node->map;
    const char *own = node_own_group(s), *from = imports_from(s, offered->slot);
    bool same = offered->slot == o->consent.slot && offered->fence == o->consent.fence;
    if (stored_map_is_owner(r, offered->slot, own))
        return "OK";
    if (o->writes)
        return same ? "WAIT" : "ERR The target node is busy taking over another slot";
    if (same && o->failed) {
        o->failed = false;
        return "ERR The slot's owner may have resumed serving it";
    }
    if (!node_is_primary(s) || !from || strcmp(from, offered->from) != 0 ||
        !stored_map_is_owner(r, offered->slot, from) || moves_has(s, (unsigned)offered->slot))
        return "ERR The target node is not importing the slot";
    *o = (struct offer){.consent = *offered, .writes = true};
    o->consent.at_ms = clock_ms();
    map_edit_guarded(s, o->consent.from, enter, entered, &o->consent);
    return "WAIT";
}
