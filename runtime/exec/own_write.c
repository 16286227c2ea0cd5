/* own_write.c - see own_write.h. */
#include "runtime/exec/own_write.h"

#include "runtime/exec/change_events.h"
#include "runtime/exec/ttl_rule.h"
#include "runtime/watch/serve.h"

static const struct command_row row = {.name = "own-write", .flags = CMD_WRITE};
static struct session nobody = {.flags = SESSION_NO_TOUCH};

bool
own_write_begin(
    struct cmd *c, struct engine *e, const uint16_t *shards, unsigned n, uint32_t patience_us)
{
    struct shm_tx *tx = &e->tx;
    *c = (struct cmd){.row = &row, .engine = e, .tx = tx, .session = &nobody};
    change_events_refresh(e);
    ttl_rule_refresh(e);
    if (!shm_tx_begin(tx))
        return false;
    tx->urgent = true;
    tx->patience_us = patience_us;
    if (n == OWN_WRITE_ALL)
        shm_tx_enter_all(tx);
    else
        shm_tx_enter(tx, shards, n);
    tx->patience_us = SHM_LOCK_PATIENT;
    if (tx->want == SHM_WANT_NOTHING)
        return true;
    shm_tx_abort(tx);
    return false;
}

bool
own_write_commit(struct cmd *c)
{
    struct shm_tx *tx = c->tx;
    if (tx->want == SHM_WANT_NOTHING)
        serve_waiting(c);
    ttl_rule_finish(c); /* for the clients that were served */
    change_events_write(c, false);
    if (tx->want == SHM_WANT_NOTHING && shm_tx_commit(tx))
        return true;
    if (tx->active)
        shm_tx_abort(tx);
    c->engine->exec.ready_count = 0; /* nobody is to be served for what was undone */
    change_events_undone(c);
    return false;
}
