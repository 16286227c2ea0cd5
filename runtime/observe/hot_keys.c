/* hot_keys.c - notes and reads samples of requests' keys (see hot_keys.h).
 */
#include "runtime/observe/hot_keys.h"

#include <string.h>

#include "runtime/call/command_table.h"
#include "runtime/call/session.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"

const struct part part_hot_keys = {.name = "hot_keys", .each = sizeof(struct hot_keys_sh)};

static struct hot_keys_sh *
ring_of(const struct engine *e, unsigned worker)
{
    return part_of_worker(e->control, PART_hot_keys, worker);
}

static void
note(const struct hot_keys *h, const struct engine *e, const struct session *s,
    const struct resp_request *r)
{
    struct hot_keys_sh *own = ring_of(e, e->slot);
    const struct command_row *row = command_find(r->argv[0].data, r->argv[0].len);
    if (!row || row->first < 1 || r->argc <= row->first)
        return;
    const struct resp_arg *key = &r->argv[row->first];
    uint64_t at = atomic_load_explicit(&own->noted, memory_order_relaxed);
    struct hot_key_sh *k = &own->ring[at % HOT_KEYS_RING];
    /* the count, then the place of an old sample; pairs with hot_keys_read's fence */
    atomic_thread_fence(memory_order_release);
    k->requests = h->stands_for;
    k->db = s->db;
    k->len = (uint32_t)key->len;
    memcpy(k->name, key->data, key->len < sizeof k->name ? key->len : sizeof k->name);
    /* pairs with hot_keys_noted */
    atomic_store_explicit(&own->noted, at + 1, memory_order_release);
}

void
hot_keys_note(struct hot_keys *h, const struct engine *e, const struct session *s,
    const struct resp_request *requests, int n)
{
    const struct control_slot_sh *slot = &e->control->slot[e->slot];
    uint64_t load = atomic_load_explicit(&slot->ops_a_second, memory_order_relaxed);
    int64_t at = h->before + n;
    if (!h->stands_for)
        h->rand = e->exec.random; /* which a test may have seeded */
    do {                          /* ends: `at` grows */
        if (h->stands_for)        /* the first one of all stands for nothing known */
            note(h, e, s, &requests[at]);
        h->stands_for = (uint32_t)(load / HOT_KEYS_A_SECOND) + 1;
        at += 1 + (int64_t)rand_below(&h->rand, 2ull * h->stands_for - 1);
    } while (at < n);
    h->before = at - n;
}

uint64_t
hot_keys_noted(const struct engine *e, unsigned worker)
{
    return atomic_load_explicit(
        &ring_of(e, worker)->noted, memory_order_acquire); /* pairs with note */
}

bool
hot_keys_read(const struct engine *e, unsigned worker, uint64_t at, struct hot_key_sh *k)
{
    const struct hot_keys_sh *h = ring_of(e, worker);
    *k = *(const volatile struct hot_key_sh *)&h->ring[at % HOT_KEYS_RING];
    atomic_thread_fence(memory_order_acquire);
    /* the place of the sample that comes next may be half written */
    return atomic_load_explicit(&h->noted, memory_order_relaxed) - at < HOT_KEYS_RING;
}
