/* sample.h - one sample of a time series. */
#ifndef KVSTASH_TYPES_SAMPLE_H
#define KVSTASH_TYPES_SAMPLE_H

#include <stdint.h>
#include <string.h>

#define SAMPLE_TIME_MAX INT64_MAX
#define SAMPLE_NO_TIME (-1)

struct sample {
    int64_t time; /* ms; 0 to SAMPLE_TIME_MAX */
    double value;
};

static inline uint64_t
sample_bits_of(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits;
}

static inline double
sample_value_of(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* How many of n samples, in the order of their times, are older than `time`. */
static inline unsigned
sample_rank(const struct sample *samples, unsigned n, int64_t time)
{
    unsigned low = 0;
    while (low < n) {
        unsigned middle = (low + n) / 2;
        if (samples[middle].time < time)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

#endif
