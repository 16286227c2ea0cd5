/* hot_keys.c - notes and reads samples of requests' keys (see hot_keys.h).
 */
#include "runtime/observe/hot_keys.h"

#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "runtime/call/cmd.h"
#include "runtime/call/command_table.h"
#include "runtime/call/session.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"

/* Such commands are always sampled: by chance, one alone would distort an estimate. */
#define HEAVY_NS 100000u
#define HEAVY_BYTES 65536u
/* A run of HOTKEYS takes so many samples at each distance, from 1 up to the one for the load. */
#define FIRST_SAMPLES 1000u

const struct part part_hot_keys = {.name = "hot_keys", .each = sizeof(struct hot_keys_sh)};

static struct hot_keys_sh *
ring_of(const struct engine *e, unsigned worker)
{
    return part_of_worker(e->control, PART_hot_keys, worker);
}

static void
note_sample(const struct engine *e, const struct session *s, int argc, const struct resp_arg *argv,
    uint32_t requests)
{
    struct hot_keys_sh *own = ring_of(e, e->slot);
    const struct command_row *row = command_find(argv[0].data, argv[0].len);
    if (!row || row->first < 1 || argc <= row->first)
        return;
    const struct resp_arg *key = &argv[row->first];
    uint64_t at = atomic_load_explicit(&own->noted, memory_order_relaxed);
    struct hot_key_sh *k = &own->ring[at % HOT_KEYS_RING];
    /* Stores the count before it overwrites an old sample; pairs with hot_keys_read's fence. */
    atomic_thread_fence(memory_order_release);
    k->requests = requests;
    k->db = s->db;
    k->len = (uint32_t)key->len;
    k->hash = key->len > sizeof k->name ? (uint32_t)XXH3_64bits(key->data, key->len) : 0;
    memcpy(k->name, key->data, key->len < sizeof k->name ? key->len : sizeof k->name);
    /* pairs with hot_keys_noted */
    atomic_store_explicit(&own->noted, at + 1, memory_order_release);
}

/* Sets what the next sample stands for, at most `most`. Returns how many requests come first. */
static int64_t
draw_gap(struct hot_keys *h, const struct engine *e, uint64_t most)
{
    const struct control_slot_sh *slot = &e->control->slot[e->slot];
    uint64_t load = atomic_load_explicit(&slot->ops_a_second, memory_order_relaxed);
    uint64_t mean = load / HOT_KEYS_A_SECOND + 1;
    h->stands_for = (uint32_t)(mean < most ? mean : most);
    return (int64_t)rand_below(&h->rand, 2ull * h->stands_for - 1);
}

void
hot_keys_note(struct hot_keys *h, const struct engine *e, const struct session *s,
    const struct resp_request *requests, int n)
{
    int64_t at = h->before + n;
    if (e->exec.measures & CONTROL_MEASURE_KEYS) { /* hot_keys_count_measured takes them */
        h->before = 0;
        return;
    }
    if (!h->stands_for)
        h->rand = e->exec.random; /* which a test may have seeded */
    do {                          /* ends: `at` grows */
        if (h->stands_for)        /* the very first one has no known weight */
            note_sample(e, s, requests[at].argc, requests[at].argv, h->stands_for);
        at += 1 + draw_gap(h, e, UINT32_MAX);
    } while (at < n);
    h->before = at - n;
}

uint32_t
hot_keys_count_measured(const struct cmd *c, uint64_t run, uint64_t ns, size_t bytes)
{
    static struct {
        uint64_t run, samples;
        struct hot_keys next;
    } own;
    const struct engine *e = c->engine;
    uint32_t requests = 1;
    if (e->slot >= e->control->workers) /* only workers have a ring, and clients */
        return 0;
    if (own.run != run) {
        own.run = run;
        own.samples = 0;
        own.next = (struct hot_keys){.stands_for = 1, .rand = e->exec.random};
    }
    if (ns < HEAVY_NS && bytes < HEAVY_BYTES) {
        if (own.next.before-- > 0)
            return 0;
        requests = own.next.stands_for;
        own.next.before = draw_gap(&own.next, e, ++own.samples / FIRST_SAMPLES + 1);
    }
    note_sample(e, c->session, c->argc, c->argv, requests);
    return requests;
}

uint64_t
hot_keys_noted(const struct engine *e, unsigned worker)
{
    return atomic_load_explicit(
        &ring_of(e, worker)->noted, memory_order_acquire); /* pairs with note_sample */
}

bool
hot_keys_read(const struct engine *e, unsigned worker, uint64_t at, struct hot_key_sh *k)
{
    const struct hot_keys_sh *h = ring_of(e, worker);
    *k = *(const volatile struct hot_key_sh *)&h->ring[at % HOT_KEYS_RING];
    atomic_thread_fence(memory_order_acquire);
    /* The next sample's place may be half written. */
    return atomic_load_explicit(&h->noted, memory_order_relaxed) - at < HOT_KEYS_RING;
}
