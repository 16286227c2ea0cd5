/* cmd_enter.c - see cmd_enter.h. */
#include "runtime/exec/cmd_enter.h"

#include "runtime/exec/exec_tx.h"
#include "runtime/exec/own_write.h"
#include "runtime/exec/write_hold.h"
#include "runtime/long/long_read.h"
#include "runtime/long/script_busy.h"
#include "shm/alloc/shm_epoch.h"

bool
cmd_await_others(struct cmd *c)
{
    struct shm_region *r = c->engine->region;
    if (!c->session->awaits)
        c->session->awaits = shm_epoch_raise(r);
    c->again = !shm_epoch_passed(r, c->session->awaits, c->engine->slot);
    if (c->again && !cmd_others_answer(c))
        c->again = false;
    else if (!c->again) {
        c->session->awaits = 0;
        return true;
    }
    return false;
}

bool
cmd_others_answer(struct cmd *c)
{
    const char *busy = script_busy_anywhere(c->engine);
    if (!busy)
        return true;
    c->session->awaits = 0;
    cmd_error(c, "%s", busy);
    return false;
}

/* False: a lock stayed busy for longer than commands may wait, and none is held. */
static bool
enter_read(struct cmd *c, const uint16_t *ids, unsigned n)
{
    exec_tx_enter(c->engine, ids, n);
    if (c->tx->want != SHM_WANT_LOCK)
        return true;
    shm_tx_leave_read(c->tx);
    return false;
}

bool
cmd_enter_read(struct cmd *c, unsigned shard)
{
    xassert(!c->inside || shm_tx_holds(c->tx, shard));
    return c->inside || enter_read(c, &(uint16_t){(uint16_t)shard}, 1);
}

static unsigned
every_shard(const struct cmd *c, uint16_t ids[SHM_SHARDS_MAX])
{
    unsigned n = c->engine->region->nshards;
    xassert(n > 0 && n <= SHM_SHARDS_MAX);
    for (unsigned i = 0; i < n; i++)
        ids[i] = (uint16_t)i;
    return n;
}

bool
cmd_enter_all_read(struct cmd *c)
{
    uint16_t ids[SHM_SHARDS_MAX];
    return c->inside || enter_read(c, ids, every_shard(c, ids));
}

bool
cmd_begin(struct cmd *c, unsigned shard)
{
    if (c->inside)
        return true;
    if (!exec_tx_begin(c->engine))
        return false;
    exec_tx_enter(c->engine, &(uint16_t){(uint16_t)shard}, 1);
    return c->tx->want == SHM_WANT_NOTHING || cmd_commit(c);
}

bool
cmd_commit(struct cmd *c)
{
    if (c->inside)
        return c->tx->want == SHM_WANT_NOTHING;
    write_hold_assert_commit(c);
    return own_write_commit(c);
}

bool
cmd_enter_all(struct cmd *c)
{
    if (c->inside)
        return true;
    if (!c->tx->active && !exec_tx_begin(c->engine))
        return false;
    xassert(c->tx->nlocked == 0);
    uint16_t ids[SHM_SHARDS_MAX];
    exec_tx_enter(c->engine, ids, every_shard(c, ids));
    return c->tx->want == SHM_WANT_NOTHING;
}

void
cmd_leave_read(struct cmd *c)
{
    if (c->inside) /* the locks are the outer command's */
        return;
    if (c->tx->reading)
        shm_tx_leave_read(c->tx);
    if (!c->engine->exec.stores) /* its sources must stay unchanged until the commit */
        long_read_end(c->engine);
}
