/* drawn.c - see drawn.h. */
#include "types/common/drawn.h"

#include <stdlib.h>

#include "lib/base/large.h"

bool
drawn_open(struct drawn *d, uint64_t count)
{
    uint64_t places = 4;
    while (places < count * 2)
        places *= 2;
    *d = (struct drawn){.met = calloc(places, sizeof *d->met), .mask = places - 1};
    return d->met != NULL;
}

/* A member is known by the place of its bytes, its blob, or its integer (type_pack_view). */
static uint64_t
identity(const struct string_view *member)
{
    return member->bytes ? (uint64_t)(uintptr_t)member->bytes : member->blob.root;
}

bool
drawn_add(struct drawn *d, const struct string_view *member)
{
    uint64_t id = identity(member), at = (id * 0x9E3779B97F4A7C15ull) >> 32 & d->mask;
    while (d->met[at] && d->met[at] != id)
        at = (at + 1) & d->mask;
    bool added = d->met[at] == 0;
    d->met[at] = id;
    return added;
}

void
drawn_close(struct drawn *d)
{
    large_free(d->met);
}
