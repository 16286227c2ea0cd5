/* loans.c - see loans.h. */
#include "replication/replica/loans.h"

#include <string.h>

#include "shm/shm_crash.h"
#include "shm/tx/shm_lock.h"

static void
start(struct control_sh *c)
{
    memset(loans_shared(c), 0, sizeof(struct loans_sh));
}

const struct part part_loans = {.name = "loans", .shared = sizeof(struct loans_sh), .start = start};

bool
loans_enter(struct engine *e, uint32_t patience_us)
{
    const unsigned id = shm_registry_id(e->region, SHM_REG_STREAM);
    return shm_lock_take_within(e->region, e->slot, id, patience_us) != SHM_LOCK_BUSY;
}

void
loans_leave(struct engine *e)
{
    SHM_POINT();
    shm_lock_drop(e->region, shm_registry_id(e->region, SHM_REG_STREAM));
}

uint32_t
loans_take_back(struct engine *e, _Atomic uint32_t *word)
{
    const uint32_t was = atomic_exchange(word, 0);
    loans_enter(e, SHM_LOCK_PATIENT);
    loans_leave(e);
    return was;
}
