/* module_digest.h - the digest (value_digest.h) of the types that Redis has in modules.
 *
 * It covers the parts of a value that the same commands make the same in every product:
 *
 *     JSON                       all; members of an object in any order, fractions to about 7 digits
 *     time series                retention and labels. move_series.h compares the samples
 *     vector set                 dimensions, names and attributes. Processors round vectors
 *                                differently, and the graph is random
 *     Bloom, cuckoo, count-min   all tables
 *     t-digest                   compression, minimum, maximum and count. Reads change its centroids
 *     all others                 only the type. Top-K draws random numbers
 *
 * The folders of these types describe their layouts in files.
 *
 * Process: kvstash-cli. Pure.
 */
#ifndef KVSTASH_CLI_MODULE_DIGEST_H
#define KVSTASH_CLI_MODULE_DIGEST_H

#include "cli/move/value_digest.h"

/* As value_digest_of, for a value of the family RDB_MODULE. `digest` is zeroed. */
bool module_digest_of(
    struct rdb_value *reader, const struct item *item, struct value_digest *digest);

#endif
