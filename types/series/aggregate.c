/* aggregate.c - see aggregate.h. */
#include "types/series/aggregate.h"

#include <math.h>
#include <strings.h>

#include "lib/base/xassert.h"

_Static_assert(sizeof(struct aggregate) == 48, "rules keep it in the region");

static const char *const names[AGGREGATORS] = {"none", "min", "max", "sum", "avg", "count", "first",
    "last", "range", "std.p", "std.s", "var.p", "var.s", "twa", "countnan", "countall"};

enum aggregator
aggregator_find(const char *name, size_t len)
{
    for (enum aggregator kind = AGGREGATOR_MIN; kind < AGGREGATORS; kind++)
        if (strlen(names[kind]) == len && strncasecmp(names[kind], name, len) == 0)
            return kind;
    return AGGREGATOR_NONE;
}

const char *
aggregator_name(enum aggregator kind)
{
    xassert(kind < AGGREGATORS);
    return names[kind];
}

static bool
has_moments(enum aggregator kind)
{
    return kind >= AGGREGATOR_STD_P && kind <= AGGREGATOR_VAR_S;
}

void
aggregate_begin(
    struct aggregate *a, enum aggregator kind, int64_t start, const struct sample *before)
{
    memset(a, 0, sizeof *a);
    a->kind = kind;
    if (kind == AGGREGATOR_LAST)
        a->value = before ? before->value : NAN;
    if (kind == AGGREGATOR_TWA && before) {
        a->follows = 1;
        a->line.last = *before;
        a->line.since = start;
    }
}

void
aggregate_expect(struct aggregate *a, double value)
{
    xassert(a->count == 0);
    if (has_moments(a->kind) && isfinite(value))
        a->moments.origin = value;
}

/* ---- adding ---------------------------------------------------------------------------------- */

static void
add_extremes(struct aggregate *a, double min, double max)
{
    if (a->count == 0 || min < a->extremes.min)
        a->extremes.min = min;
    if (a->count == 0 || max > a->extremes.max)
        a->extremes.max = max;
}

/* The mean of finite values is finite, even if their sum is not. */
static void
add_to_mean(struct aggregate *a, double sum, unsigned n)
{
    if (!a->total.is_mean && isfinite(a->total.sum + sum)) {
        a->total.sum += sum;
        return;
    }
    double all = (double)a->count + n;
    double share = a->total.is_mean ? a->total.sum * ((double)a->count / all) : a->total.sum / all;
    a->total.sum = share + sum / all;
    a->total.is_mean = 1;
}

/* The point at `time` on the straight line through two samples. */
static struct sample
interpolate(struct sample from, struct sample to, int64_t time)
{
    double rise = (to.value - from.value) * (double)(time - from.time);
    return (struct sample){time, from.value + rise / (double)(to.time - from.time)};
}

static double
area_between(struct sample from, struct sample to)
{
    return (from.value + to.value) * (double)(to.time - from.time) / 2;
}

static void
add_to_line(struct aggregate *a, struct sample s)
{
    if (a->count > 0)
        a->line.area += area_between(a->line.last, s);
    else if (a->follows)
        a->line.area = area_between(interpolate(a->line.last, s, a->line.since), s);
    else
        a->line.since = s.time;
    a->line.last = s;
}

static inline __attribute__((always_inline)) void
add_one(struct aggregate *a, enum aggregator kind, struct sample s)
{
    if (kind != AGGREGATOR_COUNT_ALL && (isnan(s.value) != 0) != (kind == AGGREGATOR_COUNT_NAN))
        return;
    if (kind == AGGREGATOR_MIN || kind == AGGREGATOR_MAX || kind == AGGREGATOR_RANGE) {
        add_extremes(a, s.value, s.value);
    } else if (kind == AGGREGATOR_SUM) {
        a->total.sum += s.value;
    } else if (kind == AGGREGATOR_AVG) {
        add_to_mean(a, s.value, 1);
    } else if (kind == AGGREGATOR_LAST || (kind == AGGREGATOR_FIRST && a->count == 0)) {
        a->value = s.value;
    } else if (has_moments(kind)) {
        double x = s.value - a->moments.origin;
        a->moments.sum += x;
        a->moments.squares += x * x;
    } else if (kind == AGGREGATOR_TWA) {
        add_to_line(a, s);
    }
    a->count++;
}

/* One test of the sum replaces those of each sample. False: it met NaN or an overflow, and has
 * added nothing. */
static bool
add_finite_to_mean(struct aggregate *a, const struct sample *samples, size_t n)
{
    double sum = a->total.sum;
    for (size_t i = 0; i < n; i++)
        sum += samples[i].value;
    if (a->total.is_mean || !isfinite(sum))
        return false;
    a->total.sum = sum;
    a->count += n;
    return true;
}

void
aggregate_add(struct aggregate *a, const struct sample *samples, size_t n)
{
    if (a->kind == AGGREGATOR_AVG && add_finite_to_mean(a, samples, n))
        return;
    struct aggregate sum = *a; /* a copy stays in registers */
    for (size_t i = 0; i < n; i++)
        add_one(&sum, sum.kind, samples[i]);
    *a = sum;
}

bool
aggregator_takes_summary(enum aggregator kind)
{
    return kind != AGGREGATOR_FIRST && kind != AGGREGATOR_LAST && kind != AGGREGATOR_TWA &&
        !has_moments(kind);
}

void
aggregate_add_summary(struct aggregate *a, const struct summary *s, unsigned n)
{
    xassert(aggregator_takes_summary(a->kind));
    if (a->kind == AGGREGATOR_MIN || a->kind == AGGREGATOR_MAX || a->kind == AGGREGATOR_RANGE)
        add_extremes(a, s->min, s->max);
    else if (a->kind == AGGREGATOR_SUM)
        a->total.sum += s->sum;
    else if (a->kind == AGGREGATOR_AVG)
        add_to_mean(a, s->sum, n);
    if (a->kind != AGGREGATOR_COUNT_NAN)
        a->count += n;
}

/* ---- values ---------------------------------------------------------------------------------- */

static double
variance(const struct aggregate *a, bool of_sample)
{
    double n = (double)a->count;
    if (a->count == 1)
        return 0;
    double spread = n * a->moments.squares - a->moments.sum * a->moments.sum;
    return spread < 0 ? 0 : spread / (n * (of_sample ? n - 1 : n));
}

/* The mean height of the line through the samples, as far as it lies in the bucket. */
static double
time_weighted(const struct aggregate *a, int64_t end, const struct sample *after)
{
    struct sample last = a->line.last;
    double area = a->line.area;
    if (a->count == 0) {
        if (!a->follows || !after)
            return NAN;
        double first = interpolate(last, *after, a->line.since).value;
        return (first + interpolate(last, *after, end).value) / 2;
    }
    if (after)
        area += area_between(last, interpolate(last, *after, end));
    int64_t width = (after ? end : last.time) - a->line.since;
    return width > 0 ? area / (double)width : last.value;
}

double
aggregate_value(const struct aggregate *a, int64_t end, const struct sample *after)
{
    bool empty = a->count == 0;
    switch ((enum aggregator)a->kind) {
    case AGGREGATOR_MIN:
        return empty ? NAN : a->extremes.min;
    case AGGREGATOR_MAX:
        return empty ? NAN : a->extremes.max;
    case AGGREGATOR_RANGE:
        return empty ? NAN : a->extremes.max - a->extremes.min;
    case AGGREGATOR_SUM:
        return a->total.sum;
    case AGGREGATOR_AVG:
        return empty ? NAN : a->total.is_mean ? a->total.sum : a->total.sum / (double)a->count;
    case AGGREGATOR_FIRST:
        return empty ? NAN : a->value;
    case AGGREGATOR_LAST:
        return a->value;
    case AGGREGATOR_STD_P:
    case AGGREGATOR_STD_S:
        return empty ? NAN : sqrt(variance(a, a->kind == AGGREGATOR_STD_S));
    case AGGREGATOR_VAR_P:
    case AGGREGATOR_VAR_S:
        return empty ? NAN : variance(a, a->kind == AGGREGATOR_VAR_S);
    case AGGREGATOR_TWA:
        return time_weighted(a, end, after);
    default:
        return (double)a->count;
    }
}
