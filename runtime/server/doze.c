/* doze.c - see doze.h. */
#include "runtime/server/doze.h"

#include <sys/param.h>
#include <sys/timerfd.h>

#include "lib/base/clock.h"
#include "lib/base/rand.h"
#include "runtime/server/control.h"

#define CRON_S (DOZE_CRON_MS / 1000.)
#define DOZE_S (DOZE_MS / 1000.)
#define MS INT64_C(1000000)
#define OVERDUE_NS ((DOZE_MS + DOZE_TICK_MS / 2) * MS) /* passes before the master checks */

enum doze_state { DOZE_ACTIVE, DOZE_QUIET, DOZE_ON };

struct doze_sh {
    /* C: enum doze_state. Any process sets DOZE_ACTIVE; the master sets the other two. */
    _Atomic uint32_t state;
    /* S (master): when the last doze ended; monotonic. INT64_MAX: it has not ended. */
    _Atomic int64_t ended_ns;
    /* Random, set at the start. If all idle servers of a host woke at once, they would stall it. */
    int64_t phase_ns;
};

static struct doze_sh *
doze_shared(const struct control_sh *c)
{
    return part_shared(c, PART_doze);
}

/* The region's last server may have died in a doze. */
static void
doze_start(struct control_sh *c)
{
    atomic_store(&doze_shared(c)->state, DOZE_ACTIVE);
    atomic_store(&doze_shared(c)->ended_ns, 0);
    doze_shared(c)->phase_ns = (int64_t)rand_below(&(struct rand){0}, DOZE_MS * MS);
}

const struct part part_doze = {.name = "doze",
    .shared = sizeof(struct doze_sh),
    .start = doze_start};

bool
doze_is_on(const struct control_sh *c)
{
    return atomic_load(&doze_shared(c)->state) == DOZE_ON;
}

bool
doze_is_interrupted(const struct control_sh *c)
{
    return atomic_load(&doze_shared(c)->state) == DOZE_ACTIVE;
}

void
doze_interrupt(const struct heritage *h)
{
    static const struct itimerspec tick = {.it_value.tv_nsec = DOZE_TICK_MS * MS};
    const struct control_sh *c = h->region->shared;
    if (!doze_is_interrupted(c) && atomic_exchange(&doze_shared(c)->state, DOZE_ACTIVE) == DOZE_ON)
        timerfd_settime(h->doze_timer, 0, &tick, NULL);
}

int64_t
doze_sleep_ns(const struct control_sh *c, int64_t from_ns)
{
    return DOZE_MS * MS - (from_ns + doze_shared(c)->phase_ns) % (DOZE_MS * MS);
}

void
doze_start_cron(struct ev_loop *loop, ev_timer *cron,
    void (*callback)(struct ev_loop *loop, ev_timer *cron, int events))
{
    ev_timer_init(cron, callback, CRON_S, CRON_S);
    ev_timer_start(loop, cron);
}

static bool
is_slow(const ev_timer *cron)
{
    return cron->repeat > CRON_S;
}

void
doze_pace_cron(const struct control_sh *c, struct ev_loop *loop, ev_timer *cron)
{
    doze_set_cron(c, loop, cron, doze_is_on(c));
}

void
doze_set_cron(const struct control_sh *c, struct ev_loop *loop, ev_timer *cron, bool dozes)
{
    if (dozes == is_slow(cron))
        return;
    const ev_tstamp after = dozes ? (double)doze_sleep_ns(c, clock_ns()) / 1e9 : 0.;
    ev_timer_stop(loop, cron);
    ev_timer_set(cron, after, dozes ? DOZE_S : CRON_S);
    ev_timer_start(loop, cron);
}

unsigned
doze_rounds(const struct control_sh *c, const ev_timer *cron)
{
    return is_slow(cron) && doze_is_on(c) ? DOZE_ROUNDS : 1;
}

int64_t
doze_heartbeat_age_ns(const struct shm_region *r, unsigned slot, int64_t now_ns)
{
    const int64_t age_ns = now_ns - (int64_t)atomic_load(&r->slots[slot].heartbeat_ns);
    const int64_t awake_ns = now_ns - MIN(atomic_load(&doze_shared(r->shared)->ended_ns), now_ns);
    return age_ns >= OVERDUE_NS ? age_ns : MIN(age_ns, awake_ns);
}

bool
doze_take_activity(struct control_sh *c, int64_t now_ns)
{
    struct doze_sh *s = doze_shared(c);
    if (!doze_is_interrupted(c))
        return false;
    if (atomic_load(&s->ended_ns) == INT64_MAX)
        atomic_store(&s->ended_ns, now_ns);
    atomic_store(&s->state, DOZE_QUIET);
    return true;
}

bool
doze_begin(struct control_sh *c)
{
    struct doze_sh *s = doze_shared(c);
    uint32_t quiet = DOZE_QUIET;
    atomic_store(&s->ended_ns, INT64_MAX); /* if it fails, doze_take_activity follows */
    return atomic_compare_exchange_strong(&s->state, &quiet, DOZE_ON);
}
