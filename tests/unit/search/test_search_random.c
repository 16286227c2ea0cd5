/* test_search_random.c - random queries give what a plain scan of the documents gives, while keys
 * are written, deleted and expire, and segments are merged. SEARCH_SEEDS=N runs more seeds.
 *
 * A query is written and judged in one go: each clause appends its text, and says for every
 * document whether it matches, and with which score.
 */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>

#include "lib/base/rand.h"
#include "tests/lib/search_store.h"
#include "types/geo/geo.h"

#define KEYS 400u
#define WORDS 40u /* w0 to w39; the low ones are frequent. Tags are the same */
#define TEXTS 2u
#define WORDS_MAX 6u
#define DIM 70u /* so that vectors have codes */
#define ROUNDS 8u
#define QUERIES 30u

struct document {
    bool exists, expired, has_place, has_vector;
    unsigned stamp, words[TEXTS][WORDS_MAX], lengths[TEXTS], tags[2], tag_count, number_count;
    int numbers[3];
    struct geo_place place;
    float vector[DIM];
};

struct verdicts {
    bool matches[KEYS];
    double scores[KEYS]; /* 0 where it does not match */
};

static struct rand dice;
static struct store *store;
static struct document documents[KEYS];
static struct buf line;
static unsigned stamps, metric;
static double indexed, mean_length; /* as a merge of all segments leaves them */

static unsigned
below(unsigned n)
{
    return (unsigned)rand_below(&dice, n);
}

static unsigned
some_word(void)
{
    return below(1 + below(1 + below(WORDS)));
}

static const char *
end_line(void)
{
    buf_append(&line, "", 1);
    line.len = 0;
    return line.data;
}

/* ---- documents ---- */

static struct geo_place
some_place(void)
{
    return (struct geo_place){(int)below(1440) / 4.0 - 180, (int)below(680) / 4.0 - 85};
}

static void
write_values(struct document *d)
{
    for (unsigned t = 0; t < TEXTS; t++) {
        buf_printf(&line, "\"t%u\":\"", t);
        d->lengths[t] = below(WORDS_MAX + 1);
        for (unsigned i = 0; i < d->lengths[t]; i++)
            buf_printf(&line, below(4) ? "w%u " : "W%u, the ", d->words[t][i] = some_word());
        buf_append_str(&line, "\",");
    }
    d->tag_count = below(3);
    for (unsigned i = 0; i < d->tag_count; i++)
        buf_printf(&line, "%s\"w%u\"", i ? "," : "\"g\":[", d->tags[i] = some_word());
    buf_append_str(&line, d->tag_count ? "],\"n\":[" : "\"n\":[");
    d->number_count = below(4);
    for (unsigned i = 0; i < d->number_count; i++)
        buf_printf(&line, "%s%d", i ? "," : "", d->numbers[i] = (int)below(100) - 50);
    buf_append_str(&line, "]");
    d->place = some_place();
    if ((d->has_place = below(4)))
        buf_printf(&line, ",\"at\":\"%g,%g\"", d->place.longitude, d->place.latitude);
    d->has_vector = below(2);
    for (unsigned i = 0; d->has_vector && i < DIM; i++) {
        int eighths = (int)below(i < 4 ? 2001 : 41) - (i < 4 ? 1000 : 20);
        d->vector[i] = (float)eighths / 8;
        buf_printf(&line, "%s%de-3%s", i ? "," : ",\"v\":[", eighths * 125, i + 1 < DIM ? "" : "]");
    }
}

static void
change_key(unsigned key)
{
    struct document *d = &documents[key];
    *d = (struct document){.exists = below(8), .expired = !below(16), .stamp = ++stamps};
    buf_printf(&line, "%u", key);
    if (d->exists) {
        buf_append_str(&line, " `{");
        write_values(d);
        buf_append_str(&line, "}`");
    }
    store_put(store, end_line(), d->expired ? STORE_NOW_MS - 1 : below(2) * STORE_NOW_MS);
}

static void
count_documents(void)
{
    double length_sum = indexed = 0;
    for (const struct document *d = documents; d < documents + KEYS; d++) {
        indexed += d->exists;
        length_sum += d->exists ? d->lengths[0] + d->lengths[1] : 0;
    }
    mean_length = length_sum / indexed;
}

/* ---- clauses ---- */

static unsigned
occurrences(const struct document *d, unsigned word, unsigned texts)
{
    unsigned count = 0;
    for (unsigned t = 0; t < TEXTS; t++)
        for (unsigned i = 0; texts >> t & 1 && i < d->lengths[t]; i++)
            count += d->words[t][i] == word;
    return count;
}

static unsigned
frequency(const struct document *d, unsigned word, bool is_tag)
{
    if (!is_tag)
        return occurrences(d, word, 3);
    return (d->tag_count > 0 && d->tags[0] == word) || (d->tag_count > 1 && d->tags[1] == word);
}

/* Adds a term to the verdicts, where the highest score stays. With `texts` 0 it is a tag. */
static void
judge_term(struct verdicts *v, unsigned word, unsigned texts)
{
    double n = 0;
    for (const struct document *d = documents; d < documents + KEYS; d++)
        n += d->exists && frequency(d, word, !texts);
    double idf = log(1 + (indexed - n + 0.5) / (n + 0.5));
    for (unsigned key = 0; key < KEYS; key++) {
        const struct document *d = &documents[key];
        double f = frequency(d, word, !texts), length = d->lengths[0] + d->lengths[1];
        if (!f || (texts && !occurrences(d, word, texts)))
            continue;
        v->matches[key] = true;
        v->scores[key] = fmax(
            v->scores[key], idf * 2.2 * f / (f + 1.2 * (0.25 + 0.75 * length / mean_length)));
    }
}

static void
write_term(struct verdicts *v)
{
    static const char *const fronts[] = {"@g:{", "@t0:(", "@t1:(", "("};
    unsigned texts = below(4), word = some_word(), form = below(8), digit = 1 + word % 3;
    buf_append_str(&line, fronts[texts]);
    buf_printf(&line, form == 0 ? "w%u*" : form == 1 ? "w'w?%u'" : "w%u", form < 2 ? digit : word);
    buf_append_str(&line, texts ? ")" : "}");
    for (unsigned w = 0; w < WORDS; w++)
        if (form == 0       ? w == digit || w / 10 == digit
                : form == 1 ? w >= 10 && w % 10 == digit
                            : w == word)
            judge_term(v, w, texts);
}

static bool
stand_near(const struct document *d, const unsigned words[2], unsigned slop, bool in_order)
{
    unsigned all[TEXTS * WORDS_MAX], count = 0;
    for (unsigned t = 0; t < TEXTS; t++)
        for (unsigned i = 0; i < d->lengths[t]; i++)
            all[count++] = d->words[t][i];
    for (unsigned i = 0; i < count; i++)
        for (unsigned k = in_order ? i + 1 : 0; k < count; k++)
            if (all[i] == words[0] && all[k] == words[1] &&
                (unsigned)abs((int)k - (int)i) <= slop + 1)
                return true;
    return false;
}

static void
write_phrase(struct verdicts *v)
{
    unsigned words[2] = {some_word(), some_word()}, slop = below(3);
    bool in_order = !slop || below(2);
    struct verdicts second = {0};
    if (slop)
        buf_printf(&line, "(w%u w%u)=>{$slop:%u;$inorder:%d}", words[0], words[1], slop, in_order);
    else
        buf_printf(&line, "\"w%u w%u\"", words[0], words[1]);
    judge_term(v, words[0], 3);
    judge_term(&second, words[1], 3);
    for (unsigned key = 0; key < KEYS; key++) {
        v->matches[key] = stand_near(&documents[key], words, slop, in_order);
        v->scores[key] = v->matches[key] ? v->scores[key] + second.scores[key] : 0;
    }
}

static void
write_range(struct verdicts *v)
{
    int low = (int)below(110) - 55, high = low + (int)below(1 + below(80)), open = (int)below(2);
    buf_printf(&line, "@n:[%s%d %d]", open ? "(" : "", low, high);
    for (unsigned key = 0; key < KEYS; key++)
        for (unsigned i = 0; i < documents[key].number_count; i++)
            v->matches[key] |= documents[key].numbers[i] >= low + open &&
                documents[key].numbers[i] <= high;
}

static void
write_circle(struct verdicts *v)
{
    struct geo_place middle = documents[below(KEYS)].place;
    unsigned km = 1 + below(1u << below(15));
    buf_printf(&line, "@at:[%g %g %u km]", middle.longitude, middle.latitude, km);
    for (unsigned key = 0; key < KEYS; key++)
        v->matches[key] = documents[key].has_place &&
            geo_distance(middle, geo_middle(geo_cell(documents[key].place))) <= km * 1000.0;
}

static void write_clause(struct verdicts *v, unsigned depth);

static void
write_operator(struct verdicts *v, unsigned depth)
{
    bool is_and = below(2);
    unsigned count = 2 + below(is_and ? 2 : 6);
    buf_append_str(&line, "(");
    write_clause(v, depth + 1);
    for (unsigned i = 1; i < count; i++) {
        struct verdicts next;
        buf_append_str(&line, is_and ? " " : " | ");
        write_clause(&next, depth + 1);
        for (unsigned key = 0; key < KEYS; key++) {
            v->matches[key] = is_and ? v->matches[key] && next.matches[key]
                                     : v->matches[key] || next.matches[key];
            v->scores[key] = v->matches[key] ? v->scores[key] + next.scores[key] : 0;
        }
    }
    buf_append_str(&line, ")");
}

static void
write_signed(struct verdicts *v, unsigned depth)
{
    unsigned kind = below(4);
    buf_append_str(&line, kind == 0 ? "(~" : kind == 1 ? "((" : "(-");
    write_clause(v, depth + 1);
    buf_append_str(&line, kind == 1 ? " ~none)=>{$weight:3})" : ")");
    for (unsigned key = 0; key < KEYS; key++) {
        v->matches[key] = kind == 0 || v->matches[key] == (kind == 1);
        v->scores[key] *= kind == 0 ? 1 : kind == 1 ? 3 : 0;
    }
}

static void
write_clause(struct verdicts *v, unsigned depth)
{
    unsigned kind = below(depth < 3 ? 16 : 9);
    *v = (struct verdicts){0};
    if (kind < 4) {
        write_term(v);
    } else if (kind < 8) {
        (kind < 6 ? write_phrase : kind == 6 ? write_range : write_circle)(v);
    } else if (kind == 8) {
        buf_append_str(&line, "ismissing(@g)");
        for (unsigned key = 0; key < KEYS; key++)
            v->matches[key] = !documents[key].tag_count;
    } else {
        (kind < 11 ? write_signed : write_operator)(v, depth);
    }
}

/* ---- queries ---- */

static double ranks[KEYS]; /* the lower one comes first */

static int
compare_keys(const void *p, const void *q)
{
    unsigned a = *(const unsigned *)p, b = *(const unsigned *)q;
    if (ranks[a] != ranks[b])
        return ranks[a] < ranks[b] ? -1 : 1;
    return documents[a].stamp < documents[b].stamp ? -1 : 1;
}

/* The keys that match, in the order of their ranks. */
static unsigned
list_matches(const struct verdicts *v, unsigned keys[KEYS])
{
    unsigned count = 0;
    for (unsigned key = 0; key < KEYS; key++)
        if (v->matches[key] && documents[key].exists && !documents[key].expired)
            keys[count++] = key;
    qsort(keys, count, sizeof *keys, compare_keys);
    return count;
}

static void
expect_keys(const unsigned *keys, unsigned total, unsigned first, unsigned end)
{
    struct buf wanted = {0};
    buf_printf(&wanted, "%u", total);
    for (unsigned i = first; i < end && i < total; i++)
        buf_printf(&wanted, " %u", keys[i]);
    buf_append(&wanted, "", 1);
    const char *query = end_line(), *got = store_search(store, query);
    cr_assert(
        strcmp(got, wanted.data) == 0, "%.900s\n gives  %s\n wanted %s", query, got, wanted.data);
    buf_destroy(&wanted);
}

static void
check_sorted(const struct verdicts *v)
{
    unsigned keys[KEYS], offset = below(2) * below(20), limit = below(2) ? KEYS : below(30);
    for (unsigned key = 0; key < KEYS; key++)
        ranks[key] = documents[key].number_count ? documents[key].numbers[0] : INFINITY;
    buf_printf(&line, "` DIALECT 2 NOCONTENT SORTBY n LIMIT %u %u", offset, limit);
    expect_keys(keys, list_matches(v, keys), offset, offset + limit);
}

static double
distance(const float *a, const float *b)
{
    double product = 0, aa = 0, bb = 0;
    for (unsigned i = 0; i < DIM; i++) {
        product += (double)a[i] * b[i];
        aa += (double)a[i] * a[i];
        bb += (double)b[i] * b[i];
    }
    return (float)(metric == FT_L2 ? aa + bb - 2 * product
            : metric == FT_IP      ? 1 - product
                                   : 1 - product / sqrt(aa * bb));
}

/* KNN, or VECTOR_RANGE out to the same distance. */
static void
check_nearest(struct verdicts *v)
{
    unsigned keys[KEYS], k = 1 + below(20);
    float vector[DIM];
    for (unsigned i = 0; i < DIM; i++)
        vector[i] = (float)((int)below(i < 4 ? 2001 : 41) - (i < 4 ? 1000 : 20)) / 8;
    for (unsigned key = 0; key < KEYS; key++) {
        v->matches[key] &= documents[key].has_vector;
        ranks[key] = v->matches[key] ? distance(vector, documents[key].vector) : 0;
    }
    unsigned count = list_matches(v, keys);
    if (count > k && ranks[keys[k - 1]] >= 0 && ranks[keys[k - 1]] < ranks[keys[k]] && below(2))
        buf_printf(&line, " @v:[VECTOR_RANGE %.17g $q]=>{$YIELD_DISTANCE_AS:d}` SORTBY d",
            ranks[keys[k - 1]]);
    else
        buf_printf(&line, "=>[KNN %u @v $q]`", k);
    buf_append_str(&line, " DIALECT 2 NOCONTENT LIMIT 0 99 PARAMS 2 q ");
    for (size_t i = 0; i < sizeof vector; i++)
        buf_printf(&line, "\\x%02x", ((const unsigned char *)vector)[i]);
    expect_keys(keys, count < k ? count : k, 0, k);
}

/* The reply has four digits of each score. */
static void
check_scores(const struct verdicts *v)
{
    unsigned keys[KEYS], count = 0;
    buf_printf(&line, "` DIALECT 2 NOCONTENT WITHSCORES LIMIT 0 %u", KEYS);
    const char *query = end_line();
    char *got = (char *)store_search(store, query);
    unsigned long total = strtoul(got, &got, 10);
    cr_assert(total == list_matches(v, keys), "%s: %lu%s", query, total, got);
    for (double last = INFINITY; *got; count++) {
        unsigned long key = strtoul(got, &got, 10);
        double score = strtod(got, &got);
        if (!v->matches[key] || score > last || fabs(score - v->scores[key]) > score / 1000)
            cr_assert_fail("%s: key %lu has %g, not %g", query, key, score, v->scores[key]);
        last = score;
    }
    cr_assert(count == total);
}

static void
play_round(unsigned round)
{
    for (unsigned i = 0, changes = round ? below(KEYS / 2) : 2 * KEYS; i < changes; i++) {
        change_key(below(KEYS));
        if (!below(100))
            store_publish(store);
    }
    store_publish(store);
    bool merges_all = round % 3 == 2;
    if (merges_all || below(2))
        store_merge(store, merges_all ? UINT32_MAX : 1 + below(4));
    count_documents();
    for (unsigned i = 0; i < QUERIES; i++) {
        struct verdicts v;
        buf_append_str(&line, "`");
        write_clause(&v, 0);
        if (merges_all && below(2) && !memmem(line.data, line.len, "ismissing", 9))
            check_scores(&v);
        else if (below(3))
            check_sorted(&v);
        else
            check_nearest(&v);
    }
}

/* Seven unused TEXT fields give t1 a number that postings have to store as a mask. */
Test(search_random, queries_agree_with_a_scan)
{
    const char *seeds = getenv("SEARCH_SEEDS");
    for (unsigned long seed = 1; seed <= (seeds ? strtoul(seeds, NULL, 10) : 3); seed++) {
        dice = (struct rand){{seed * 0x9e3779b97f4a7c15, seed}};
        metric = seed % 3;
        memset(documents, 0, sizeof documents);
        buf_append_str(&line, "ON JSON SCHEMA $.t0 AS t0 TEXT");
        for (unsigned i = 0; i < seed % 2 * 7; i++)
            buf_printf(&line, " $.unused%u TEXT", i);
        buf_printf(&line,
            " $.t1 AS t1 TEXT $.g AS g TAG INDEXMISSING $.n AS n NUMERIC $.at AS at GEO"
            " $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM %u DISTANCE_METRIC %s",
            DIM, ft_metric_names[metric]);
        store = store_open(end_line());
        cr_assert(store, "%s", store_error());
        for (unsigned round = 0; round < ROUNDS; round++)
            play_round(round);
        store_close(store);
    }
    buf_destroy(&line);
}
