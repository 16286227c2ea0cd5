/* big.c - the keys with the largest values (see big.h).
 */
#include "telemetry/exporter/big.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/web/shown.h"
#include "shm/tx/shm_gate.h"
#include "shm/index/shm_table.h"
#include "runtime/value/type_string.h"
#include "runtime/value/type_value.h"

#define HOLD 64u  /* entries looked at under one lock */
#define SAMPLES 5 /* elements of a collection that stand for the others, as for MEMORY USAGE */
#define PATIENCE_US 1000 /* for a lock */
#define IDLE_MS 1000u
#define SECOND_NS 1000000000ll

struct look {
    struct big *big;
    const struct shm_region *region;
    unsigned seen;
};

static void
insert(struct big_list *l, uint64_t bytes, struct big_key **place)
{
    unsigned i = l->n;
    while (i > 0 && l->key[i - 1].bytes < bytes)
        i--;
    *place = i < BIG_TOLD ? &l->key[i] : NULL;
    if (!*place)
        return;
    l->n += l->n < BIG_TOLD;
    memmove(&l->key[i + 1], &l->key[i], (l->n - 1 - i) * sizeof l->key[0]);
}

static void
look_at(void *arg, uint64_t position, struct shm_place *p)
{
    struct look *l = arg;
    struct big_key *k;
    struct string_view name;
    char begins[PREFIX_MAX];
    (void)position;
    l->seen++;
    uint64_t bytes = type_value_memory(l->region, p->entry, SAMPLES);
    type_string_view_key(&name, l->region, p->entry);
    size_t n = name.len < sizeof begins ? name.len : sizeof begins;
    type_string_copy(&name, 0, begins, n);
    l->big->db_bytes[l->big->db] += bytes;
    prefixes_add(&l->big->kinds, begins, n, bytes);
    insert(&l->big->found, bytes, &k);
    if (!k)
        return;
    *k = (struct big_key){
        .bytes = bytes, .db = l->big->db, .len = name.len, .type = type_value_name(p->entry)};
    type_string_copy(&name, 0, k->name, name.len < sizeof k->name ? name.len : sizeof k->name);
}

static void
next_database(struct big *b, const struct shm_region *r)
{
    b->position = 0;
    b->db++;
    if (b->db < r->databases)
        return;
    b->db = 0;
    b->last = b->found;
    b->complete = true;
    b->ended_ns = clock_ns();
    b->found.n = 0;
    b->last_kinds = b->kinds;
    memset(&b->kinds, 0, sizeof b->kinds);
    memcpy(b->last_db_bytes, b->db_bytes, r->databases * sizeof *b->db_bytes);
    memset(b->db_bytes, 0, r->databases * sizeof *b->db_bytes);
}

/* Entries of one shard, under its lock. False: it is not to be had now. */
static bool
walk(struct big *b, struct engine *e)
{
    struct look l = {.big = b, .region = e->region};
    uint16_t shard = (uint16_t)shm_region_shard(e->region, b->position);
    struct shm_tree t = shm_tree_of_db(e->region, shard, b->db);
    e->tx.patience_us = PATIENCE_US;
    shm_tx_enter_read(&e->tx, &shard, 1);
    bool entered = e->tx.want == SHM_WANT_NOTHING;
    while (entered && l.seen < HOLD && shm_table_scan(&t, &b->position, look_at, &l))
        ;
    shm_tx_leave_read(&e->tx);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    if (entered && b->position == 0)
        next_database(b, e->region);
    return entered;
}

/* Does somebody look, and is it time? */
static bool
is_wanted(const struct big *b, int64_t now)
{
    bool asked = b->asked_ns && now - b->asked_ns < BIG_LOOKED_S * SECOND_NS;
    bool begins = b->db == 0 && b->position == 0 && b->ended_ns;
    return asked && !(begins && now - b->ended_ns < BIG_REST_S * SECOND_NS);
}

unsigned
big_step(struct big *b, struct engine *e)
{
    int64_t now = clock_ns(), until = now + BIG_STEP_US * 1000;
    if (!is_wanted(b, now))
        return IDLE_MS;
    while (now < until && is_wanted(b, now) && shm_gate_is_open(e->region) && walk(b, e))
        now = clock_ns();
    return BIG_EVERY_MS;
}

json_t *
big_tell(struct big *b)
{
    const struct big_list *l = b->complete ? &b->last : &b->found;
    json_t *keys = json_array();
    b->asked_ns = clock_ns();
    for (unsigned i = 0; i < l->n; i++) {
        const struct big_key *k = &l->key[i];
        json_array_append_new(keys,
            json_pack("{s:I, s:o, s:s, s:I}", "db", (json_int_t)k->db, "key",
                shown(k->name, k->len < sizeof k->name ? k->len : sizeof k->name, k->len), "type",
                k->type, "bytes", (json_int_t)k->bytes));
    }
    return json_pack("{s:b, s:o, s:o}", "complete", b->complete, "keys", keys, "prefixes",
        prefixes_tell(b->complete ? &b->last_kinds : &b->kinds));
}
