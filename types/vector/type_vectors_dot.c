/* type_vectors_dot.c - products of vectors (see type_vectors_dot.h). */
#include "types/vector/type_vectors_dot.h"

#include <float.h>
#include <string.h>

#ifdef __x86_64__
#include <immintrin.h>
#elif defined __aarch64__ && defined __linux__
#include <sys/auxv.h>
#endif

#ifdef __clang__
#define FAST /* vectorizes at -O2 as well */
#else
#define FAST __attribute__((optimize("O3")))
#endif

#if defined __x86_64__ && !defined __clang__ && !defined __SANITIZE_ADDRESS__
#define EACH_PROCESSOR                                                                             \
    __attribute__((target_clones("arch=x86-64-v4", "arch=x86-64-v3", "default"))) FAST
#else
#define EACH_PROCESSOR FAST
#endif

#define WHOLE_ROWS(n) ((n) & ~(TYPE_VECTORS_ROW - 1))

/* ---- bytes ----------------------------------------------------------------------------------- */

FAST static int32_t
dot_usual(const void *stored, const void *sought, uint32_t n)
{
    const int8_t *a = stored, *b = sought;
    int32_t sum = 0;
    for (uint32_t i = 0; i < WHOLE_ROWS(n); i++)
        sum += a[i] * b[i];
    return sum;
}

#ifdef __x86_64__
/* Two products of at most 128 * 127 fit 16 bits. */
__attribute__((target("avx2"))) static inline __m256i
add_products(__m256i sum, const void *stored, const void *sought)
{
    __m256i a = _mm256_loadu_si256(stored), b = _mm256_load_si256(sought);
    __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(a), _mm256_sign_epi8(b, a));
    return _mm256_add_epi32(sum, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
}

__attribute__((target("avx2"))) static int32_t
dot_avx2(const void *stored, const void *sought, uint32_t n)
{
    const char *a = stored, *b = sought;
    __m256i even = _mm256_setzero_si256(), odd = even;
    int32_t sums[8], sum = 0;
    for (uint32_t i = 0; i < WHOLE_ROWS(n); i += TYPE_VECTORS_ROW) {
        even = add_products(even, a + i, b + i);
        odd = add_products(odd, a + i + 32, b + i + 32);
    }
    _mm256_storeu_si256((__m256i *)(void *)sums, _mm256_add_epi32(even, odd));
    for (unsigned i = 0; i < 8; i++)
        sum += sums[i];
    return sum;
}
#endif

#ifdef __x86_64__
/* The instruction multiplies unsigned by signed bytes: the stored ones get 128 more, and what that adds is taken off. */
__attribute__((target("arch=x86-64-v4,avx512vnni"))) static int32_t
dot_special(const void *stored, const void *sought, uint32_t n)
{
    const char *a = stored, *b = sought;
    const __m512i bias = _mm512_set1_epi8((char)128);
    __m512i sum = _mm512_setzero_si512(), excess = sum;
    for (uint32_t i = 0; i < WHOLE_ROWS(n); i += TYPE_VECTORS_ROW) {
        __m512i x = _mm512_loadu_si512(a + i), y = _mm512_load_si512(b + i);
        sum = _mm512_dpbusd_epi32(sum, _mm512_xor_si512(x, bias), y);
        excess = _mm512_dpbusd_epi32(excess, bias, y);
    }
    return _mm512_reduce_add_epi32(_mm512_sub_epi32(sum, excess));
}

static int
has_special(void)
{
    __builtin_cpu_init();
    return __builtin_cpu_supports("avx512vnni") && __builtin_cpu_supports("avx512vl");
}
#elif defined __aarch64__ && defined __linux__ && !defined __clang__
__attribute__((target("arch=armv8.2-a+dotprod"))) FAST static int32_t
dot_special(const void *stored, const void *sought, uint32_t n)
{
    const int8_t *a = stored, *b = sought;
    int32_t sum = 0;
    for (uint32_t i = 0; i < WHOLE_ROWS(n); i++)
        sum += a[i] * b[i];
    return sum;
}

static int
has_special(void)
{
    return (getauxval(AT_HWCAP) & HWCAP_ASIMDDP) != 0;
}
#else
#define dot_special dot_usual
static int
has_special(void)
{
    return 0;
}
#endif

#ifdef __x86_64__
static int
has_avx2(void)
{
    return __builtin_cpu_supports("avx2");
}
#endif

static int
has_usual(void)
{
    return 1;
}

type_vectors_dot_fn *
type_vectors_dot_way(unsigned i)
{
    static const struct {
        int (*runs)(void);
        type_vectors_dot_fn *bytes;
    } ways[] = {
        {has_special, dot_special},
#ifdef __x86_64__
        {has_avx2, dot_avx2},
#endif
        {has_usual, dot_usual},
    };
    for (unsigned k = 0; k < sizeof ways / sizeof *ways; k++)
        if (ways[k].runs() && i-- == 0)
            return ways[k].bytes;
    return NULL;
}

type_vectors_dot_fn *
type_vectors_dot_bytes(void)
{
    return type_vectors_dot_way(0);
}

/* ---- floats ---------------------------------------------------------------------------------- */

/* Sixteen sums side by side: the order of additions is fixed, so every processor gives the same
 * result. Each addition waits for the one before, so wider registers would gain nothing; and gcc
 * passes a vector that is wider than the processor's registers through the stack. */
typedef float four __attribute__((vector_size(4 * sizeof(float)), aligned(1)));

EACH_PROCESSOR float
type_vectors_dot_floats(const void *stored, const float *sought, uint32_t n)
{
    const four *a = stored, *b = (const four *)(const void *)sought;
    four sum[4] = {0};
    float all = 0;
    for (size_t i = 0; i < n / 4; i += 4) {
        sum[0] += a[i] * b[i];
        sum[1] += a[i + 1] * b[i + 1];
        sum[2] += a[i + 2] * b[i + 2];
        sum[3] += a[i + 3] * b[i + 3];
    }
    for (unsigned j = 0; j < 16; j++)
        all += sum[j / 4][j % 4];
    return all;
}

EACH_PROCESSOR void
type_vectors_divide(float *v, uint32_t n, float by)
{
    for (size_t i = 0; i < n; i++)
        v[i] /= by;
}

EACH_PROCESSOR float
type_vectors_round(const float *restrict v, uint32_t n, char *restrict to)
{
    uint32_t most = 0; /* the bits of positive floats have their order, and integers vectorize */
    float range;
    for (size_t i = 0; i < n; i++) {
        uint32_t bits;
        memcpy(&bits, &v[i], sizeof bits);
        bits &= INT32_MAX;
        most = bits > most ? bits : most;
    }
    memcpy(&range, &most, sizeof range);
    float scale = range >= 127 * FLT_MIN ? 127 / range : 0;
    for (size_t i = 0; i < n; i++) { /* as roundf, which is no instruction */
        float x = v[i] * scale, part = x - (float)(int32_t)x;
        to[i] = (char)((int32_t)x + (int32_t)(2 * part));
    }
    return range;
}

/* ---- bits ------------------------------------------------------------------------------------ */

EACH_PROCESSOR uint32_t
type_vectors_differing(const void *stored, const uint64_t *sought, uint32_t n)
{
    const char *at = stored;
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint64_t word;
        memcpy(&word, at + i * sizeof word, sizeof word);
        sum += (uint64_t)__builtin_popcountll(word ^ sought[i]);
    }
    return (uint32_t)sum;
}
