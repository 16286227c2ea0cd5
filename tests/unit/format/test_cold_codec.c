/* test_cold_codec.c - a record unpacks to its value or fails, whatever happens to it. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/rand.h"
#include "lib/format/cold_codec.h"

#define VALUE_BYTES 400u

static size_t
make_value(char out[VALUE_BYTES], const char *form, struct rand *random)
{
    return (size_t)snprintf(out, VALUE_BYTES,
        "{\"id\":%lu,\"kind\":\"%s\",\"delivery_address\":null,\"payment_method\":\"invoice\","
        "\"currency\":\"EUR\",\"warehouse\":%lu,\"requires_signature\":false,\"form\":\"%s\"}",
        (unsigned long)rand_below(random, 100000), form, (unsigned long)rand_below(random, 9),
        form);
}

static struct cold_dictionary *
train(const char *form, struct rand *random)
{
    static char bytes[COLD_DICTIONARY_MAX_BYTES];
    struct cold_sample sample = {0};
    char value[VALUE_BYTES];
    cr_assert_eq(cold_sample_train(&sample, bytes), 0);
    while (sample.bytes.len < 2ul * COLD_SAMPLE_MIN_BYTES)
        cold_sample_add(&sample, value, make_value(value, form, random));
    const size_t n = cold_sample_train(&sample, bytes);
    cr_assert_gt(n, 0);
    cold_sample_destroy(&sample);
    return cold_dictionary_create(bytes, n, 1);
}

Test(cold_codec, damage_never_gives_another_value)
{
    struct rand random = {{1, 2}};
    struct cold_codec codec = {0};
    struct cold_dictionary *own = train("order", &random), *other = train("a refund", &random);
    char value[VALUE_BYTES], record[VALUE_BYTES], out[VALUE_BYTES];
    const char *packed;
    const size_t len = make_value(value, "order", &random);
    const size_t n = cold_codec_pack(&codec, own, value, len, &packed);
    cr_assert(n > 0 && n < len / 2);
    memcpy(record, packed, n);
    cr_assert_eq(cold_codec_unpack(&codec, own, record, n, out, len), COLD_UNPACKED);
    cr_assert_arr_eq(out, value, len);
    cr_assert_eq(cold_codec_unpack(&codec, other, record, n, out, len), COLD_DAMAGED);
    cr_assert_eq(cold_codec_unpack(&codec, NULL, record, n, out, len), COLD_DAMAGED);
    cr_assert_eq(cold_codec_unpack(&codec, own, record, n, out, len - 1), COLD_DAMAGED);
    for (size_t cut = 0; cut < n; cut++)
        cr_assert_eq(cold_codec_unpack(&codec, own, record, cut, out, sizeof out), COLD_DAMAGED);
    for (size_t bit = 0; bit < 8 * n; bit++) {
        record[bit / 8] = (char)(record[bit / 8] ^ 1 << bit % 8);
        memset(out, 0, sizeof out);
        if (cold_codec_unpack(&codec, own, record, n, out, sizeof out) == COLD_UNPACKED)
            cr_assert_arr_eq(out, value, len); /* a frame has bits that mean nothing */
        record[bit / 8] = (char)(record[bit / 8] ^ 1 << bit % 8);
    }
    cold_dictionary_destroy(own);
    cold_dictionary_destroy(other);
    cold_codec_destroy(&codec);
}

Test(cold_codec, packs_only_what_is_worth_it)
{
    static char bytes[COLD_MAX_BYTES + 1], out[COLD_MAX_BYTES];
    struct rand random = {{3, 4}};
    struct cold_codec codec = {0};
    const char *record;
    cr_assert_eq(cold_codec_pack(&codec, NULL, bytes, COLD_MIN_BYTES - 1, &record), 0);
    cr_assert_gt(cold_codec_pack(&codec, NULL, bytes, COLD_MIN_BYTES, &record), 0);
    cr_assert_eq(cold_codec_pack(&codec, NULL, bytes, COLD_MAX_BYTES + 1, &record), 0);
    for (size_t i = 0; i < 900; i++)
        bytes[i] = (char)rand_below(&random, 256);
    cr_assert_eq(cold_codec_pack(&codec, NULL, bytes, 1000, &record), 0); /* loses only a tenth */
    const size_t n = cold_codec_pack(&codec, NULL, bytes, COLD_MAX_BYTES, &record);
    cr_assert_eq(cold_codec_unpack(&codec, NULL, record, n, out, sizeof out), COLD_UNPACKED);
    cr_assert_eq(memcmp(out, bytes, sizeof out), 0);
    cold_codec_destroy(&codec);
}
