/* events.c - see events.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "tests/play/events.h"

#define EVENTS_MAX (1u << 16)
#define WALL_MS 1700000000000 /* when each play begins */
#define PERCENT 100
#define BEGIN (1000000 * MS) /* so that no clock is near 0 */

int64_t play_now;
int play_actor;
bool play_traces;

static uint64_t state;
static int speed[PLAY_NODES]; /* of each node's clock, in percent */
static int64_t hangs_until[PLAY_NODES];

struct event {
    int64_t at;
    uint64_t number; /* orders events that have the same time */
    play_event *event;
    void *arg;
};
static struct event heap[EVENTS_MAX];
static unsigned count;

uint64_t
play_random(void)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state;
}

int64_t
play_between(int64_t from, int64_t to)
{
    return from + (int64_t)(play_random() % (uint64_t)(to - from));
}

void
play_seed(uint64_t seed)
{
    state = seed * 2654435761u + 1;
    play_now = BEGIN;
    count = 0;
    memset(hangs_until, 0, sizeof hangs_until);
    for (unsigned i = 0; i < PLAY_NODES; i++)
        speed[i] = (int)play_between(93, 108);
}

double
play_seconds(void)
{
    return (double)(play_now - BEGIN) / 1e9;
}

int64_t
play_clock(int node)
{
    return play_now / PERCENT * speed[node];
}

/* ---- events ---------------------------------------------------------------------------------- */

static bool
is_before(const struct event *a, const struct event *b)
{
    return a->at != b->at ? a->at < b->at : a->number < b->number;
}

static void
swap(unsigned a, unsigned b)
{
    struct event x = heap[a];
    heap[a] = heap[b];
    heap[b] = x;
}

void
play_at(int64_t when, play_event *event, void *arg)
{
    static uint64_t number;
    if (count == EVENTS_MAX)
        abort(); /* some code sends requests without end */
    heap[count] = (struct event){when, number++, event, arg};
    for (unsigned i = count++; i && is_before(&heap[i], &heap[(i - 1) / 2]); i = (i - 1) / 2)
        swap(i, (i - 1) / 2);
}

static struct event
next(void)
{
    struct event first = heap[0];
    heap[0] = heap[--count];
    for (unsigned i = 0, child; (child = 2 * i + 1) < count; i = child) {
        child += child + 1 < count && is_before(&heap[child + 1], &heap[child]);
        if (!is_before(&heap[child], &heap[i]))
            break;
        swap(i, child);
    }
    return first;
}

void
play_run_ms(int64_t ms)
{
    int64_t until = play_now + ms * MS;
    while (count && heap[0].at <= until) {
        struct event e = next();
        play_now = e.at;
        e.event(e.arg);
    }
    play_now = until;
}

void
play_hang(int node, int64_t until)
{
    hangs_until[node] = until;
}

bool
play_hangs(int node)
{
    return hangs_until[node] > play_now;
}

bool
play_defers(int node, play_event *event, void *arg)
{
    if (play_hangs(node))
        play_at(hangs_until[node], event, arg);
    return play_hangs(node);
}

/* ---- stand-ins for base/clock.c and lib/base/log/log.c --------------------------------------- */

int64_t
clock_ns(void)
{
    return play_clock(play_actor);
}

int64_t
clock_boot_ns(void)
{
    return play_clock(play_actor);
}

int64_t
clock_ms(void)
{
    return play_clock(play_actor) / MS;
}

int64_t
clock_wall_ms(void)
{
    return WALL_MS + play_now / MS;
}

struct timespec
clock_after_us(int64_t us)
{
    (void)us;
    abort(); /* nothing in a play may wait */
}

void
log_line(enum log_level level, const char *format, ...)
{
    va_list ap;
    if (!play_traces || level < LOG_LEVEL_NOTICE)
        return;
    printf("%9.3f %d: ", play_seconds(), play_actor);
    va_start(ap, format);
    vprintf(format, ap);
    va_end(ap);
    putchar('\n');
}
