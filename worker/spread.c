/* spread.c - computes the width, and plans moves (see spread.h). */
#include "worker/spread.h"

#include <sys/param.h>

#include "lib/base/xassert.h"

/* Loads, in percent. They leave out the time in epoll_wait, so a full core shows as about 90. */
#define SATURATED 88u
#define TARGET 55u /* the mean after narrowing; far enough from SPREAD_FULL not to oscillate */
#define GAP 20u    /* a smaller difference is not worth a move */

#define FULL_TICKS 2u    /* one slow command is no load */
#define WAITING_TICKS 8u /* the same for a worker that is full, but waits much of the time */
#define NARROW_TICKS 10u /* over which the need is averaged */
#define WAKERS 8u        /* moves that are planned for clients that were idle in the last tick */

static bool
has_spare_worker(const struct spread_view *v)
{
    for (unsigned i = 0; i < v->width && v->self < v->width; i++)
        if (v->worker[i].ready && v->worker[i].load <= TARGET)
            return true;
    return false;
}

static unsigned
narrowed_width(struct spread *s, const struct spread_view *v)
{
    unsigned least = 1;
    for (unsigned i = 0; i < v->workers; i++) {
        s->load_sum += v->worker[i].load;
        if (v->worker[i].load >= SPREAD_FULL) /* its clients would fill any other worker too */
            least = i + 1;
    }
    if (++s->ticks < NARROW_TICKS)
        return v->width;
    unsigned needed = howmany(s->load_sum, NARROW_TICKS * TARGET);
    s->ticks = s->load_sum = 0;
    return MIN(v->width, MAX(least, needed));
}

static unsigned
next_width(struct spread *s, const struct spread_view *v)
{
    const struct spread_worker *self = &v->worker[v->self];
    s->full_ticks = self->load >= SPREAD_FULL && self->active > 1 ? s->full_ticks + 1 : 0;
    s->running_ticks = s->full_ticks > 0 && v->cpu >= SPREAD_FULL ? s->running_ticks + 1 : 0;
    bool lasts = s->running_ticks >= FULL_TICKS || s->full_ticks >= WAITING_TICKS;
    bool widens = lasts && !has_spare_worker(v);
    if (widens || s->width != v->width)
        s->ticks = s->load_sum = 0;
    if (widens)
        return MIN(self->load, v->cpu) >= SATURATED ? v->workers : MIN(2 * v->width, v->workers);
    return v->self == 0 ? narrowed_width(s, v) : v->width;
}

/* The number of clients that bring this worker down to the mean. */
static unsigned
surplus_clients(const struct spread_view *v, unsigned width)
{
    const struct spread_worker *self = &v->worker[v->self];
    unsigned sum = 0;
    xassert(width > 0);
    for (unsigned i = 0; i < width; i++)
        sum += v->worker[i].load;
    unsigned mean = sum / width;
    if (self->active < 2 || self->load <= TARGET || self->load < mean + GAP / 2)
        return 0;
    return MIN(self->active - 1, howmany(self->active * (self->load - mean), self->load));
}

/* Gives up to `count` clients away, each to the worker that then has the least load. The search
 * starts after this worker, so that several givers choose different receivers. */
static void
plan_moves(struct spread *s, const struct spread_view *v, unsigned count)
{
    const struct spread_worker *self = &v->worker[v->self];
    const bool gathers = v->self >= s->width;
    const double each = (double)MAX(self->load, 1) / MAX(self->active, 1);
    unsigned given[SPREAD_WORKERS_MAX] = {0};
    while (s->planned < MIN(count, SPREAD_MOVES_MAX)) {
        double least = gathers ? SPREAD_FULL - each : self->load - (s->planned + 1) * each;
        unsigned best = v->self;
        for (unsigned k = 1; k <= s->width; k++) {
            unsigned i = (v->self + k) % s->width;
            const struct spread_worker *other = &v->worker[i];
            double load = other->load + given[i] * each;
            bool crowded = gathers && other->clients + given[i] >= SPREAD_CLIENTS_MAX;
            if (other->ready && !crowded && load < least) {
                least = load;
                best = i;
            }
        }
        if (best == v->self)
            return;
        given[best]++;
        s->to[s->planned++] = (uint8_t)best;
    }
}

unsigned
spread_tick(struct spread *s, const struct spread_view *v)
{
    xassert(v->workers <= SPREAD_WORKERS_MAX && v->self < v->workers);
    xassert(v->width >= 1 && v->width <= v->workers);
    const struct spread_worker *self = &v->worker[v->self];
    bool settled = s->moved == 0; /* otherwise the receivers' numbers lack the last moves */
    s->width = next_width(s, v);
    s->planned = s->moved = 0;
    if (v->self >= s->width)
        plan_moves(s, v, MIN(self->clients, self->active + WAKERS));
    else if (settled)
        plan_moves(s, v, surplus_clients(v, s->width));
    s->active = self->active;
    s->credit = 0;
    return s->width;
}

int
spread_deal(struct spread *s, bool can_move)
{
    if (s->moved == s->planned)
        return -1;
    s->credit += s->planned;
    if (s->credit < s->active || !can_move)
        return -1;
    s->credit -= s->active;
    return s->to[s->moved++];
}
