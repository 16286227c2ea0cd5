/* cold_codec.c - records and dictionaries (see cold_codec.h). It uses only zstd's stable interface,
 * which has no frames without a magic number: the head takes the magic's place, and unpacking puts
 * the magic back in a copy.
 *
 * Process: any. Locks: none. Crash: private memory only. Fails: a lack of memory is returned.
 */
#include "lib/format/cold_codec.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <zdict.h>
#include <zstd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/xassert.h"

#define LEVEL 3
#define MAGIC_BYTES sizeof(uint32_t)
#define HEAD_BYTES sizeof(struct cold_head)
#define SAMPLE_PER_DICTIONARY 8u /* a larger dictionary would just copy its sample */

_Static_assert(HEAD_BYTES == 8 && COLD_MAX_BYTES < 1u << 24, "the head of a record");

/* Most processes only unpack, so each of zstd's two forms is made when it is first needed. */
struct cold_dictionary {
    ZSTD_CDict *for_packing;
    ZSTD_DDict *for_unpacking;
    unsigned number;
    size_t n;
    char bytes[];
};

struct cold_dictionary *
cold_dictionary_create(const char *bytes, size_t n, unsigned number)
{
    xassert(number != COLD_NO_DICTIONARY && number <= UINT8_MAX);
    struct cold_dictionary *d = malloc(sizeof *d + n);
    if (!d)
        return NULL;
    *d = (struct cold_dictionary){.number = number, .n = n};
    memcpy(d->bytes, bytes, n);
    return d;
}

void
cold_dictionary_destroy(struct cold_dictionary *d)
{
    if (!d)
        return;
    ZSTD_freeCDict(d->for_packing);
    ZSTD_freeDDict(d->for_unpacking);
    free(d);
}

size_t
cold_dictionary_bytes(const struct cold_dictionary *d, const char **bytes)
{
    *bytes = d->bytes;
    return d->n;
}

void
cold_codec_destroy(struct cold_codec *c)
{
    ZSTD_freeCCtx(c->packer);
    ZSTD_freeDCtx(c->unpacker);
    buf_destroy(&c->record);
    buf_destroy(&c->frame);
    *c = (struct cold_codec){0};
}

static uint32_t
checksum_of(const char *bytes, size_t n)
{
    return (uint32_t)XXH3_64bits(bytes, n);
}

static bool
prepare_packer(struct cold_codec *c, struct cold_dictionary *d)
{
    if (!c->packer && !(c->packer = ZSTD_createCCtx()))
        return false;
    if (d && !d->for_packing && !(d->for_packing = ZSTD_createCDict(d->bytes, d->n, LEVEL)))
        return false;
    /* A call that has failed leaves the context in the middle of a session. */
    ZSTD_CCtx_reset(c->packer, ZSTD_reset_session_only);
    ZSTD_CCtx_setParameter(c->packer, ZSTD_c_compressionLevel, LEVEL);
    ZSTD_CCtx_setParameter(c->packer, ZSTD_c_contentSizeFlag, 0); /* the head has both */
    ZSTD_CCtx_setParameter(c->packer, ZSTD_c_dictIDFlag, 0);
    return !ZSTD_isError(ZSTD_CCtx_refCDict(c->packer, d ? d->for_packing : NULL));
}

size_t
cold_codec_record(struct cold_codec *c, struct cold_dictionary *d, const char *bytes, size_t n,
    const char **record)
{
    const size_t before_frame = HEAD_BYTES - MAGIC_BYTES;
    xassert(n > 0 && n <= COLD_MAX_BYTES);
    const size_t room = ZSTD_compressBound(n);
    buf_clear(&c->record, SIZE_MAX);
    if (!buf_reserve(&c->record, before_frame + room) || !prepare_packer(c, d))
        return 0;
    const size_t frame = ZSTD_compress2(c->packer, c->record.data + before_frame, room, bytes, n);
    if (ZSTD_isError(frame))
        return 0;
    const struct cold_head head = {.len = n & 0xFFFFFF,
        .dictionary = (d ? d->number : COLD_NO_DICTIONARY) & 0xFF,
        .checksum = checksum_of(bytes, n)};
    *record = memcpy(c->record.data, &head, sizeof head);
    return before_frame + frame;
}

size_t
cold_codec_pack(struct cold_codec *c, struct cold_dictionary *d, const char *bytes, size_t n,
    const char **record)
{
    const size_t packed = cold_codec_takes(n) ? cold_codec_record(c, d, bytes, n, record) : 0;
    return packed <= n - n / 8 ? packed : 0;
}

enum cold_unpacked
cold_codec_unpack(struct cold_codec *c, struct cold_dictionary *d, const char *record, size_t n,
    char *out, size_t room)
{
    const uint32_t magic = htole32(ZSTD_MAGICNUMBER);
    struct cold_head head;
    if (n <= HEAD_BYTES)
        return COLD_DAMAGED;
    memcpy(&head, record, sizeof head);
    if (head.len > room || head.dictionary != (d ? d->number : COLD_NO_DICTIONARY))
        return COLD_DAMAGED;
    buf_clear(&c->frame, SIZE_MAX);
    buf_append(&c->frame, &magic, sizeof magic);
    buf_append(&c->frame, record + HEAD_BYTES, n - HEAD_BYTES);
    if (buf_failed(&c->frame) || (!c->unpacker && !(c->unpacker = ZSTD_createDCtx())))
        return COLD_NO_MEMORY;
    if (d && !d->for_unpacking && !(d->for_unpacking = ZSTD_createDDict(d->bytes, d->n)))
        return COLD_NO_MEMORY;
    const size_t made = ZSTD_decompress_usingDDict(
        c->unpacker, out, head.len, c->frame.data, c->frame.len, d ? d->for_unpacking : NULL);
    return made == head.len && checksum_of(out, made) == head.checksum ? COLD_UNPACKED
                                                                       : COLD_DAMAGED;
}

bool
cold_codec_is_dictionary(struct cold_codec *c, const char *bytes, size_t n)
{
    char out[COLD_MIN_BYTES];
    const char *record;
    if (n < sizeof out || n > COLD_DICTIONARY_MAX_BYTES)
        return false;
    struct cold_dictionary *d = cold_dictionary_create(bytes, n, 1);
    const size_t packed = d ? cold_codec_record(c, d, bytes + n - sizeof out, sizeof out, &record)
                            : 0;
    const bool works = packed > 0 &&
        cold_codec_unpack(c, d, record, packed, out, sizeof out) == COLD_UNPACKED;
    cold_dictionary_destroy(d);
    return works;
}

static const size_t *
sizes_of(const struct cold_sample *s, size_t *count)
{
    *count = buf_failed(&s->bytes) || buf_failed(&s->sizes) ? 0 : s->sizes.len / sizeof(size_t);
    return (const size_t *)(const void *)s->sizes.data;
}

void
cold_sample_destroy(struct cold_sample *s)
{
    buf_destroy(&s->bytes);
    buf_destroy(&s->sizes);
}

void
cold_sample_add(struct cold_sample *s, const char *bytes, size_t n)
{
    const size_t taken = n < COLD_SAMPLE_PIECE_BYTES ? n : COLD_SAMPLE_PIECE_BYTES;
    if (cold_sample_is_full(s))
        return;
    buf_append(&s->bytes, bytes, taken);
    buf_append(&s->sizes, &taken, sizeof taken);
}

bool
cold_sample_is_full(const struct cold_sample *s)
{
    return s->bytes.len >= COLD_SAMPLE_MAX_BYTES;
}

size_t
cold_sample_train(const struct cold_sample *s, char out[COLD_DICTIONARY_MAX_BYTES])
{
    size_t count, room = s->bytes.len / SAMPLE_PER_DICTIONARY;
    const size_t *sizes = sizes_of(s, &count);
    if (count == 0 || s->bytes.len < COLD_SAMPLE_MIN_BYTES)
        return 0;
    room = room < COLD_DICTIONARY_MAX_BYTES ? room : COLD_DICTIONARY_MAX_BYTES;
    const size_t made = ZDICT_trainFromBuffer(out, room, s->bytes.data, sizes, (unsigned)count);
    return ZDICT_isError(made) ? 0 : made;
}

size_t
cold_sample_cost(const struct cold_sample *s, struct cold_codec *c, struct cold_dictionary *d)
{
    size_t count, cost = 0;
    const size_t *sizes = sizes_of(s, &count);
    const char *value = s->bytes.data, *record;
    for (size_t i = 0; i < count; value += sizes[i++]) {
        const size_t packed = cold_codec_pack(c, d, value, sizes[i], &record);
        cost += packed ? packed : sizes[i];
    }
    return cost;
}
