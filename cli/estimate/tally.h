/* tally.h - adds up the memory of strings and hashes, without and with cold-compression.
 *
 * It counts the plain size of every value that it is given, but keeps only samples: one to train a
 * dictionary on, as the server does, and one for each power of two of the length, so that a few
 * large values are not lost among many small ones. At the end it compresses the samples with the
 * server's codec. They take about 55 MB at most. The same input gives the same result.
 *
 * A `weight` says how many keys of the data set a key stands for; it is at least 1.
 *
 * Process: kvstash-cli. Fails: tally_finish reports a lack of memory.
 */
#ifndef KVSTASH_CLI_TALLY_H
#define KVSTASH_CLI_TALLY_H

#include "cli/estimate/reservoir.h"

#define TALLY_LENGTHS 14u /* up to 128 bytes, 256, ... 1 MiB */

enum tally_type { TALLY_STRINGS, TALLY_HASHES, TALLY_TYPES };

struct tally_sum {
    double keys;
    double plain_bytes; /* of used_memory */
    double saved_bytes; /* set by tally_finish */
};

/* The values of one type and length that the server would try to compress. */
struct tally_stratum {
    double plain_bytes;
    struct reservoir sample;
};

/* The hash between tally_hash_begin and tally_hash_end. */
struct tally_hash {
    struct footprint_name key;
    double weight;
    double fields, bytes, entry_bytes; /* of the whole hash; entry_bytes: if it is a tree */
    bool is_tree;
};

struct tally {
    struct tally_sum sum[TALLY_TYPES];
    double other_keys; /* of types that are never compressed; the caller counts them */
    /* private */
    struct tally_stratum stratum[TALLY_TYPES][TALLY_LENGTHS];
    struct reservoir training;
    struct tally_hash hash;
    struct rand random;
    bool failed;
};

void tally_init(struct tally *t);
void tally_destroy(struct tally *t);

/* A string of n bytes. `bytes` is read only if cold_codec_takes(n). */
void tally_string(
    struct tally *t, struct footprint_name key, const char *bytes, size_t n, double weight);
/* A hash, and then its fields. A field's `weight` says for how many fields of the hash it stands. */
void tally_hash_begin(struct tally *t, struct footprint_name key, double weight);
void tally_hash_field(
    struct tally *t, struct footprint_name field, const char *bytes, size_t n, double weight);
void tally_hash_end(struct tally *t);

/* Trains, compresses and sets saved_bytes, in about a second. False: memory ran out at any step. */
bool tally_finish(struct tally *t);

#endif
