/* tally.c - see tally.h. */
#include "cli/estimate/tally.h"

#include <math.h>

#include "lib/base/xassert.h"
#include "lib/format/cold_codec.h"

#define SHORTEST_BYTES 128u /* the longest value of the first stratum */
#define STRATUM_BYTES (1u << 20)
#define HELD_OUT_PART 4u /* the server keeps this part of its sample to judge a dictionary by */
#define TRAINING_BYTES (COLD_SAMPLE_MAX_BYTES / (HELD_OUT_PART - 1) * HELD_OUT_PART)
#define TRAINING_PIECE_BYTES (16u << 10) /* cold_sample_add takes no more of a value */

_Static_assert(
    SHORTEST_BYTES << (TALLY_LENGTHS - 1) == COLD_MAX_BYTES, "each length has a stratum");

void
tally_init(struct tally *t)
{
    *t = (struct tally){.training.max_bytes = TRAINING_BYTES,
        .random = {{0x9E3779B97F4A7C15u, 0xD1B54A32D192ED03u}}};
    for (unsigned type = 0; type < TALLY_TYPES; type++)
        for (unsigned i = 0; i < TALLY_LENGTHS; i++)
            t->stratum[type][i].sample.max_bytes = STRATUM_BYTES;
}

void
tally_destroy(struct tally *t)
{
    reservoir_destroy(&t->training);
    for (unsigned type = 0; type < TALLY_TYPES; type++)
        for (unsigned i = 0; i < TALLY_LENGTHS; i++)
            reservoir_destroy(&t->stratum[type][i].sample);
}

/* ---- counting -------------------------------------------------------------------------------- */

static struct tally_stratum *
stratum_of(struct tally *t, enum tally_type type, size_t n)
{
    unsigned i = 0;
    while (n > SHORTEST_BYTES << i)
        i++;
    return &t->stratum[type][i];
}

static void
offer_for_training(struct tally *t, struct reservoir_value v)
{
    v.n = v.n < TRAINING_PIECE_BYTES ? v.n : TRAINING_PIECE_BYTES;
    t->failed |= !reservoir_offer(&t->training, v, &t->random);
}

/* A dictionary flatters the values that it was trained on. A value that stands for many is
 * therefore in both samples only as often as one of those many would be in the server's. */
static void
offer(struct tally *t, enum tally_type type, struct reservoir_value v)
{
    if (!cold_codec_takes(v.n) || v.name.bytes > FOOTPRINT_NAME_MAX_BYTES)
        return;
    struct tally_stratum *s = stratum_of(t, type, v.n);
    s->plain_bytes += v.weight * (double)footprint_entry(v.name, v.n);
    const bool in_both = (double)rand_next(&t->random) * v.weight <= 0x1p64;
    const bool measured = s->sample.count == 0 || rand_below(&t->random, 2);
    v.weight *= in_both ? 1 : 2;
    if (in_both || measured)
        t->failed |= !reservoir_offer(&s->sample, v, &t->random);
    if (in_both || !measured)
        offer_for_training(t, v);
}

static void
count_key(struct tally *t, enum tally_type type, double bytes, double weight)
{
    t->sum[type].keys += weight;
    t->sum[type].plain_bytes += weight * (bytes + FOOTPRINT_INDEX_BYTES);
}

void
tally_string(struct tally *t, struct footprint_name key, const char *bytes, size_t n, double weight)
{
    xassert(weight >= 1);
    count_key(t, TALLY_STRINGS, (double)footprint_entry(key, n), weight);
    offer(t, TALLY_STRINGS,
        (struct reservoir_value){.name = key, .bytes = bytes, .n = n, .weight = weight});
}

void
tally_hash_begin(struct tally *t, struct footprint_name key, double weight)
{
    xassert(weight >= 1);
    t->hash = (struct tally_hash){.key = key, .weight = weight};
}

_Static_assert(FOOTPRINT_PACKED_MAX_BYTES < COLD_MIN_BYTES, "no packed value is compressed");

void
tally_hash_field(
    struct tally *t, struct footprint_name field, const char *bytes, size_t n, double weight)
{
    struct tally_hash *h = &t->hash;
    xassert(weight >= 1);
    h->fields += weight;
    h->bytes += weight * (double)(field.bytes + n);
    h->entry_bytes += weight * (double)footprint_entry(field, n);
    h->is_tree |= field.bytes > FOOTPRINT_PACKED_MAX_BYTES || n > FOOTPRINT_PACKED_MAX_BYTES ||
        h->fields > FOOTPRINT_PACKED_MAX_FIELDS;
    offer(t, TALLY_HASHES,
        (struct reservoir_value){
            .name = field, .bytes = bytes, .n = n, .weight = h->weight * weight});
}

void
tally_hash_end(struct tally *t)
{
    const struct tally_hash *h = &t->hash;
    const double bytes = h->is_tree ? footprint_tree(h->key, h->fields) + h->entry_bytes
                                    : footprint_pack(h->key, h->fields, h->bytes);
    count_key(t, TALLY_HASHES, bytes, h->weight);
}

/* ---- compressing ----------------------------------------------------------------------------- */

/* NULL: the values make no dictionary. *n: its length. */
static struct cold_dictionary *
train(struct tally *t, size_t *n)
{
    char bytes[COLD_DICTIONARY_MAX_BYTES];
    struct cold_sample sample = {0};
    reservoir_shuffle(&t->training, &t->random);
    for (size_t i = 0; i < t->training.count - t->training.count / HELD_OUT_PART; i++)
        cold_sample_add(&sample, t->training.value[i].bytes, t->training.value[i].n);
    *n = cold_sample_train(&sample, bytes);
    t->failed |= buf_failed(&sample.bytes) || buf_failed(&sample.sizes);
    cold_sample_destroy(&sample);
    struct cold_dictionary *d = *n > 0 ? cold_dictionary_create(bytes, *n, 1) : NULL;
    t->failed |= *n > 0 && !d;
    return d;
}

/* The share of its sample's memory that compression saves. */
static double
saved_share(const struct reservoir *r, struct cold_codec *codec, struct cold_dictionary *d)
{
    double plain = 0, cold = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct reservoir_value *v = &r->value[i];
        const char *record;
        const size_t packed = cold_codec_pack(codec, d, v->bytes, v->n, &record);
        plain += reservoir_weight(r, i) * (double)footprint_entry(v->name, v->n);
        cold += reservoir_weight(r, i) * (double)footprint_entry(v->name, packed ? packed : v->n);
    }
    return r->count > 0 ? 1 - cold / plain : 0;
}

/* The types pay for the dictionary in proportion to what they save. */
static void
charge_dictionary(struct tally *t, size_t bytes)
{
    const double saved = t->sum[TALLY_STRINGS].saved_bytes + t->sum[TALLY_HASHES].saved_bytes;
    for (unsigned type = 0; saved > 0 && type < TALLY_TYPES; type++)
        t->sum[type].saved_bytes *= fmax(1 - (double)bytes / saved, 0);
}

bool
tally_finish(struct tally *t)
{
    struct cold_codec codec = {0};
    size_t dictionary_bytes;
    struct cold_dictionary *d = train(t, &dictionary_bytes);
    for (unsigned type = 0; type < TALLY_TYPES; type++) {
        for (unsigned i = 0; i < TALLY_LENGTHS; i++) {
            const struct tally_stratum *s = &t->stratum[type][i];
            t->sum[type].saved_bytes += s->plain_bytes * saved_share(&s->sample, &codec, d);
        }
    }
    charge_dictionary(t, dictionary_bytes);
    cold_codec_destroy(&codec);
    cold_dictionary_destroy(d);
    return !t->failed;
}
