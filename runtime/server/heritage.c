/* heritage.c - assigns slots to the kinds of processes (see heritage.h). */
#include "runtime/server/heritage.h"

#include "shm/shm_proc.h"

unsigned
heritage_first(const struct heritage *h, enum shm_proc_kind kind)
{
    unsigned slots = 0;
    for (unsigned before = 0; before < (unsigned)kind; before++)
        slots += h->count[before];
    return slots;
}

enum shm_proc_kind
heritage_kind(const struct heritage *h, unsigned slot)
{
    unsigned kind = 0;
    while (kind < SHM_PROC_KINDS && slot >= h->count[kind])
        slot -= h->count[kind++];
    return kind < SHM_PROC_KINDS ? (enum shm_proc_kind)kind : SHM_PROC_NONE;
}

unsigned
heritage_slots(const struct heritage *h)
{
    return heritage_first(h, SHM_PROC_KINDS);
}

unsigned
heritage_rings(const struct heritage *h)
{
    unsigned slots = heritage_slots(h);
    while (slots > 0 && !shm_proc_kind_has(heritage_kind(h, slots - 1), SHM_PROC_WRITES))
        slots--;
    return slots;
}
