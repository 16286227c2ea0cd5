/* imports.c - see imports.h. */
#include "sentinel/node/slots/imports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/need.h"
#include "sentinel/node/node_primaries.h"

struct import {
    struct import *next;
    int slot;
    char from[SENTINEL_ID + 1];
    char owner[SENTINEL_ID + 1]; /* of the slot; "": nobody */
    char group[SENTINEL_ID + 1]; /* this node's group at that time */
};

static const char *
owner_of(const struct sentinel *s, int slot)
{
    const char *owner = stored_map_owner(&s->node->map, slot);
    return owner ? owner : "";
}

void
imports_note(struct sentinel *s, int slot, const char *from)
{
    imports_drop(s, slot);
    if (stored_map_is_owner(&s->node->map, slot, node_own_group(s)))
        return; /* this group already owns it */
    struct import *i = need(sizeof *i);
    *i = (struct import){.next = s->node->imports, .slot = slot};
    snprintf(i->from, sizeof i->from, "%s", from);
    snprintf(i->owner, sizeof i->owner, "%s", owner_of(s, slot));
    snprintf(i->group, sizeof i->group, "%s", node_own_group(s));
    s->node->imports = i;
}

void
imports_drop(struct sentinel *s, int slot)
{
    struct import **place = &s->node->imports, *i;
    while ((i = *place) && i->slot != slot)
        place = &i->next;
    if (i)
        *place = i->next;
    free(i);
}

const char *
imports_from(const struct sentinel *s, int slot)
{
    const struct stored_map_mark *m = stored_map_find_mark(&s->node->map, slot, node_own_group(s));
    for (const struct import *i = s->node->imports; i; i = i->next)
        if (i->slot == slot)
            return i->from;
    return m && m->imports ? m->other : NULL;
}

static void
show(struct stored_map *shown, int slot, const char *own, const char *from)
{
    if (!stored_map_find_mark(shown, slot, own) && !stored_map_has_leftover(shown, own, slot))
        stored_map_mark(shown, slot, own, from, true);
}

void
imports_add_marks(const struct sentinel *s, struct stored_map *shown)
{
    const char *own = node_own_group(s);
    for (const struct import *i = s->node->imports; i; i = i->next)
        show(shown, i->slot, own, i->from);
    for (unsigned i = 0, n = shown->marked; i < n; i++) {
        const struct stored_map_mark m = shown->marks[i]; /* a copy, because the array may move */
        if (!m.imports && strcmp(m.other, own) == 0)
            show(shown, m.slot, own, m.group);
    }
}

void
imports_prune(struct sentinel *s)
{
    for (const struct import *i = s->node->imports, *next; i; i = next) {
        next = i->next;
        if (strcmp(i->owner, owner_of(s, i->slot)) != 0 || strcmp(i->group, node_own_group(s)) != 0)
            imports_drop(s, i->slot);
    }
}

void
imports_close(struct sentinel *s)
{
    while (s->node->imports)
        imports_drop(s, s->node->imports->slot);
}
