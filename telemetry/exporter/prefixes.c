/* prefixes.c - a hash table of a fixed size (see prefixes.h). */
#include "telemetry/exporter/prefixes.h"

#include <stdbool.h>
#include <string.h>

#include "lib/web/display_text.h"

#define SEPARATORS ":/|."
#define USED_MAX (PREFIXES / 4 * 3)

static size_t
prefix_len(const char *name, size_t len)
{
    for (size_t i = 0; i < len && i < PREFIX_MAX; i++)
        if (name[i] && strchr(SEPARATORS, name[i]))
            return i + 1;
    return 0;
}

/* Finds a prefix's place, or the free place that it would get. */
static struct prefix *
find_prefix(struct prefixes *p, const char *name, size_t len)
{
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ (unsigned char)name[i]) * 16777619u;
    struct prefix *at = &p->place[hash % PREFIXES];
    while (at->keys > 0 && (at->len != len || memcmp(at->name, name, len) != 0))
        at = at + 1 < p->place + PREFIXES ? at + 1 : p->place;
    return at;
}

/* Merges the prefixes that are not above the mean. That frees at least one place. */
static void
make_room(struct prefixes *p)
{
    static struct prefix all[PREFIXES]; /* too large for the stack */
    uint64_t sum = 0;
    for (unsigned i = 0; i < PREFIXES; i++)
        sum += p->place[i].bytes;
    uint64_t mean = sum / p->used;
    memcpy(all, p->place, sizeof all);
    memset(p->place, 0, sizeof p->place);
    p->used = 0;
    for (unsigned i = 0; i < PREFIXES; i++) {
        if (all[i].keys > 0 && all[i].bytes > mean) {
            *find_prefix(p, all[i].name, all[i].len) = all[i];
            p->used++;
        } else {
            p->others.keys += all[i].keys;
            p->others.bytes += all[i].bytes;
        }
    }
}

void
prefixes_add(struct prefixes *p, const char *name, size_t len, uint64_t bytes)
{
    size_t n = prefix_len(name, len);
    struct prefix *at = find_prefix(p, name, n);
    if (at->keys == 0 && p->used == USED_MAX) {
        make_room(p);
        at = find_prefix(p, name, n);
    }
    if (at->keys == 0) {
        memcpy(at->name, name, n);
        at->len = (uint32_t)n;
        p->used++;
    }
    at->keys++;
    at->bytes += bytes;
}

static json_t *
prefix_json(const struct prefix *x, json_t *name)
{
    return json_pack("{s:o, s:I, s:I}", "prefix", name, "keys", (json_int_t)x->keys, "bytes",
        (json_int_t)x->bytes);
}

json_t *
prefixes_json(const struct prefixes *p)
{
    const struct prefix *top[PREFIXES_SHOWN];
    struct prefix rest = p->others;
    unsigned n = 0;
    json_t *all = json_array();
    for (const struct prefix *x = p->place; x < p->place + PREFIXES; x++) {
        unsigned i = n;
        rest.keys += x->keys;
        rest.bytes += x->bytes;
        for (; i > 0 && top[i - 1]->bytes < x->bytes; i--)
            if (i < PREFIXES_SHOWN)
                top[i] = top[i - 1];
        if (x->keys > 0 && i < PREFIXES_SHOWN) {
            top[i] = x;
            n += n < PREFIXES_SHOWN;
        }
    }
    for (unsigned i = 0; i < n; i++) {
        rest.keys -= top[i]->keys;
        rest.bytes -= top[i]->bytes;
        json_array_append_new(
            all, prefix_json(top[i], display_text(top[i]->name, top[i]->len, top[i]->len)));
    }
    if (rest.keys > 0)
        json_array_append_new(all, prefix_json(&rest, json_null()));
    return all;
}
