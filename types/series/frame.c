/* frame.c - see frame.h. */
#include "types/series/frame.h"

#include <math.h>

#include "lib/base/xassert.h"
#include "types/series/bits.h"

#define SCALE_BITS 4u
#define SCALE_MAX 13u
#define SCALE_DOUBLES 14u
#define SCALE_PLAIN 15u
#define LENGTH_BITS 7u
#define NUMBER_BITS_MAX (LENGTH_BITS + 64u)
#define GROUP 16u
#define K_BITS 6u
#define K_MAX 62u
#define ESCAPE 8u
#define PROBES 9u           /* elements from which the encoder guesses scale and center */
#define CORRECTION_SMALL 8u /* sums of decimals are off by a few units of the last place */

#define COLUMN_BITS_MAX                                                                            \
    (1 + 3 * NUMBER_BITS_MAX + FRAME_SAMPLES / GROUP * K_BITS +                                    \
        (FRAME_SAMPLES - 1) * (ESCAPE + NUMBER_BITS_MAX))
_Static_assert((SCALE_BITS + 3 * COLUMN_BITS_MAX) / 8 + 1 + BITS_SLACK <= FRAME_BYTES_MAX,
    "any frame has room");

static const double powers_of_ten[SCALE_MAX + 1] = {
    1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13};

static uint64_t
zigzag(uint64_t x)
{
    return (int64_t)x < 0 ? ~(x << 1) : x << 1;
}

static uint64_t
unzigzag(uint64_t x)
{
    return (x >> 1) ^ (0 - (x & 1));
}

static uint64_t
decimal_bits(uint64_t number, unsigned scale)
{
    return sample_bits_of((double)(int64_t)number / powers_of_ten[scale]);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void
put_number(struct bits_writer *w, uint64_t x)
{
    bits_put(w, bits_length(x), LENGTH_BITS);
    bits_put(w, x, bits_length(x));
}

/* The mean length of the residuals is close to the best k, and an outlier moves it little. */
static void
put_group(struct bits_writer *w, const uint64_t *residuals, unsigned n)
{
    unsigned lengths = 0;
    xassert(n > 0);
    for (unsigned i = 0; i < n; i++)
        lengths += bits_length(residuals[i]);
    unsigned k = lengths / n < K_MAX ? lengths / n : K_MAX;
    bits_put(w, lengths ? k + 1 : 0, K_BITS);
    for (unsigned i = 0; lengths && i < n; i++) {
        uint64_t high = residuals[i] >> k;
        if (high < ESCAPE) {
            bits_put_short(w, UINT64_C(1) << high, (unsigned)high + 1);
            bits_put(w, residuals[i], k);
        } else {
            bits_put_short(w, 0, ESCAPE);
            put_number(w, residuals[i]);
        }
    }
}

/* One way to predict the elements of a column. */
struct predictor {
    bool by_steps;
    uint64_t center;
    unsigned cost; /* bits of the residuals of some elements */
};

static uint64_t
term(const uint64_t *x, unsigned i, bool by_steps)
{
    return by_steps ? x[i] - x[i - 1] : x[i];
}

/* The center is the median of the probes. n is at least 2. */
static struct predictor
try_predictor(const uint64_t *x, unsigned n, bool by_steps)
{
    int64_t sorted[PROBES];
    for (unsigned i = 0; i < PROBES; i++) {
        int64_t probe = (int64_t)term(x, 1 + i * (n - 1) / PROBES, by_steps);
        unsigned at = i;
        for (; at > 0 && sorted[at - 1] > probe; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = probe;
    }
    struct predictor p = {.by_steps = by_steps, .center = (uint64_t)sorted[PROBES / 2]};
    for (unsigned i = 1; i < n; i += 3)
        p.cost += bits_length(zigzag(term(x, i, by_steps) - p.center));
    return p;
}

static struct predictor
best_predictor(const uint64_t *x, unsigned n)
{
    if (n < 2)
        return (struct predictor){0};
    struct predictor steps = try_predictor(x, n, true);
    if (steps.cost == 0)
        return steps;
    struct predictor level = try_predictor(x, n, false);
    return level.cost < steps.cost ? level : steps;
}

/* The greatest common divisor of signed numbers; 0 if they are all 0. */
static uint64_t
common_unit(const uint64_t *x, unsigned n)
{
    uint64_t unit = 0;
    for (unsigned i = 0; i < n && unit != 1; i++) {
        uint64_t other = (int64_t)x[i] < 0 ? 0 - x[i] : x[i];
        while (other != 0) {
            uint64_t remainder = unit % other;
            unit = other;
            other = remainder;
        }
    }
    return unit > INT64_MAX ? 1 : unit;
}

static void
put_column(struct bits_writer *w, const uint64_t *x, unsigned n)
{
    uint64_t residuals[FRAME_SAMPLES];
    struct predictor p = best_predictor(x, n);
    unsigned count = n - 1;
    for (unsigned i = 0; i < count; i++)
        residuals[i] = term(x, i + 1, p.by_steps) - p.center;
    uint64_t unit = common_unit(residuals, count);
    bits_put(w, p.by_steps, 1);
    put_number(w, zigzag(x[0]));
    put_number(w, zigzag(p.center));
    put_number(w, unit);
    if (unit == 0)
        return;
    for (unsigned i = 0; unit > 1 && i < count; i++)
        residuals[i] = (uint64_t)((int64_t)residuals[i] / (int64_t)unit);
    for (unsigned i = 0; i < count; i++)
        residuals[i] = zigzag(residuals[i]);
    for (unsigned i = 0; i < count; i += GROUP)
        put_group(w, residuals + i, count - i < GROUP ? count - i : GROUP);
}

/* Sets *number to the value times 10^scale, rounded. False: that is too large, or NaN. */
static bool
scale_up(double value, unsigned scale, uint64_t *number)
{
    double scaled = value * powers_of_ten[scale];
    if (!(fabs(scaled) < 0x1p53))
        return false;
    *number = (uint64_t)(int64_t)(scaled < 0 ? scaled - 0.5 : scaled + 0.5);
    return true;
}

static bool
is_decimal(double value, unsigned scale)
{
    uint64_t number;
    return scale_up(value, scale, &number) &&
        zigzag(sample_bits_of(value) - decimal_bits(number, scale)) <= 2 * CORRECTION_SMALL;
}

/* The least scale that suits the probes. A few that are no decimals cost a correction each. */
static unsigned
choose_scale(const struct sample *samples, unsigned n)
{
    unsigned scale = 0, misfits = 0;
    for (unsigned i = 0; i < PROBES; i++) {
        double value = samples[i * n / PROBES].value;
        unsigned needed = scale;
        while (needed <= SCALE_MAX && !is_decimal(value, needed))
            needed++;
        if (needed <= SCALE_MAX)
            scale = needed;
        else if (!isnan(value))
            misfits++;
    }
    return misfits > PROBES / 4 ? SCALE_DOUBLES : scale;
}

static void
put_values(struct bits_writer *w, const struct sample *samples, unsigned n, unsigned scale)
{
    uint64_t numbers[FRAME_SAMPLES], corrections[FRAME_SAMPLES], number = 0;
    if (scale == SCALE_DOUBLES) {
        for (unsigned i = 0; i < n; i++)
            numbers[i] = sample_bits_of(samples[i].value);
        put_column(w, numbers, n);
        return;
    }
    for (unsigned i = 0; i < n; i++) {
        scale_up(samples[i].value, scale, &number); /* else the number before it repeats */
        numbers[i] = number;
        corrections[i] = sample_bits_of(samples[i].value) - decimal_bits(number, scale);
    }
    put_column(w, numbers, n);
    put_column(w, corrections, n);
}

size_t
frame_write(uint8_t to[FRAME_BYTES_MAX], const struct sample *from, unsigned n, bool plain)
{
    xassert(n >= 1 && n <= FRAME_SAMPLES);
    if (plain) {
        to[0] = SCALE_PLAIN;
        memcpy(to + 1, from, n * sizeof *from);
        return 1 + n * sizeof *from;
    }
    struct bits_writer w = {.bytes = to};
    uint64_t times[FRAME_SAMPLES];
    unsigned scale = choose_scale(from, n);
    for (unsigned i = 0; i < n; i++)
        times[i] = (uint64_t)from[i].time;
    bits_put(&w, scale, SCALE_BITS);
    put_column(&w, times, n);
    put_values(&w, from, n, scale);
    return (w.at + 7) / 8;
}

/* ---- reading --------------------------------------------------------------------------------- */

static inline uint64_t
get_number(struct bits_reader *r)
{
    unsigned length = (unsigned)bits_get(r, LENGTH_BITS);
    return bits_get(r, length < 64 ? length : 64);
}

static inline uint64_t
get_residual(struct bits_reader *r, unsigned k)
{
    uint64_t next = bits_peek(r);
    if (__builtin_expect(bits_low(next, ESCAPE) == 0, 0)) {
        r->at += ESCAPE;
        return get_number(r);
    }
    unsigned high = (unsigned)__builtin_ctzll(next);
    r->at += high + 1;
    return (uint64_t)high << k | bits_get(r, k);
}

/* Reads at least one of the residuals up to `end`, and returns the place of the next. Short codes
 * are taken from one word, so that none waits for a load that depends on the code before it. */
static inline uint64_t *
get_residuals(struct bits_reader *r, unsigned k, uint64_t *to, const uint64_t *end)
{
    const uint64_t step = UINT64_C(1) << k;
    uint64_t word = bits_peek(r);
    unsigned used = 0;
    while (to < end && used + ESCAPE + k <= BITS_AT_ONCE && bits_low(word, ESCAPE) != 0) {
        const unsigned high = (unsigned)__builtin_ctzll(word);
        word = word >> 1 >> high;
        *to++ = high * step + (word & (step - 1));
        word >>= k;
        used += high + 1 + k;
    }
    r->at += used;
    if (used == 0)
        *to++ = get_residual(r, k);
    return to;
}

static void
get_group(struct bits_reader *from, uint64_t *restrict residuals, unsigned n)
{
    struct bits_reader r = *from; /* a copy stays in registers */
    const unsigned head = (unsigned)bits_get(&r, K_BITS);
    if (head == 0)
        memset(residuals, 0, n * sizeof *residuals);
    for (uint64_t *to = residuals; head > 0 && to < residuals + n;)
        to = get_residuals(&r, head - 1, to, residuals + n);
    from->at = r.at;
}

static void
get_column(struct bits_reader *r, uint64_t *restrict x, unsigned n)
{
    const uint64_t carried = bits_get(r, 1) ? UINT64_MAX : 0;
    uint64_t last = unzigzag(get_number(r));
    const uint64_t center = unzigzag(get_number(r));
    const uint64_t unit = get_number(r);
    x[0] = last;
    if (unit == 0) { /* regular times, and corrections that are all 0 */
        uint64_t next = (last & carried) + center;
        for (unsigned i = 1; i < n; i++, next += center & carried)
            x[i] = next;
        return;
    }
    for (unsigned i = 1; i < n; i += GROUP)
        get_group(r, x + i, n - i < GROUP ? n - i : GROUP);
    for (unsigned i = 1; i < n; i++)
        x[i] = last = (last & carried) + center + unit * unzigzag(x[i]);
}

bool
frame_read(const uint8_t *from, size_t size, struct sample *to, unsigned n)
{
    struct bits_reader r = {.bytes = from, .size = size};
    uint64_t times[FRAME_SAMPLES], numbers[FRAME_SAMPLES], corrections[FRAME_SAMPLES];
    unsigned scale = (unsigned)bits_get(&r, SCALE_BITS);
    if (n < 1 || n > FRAME_SAMPLES)
        return false;
    if (scale == SCALE_PLAIN) {
        if (size != 1 + n * sizeof *to)
            return false;
        memcpy(to, from + 1, n * sizeof *to);
        return true;
    }
    get_column(&r, times, n);
    get_column(&r, numbers, n);
    if (scale != SCALE_DOUBLES)
        get_column(&r, corrections, n);
    for (unsigned i = 0; i < n; i++) {
        const uint64_t bits = scale == SCALE_DOUBLES
            ? numbers[i]
            : decimal_bits(numbers[i], scale) + corrections[i];
        to[i] = (struct sample){(int64_t)times[i], sample_value_of(bits)};
    }
    return !bits_overrun(&r);
}
