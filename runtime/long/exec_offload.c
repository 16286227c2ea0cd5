/* exec_offload.c - see exec_offload.h. */
#include "runtime/long/exec_offload.h"

#include "runtime/long/long_read.h"
#include "runtime/long/stored.h"

/* True: the request comes again in another process. */
static bool
moves(struct cmd *c)
{
    const struct engine_hooks *h = &c->engine->hooks;
    if (!h->offload || c->tx->final || !h->offload(h->arg, c->session))
        return false;
    c->tx->want = SHM_WANT_OFFLOAD;
    return true;
}

bool
exec_offload_large(struct cmd *c, uint64_t elements)
{
    if (elements < EXEC_LONG_ELEMENTS)
        return false;
    if (c->engine->exec.reads_long && c->copy != CMD_COPY_NONE)
        return false; /* nobody waits for it: it has no locks */
    if (c->engine->exec.reads_long && !stored_may_wait(c, elements))
        return !long_read_begin(c);
    if (c->engine->exec.reads_long) {
        c->stores_apart = true;
        c->tx->want = SHM_WANT_OFFLOAD;
        return true;
    }
    return moves(c);
}

bool
exec_offload_slow(struct cmd *c)
{
    return !c->engine->exec.reads_long && c->tx->want == SHM_WANT_NOTHING && moves(c);
}

bool
exec_offload_back(struct cmd *c)
{
    return c->engine->exec.reads_long && c->tx->want == SHM_WANT_NOTHING && moves(c);
}
