/* reservoir.h - a random sample of values, of bounded size, from a stream of any length.
 *
 * This is priority sampling. A value's priority is its weight divided by a random number between 0
 * and 1. The reservoir keeps the values above a threshold, which it raises whenever it is full.
 * A value that stays then stands for max(weight, threshold) values, so sums are unbiased.
 *
 * Process: kvstash-cli. Fails: a lack of memory is returned.
 */
#ifndef KVSTASH_CLI_RESERVOIR_H
#define KVSTASH_CLI_RESERVOIR_H

#include "cli/estimate/footprint.h"
#include "lib/base/rand.h"

struct reservoir_value {
    struct footprint_name name;
    const char *bytes;
    size_t n;
    double weight;   /* how many values of the data set it stands for; at least 1 */
    double priority; /* the reservoir sets it */
};

/* Set max_bytes, and the rest to zero. */
struct reservoir {
    size_t max_bytes; /* of all values; a few values stay even if they are larger */
    struct reservoir_value *value;
    size_t count, room, bytes;
    double threshold;
};

/* Offers a value, and copies its bytes if it is kept. False: no memory. */
bool reservoir_offer(struct reservoir *r, struct reservoir_value v, struct rand *random);
/* How many values of the data set the kept value number i stands for. */
double reservoir_weight(const struct reservoir *r, size_t i);
/* Puts the kept values in random order. */
void reservoir_shuffle(struct reservoir *r, struct rand *random);
void reservoir_destroy(struct reservoir *r);

#endif
