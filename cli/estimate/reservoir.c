/* reservoir.c - see reservoir.h. */
#include "cli/estimate/reservoir.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"

#define COUNT_MIN 8u /* so many values stay, whatever their size */
#define RAISE 1.125  /* one step drops about a ninth of the values, so offers take constant time */

static void
raise_threshold(struct reservoir *r)
{
    size_t kept = 0;
    r->threshold = fmax(r->threshold, 1) * RAISE;
    for (size_t i = 0; i < r->count; i++) {
        if (r->value[i].priority > r->threshold) {
            r->value[kept++] = r->value[i];
        } else {
            r->bytes -= r->value[i].n;
            free((void *)r->value[i].bytes);
        }
    }
    r->count = kept;
}

static bool
make_room(struct reservoir *r)
{
    if (r->count < r->room)
        return true;
    const size_t room = 2 * r->room + COUNT_MIN;
    struct reservoir_value *value = realloc(r->value, room * sizeof *value);
    if (!value)
        return false;
    r->value = value;
    r->room = room;
    return true;
}

bool
reservoir_offer(struct reservoir *r, struct reservoir_value v, struct rand *random)
{
    xassert(v.n > 0 && v.weight >= 1);
    v.priority = v.weight * 0x1p53 / (double)((rand_next(random) >> 11) + 1);
    if (v.priority <= r->threshold)
        return true;
    char *copy = make_room(r) ? malloc(v.n) : NULL;
    if (!copy)
        return false;
    v.bytes = memcpy(copy, v.bytes, v.n);
    r->value[r->count++] = v;
    r->bytes += v.n;
    while (r->bytes > r->max_bytes && r->count > COUNT_MIN)
        raise_threshold(r);
    return true;
}

double
reservoir_weight(const struct reservoir *r, size_t i)
{
    xassert(i < r->count);
    return fmax(r->value[i].weight, r->threshold);
}

void
reservoir_shuffle(struct reservoir *r, struct rand *random)
{
    for (size_t left = r->count; left > 1; left--) {
        const size_t i = rand_below(random, left);
        const struct reservoir_value chosen = r->value[i];
        r->value[i] = r->value[left - 1];
        r->value[left - 1] = chosen;
    }
}

void
reservoir_destroy(struct reservoir *r)
{
    for (size_t i = 0; i < r->count; i++)
        free((void *)r->value[i].bytes);
    free(r->value);
    *r = (struct reservoir){0};
}
