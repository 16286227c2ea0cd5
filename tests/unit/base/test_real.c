/* test_real.c - numbers as text and back. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/rand.h"
#include "lib/base/real.h"

static void
expect_text(double v, const char *expected)
{
    char text[REAL_CHARS + 1];
    text[real_write(v, text)] = '\0';
    cr_assert_str_eq(text, expected);
}

Test(real, text)
{
    expect_text(0, "0");
    expect_text(-0.0, "-0");
    expect_text(3, "3");
    expect_text(-1e16, "-10000000000000000");
    expect_text(99999999999999984, "99999999999999984");
    expect_text(1e17, "1e+17");
    expect_text(0.1, "0.10000000000000001");
    expect_text(-2.5, "-2.5");
    expect_text(INFINITY, "inf");
    expect_text(-INFINITY, "-inf");
}

static void
expect_packed(double v, const char *expected)
{
    char text[REAL_CHARS + 1];
    text[real_write_packed(v, text)] = '\0';
    cr_assert_str_eq(text, expected);
}

Test(real, packed_text)
{
    expect_packed(-0.0, "0");
    expect_packed(1e17, "100000000000000000");
    expect_packed(-4611686018427387904.0, "-4611686018427387904");
    expect_packed(4611686018427388928.0, "4.6116860184273889e+18");
    expect_packed(0.5, "0.5");
    expect_packed(INFINITY, "inf");
}

/* As "%.17g", and the same number again. */
Test(real, random_numbers)
{
    struct rand r = {{1, 2}};
    char text[REAL_CHARS], printed[64];
    for (unsigned i = 0; i < 300000; i++) {
        uint64_t bits = rand_next(&r);
        double v, back;
        memcpy(&v, &bits, sizeof v);
        if (i % 3 == 0)
            v = (double)(int64_t)(bits >> (i % 64)) * (i % 2 ? 1 : -1);
        if (isnan(v))
            continue;
        size_t n = real_write(v, text);
        cr_assert_eq((int)n, snprintf(printed, sizeof printed, "%.17g", v));
        cr_assert_eq(memcmp(text, printed, n), 0, "%s", printed);
        cr_assert(real_read(text, n, &back) && back == v, "%s", printed);
    }
}

static bool
reads(const char *text, double expected)
{
    double v = 99;
    return real_read(text, strlen(text), &v) && v == expected;
}

Test(real, reading)
{
    double v;
    cr_assert(reads("12", 12) && reads("-7.25", -7.25) && reads("1e3", 1000) && reads("0x10", 16));
    cr_assert(reads("inf", INFINITY) && reads("-Infinity", -INFINITY) && reads("+5", 5));
    cr_assert(reads("9007199254740993", 9007199254740992.0) && reads("1e-320", 1e-320));
    cr_assert(real_read("-0", 2, &v) && signbit(v));
    const char *const wrong[] = {"", " 1", "1 ", "nan", "abc", "1e400", "1e-400", "1,5", "--1"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert(!real_read(wrong[i], strlen(wrong[i]), &v), "%s", wrong[i]);
    cr_assert(!real_read("1\0", 2, &v));
    cr_assert(real_read_loosely(" 1", 2, &v) && v == 1);
    cr_assert(real_read_loosely("", 0, &v) && v == 0);
    cr_assert(real_read_loosely("1e400", 5, &v) && isinf(v));
    cr_assert(real_read_loosely("1\0x", 3, &v) && v == 1);
    cr_assert(!real_read_loosely("nan", 3, &v) && !real_read_loosely("1x", 2, &v));
}

/* Digits with a point are read without strtod: to the same bits. */
Test(real, plain_texts)
{
    static const char *const texts[] = {"-0.0", "5.", ".5", "-.5", "0.1", "00.10",
        "9007199254740992.0", "9007199254740993.0", "1.2.3", ".", "-.", "-", "1-", "--1", "",
        " 1.5", "1.5 ", "1e3", "0x1.8", "123456789.123456789"};
    struct rand r = {{3, 4}};
    char text[64];
    for (unsigned i = 0; i < 200000; i++) {
        if (i < sizeof texts / sizeof texts[0])
            snprintf(text, sizeof text, "%s", texts[i]);
        else
            snprintf(text, sizeof text, "%s%.*f", i % 2 ? "-" : "", (int)(rand_next(&r) % 12),
                (double)(rand_next(&r) >> (10 + rand_next(&r) % 54)) / (1 << rand_next(&r) % 20));
        char *end;
        double v = 0, expected = strtod(text, &end);
        bool is_number = text[0] != '\0' && text[0] != ' ' && *end == '\0';
        cr_assert_eq(real_read(text, strlen(text), &v), is_number, "%s", text);
        bool same = v == expected && signbit(v) == signbit(expected); /* no NaN comes here */
        cr_assert(!is_number || same, "%s", text);
    }
}
