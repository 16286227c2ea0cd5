/* vector_data.c - vectors to search among, and who is nearest to whom.
 *
 *     vector_data FILE MEMBERS DIMENSIONS QUERIES
 *
 * Writes FILE.members and FILE.queries (floats) and FILE.nearest (for each query the numbers of the ten nearest
 * members by cosine, int32). The vectors lie as embeddings of words do: few strong directions and a long
 * tail, in groups of all sizes. The same arguments give the same vectors.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/rand.h"

#define GROUPS 2000u
#define NEAREST 10u
#define TURNS 8u    /* for each dimension: afterwards none is stronger than another */
#define TAIL -0.45f /* how the strength of directions falls */
#define WITHIN 0.8f /* a group's spread beside that of all */

struct space {
    unsigned dims, (*pair)[2];
    float *strength, *centres;
    struct rand random;
};

static float
normal(struct rand *r)
{
    double a = ((double)(rand_next(r) >> 11) + 0.5) / (1ull << 53);
    double b = (double)(rand_next(r) >> 11) / (1ull << 53);
    return (float)(sqrt(-2 * log(a)) * cos(2 * M_PI * b));
}

static void *
room(size_t n, size_t size)
{
    void *p = calloc(n, size);
    if (!p) {
        fputs("vector_data: out of memory\n", stderr);
        exit(1);
    }
    return p;
}

static struct space
make_space(unsigned dims)
{
    struct space s = {.dims = dims, .random = {{dims + 1, 42}}};
    s.pair = room((size_t)TURNS * dims, sizeof *s.pair);
    s.strength = room(dims, sizeof *s.strength);
    s.centres = room((size_t)GROUPS * dims, sizeof *s.centres);
    for (unsigned i = 0; i < dims; i++)
        s.strength[i] = powf((float)i + 1, TAIL);
    for (unsigned i = 0; i < TURNS * dims; i++) {
        s.pair[i][0] = (unsigned)rand_below(&s.random, dims);
        s.pair[i][1] = (s.pair[i][0] + 1 + (unsigned)rand_below(&s.random, dims - 1)) % dims;
    }
    for (size_t i = 0; i < (size_t)GROUPS * dims; i++)
        s.centres[i] = s.strength[i % dims] * normal(&s.random);
    return s;
}

/* Small group numbers are drawn more often. */
static void
make_vector(struct space *s, float *v)
{
    double share = (double)rand_below(&s->random, 1 << 20) / (1 << 20), sum = 0;
    const float *centre = s->centres + (size_t)(share * share * GROUPS) * s->dims;
    for (unsigned i = 0; i < s->dims; i++) {
        v[i] = centre[i] + WITHIN * s->strength[i] * normal(&s->random);
        sum += (double)v[i] * v[i];
    }
    for (unsigned i = 0; i < TURNS * s->dims; i++) { /* by an eighth of a circle */
        float *a = &v[s->pair[i][0]], *b = &v[s->pair[i][1]], x = *a, y = *b;
        *a = (x + y) * (float)M_SQRT1_2;
        *b = (x - y) * (float)M_SQRT1_2;
    }
    for (unsigned i = 0; i < s->dims; i++)
        v[i] /= (float)sqrt(sum);
}

static float
product(const float *a, const float *b, unsigned n)
{
    float sum[8] = {0}, all = 0;
    unsigned i = 0;
    for (; i + 8 <= n; i += 8)
        for (unsigned j = 0; j < 8; j++)
            sum[j] += a[i + j] * b[i + j];
    for (; i < n; i++)
        all += a[i] * b[i];
    for (unsigned j = 0; j < 8; j++)
        all += sum[j];
    return all;
}

static void
find_nearest(
    const float *members, size_t n, unsigned dims, const float *query, int32_t who[NEAREST])
{
    float best[NEAREST];
    unsigned k = 0;
    for (size_t i = 0; i < n; i++) {
        float near = product(members + i * dims, query, dims);
        if (k == NEAREST && near <= best[k - 1])
            continue;
        unsigned at = k < NEAREST ? k++ : k - 1;
        for (; at > 0 && best[at - 1] < near; at--) {
            best[at] = best[at - 1];
            who[at] = who[at - 1];
        }
        best[at] = near;
        who[at] = (int32_t)i;
    }
}

static void
save(const char *name, const char *what, const void *bytes, size_t n)
{
    char path[4096];
    snprintf(path, sizeof path, "%s.%s", name, what);
    FILE *f = fopen(path, "w");
    if (!f || fwrite(bytes, 1, n, f) != n || fclose(f)) {
        perror(path);
        exit(1);
    }
}

int
main(int argc, char **argv)
{
    size_t n = argc == 5 ? strtoul(argv[2], NULL, 10) : 0;
    unsigned dims = argc == 5 ? (unsigned)atoi(argv[3]) : 0;
    size_t queries = argc == 5 ? strtoul(argv[4], NULL, 10) : 0;
    if (n < NEAREST || dims < 2 || queries == 0) {
        fputs("usage: vector_data FILE MEMBERS DIMENSIONS QUERIES\n", stderr);
        return 2;
    }
    struct space s = make_space(dims);
    float *v = room((n + queries) * dims, sizeof *v), *asked = v + n * dims;
    int32_t *nearest = room(queries * NEAREST, sizeof *nearest);
    for (size_t i = 0; i < n + queries; i++)
        make_vector(&s, v + i * dims);
    for (size_t i = 0; i < queries; i++)
        find_nearest(v, n, dims, asked + i * dims, nearest + i * NEAREST);
    save(argv[1], "members", v, n * dims * sizeof *v);
    save(argv[1], "queries", asked, queries * dims * sizeof *v);
    save(argv[1], "nearest", nearest, queries * NEAREST * sizeof *nearest);
    free(nearest);
    free(v);
    return 0;
}
