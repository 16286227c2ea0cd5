/* slot_set.c - see slot_set.h. */
#include "lib/base/slot_set.h"

#include <string.h>

unsigned
slot_set_count(const struct slot_set *s)
{
    unsigned n = 0;
    for (size_t i = 0; i < SLOT_SET_SLOTS / 64; i++)
        n += (unsigned)__builtin_popcountll(s->word[i]);
    return n;
}

int
slot_set_next(const struct slot_set *s, int slot)
{
    for (slot++; slot < (int)SLOT_SET_SLOTS; slot = (slot / 64 + 1) * 64) {
        uint64_t rest = s->word[slot / 64] >> (slot % 64);
        if (rest)
            return slot + __builtin_ctzll(rest);
    }
    return -1;
}

void
slot_set_intersect(struct slot_set *s, const struct slot_set *other)
{
    for (size_t i = 0; i < SLOT_SET_SLOTS / 64; i++)
        s->word[i] &= other->word[i];
}

bool
slot_set_overlaps(const struct slot_set *s, const struct slot_set *other)
{
    struct slot_set both = *s;
    slot_set_intersect(&both, other);
    return slot_set_next(&both, -1) >= 0;
}

/* Reads the number at *at, and moves past it. False: it is no valid slot. */
static bool
read_slot(const char **at, const char *end, unsigned *slot)
{
    const char *from = *at;
    *slot = 0;
    while (*at < end && **at >= '0' && **at <= '9' && *slot < SLOT_SET_SLOTS)
        *slot = *slot * 10 + (unsigned)(*(*at)++ - '0');
    return *at > from && *slot < SLOT_SET_SLOTS;
}

bool
slot_set_read(struct slot_set *s, const char *text, size_t n)
{
    const char *at = text, *end = text + n;
    memset(s, 0, sizeof *s);
    for (;; at++) {
        unsigned first, last;
        if (!read_slot(&at, end, &first))
            return false;
        last = first;
        if (at < end && *at == '-' && (at++, !read_slot(&at, end, &last) || last < first))
            return false;
        for (unsigned slot = first; slot <= last; slot++)
            slot_set_add(s, slot);
        if (at == end)
            return true;
        if (*at != ' ' && *at != ',')
            return false;
    }
}

void
slot_set_write(const struct slot_set *s, struct buf *out)
{
    const char *between = "";
    for (unsigned slot = 0; slot < SLOT_SET_SLOTS; slot++) {
        unsigned first = slot;
        if (!slot_set_has(s, slot))
            continue;
        while (slot + 1 < SLOT_SET_SLOTS && slot_set_has(s, slot + 1))
            slot++;
        if (slot > first)
            buf_printf(out, "%s%u-%u", between, first, slot);
        else
            buf_printf(out, "%s%u", between, first);
        between = " ";
    }
}
