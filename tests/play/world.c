/* world.c - see world.h. */
#include "tests/play/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "tests/play/message.h"

#define TRY_AGAIN (100 * MS)

static int64_t now;
static uint64_t random_bits, numbers;
static int speed[NODES]; /* percent */
static bool cut[NODES][NODES], calm;
bool world_tells;

/* A heap: the first one is the next. */
static struct message *heap;
static size_t count, room;

void
world_begin(uint64_t seed)
{
    random_bits = seed * 0x9E3779B97F4A7C15ULL + 1;
    now = 1000000 * SECOND; /* tokens from the time of day are higher than others */
    count = 0;
    numbers = 0;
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
world_own(int node)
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
    uint64_t bits = random_bits * 0x2545F4914F6CDD1DULL >> 16;
    return from + (int64_t)(bits % (uint64_t)(below - from));
}

bool
odds(int percent)
{
    return between(0, 100) < percent;
}

/* ---- messages -------------------------------------------------------------------------------- */

static bool
is_before(const struct message *a, const struct message *b)
{
    return a->at != b->at ? a->at < b->at : a->number < b->number;
}

static void
put(const struct message *m)
{
    if (count == room) {
        room = room ? room * 2 : 1024;
        heap = realloc(heap, room * sizeof *heap);
        xassert(heap);
    }
    size_t i = count++;
    for (; i > 0 && is_before(m, &heap[(i - 1) / 2]); i = (i - 1) / 2)
        heap[i] = heap[(i - 1) / 2];
    heap[i] = *m;
}

struct message
world_take(void)
{
    struct message first = heap[0], last = heap[--count];
    size_t i = 0;
    for (size_t child; (child = 2 * i + 1) < count; i = child) {
        child += child + 1 < count && is_before(&heap[child + 1], &heap[child]);
        if (!is_before(&heap[child], &last))
            break;
        heap[i] = heap[child];
    }
    heap[i] = last;
    now = first.at;
    return first;
}

bool
world_has_next(int64_t until)
{
    if (count > 0 && heap[0].at <= until)
        return true;
    now = until;
    return false;
}

void
world_send_later(const struct message *m, int64_t us)
{
    struct message sent = *m;
    sent.at = now + us;
    sent.number = numbers++;
    put(&sent);
}

void
world_send(const struct message *m)
{
    struct message sent = *m;
    bool late = !calm && odds(1);
    sent.until = now + between(0, 12 * SECOND);
    world_send_later(&sent, between(100, 2500) + (late ? between(0, 3 * SECOND) : 0));
}

void
world_cut(int from, int to, bool is_cut)
{
    cut[from][to] = is_cut;
}

bool
world_hears(int from, int to)
{
    return !cut[from][to];
}

void
world_join_all(void)
{
    memset(cut, 0, sizeof cut);
}

void
world_calm(bool is_calm)
{
    calm = is_calm;
    size_t left = calm ? count : 0;
    if (left == 0)
        return;
    struct message *all = malloc(left * sizeof *all);
    xassert(all);
    memcpy(all, heap, left * sizeof *all);
    for (count = 0; left-- > 0;) {
        if (all[left].kind > MESSAGE_BACK && all[left].at > now + TRY_AGAIN)
            all[left].at = now + TRY_AGAIN;
        put(&all[left]);
    }
    free(all);
}

/* ---- the log --------------------------------------------------------------------------------- */

void
tell(const char *format, ...)
{
    va_list ap;
    if (!world_tells)
        return;
    printf("%10.3f  ", (double)(now - 1000000 * SECOND) / SECOND);
    va_start(ap, format);
    vprintf(format, ap);
    va_end(ap);
    putchar('\n');
}
