/* keyslot.c - see keyslot.h.
 *
 * Each request of a cluster's client passes through keyslot_of, so it takes eight bytes a step, and
 * looks for { in the same eight. Zeros in front of a text do not change its checksum: so the step
 * that is not full comes first, and there is no loop over single bytes.
 *
 * A key of 9 to 16 bytes, which most have, is two steps. Where the processor multiplies without
 * carries, each is two products (Barrett's reduction) and not eight table lookups: counted by
 * callgrind, a key of 16 bytes takes 29 instructions that way, and 91 by tables.
 */
#include "lib/base/keyslot.h"

#include <string.h>

#include "lib/base/bytes.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#define POLYNOMIAL 0x1021u
#define MASK 0x3fffu
#define STEP 8u
#define EACH_BYTE 0x0101010101010101ull

static uint16_t table[STEP][256]; /* [k][b]: the remainder of byte b with k zero bytes after it */
#ifdef __x86_64__
/* x^80 divided by the polynomial, without x^64; 0: the processor has no such products */
static uint64_t quotient;
#endif

__attribute__((constructor)) static void
fill_table(void)
{
    for (unsigned b = 0; b < 256; b++) {
        unsigned crc = b << 8;
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc & 0x8000 ? crc << 1 ^ POLYNOMIAL : crc << 1;
        table[0][b] = (uint16_t)crc;
    }
    for (unsigned k = 1; k < STEP; k++)
        for (unsigned b = 0; b < 256; b++) {
            unsigned crc = table[k - 1][b];
            table[k][b] = (uint16_t)(crc << 8 ^ table[0][crc >> 8]);
        }
#ifdef __x86_64__
    __builtin_cpu_init();
    if (!__builtin_cpu_supports("pclmul"))
        return;
    unsigned rest = POLYNOMIAL; /* of x^16, whose quotient is 1 */
    for (unsigned bit = 0; bit < 64; bit++) {
        quotient = quotient << 1 | rest >> 15;
        rest = (rest & 0x8000 ? rest << 1 ^ POLYNOMIAL : rest << 1) & 0xFFFF;
    }
#endif
}

/* The text's first byte is the word's lowest. */
static inline uint16_t
add_word(uint16_t crc, uint64_t word)
{
    word ^= __builtin_bswap16(crc);
    return table[7][word & 0xFF] ^ table[6][word >> 8 & 0xFF] ^ table[5][word >> 16 & 0xFF] ^
        table[4][word >> 24 & 0xFF] ^ table[3][word >> 32 & 0xFF] ^ table[2][word >> 40 & 0xFF] ^
        table[1][word >> 48 & 0xFF] ^ table[0][word >> 56];
}

/* The first n bytes, 1 to 7, of a text that has `all`, with zeros in front. */
static inline uint64_t
first_word(const char *text, size_t n, size_t all)
{
    if (all >= STEP)
        return bytes_load8(text) << 8 * (STEP - n);
    if (n >= 4) /* these overlap */
        return (uint64_t)bytes_load4(text) << 8 * (STEP - n) |
            (uint64_t)bytes_load4(text + n - 4) << 32;
    uint64_t word = 0;
    for (size_t i = 0; i < n; i++)
        word |= (uint64_t)(uint8_t)text[i] << 8 * (STEP - n + i);
    return word;
}

/* Not 0: one of the bytes is a {. */
static inline uint64_t
has_brace(uint64_t word)
{
    word ^= EACH_BYTE * '{';
    return (word - EACH_BYTE) & ~word & EACH_BYTE << 7;
}

uint16_t
keyslot_crc16(uint16_t crc, const char *bytes, size_t n)
{
    for (; n >= STEP; n -= STEP, bytes += STEP)
        crc = add_word(crc, bytes_load8(bytes));
    for (; n > 0; n--)
        crc = (uint16_t)(crc << 8 ^ table[0][crc >> 8 ^ (uint8_t)*bytes++]);
    return crc;
}

/* The slot of a key that contains a {. */
static __attribute__((noinline)) uint16_t
slot_of_tag(const char *key, size_t n)
{
    const char *open = memchr(key, '{', n);
    const char *close = open ? memchr(open, '}', n - (size_t)(open - key)) : NULL;
    if (close && close > open + 1)
        return keyslot_crc16(0, open + 1, (size_t)(close - open - 1)) & MASK;
    return keyslot_crc16(0, key, n) & MASK;
}

#ifdef __x86_64__

/* The remainder of eight bytes, the first one the highest, with 16 zero bits after them. */
__attribute__((target("pclmul"))) static inline uint64_t
remainder_of(uint64_t word)
{
    const __m128i polynomial = _mm_cvtsi64_si128(POLYNOMIAL);
    __m128i w = _mm_cvtsi64_si128((long long)word);
    __m128i product = _mm_clmulepi64_si128(w, _mm_cvtsi64_si128((long long)quotient), 0x00);
    __m128i times = _mm_xor_si128(w, _mm_unpackhi_epi64(product, product));
    return (uint16_t)_mm_cvtsi128_si64(_mm_clmulepi64_si128(times, polynomial, 0x00));
}

/* The slot of a key of 9 to 16 bytes. */
__attribute__((target("pclmul"))) static uint16_t
slot_of_two_words(const char *key, size_t n)
{
    uint64_t first = bytes_load8(key), last = bytes_load8(key + n - STEP);
    __m128i both = _mm_set_epi64x((long long)last, (long long)first);
    if (__builtin_expect(_mm_movemask_epi8(_mm_cmpeq_epi8(both, _mm_set1_epi8('{'))) != 0, 0))
        return slot_of_tag(key, n);
    uint64_t front = remainder_of(__builtin_bswap64(first) >> 8 * (2 * STEP - n));
    return remainder_of(__builtin_bswap64(last) ^ front << 48) & MASK;
}

#endif

uint16_t
keyslot_of(const char *key, size_t n)
{
#ifdef __x86_64__
    if (__builtin_expect(n - STEP - 1 < STEP && quotient != 0, 1))
        return slot_of_two_words(key, n);
#endif
    size_t at = n % STEP;
    uint64_t braces = 0;
    uint16_t crc = 0;
    if (at > 0) {
        uint64_t word = first_word(key, at, n);
        braces = has_brace(word);
        crc = add_word(0, word);
    }
    for (; at < n; at += STEP) {
        uint64_t word = bytes_load8(key + at);
        braces |= has_brace(word);
        crc = add_word(crc, word);
    }
    return __builtin_expect(braces != 0, 0) ? slot_of_tag(key, n) : crc & MASK;
}

/* ---- in pieces ------------------------------------------------------------------------------- */

/* Adds the text after the {, or all of a further piece. */
static void
add_tag(struct keyslot *k, const char *text, size_t n)
{
    const char *close = n ? memchr(text, '}', n) : NULL;
    size_t inside = close ? (size_t)(close - text) : n;
    k->tag = keyslot_crc16(k->tag, text, inside);
    k->tag_filled |= inside > 0;
    k->closed = close != NULL;
}

void
keyslot_add(struct keyslot *k, const char *piece, size_t n)
{
    k->whole = keyslot_crc16(k->whole, piece, n);
    if (k->closed)
        return;
    if (k->opened) {
        add_tag(k, piece, n);
        return;
    }
    const char *open = n ? memchr(piece, '{', n) : NULL;
    k->opened = open != NULL;
    if (open)
        add_tag(k, open + 1, n - (size_t)(open + 1 - piece));
}

uint16_t
keyslot_end(const struct keyslot *k)
{
    return (k->closed && k->tag_filled ? k->tag : k->whole) & MASK;
}

unsigned
keyslot_of_pattern(const char *pattern, size_t n)
{
    struct keyslot slot = {0};
    for (size_t i = 0; i < n && !(slot.closed && slot.tag_filled); i++) {
        if (pattern[i] && strchr("*?[\\", pattern[i]))
            return KEYSLOT_ANY;
        keyslot_add(&slot, pattern + i, 1);
    }
    return keyslot_end(&slot);
}
