/* aggregate.h - buckets of time, and the aggregators that make one value of a bucket's samples.
 *
 * Ranges, GROUPBY and rules use the same aggregators. A rule keeps its struct aggregate in the
 * region between two samples, so the layout of that struct is part of the region's format.
 *
 * Process: any. Locks: none. Source: the replies and files of RedisTimeSeries 8.
 */
#ifndef KVSTASH_TYPES_AGGREGATE_H
#define KVSTASH_TYPES_AGGREGATE_H

#include <stdbool.h>
#include <stddef.h>

#include "types/series/sample.h"

/* ---- buckets --------------------------------------------------------------------------------- */

struct buckets {
    int64_t duration; /* ms, above 0 */
    int64_t align;    /* a time at which a bucket begins; not negative */
};

/* Where the bucket of a time begins. That of the earliest times may begin before 0. */
static inline int64_t
bucket_start(struct buckets b, int64_t time)
{
    int64_t within = (time - b.align) % b.duration;
    return time - (within < 0 ? within + b.duration : within);
}

/* The sum of two times, or the latest time that there is. */
static inline int64_t
bucket_add(int64_t time, int64_t ms)
{
    int64_t sum;
    return __builtin_add_overflow(time, ms, &sum) ? SAMPLE_TIME_MAX : sum;
}

/* The last time in the bucket that begins at `start`. */
static inline int64_t
bucket_last(struct buckets b, int64_t start)
{
    return bucket_add(start, b.duration - 1);
}

/* The time by which replies, destinations and files name a bucket. */
static inline int64_t
bucket_time(int64_t start)
{
    return start < 0 ? 0 : start;
}

/* ---- aggregators ----------------------------------------------------------------------------- */

/* Files have the same numbers. */
enum aggregator {
    AGGREGATOR_NONE,
    AGGREGATOR_MIN,
    AGGREGATOR_MAX,
    AGGREGATOR_SUM,
    AGGREGATOR_AVG,
    AGGREGATOR_COUNT,
    AGGREGATOR_FIRST,
    AGGREGATOR_LAST,
    AGGREGATOR_RANGE,
    AGGREGATOR_STD_P,
    AGGREGATOR_STD_S,
    AGGREGATOR_VAR_P,
    AGGREGATOR_VAR_S,
    AGGREGATOR_TWA,
    AGGREGATOR_COUNT_NAN,
    AGGREGATOR_COUNT_ALL,
    AGGREGATORS
};

/* In any case of letters. AGGREGATOR_NONE: there is no such one. */
enum aggregator aggregator_find(const char *name, size_t len);
/* In lower case. */
const char *aggregator_name(enum aggregator kind);
/* Does it look at the samples before and behind a bucket? */
static inline bool
aggregator_interpolates(enum aggregator kind)
{
    return kind == AGGREGATOR_TWA;
}

/* What an aggregator knows of one bucket so far. */
struct aggregate {
    uint64_t count; /* samples that it has taken; most aggregators leave NaN out */
    union {
        struct {
            double min, max;
        } extremes;
        struct {
            double sum;
            uint64_t is_mean; /* avg: the sum overflowed, and stands divided by the count since */
        } total;
        struct {
            double sum, squares; /* of the values less the origin */
            double origin;
        } moments;
        double value; /* first, last */
        struct {
            double area;        /* under the line from `since` to `last` */
            struct sample last; /* while count is 0: the sample before the bucket, if any */
            int64_t since;
        } line;
    };
    uint32_t kind;    /* enum aggregator */
    uint32_t follows; /* twa: 1 if there is a sample before the bucket */
};

/* Begins a bucket, or the part of it from the time `start` on. `before` is the last sample in front
 * of it that is not NaN, or NULL. */
void aggregate_begin(
    struct aggregate *a, enum aggregator kind, int64_t start, const struct sample *before);
/* Says that the values will be close to this one, before the first is added. That keeps the
 * variance of large values precise. Files cannot tell it, so rules do without. */
void aggregate_expect(struct aggregate *a, double value);
/* Adds n samples, in the order of their times. */
void aggregate_add(struct aggregate *a, const struct sample *samples, size_t n);

/* What is known of samples without decoding them. None of them is NaN. */
struct summary {
    double min, max, sum;
};
/* Is a summary enough for this aggregator? */
bool aggregator_takes_summary(enum aggregator kind);
/* Adds n samples by their summary, whose sum is finite. */
void aggregate_add_summary(struct aggregate *a, const struct summary *s, unsigned n);

/* The value of the bucket, or of its part up to the time `end`. `after` is the first sample behind
 * it that is not NaN, or NULL. Without samples: what EMPTY shows. */
double aggregate_value(const struct aggregate *a, int64_t end, const struct sample *after);

#endif
