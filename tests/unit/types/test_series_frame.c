/* test_series_frame.c - both encodings of samples give back every bit, and read nothing beyond the
 * bytes that they get. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdlib.h>

#include "types/series/frame.h"
#include "types/series/gorilla.h"

#define ROUNDS 3000u
#define KINDS 7u

static uint64_t state = 1;

/* xorshift64, so that each run has the same numbers. */
static uint64_t
draw(void)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state;
}

static double
draw_value(unsigned kind)
{
    const double values[KINDS] = {(double)(2000 + draw() % 50) / 100, (double)(draw() % 9) * 0.1,
        sample_value_of(draw()), (double)(int64_t)(draw() >> draw() % 64), NAN, -0.0,
        (float)(draw() % 1000) / 7};
    return values[kind];
}

/* Mostly of one kind, at mostly regular times. */
static unsigned
draw_samples(struct sample *samples)
{
    unsigned n = 1 + draw() % FRAME_SAMPLES, usual = draw() % KINDS, odd = 1 + draw() % 40;
    int64_t time = (int64_t)(draw() >> (2 + draw() % 62));
    for (unsigned i = 0; i < n; i++) {
        time += draw() % odd ? 1000 : 1 + (int64_t)(draw() >> (11 + draw() % 53));
        samples[i] = (struct sample){time, draw_value(draw() % odd ? usual : draw() % KINDS)};
    }
    return n;
}

/* In a block of its own size, so that a sanitizer sees a read behind it. */
static bool
read_copy(const uint8_t *frame, size_t size, struct sample *to, unsigned n)
{
    uint8_t *copy = malloc(size);
    cr_assert(copy);
    bool whole = frame_read(memcpy(copy, frame, size), size, to, n);
    free(copy);
    return whole;
}

Test(series_frame, a_frame_gives_back_every_bit_and_notices_that_it_was_cut)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct sample samples[FRAME_SAMPLES], found[FRAME_SAMPLES];
        uint8_t frame[FRAME_BYTES_MAX];
        unsigned n = draw_samples(samples);
        size_t size = frame_write(frame, samples, n, round % 50 == 0);
        cr_assert(read_copy(frame, size, found, n), "round %u", round);
        cr_assert_arr_eq(found, samples, n * sizeof *found, "round %u", round);
        cr_assert_not(read_copy(frame, size - 1, found, n), "round %u", round);
        frame[draw() % size] = (uint8_t)draw();
        read_copy(frame, size, found, n); /* any answer, but no read behind the frame */
    }
}

Test(series_frame, two_decimals_with_some_noise_take_less_than_a_byte)
{
    struct sample samples[FRAME_SAMPLES];
    uint8_t frame[FRAME_BYTES_MAX];
    for (unsigned i = 0; i < FRAME_SAMPLES; i++)
        samples[i] = (struct sample){1798761600000 + i * INT64_C(10000), draw_value(0)};
    cr_assert_lt(frame_write(frame, samples, FRAME_SAMPLES, false), FRAME_SAMPLES);
}

Test(series_frame, a_chunk_of_a_file_gives_back_every_bit)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct sample samples[FRAME_SAMPLES], found[FRAME_SAMPLES];
        uint8_t bits[FRAME_SAMPLES * GORILLA_SAMPLE_BYTES_MAX + BITS_SLACK];
        unsigned n = draw_samples(samples);
        struct bits_writer w = {.bytes = bits};
        struct gorilla g = gorilla_begin(samples[0]);
        for (unsigned i = 1; i < n; i++)
            gorilla_put(&g, &w, samples[i]);
        struct bits_reader r = {.bytes = bits, .size = (w.at + 7) / 8};
        g = gorilla_begin(found[0] = samples[0]);
        for (unsigned i = 1; i < n; i++)
            cr_assert(gorilla_get(&g, &r, &found[i]));
        cr_assert_eq(r.at, w.at);
        cr_assert_arr_eq(found, samples, n * sizeof *found, "round %u", round);
    }
}
