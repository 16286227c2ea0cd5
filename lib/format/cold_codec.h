/* cold_codec.h - compresses single values with zstd, and trains the dictionaries for that.
 *
 * A compressed value is a record:
 *
 *   | length of the value:24 | dictionary's number:8 | checksum:32 | zstd frame without its magic |
 *
 * The checksum covers the plain value, so a damaged frame and a wrong dictionary both fail to
 * unpack. Only regions hold records.
 *
 * Process: any; one thread for each codec. Locks: none. Fails: a lack of memory is returned.
 */
#ifndef KVSTASH_FORMAT_COLD_CODEC_H
#define KVSTASH_FORMAT_COLD_CODEC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define COLD_MIN_BYTES 96u        /* a shorter value gains too little */
#define COLD_MAX_BYTES (1u << 20) /* a longer one takes too long to unpack */
#define COLD_DICTIONARY_MAX_BYTES (112u << 10)
#define COLD_SAMPLE_MIN_BYTES (64u << 10) /* a smaller sample makes no dictionary */
#define COLD_SAMPLE_MAX_BYTES (3u << 20)
#define COLD_SAMPLE_PIECE_BYTES (16u << 10) /* of a long value, in a sample */
#define COLD_NO_DICTIONARY 0u               /* as a dictionary's number; the others are 1 to 255 */

/* The first bytes of a record, which need not be aligned. */
struct cold_head {
    uint32_t len : 24, dictionary : 8;
    uint32_t checksum;
};

/* Whether a value of n bytes is compressed at all. */
static inline bool
cold_codec_takes(size_t n)
{
    return n >= COLD_MIN_BYTES && n <= COLD_MAX_BYTES;
}

/* ---- dictionaries ---- */

struct cold_dictionary;

/* Copies n bytes that cold_sample_train made. Records name it by `number`, 1 to 255. NULL: no
 * memory. */
struct cold_dictionary *cold_dictionary_create(const char *bytes, size_t n, unsigned number);
/* d may be NULL. */
void cold_dictionary_destroy(struct cold_dictionary *d);
/* Returns its length, and points *bytes at what it was created from, which d owns. */
size_t cold_dictionary_bytes(const struct cold_dictionary *d, const char **bytes);

/* ---- values ---- */

/* zstd's working memory, allocated at first use. All zeros is a codec that is ready. */
struct cold_codec {
    struct ZSTD_CCtx_s *packer;
    struct ZSTD_DCtx_s *unpacker;
    struct buf record, frame;
};

/* Frees the working memory; the codec stays ready. */
void cold_codec_destroy(struct cold_codec *c);
/* Compresses n bytes, with the dictionary d unless it is NULL. Returns the record's length, and
 * points *record at it until the next cold_codec_pack. Returns 0 if the value is to stay plain: its
 * length is out of range, it does not lose an eighth, or there is no memory. */
size_t cold_codec_pack(struct cold_codec *c, struct cold_dictionary *d, const char *bytes, size_t n,
    const char **record);
/* The same for 1 to COLD_MAX_BYTES bytes, whatever they gain. 0: there is no memory. */
size_t cold_codec_record(struct cold_codec *c, struct cold_dictionary *d, const char *bytes,
    size_t n, const char **record);

enum cold_unpacked { COLD_UNPACKED, COLD_DAMAGED, COLD_NO_MEMORY };

/* Unpacks a record of n bytes into `out`, which has room for `room` bytes. d is the dictionary that
 * the head names, or NULL. Any bytes are safe as a record. */
enum cold_unpacked cold_codec_unpack(struct cold_codec *c, struct cold_dictionary *d,
    const char *record, size_t n, char *out, size_t room);

/* Can zstd pack and unpack with n bytes from outside as its dictionary? False without memory. */
bool cold_codec_is_dictionary(struct cold_codec *c, const char *bytes, size_t n);

/* ---- training ---- */

/* Values to train a dictionary on, or to judge one by. All zeros is an empty sample. */
struct cold_sample {
    struct buf bytes, sizes;
};

void cold_sample_destroy(struct cold_sample *s);
/* Adds a value, or the beginning of a long one. A full sample ignores it. */
void cold_sample_add(struct cold_sample *s, const char *bytes, size_t n);
bool cold_sample_is_full(const struct cold_sample *s);
/* Trains a dictionary, which takes up to a second. Returns its length, or 0 if the sample is too
 * small, if zstd finds nothing in it, or if there is no memory. */
size_t cold_sample_train(const struct cold_sample *s, char out[COLD_DICTIONARY_MAX_BYTES]);
/* The bytes that the sample's values take with the dictionary d (may be NULL): as records, or plain
 * where cold_codec_pack leaves them so. */
size_t cold_sample_cost(
    const struct cold_sample *s, struct cold_codec *c, struct cold_dictionary *d);

#endif
