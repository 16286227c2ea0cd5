/* hot_ranking.c - see hot_ranking.h.
 *
 * There is room for a fixed number of keys; a new one replaces the one with the least weight. A hot
 * key comes again and again, so it stays, and a key that was seen once among thousands is not
 * reported.
 */
#include "telemetry/exporter/hot_ranking.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/web/display_text.h"
#include "runtime/server/control.h"

#define SAMPLES_ENOUGH 8.0 /* fewer may be chance, unless every request is noted */
#define RATE_LEAST 2.0     /* requests a second; on a quiet server some key is always the first */

static size_t
stored_name_len(const struct hot_key_sh *k)
{
    return k->len < sizeof k->name ? k->len : sizeof k->name;
}

static bool
is_same_key(const struct hot_key_sh *a, const struct hot_key_sh *b)
{
    return a->len == b->len && a->db == b->db && a->hash == b->hash &&
        memcmp(a->name, b->name, stored_name_len(a)) == 0;
}

static void
add_sample(struct hot_ranking *h, const struct hot_key_sh *k)
{
    struct hot_entry *lightest = h->entry;
    unsigned i = 0;
    while (i < h->entries && !is_same_key(&h->entry[i].key, k)) {
        if (h->entry[i].weight < lightest->weight)
            lightest = &h->entry[i];
        i++;
    }
    struct hot_entry *at = i < HOT_KEPT ? &h->entry[i] : lightest;
    if (i == h->entries || i == HOT_KEPT)
        *at = (struct hot_entry){.key = *k};
    h->entries += i == h->entries && i < HOT_KEPT;
    at->weight += k->requests;
    at->samples++;
}

static void
decay_weights(struct hot_ranking *h, int64_t now)
{
    double rest = exp(-(double)(now - h->looked_ns) / 1e9 / HOT_MEMORY_S);
    for (unsigned i = 0; i < h->entries; i++) {
        h->entry[i].weight *= rest;
        h->entry[i].samples *= rest;
    }
    h->looked_ns = now;
}

void
hot_ranking_update(struct hot_ranking *h, const struct engine *e)
{
    int64_t now = clock_ns();
    bool first = h->begun_ns == 0;
    if (first)
        h->begun_ns = h->looked_ns = now;
    decay_weights(h, now);
    for (unsigned w = 0; w < e->control->workers; w++) {
        uint64_t noted = hot_keys_noted(e, w);
        uint64_t at = first ? noted : h->seen[w];
        for (at = noted - at < HOT_KEYS_RING ? at : noted - HOT_KEYS_RING; at < noted; at++) {
            struct hot_key_sh k;
            if (hot_keys_read(e, w, at, &k))
                add_sample(h, &k);
        }
        h->seen[w] = noted;
    }
}

static int
compare_weights(const void *a, const void *b)
{
    double x = ((const struct hot_entry *)a)->weight, y = ((const struct hot_entry *)b)->weight;
    return (x < y) - (x > y);
}

json_t *
hot_ranking_json(struct hot_ranking *h)
{
    json_t *all = json_array();
    double age_s = (double)(h->looked_ns - h->begun_ns) / 1e9;
    double over_s = HOT_MEMORY_S * (1 - exp(-age_s / HOT_MEMORY_S));
    qsort(h->entry, h->entries, sizeof h->entry[0], compare_weights);
    for (unsigned i = 0; i < h->entries && json_array_size(all) < HOT_SHOWN; i++) {
        const struct hot_entry *x = &h->entry[i];
        bool may_be_chance = x->samples < SAMPLES_ENOUGH && x->weight > 1.5 * x->samples;
        if (may_be_chance || over_s <= 0 || x->weight < RATE_LEAST * over_s)
            continue;
        json_array_append_new(all,
            json_pack("{s:I, s:o, s:f}", "db", (json_int_t)x->key.db, "key",
                display_text(x->key.name, stored_name_len(&x->key), x->key.len), "rate",
                x->weight / over_s));
    }
    return all;
}
