/* cluster_change.c - see cluster_change.h. */
#include "replication/cluster/cluster_change.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "shm/alloc/shm_epoch.h"

/* This bit of session->awaits_reply is set from step 3 on. The higher bits hold the map's number in
 * step 1, and the next log sequence number after step 3. */
#define PUBLISHED 1

/* Have all workers ended the turns that they began before this epoch? Only workers route by a
 * map. */
static bool
have_passed(const struct engine *e, uint64_t epoch)
{
    for (unsigned i = 0; i < e->control->workers; i++)
        if (i != e->slot && atomic_load(&e->region->slots[i].epoch) < epoch)
            return false;
    return true;
}

static void
await_turns(struct cmd *c, int64_t step)
{
    c->session->awaits = shm_epoch_raise(c->engine->region);
    c->session->awaits_reply = step;
}

/* NULL: an error was replied. */
static struct cluster_map_sh *
make_map(struct cmd *c, const struct cluster_map_sh *old, cluster_change_fn *change)
{
    struct cluster_map_sh *m = malloc(sizeof *m);
    if (m && old)
        memcpy(m, old, cluster_map_bytes(old->nodes));
    if (!m)
        cmd_error(c, "ERR out of process memory for the cluster map");
    if (m && change(c, old, m)) {
        cluster_map_derive(m);
        return m;
    }
    free(m);
    return NULL;
}

void
cluster_change_await(struct cmd *c)
{
    await_turns(c, PUBLISHED);
}

/* Step 2. False: an error was replied, or the command starts over. */
static bool
write_map(struct cmd *c, cluster_change_fn *change)
{
    const struct cluster_sh *s = cluster_shared(c->engine->control);
    uint64_t now = (uint64_t)c->session->awaits_reply >> 1;
    struct cluster_map_sh *m = make_map(c, now ? &s->map[now % 2] : NULL, change);
    bool done = m && cluster_publish(c->engine, m, now);
    if (m && !done && errno != 0)
        cmd_error(c, "ERR no memory for the cluster map: %s", strerror(errno));
    else if (m && !done)
        c->again = true; /* another command has replaced the map first */
    if (done)
        await_turns(c, PUBLISHED);
    else
        c->session->awaits = 0;
    free(m);
    return done;
}

bool
cluster_change(struct cmd *c, cluster_change_fn *change)
{
    const struct session *s = c->session;
    if (!cluster_is_on(c))
        return false;
    if (!s->awaits)
        await_turns(c, (int64_t)(atomic_load(&cluster_shared(c->engine->control)->now) << 1));
    bool passed = have_passed(c->engine, s->awaits);
    if (passed && !(s->awaits_reply & PUBLISHED)) {
        if (!write_map(c, change))
            return false;
        passed = have_passed(c->engine, s->awaits);
    }
    if (passed && s->awaits_reply == PUBLISHED)
        c->session->awaits_reply |= (int64_t)(atomic_load(&c->engine->region->header->ticket) << 1);
    c->again = !passed;
    return passed;
}

uint64_t
cluster_change_ticket(const struct cmd *c)
{
    xassert(c->session->awaits_reply & PUBLISHED);
    return ((uint64_t)c->session->awaits_reply >> 1) - 1;
}
