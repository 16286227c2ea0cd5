/* admission.c - counts clients against maxclients (see admission.h). */
#include "worker/admission.h"

#include "lib/base/forwarded.h"
#include "lib/base/subnets.h"
#include "runtime/call/session.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/handoff.h"
#include "runtime/server/control.h"

static struct control_slot_sh *
own_counters(const struct engine *e)
{
    return &e->control->slot[e->slot];
}

static const struct subnets *
priority_subnets(struct engine *e)
{
    static struct subnets subnets;
    static uint64_t seen = UINT64_MAX;
    uint64_t generation = atomic_load(&e->control->config.generation);
    if (generation != seen) {
        char text[PARAM_TEXT_MAX];
        config_read_text(e, PARAM_PRIORITY_SUBNETS, text);
        subnets_read(text, &subnets);
        seen = generation;
    }
    return &subnets;
}

bool
admission_has_priority(struct engine *e, int fd, const struct sockaddr_storage *peer)
{
    if (peer->ss_family == AF_UNIX)
        return true;
    return config_yes(e, PARAM_PRIORITY_SUBNETS) && subnets_contain(priority_subnets(e), peer) &&
        !forwarded_is(fd, peer->ss_family);
}

uint64_t
admission_reserved(const struct engine *e, const struct heritage *h)
{
    bool has_way = config_yes(e, PARAM_PRIORITY_SUBNETS) || h->unix_listener >= 0;
    return has_way ? (uint64_t)config_number(e, PARAM_MAXCLIENTS_RESERVED) : 0;
}

/* The count includes connections whose admission is being decided, such as the caller's. */
static int64_t
ordinary_in_table(void)
{
    int64_t n = 0;
    for (int fd = 0; fd <= conn_table_highest() && conn_table(); fd++) {
        const struct conn_sh *c = conn_table_of(fd);
        enum conn_state state = conn_owner_state(atomic_load(&c->owner));
        if (state == CONN_OPEN || state == CONN_MOVED)
            n += !(conn_table_session(fd, atomic_load(&c->session))->marks & CONN_PRIORITY);
        else
            n += state == CONN_NEW;
    }
    return n;
}

/* `clients`: the sum of the workers' counts. It misses clients that are moving, and an ordinary
 * client may keep a reserved place for long. So the table decides about the last places. */
static bool
has_ordinary_place(
    const struct engine *e, const struct heritage *h, uint64_t clients, int64_t places)
{
    int64_t ordinary = (int64_t)clients, unseen = 0;
    for (unsigned i = 0; i < heritage_workers(h); i++)
        ordinary -= (int64_t)atomic_load(&e->control->priority.clients[i]);
    if (ordinary > places)
        return false;
    for (unsigned i = 0; i < heritage_workers(h); i++)
        unseen += handoff_waiting(h, i) + 1; /* that worker may be holding one */
    return ordinary + unseen <= places || ordinary_in_table() <= places;
}

bool
admission_enter(struct engine *e, const struct heritage *h, bool has_priority)
{
    struct control_slot_sh *own = own_counters(e);
    int64_t limit = config_number(e, PARAM_MAXCLIENTS);
    int64_t reserved = has_priority ? 0 : (int64_t)admission_reserved(e, h);
    uint64_t all = 0;
    /* sequentially consistent: of two workers at least one sees the other's new client */
    atomic_store(&own->clients, atomic_load(&own->clients) + 1);
    for (unsigned i = 0; i < heritage_workers(h); i++)
        all += atomic_load(&e->control->slot[i].clients);
    if (all <= (uint64_t)limit &&
        (reserved == 0 || has_ordinary_place(e, h, all, limit - reserved)))
        return true;
    admission_leave(e, false);
    control_gauge_add(&own->refused, 1);
    if (has_priority)
        atomic_fetch_add(&e->control->priority.refused, 1);
    return false;
}

void
admission_give_priority(struct engine *e, struct session *s)
{
    s->has_priority = true;
    control_gauge_add(&e->control->priority.clients[e->slot], 1);
}

void
admission_leave(struct engine *e, bool had_priority)
{
    struct control_slot_sh *own = own_counters(e);
    if (had_priority)
        control_gauge_add(&e->control->priority.clients[e->slot], -1);
    atomic_store(&own->clients, atomic_load(&own->clients) - 1);
}
