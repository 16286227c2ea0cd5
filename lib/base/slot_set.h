/* slot_set.h - a set of a cluster's hash slots.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_BASE_SLOT_SET_H
#define KVSTASH_BASE_SLOT_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define SLOT_SET_SLOTS 16384u

struct slot_set {
    uint64_t word[SLOT_SET_SLOTS / 64]; /* a bit for each slot */
};

static inline bool
slot_set_has(const struct slot_set *s, unsigned slot)
{
    return s->word[slot / 64] >> (slot % 64) & 1;
}
static inline void
slot_set_add(struct slot_set *s, unsigned slot)
{
    s->word[slot / 64] |= 1ull << (slot % 64);
}
static inline void
slot_set_remove(struct slot_set *s, unsigned slot)
{
    s->word[slot / 64] &= ~(1ull << (slot % 64));
}
unsigned slot_set_count(const struct slot_set *s);
/* The next member above this slot; -1: there is none. To iterate, begin with -1. */
int slot_set_next(const struct slot_set *s, int slot);
/* Removes the slots that the other set lacks. */
void slot_set_intersect(struct slot_set *s, const struct slot_set *other);
/* Do the sets have a slot in common? */
bool slot_set_overlaps(const struct slot_set *s, const struct slot_set *other);

/* Reads slots and ranges with a blank or a comma between two: "0-5460 7000". False: the text is
 * something else, or names no slot. */
bool slot_set_read(struct slot_set *s, const char *text, size_t n);
/* Appends them in that form, with blanks. */
void slot_set_write(const struct slot_set *s, struct buf *out);

#endif
