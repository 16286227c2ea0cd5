/* reserve_items.h - divides the memory limit into named items, for INFO and the status page.
 *
 * Process: all with an engine. Locks: none; each process publishes its part a few times a second.
 */
#ifndef KVSTASH_MEMORY_RESERVE_ITEMS_H
#define KVSTASH_MEMORY_RESERVE_ITEMS_H

#include "runtime/server/usage.h"

#define RESERVE_ITEMS 15u

struct reserve_item {
    const char *name;  /* in INFO, after "budget_" */
    const char *title; /* on the status page */
    int64_t bytes;     /* only the last item, the spare bytes, may be negative */
};

/* All items together are the limit. Those before the last two are m->resident. */
void reserve_items(
    const struct engine *e, const struct usage_memory *m, struct reserve_item items[RESERVE_ITEMS]);

#endif
