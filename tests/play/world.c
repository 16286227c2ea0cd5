/* world.c - see world.h. */
#include "tests/play/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"

#define TRY_AGAIN (100 * MS)
#define BEGIN (1000000 * SECOND)
#define LONGEST (20000 * SECOND)

static int64_t now;
static uint64_t random_bits;
static int speed[NODES]; /* percent */
static bool cut[NODES][NODES], calm;
bool world_traces;

#define QUEUE 4096

static int64_t timer[TIMERS];
/* Sorted, with the next message last: there are few, and most are due soon. */
static struct {
    int64_t at;
    struct message *m;
} queue[QUEUE];
static size_t count;
static struct message *blocked, *unused;

static void
push(struct message **list, struct message *m)
{
    m->next = *list;
    *list = m;
}

static void
put(struct message *m, int64_t at)
{
    size_t i = count++;
    xassert(i < QUEUE);
    for (; i > 0 && queue[i - 1].at <= at; i--)
        queue[i] = queue[i - 1];
    queue[i].at = at;
    queue[i].m = m;
}

static void
retry_blocked(void)
{
    for (struct message *m; (m = blocked) != NULL;) {
        blocked = m->next;
        if (now < m->until)
            put(m, now + between(0, TRY_AGAIN));
        else
            push(&unused, m);
    }
}

void
world_begin(uint64_t seed)
{
    retry_blocked();
    while (count > 0)
        push(&unused, queue[--count].m);
    random_bits = seed * 0x9E3779B97F4A7C15ULL + 1;
    now = BEGIN; /* tokens from the time of day are higher than others */
    for (int i = 0; i < TIMERS; i++)
        timer[i] = INT64_MAX;
    calm = false;
    memset(cut, 0, sizeof cut);
    for (int i = 0; i < 10; i++) /* the first numbers of near seeds are alike */
        odds(50);
    for (int i = 0; i < NODES; i++)
        speed[i] = (int)between(93, 108);
}

int64_t
world_now(void)
{
    return now;
}

int64_t
world_clock(int node)
{
    return now / 100 * speed[node];
}

/* Xorshift (Marsaglia 2003), with a multiplier. */
int64_t
between(int64_t from, int64_t below)
{
    xassert(below > from);
    random_bits ^= random_bits << 13;
    random_bits ^= random_bits >> 7;
    random_bits ^= random_bits << 17;
    uint64_t bits = random_bits * 0x2545F4914F6CDD1DULL;
    return from + (int64_t)((__uint128_t)bits * (uint64_t)(below - from) >> 64);
}

bool
odds(int percent)
{
    return between(0, 100) < percent;
}

/* ---- events ---------------------------------------------------------------------------------- */

void
world_set_timer(int i, int64_t us)
{
    timer[i] = now + us;
}

void
world_wake(int i, int64_t us)
{
    timer[i] = now + us < timer[i] ? now + us : timer[i];
}

void
world_run(int64_t us, void (*tick)(int timer), bool (*deliver)(const struct message *m))
{
    for (int64_t until = now + (us > 0 ? us : 0);;) {
        int first = 0;
        int64_t due = timer[0];
        for (int i = 1; i < TIMERS; i++) {
            first = timer[i] < due ? i : first;
            due = timer[i] < due ? timer[i] : due;
        }
        if (count > 0 && queue[count - 1].at <= (due < until ? due : until)) {
            struct message *m = queue[--count].m;
            now = queue[count].at;
            push(deliver(m) ? &unused : &blocked, m);
        } else if (due <= until) {
            now = due;
            timer[first] = INT64_MAX;
            tick(first);
        } else {
            now = until;
            xassert(now < BEGIN + LONGEST); /* else the play waits for something in vain */
            return;
        }
    }
}

/* ---- the network ----------------------------------------------------------------------------- */

struct message *
world_send_later(enum message_kind kind, int to, int64_t us)
{
    struct message *m = unused ? unused : calloc(1, sizeof *m);
    xassert(m);
    unused = m->next;
    m->kind = kind;
    m->to = to;
    m->until = now + between(0, 12 * SECOND);
    put(m, now + us);
    return m;
}

struct message *
world_send(enum message_kind kind, int to)
{
    int64_t late = !calm && odds(1) ? between(0, 3 * SECOND) : 0;
    return world_send_later(kind, to, between(100, 2500) + late);
}

void
world_cut(int from, int to, bool is_cut)
{
    if (cut[from][to] && !is_cut)
        retry_blocked();
    cut[from][to] = is_cut;
}

bool
world_hears(int from, int to)
{
    return !cut[from][to];
}

void
world_heal(void)
{
    memset(cut, 0, sizeof cut);
    retry_blocked();
}

void
world_calm(bool is_calm)
{
    size_t all = count;
    calm = is_calm;
    count = 0;
    for (size_t i = 0; i < all; i++) {
        bool late = calm && queue[i].m->kind > MESSAGE_BACK && queue[i].at > now + TRY_AGAIN;
        put(queue[i].m, late ? now + TRY_AGAIN : queue[i].at);
    }
}

/* ---- trace output ---------------------------------------------------------------------------- */

void
trace(const char *format, ...)
{
    va_list ap;
    if (!world_traces)
        return;
    printf("%10.3f  ", (double)(now - BEGIN) / SECOND);
    va_start(ap, format);
    vprintf(format, ap);
    va_end(ap);
    putchar('\n');
}
