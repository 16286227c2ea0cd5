/* json_float.h - the floating-point formats in which RedisJSON packs arrays of numbers.
 *
 * A document here has only doubles. So an element of such an array becomes the double that
 * RedisJSON's JSON.GET shows for it: the shortest decimal that the narrow format rounds to the
 * element, 0.1 and not 0.10000000149011612.
 *
 * Source: IEEE 754; the replies and tests of RedisJSON 8.8.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_JSON_JSON_FLOAT_H
#define KVSTASH_JSON_JSON_FLOAT_H

#include "lib/json/json_token.h"

/* A binary format of IEEE 754's kind. */
struct json_float {
    const char *name; /* the word after FPHA, in lower case */
    int exponent_bits, fraction_bits;
};
extern const struct json_float json_float16, json_bfloat16, json_float32, json_float64;

/* The number that these bits mean. NAN also for infinities. */
double json_float_value(uint64_t bits, const struct json_float *f);
/* The decimal with the fewest digits that the format rounds to v, which is one of its numbers. */
double json_float_shortest(double v, const struct json_float *f);

struct json_rounding {
    const struct json_float *format;
    void (*rest)(void *arg); /* called now and then; may be NULL */
    void *arg;
    struct json_token too_large; /* out: the number that the format cannot hold */
};

/* Appends a value's tokens, with the numbers rounded that RedisJSON packs for JSON.SET with FPHA:
 * in each array those in front of its first other element. Integers among them become doubles. If
 * there is another element, RedisJSON unpacks the array again, and the numbers show all their
 * digits. False: see how->too_large. The caller checks buf_failed(to). */
bool json_float_round_arrays(
    struct buf *to, const uint8_t *run, size_t used, struct json_rounding *how);

#endif
