/* big_keys.c - see big_keys.h.
 */
#include "telemetry/exporter/big_keys.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/web/display_text.h"
#include "shm/tx/shm_gate.h"
#include "shm/index/shm_table.h"
#include "runtime/value/type_string.h"
#include "runtime/value/type_value.h"

#define HOLD 64u      /* entries looked at under one lock */
#define HOLD_NS 20000 /* for the elements of a collection; one bucket group or leaf may add to it */
#define PATIENCE_US 1000 /* for a lock */
#define IDLE_MS 1000u
#define SECOND_NS 1000000000ll

struct key_scan {
    struct big_keys *big;
    const struct shm_region *region;
    unsigned seen;
    const struct big_key *sought;
    const struct shm_entry_sh *entry; /* of the key that is sought */
};

static void
insert_by_size(struct big_list *l, const struct big_key *k)
{
    unsigned i = l->n;
    while (i > 0 && l->key[i - 1].bytes < k->bytes)
        i--;
    if (i == BIG_SHOWN)
        return;
    l->n += l->n < BIG_SHOWN;
    memmove(&l->key[i + 1], &l->key[i], (l->n - 1 - i) * sizeof l->key[0]);
    l->key[i] = *k;
}

static void
count_key(struct big_keys *b, const struct big_key *k)
{
    _Static_assert(PREFIX_MAX <= BIG_NAME_MAX, "a name has the key's prefix");
    b->db_bytes[k->db] += k->bytes;
    prefixes_add(&b->kinds, k->name, MIN(k->len, PREFIX_MAX), k->bytes);
    insert_by_size(&b->found, k);
}

/* Fills in all members except `bytes`. */
static struct big_key
key_of(const struct key_scan *l, uint64_t position, const struct shm_entry_sh *entry)
{
    struct string_view name;
    type_string_view_key(&name, l->region, entry);
    struct big_key k = {
        .position = position, .db = l->big->db, .len = name.len, .type = type_value_name(entry)};
    type_string_copy(&name, 0, k.name, MIN(name.len, sizeof k.name));
    return k;
}

static void
visit_key(void *arg, uint64_t position, struct shm_place *p)
{
    struct key_scan *l = arg;
    struct big_key k = key_of(l, position, p->entry);
    l->seen++;
    if (type_body(p->entry) == TYPE_BODY_ROOT) {
        buf_append(&l->big->waiting, &k, sizeof k);
        return;
    }
    k.bytes = type_value_memory(l->region, p->entry, 0);
    count_key(l->big, &k);
}

static void
match_key(void *arg, uint64_t position, struct shm_place *p)
{
    struct key_scan *l = arg;
    const struct big_key k = key_of(l, position, p->entry);
    if (k.len == l->sought->len && k.type == l->sought->type &&
        memcmp(k.name, l->sought->name, MIN(k.len, sizeof k.name)) == 0)
        l->entry = p->entry;
}

/* Continues with a collection, which may have changed or gone since the last step. False: it is
 * done. */
static bool
measure_collection(struct key_scan *l, const struct shm_tree *t, struct big_key *k)
{
    struct type_root_measure *m = &l->big->measure;
    const int64_t until_ns = clock_ns() + HOLD_NS;
    l->sought = k;
    shm_table_scan_at(t, k->position, match_key, l);
    if (!l->entry)
        return false;
    if (type_body(l->entry) == TYPE_BODY_ROOT) {
        while (type_root_measure_step(l->region, l->entry, m))
            if (clock_ns() > until_ns)
                return true;
        k->bytes = type_value_entry_memory(l->region, l->entry) + m->bytes;
    } else {
        k->bytes = type_value_memory(l->region, l->entry, 0);
    }
    count_key(l->big, k);
    return false;
}

static void
next_database(struct big_keys *b, const struct shm_region *r)
{
    b->is_at_end = false;
    b->db++;
    if (b->db < r->databases)
        return;
    b->db = 0;
    b->last = b->found;
    b->complete = true;
    b->ended_ns = clock_ns();
    b->last_begun_ns = b->begun_ns;
    b->begun_ns = 0;
    b->found.n = 0;
    b->last_kinds = b->kinds;
    memset(&b->kinds, 0, sizeof b->kinds);
    memcpy(b->last_db_bytes, b->db_bytes, r->databases * sizeof *b->db_bytes);
    memset(b->db_bytes, 0, r->databases * sizeof *b->db_bytes);
}

static void
scan_keys(struct key_scan *l, const struct shm_tree *t)
{
    struct big_keys *b = l->big;
    while (l->seen < HOLD && shm_table_scan(t, &b->position, visit_key, l))
        ;
    b->is_at_end = b->position == 0;
    if (buf_failed(&b->waiting)) /* without memory this walk lacks these collections */
        buf_clear(&b->waiting, 0);
}

/* Reads some entries of one shard, or elements of one collection, under the lock. False: the lock
 * is busy. */
static bool
walk_under_lock(struct big_keys *b, struct engine *e)
{
    struct key_scan l = {.big = b, .region = e->region};
    struct big_key k = {.position = b->position};
    const bool measures = buf_pending(&b->waiting) > 0;
    if (measures)
        memcpy(&k, buf_head(&b->waiting), sizeof k);
    uint16_t shard = (uint16_t)shm_region_shard(e->region, k.position);
    b->begun_ns = b->begun_ns ? b->begun_ns : clock_ns();
    e->tx.patience_us = PATIENCE_US;
    shm_tx_enter_read(&e->tx, &shard, 1);
    const bool entered = e->tx.want == SHM_WANT_NOTHING;
    const struct shm_tree t = shm_tree_of_db(e->region, shard, b->db);
    if (entered && !measures) {
        scan_keys(&l, &t);
    } else if (entered && !measure_collection(&l, &t, &k)) {
        buf_consume(&b->waiting, sizeof k);
        b->measure = (struct type_root_measure){0};
    }
    shm_tx_leave_read(&e->tx);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    if (b->is_at_end && buf_pending(&b->waiting) == 0)
        next_database(b, e->region);
    return entered;
}

/* Does somebody view the page, and is the pause between walks over? */
static bool
is_wanted(const struct big_keys *b, int64_t now)
{
    bool asked = b->asked_ns && now - b->asked_ns < BIG_LOOKED_S * SECOND_NS;
    bool rests = b->complete && !b->begun_ns && now - b->ended_ns < BIG_REST_S * SECOND_NS;
    return asked && !rests;
}

unsigned
big_keys_step(struct big_keys *b, struct engine *e)
{
    int64_t now = clock_ns(), until = now + BIG_STEP_US * 1000;
    if (!is_wanted(b, now))
        return IDLE_MS;
    while (now < until && is_wanted(b, now) && shm_gate_is_open(e->region) && walk_under_lock(b, e))
        now = clock_ns();
    return BIG_EVERY_MS;
}

json_t *
big_keys_json(struct big_keys *b)
{
    const struct big_list *l = b->complete ? &b->last : &b->found;
    json_t *keys = json_array();
    b->asked_ns = clock_ns();
    for (unsigned i = 0; i < l->n; i++) {
        const struct big_key *k = &l->key[i];
        json_array_append_new(keys,
            json_pack("{s:I, s:o, s:s, s:I}", "db", (json_int_t)k->db, "key",
                display_text(k->name, k->len < sizeof k->name ? k->len : sizeof k->name, k->len),
                "type", k->type, "bytes", (json_int_t)k->bytes));
    }
    return json_pack("{s:b, s:I, s:o, s:o}", "complete", b->complete, "age_s",
        (json_int_t)(b->complete ? (b->asked_ns - b->last_begun_ns) / SECOND_NS + 1 : 0), "keys",
        keys, "prefixes", prefixes_json(b->complete ? &b->last_kinds : &b->kinds));
}
