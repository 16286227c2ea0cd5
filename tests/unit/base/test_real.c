/* test_real.c - numbers as text and back. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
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

/* The digits that printf and strtod find. */
static void
expect_fewest_digits(double v)
{
    char printed[64], digits[REAL_DIGITS];
    int power, places = 14;
    do
        snprintf(printed, sizeof printed, "%.*e", places++, v);
    while (strtod(printed, NULL) != v);
    char *end = strchr(printed, 'e');
    int n = real_digits(v, digits, &power);
    cr_assert_eq(power, strtol(end + 1, NULL, 10), "%s", printed);
    while (end[-1] == '0')
        end--;
    printed[1] = printed[0];
    cr_assert(n == end - printed - 1 && memcmp(digits, printed + 1, (size_t)n) == 0, "%.17g", v);
}

static void
expect_all_forms(double v)
{
    char printed[64];
    snprintf(printed, sizeof printed, "%.17g", -v);
    expect_text(-v, printed);
    expect_fewest_digits(v);
}

/* Numbers of usual sizes get their digits without printf: at the powers of two and ten and beside
 * them, with few bits (which make ties), with few digits, and with all. */
Test(real, usual_numbers)
{
    struct rand r = {{5, 6}};
    for (int power = -40; power < 55; power++) {
        const double edges[] = {ldexp(1, power), pow(10, floor(power / 3.0))};
        for (int i = 0; i < 2; i++) {
            expect_all_forms(edges[i]);
            expect_all_forms(nextafter(edges[i], 0));
            expect_all_forms(nextafter(edges[i], INFINITY));
        }
    }
    for (unsigned i = 0; i < 20000; i++) {
        double whole = (double)(rand_next(&r) >> (11 + rand_next(&r) % 50) | 1);
        expect_all_forms(ldexp(whole, -(int)(rand_next(&r) % 70)));
        expect_all_forms(whole / pow(10, (double)(rand_next(&r) % 20)));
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
        " 1.5", "1.5 ", "1e3", "0x1.8", "123456789.123456789", "9007199254740995.0",
        "9007199254740993.01", "4503599627370496.5", "4503599627370497.5", "9999999999999999999",
        ".999999999999999999", "-9223372036854775809", "18446744073709551617"};
    struct rand r = {{3, 4}};
    char text[64];
    for (unsigned i = 0; i < 200000; i++) {
        if (i < sizeof texts / sizeof texts[0])
            snprintf(text, sizeof text, "%s", texts[i]);
        else
            snprintf(text, sizeof text, "%s%.*f", i % 2 ? "-" : "", (int)(rand_next(&r) % 19),
                ldexp((double)(rand_next(&r) >> rand_next(&r) % 64), -(int)(rand_next(&r) % 64)));
        char *end;
        double v = 0, expected = strtod(text, &end);
        bool is_number = text[0] != '\0' && text[0] != ' ' && *end == '\0';
        cr_assert_eq(real_read(text, strlen(text), &v), is_number, "%s", text);
        bool same = v == expected && signbit(v) == signbit(expected); /* no NaN comes here */
        cr_assert(!is_number || same, "%s", text);
    }
}

Test(real, whole_numbers_of_every_length)
{
    for (uint64_t step = 1; step <= UINT64_C(1000000000000000); step *= 10) {
        for (uint64_t i = 0; i <= 10000; i++) {
            const uint64_t number = i * step - i % 2;
            char got[DECIMAL_DIGITS] = "", right[DECIMAL_DIGITS];
            const size_t len = (size_t)snprintf(right, sizeof right, "%ju", (uintmax_t)number);
            if (decimal_write_unsigned(number, got) != len || strcmp(got, right) != 0)
                cr_assert_fail("%s is written as %s", right, got);
        }
    }
}
