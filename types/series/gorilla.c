/* gorilla.c - see gorilla.h. */
#include "types/series/gorilla.h"

#define WIDEST 6u
#define LEADING_BITS 5u
#define LEADING_MAX 31u
#define LENGTH_BITS 6u

static const unsigned widths[WIDEST + 1] = {0, 5, 8, 11, 15, 32, 64};

struct gorilla
gorilla_begin(struct sample first)
{
    return (struct gorilla){.time = (uint64_t)first.time,
        .value = sample_bits_of(first.value),
        .leading = 32,
        .trailing = 32};
}

static void
put_time(struct gorilla *g, struct bits_writer *w, uint64_t time)
{
    uint64_t step = time - g->time, change = step - g->step;
    unsigned needed = change ? 1 + bits_length((int64_t)change < 0 ? ~change : change) : 0;
    unsigned k = 0;
    while (widths[k] < needed)
        k++;
    bits_put(w, bits_low(UINT64_MAX, k), k < WIDEST ? k + 1 : k);
    bits_put(w, change, widths[k]);
    g->time = time;
    g->step = step;
}

static void
put_value(struct gorilla *g, struct bits_writer *w, uint64_t value)
{
    uint64_t difference = value ^ g->value;
    g->value = value;
    bits_put(w, difference != 0, 1);
    if (difference == 0)
        return;
    unsigned leading = 64 - bits_length(difference);
    unsigned trailing = (unsigned)__builtin_ctzll(difference);
    leading = leading < LEADING_MAX ? leading : LEADING_MAX;
    bool keeps_window = leading >= g->leading && trailing >= g->trailing &&
        leading + trailing <= g->leading + g->trailing + LEADING_BITS + LENGTH_BITS;
    bits_put(w, !keeps_window, 1);
    if (!keeps_window) {
        g->leading = leading;
        g->trailing = trailing;
        bits_put(w, leading, LEADING_BITS);
        bits_put(w, 63 - leading - trailing, LENGTH_BITS);
    }
    bits_put(w, difference >> g->trailing, 64 - g->leading - g->trailing);
}

void
gorilla_put(struct gorilla *g, struct bits_writer *w, struct sample next)
{
    put_time(g, w, (uint64_t)next.time);
    put_value(g, w, sample_bits_of(next.value));
}

static void
get_time(struct gorilla *g, struct bits_reader *r)
{
    unsigned k = (unsigned)__builtin_ctzll(~bits_peek(r) | 1u << WIDEST);
    r->at += k < WIDEST ? k + 1 : k;
    if (k > 0) {
        uint64_t sign = UINT64_C(1) << (widths[k] - 1);
        g->step += (bits_get(r, widths[k]) ^ sign) - sign;
    }
    g->time += g->step;
}

static bool
get_value(struct gorilla *g, struct bits_reader *r)
{
    if (!bits_get(r, 1))
        return true;
    if (bits_get(r, 1)) {
        g->leading = (unsigned)bits_get(r, LEADING_BITS);
        unsigned length = 1 + (unsigned)bits_get(r, LENGTH_BITS);
        if (g->leading + length > 64)
            return false;
        g->trailing = 64 - g->leading - length;
    }
    g->value ^= bits_get(r, 64 - g->leading - g->trailing) << g->trailing;
    return true;
}

bool
gorilla_get(struct gorilla *g, struct bits_reader *r, struct sample *next)
{
    get_time(g, r);
    if (!get_value(g, r))
        return false;
    *next = (struct sample){(int64_t)g->time, sample_value_of(g->value)};
    return !bits_overrun(r);
}
