/* tickets.c - see tickets.h. */
#include "replication/replica/tickets.h"

#define LOOKED_AT (TICKETS_KEPT / 2) /* leaves room for the writer to continue during a read */

void
tickets_note(struct tickets_sh *t, uint64_t ticket, uint64_t offset)
{
    uint64_t next = atomic_load_explicit(&t->next, memory_order_relaxed);
    bool any = next != atomic_load_explicit(&t->from, memory_order_relaxed);
    if (any && atomic_load(&t->at[(next - 1) % TICKETS_KEPT].ticket) >= ticket)
        return;
    atomic_store(&t->at[next % TICKETS_KEPT].ticket, ticket);
    atomic_store(&t->at[next % TICKETS_KEPT].offset, offset);
    atomic_store(&t->next, next + 1); /* pairs with tickets_offset */
}

void
tickets_forget(struct tickets_sh *t)
{
    atomic_store(&t->from, atomic_load(&t->next));
}

uint64_t
tickets_offset(const struct tickets_sh *t, uint64_t ticket)
{
    for (;;) {
        uint64_t next = atomic_load(&t->next), from = atomic_load(&t->from), found = UINT64_MAX;
        for (uint64_t i = next; i > from && next - i < LOOKED_AT; i--) {
            if (atomic_load(&t->at[(i - 1) % TICKETS_KEPT].ticket) < ticket)
                break;
            found = atomic_load(&t->at[(i - 1) % TICKETS_KEPT].offset);
        }
        if (atomic_load(&t->next) - next < LOOKED_AT)
            return found;
    }
}
