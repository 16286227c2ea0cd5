/* cold_walk.c - see cold_walk.h. */
#include "runtime/memory/cold_walk.h"

#include "lib/base/clock.h"
#include "runtime/long/long_read.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_dictionary.h"
#include "runtime/value/type_root.h"
#include "shm/alloc/shm_account.h"
#include "shm/shm_crash.h"

#define STEP_BYTES (32u << 10) /* of plain values that a step chooses */
#define STEP_BUCKETS 64
#define BUCKET_KEYS (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS) /* at home in one, at most */
#define BUSY_S 2u        /* in short memory, a value is idle after this time */
#define BUSY_USES 3u     /* more than a new key has, where clocks count uses */
#define FAILURES_MAX 64u /* of a swap; then its values are left to the next pass */
#define PATIENCE_US 1000u

/* A value that was copied. */
struct chosen {
    unsigned db;
    uint64_t key_position, field_position;
    const struct shm_entry_sh *key, *field; /* only to be compared; field NULL: the key's string */
    unsigned encoding;
    bool was_cold, was_marked;
    bool is_sampled, is_due;
    bool has_changed;       /* by the swap's transaction */
    size_t len;             /* plain */
    size_t memory;          /* that its entry and blob take */
    size_t copy_at, copy_n; /* in walk.copies: as it is stored */
    /* in walk.results: its record, or else the plain bytes of a value that was compressed */
    size_t result_at, result_n;
    bool has_record;
};

static struct chosen *
chosen_of(const struct cold_walk *w, size_t *n)
{
    *n = w->chosen.len / sizeof(struct chosen);
    return (struct chosen *)(void *)w->chosen.data;
}

static bool
is_hash_tree(const struct shm_entry_sh *e)
{
    return shm_entry_is(e, SHM_TYPE_HASH) && type_body(e) == TYPE_BODY_ROOT;
}

static struct shm_tree
fields_of(const struct cold_walk *w, const struct shm_entry_sh *hash)
{
    struct shm_region *r = w->engine->region;
    return shm_tree_of_fields(r, w->at.shard, &type_root(r, hash)->members);
}

/* ---- choosing, under the lock ---------------------------------------------------------------- */

struct found_key {
    uint64_t position;
    const struct shm_entry_sh *entry;
    uint16_t clock;
};

struct walk_step {
    struct cold_walk *walk;
    int buckets;  /* that it may still read */
    size_t bytes; /* that it has chosen */
    const struct found_key *key;
    bool is_idle, is_busy; /* that key; it may be neither */
    unsigned nfound;
    struct found_key found[BUCKET_KEYS]; /* of one bucket, by position */
};

static bool
has_step_budget(const struct walk_step *l)
{
    return l->buckets > 0 && l->bytes < STEP_BYTES;
}

static void
classify_by_clock(struct walk_step *l)
{
    const struct cold_walk *w = l->walk;
    const struct shm_clock *c = exec_clock(&w->engine->exec, w->at.db);
    if (c->kind == SHM_CLOCK_WHEN) {
        /* the clock counts whole seconds, so it may be one too high */
        const uint32_t idle_s = shm_clock_idle_s(c, l->key->clock);
        l->is_busy = idle_s < BUSY_S;
        l->is_idle = (idle_s > w->after_s || w->after_s == 0) && (!c->changes_only || w->guesses);
        return;
    }
    l->is_busy = shm_clock_count(c, l->key->clock) >=
        shm_clock_count(c, shm_clock_first(c)) + BUSY_USES;
    l->is_idle = !l->is_busy && w->guesses;
}

static bool
is_plain_due(struct walk_step *l, const struct shm_entry_sh *e, size_t len)
{
    struct cold_walk *w = l->walk;
    if (e->flags & SHM_ENTRY_INCOMPRESSIBLE)
        return w->retries;
    if (w->takes_all || l->is_idle)
        return true;
    if (l->is_busy && cold_is_cache(w->engine, w->at.db))
        return false;
    if (w->is_pressed[w->at.db] && (!l->is_busy || w->tally.busy_bytes + len > w->allowance))
        return true;
    w->tally.busy_bytes += l->is_busy ? len : 0;
    return false;
}

static void
copy_chosen(struct walk_step *l, struct chosen *c, const struct string_view *stored)
{
    struct cold_walk *w = l->walk;
    if (!buf_reserve(&w->copies, stored->len + 1) || !buf_reserve(&w->chosen, sizeof *c)) {
        w->tally.has_skipped = true;
        return;
    }
    c->copy_at = w->copies.len;
    c->copy_n = stored->len;
    type_string_copy(stored, 0, w->copies.data + c->copy_at, c->copy_n);
    w->copies.len += c->copy_n;
    buf_append(&w->chosen, c, sizeof *c);
    l->bytes += c->len;
}

static void
examine_string(struct walk_step *l, const struct shm_entry_sh *e, uint64_t field_position)
{
    struct cold_walk *w = l->walk;
    const struct shm_region *r = w->engine->region;
    struct string_view stored;
    struct chosen c = {.db = w->at.db,
        .key_position = l->key->position,
        .field_position = field_position,
        .key = l->key->entry,
        .field = e == l->key->entry ? NULL : e,
        .encoding = shm_entry_encoding(e),
        .was_cold = type_cold_is(e),
        .was_marked = e->flags & SHM_ENTRY_INCOMPRESSIBLE};
    type_string_view_stored(&stored, r, e);
    if (!c.was_cold && !type_cold_takes(c.encoding, stored.len))
        return;
    const struct cold_head head = c.was_cold ? type_cold_head(r, e) : (struct cold_head){0};
    c.len = c.was_cold ? head.len : stored.len;
    if (c.was_cold) {
        w->tally.values++;
        w->tally.plain_bytes += c.len;
        w->tally.memory_bytes += stored.len;
        w->tally.dictionaries |= type_dictionary_bit(head.dictionary);
    }
    w->tally.incompressible += c.was_marked;
    w->tally.sample_bytes += c.len < COLD_SAMPLE_PIECE_BYTES ? c.len : COLD_SAMPLE_PIECE_BYTES;
    c.is_due = c.was_cold ? head.dictionary != w->dictionary : is_plain_due(l, e, c.len);
    c.is_sampled = w->train && !cold_train_is_full(w->train) &&
        rand_below(&w->engine->exec.random, w->sample_one_in) == 0;
    if ((!c.is_due && !c.is_sampled) || type_dictionary_copy(r, head.dictionary) != COLD_UNPACKED)
        return;
    c.memory = stored.region ? type_string_memory(r, e) : stored.len;
    copy_chosen(l, &c, &stored);
}

static void
examine_field(void *arg, uint64_t position, struct shm_place *p)
{
    examine_string(arg, p->entry, position);
}

/* False: the next step continues at walk->at.field. */
static bool
examine_hash(struct walk_step *l)
{
    const struct shm_tree fields = fields_of(l->walk, l->key->entry);
    while (shm_table_scan(&fields, &l->walk->at.field, examine_field, l)) {
        l->buckets--;
        if (!has_step_budget(l))
            return false;
    }
    return true;
}

static void
list_key(void *arg, uint64_t position, struct shm_place *p)
{
    struct walk_step *l = arg;
    if (!shm_entry_is(p->entry, SHM_TYPE_STRING) && !is_hash_tree(p->entry))
        return;
    unsigned i = l->nfound++;
    xassert(i < BUCKET_KEYS);
    for (; i > 0 && l->found[i - 1].position > position; i--)
        l->found[i] = l->found[i - 1];
    l->found[i] = (struct found_key){
        position, p->entry, atomic_load_explicit(p->clock, memory_order_relaxed)};
}

/* Examines the keys of one bucket. False: the next step continues at walk->at. */
static bool
examine_bucket(struct walk_step *l)
{
    struct cold_walk *w = l->walk;
    for (unsigned i = 0; i < l->nfound; i++) {
        l->key = &l->found[i];
        /* The cursor cannot tell two keys of one position apart, so it may miss fields. */
        const bool is_twin = i > 0 && l->key->position == l->key[-1].position;
        w->tally.dictionaries |= is_twin ? TYPE_DICTIONARY_ALL : 0;
        if (is_twin)
            continue;
        if (l->key->position != w->at.key)
            w->at.field = 0;
        w->at.key = l->key->position;
        if (i > 0 && !has_step_budget(l))
            return false;
        classify_by_clock(l);
        if (!is_hash_tree(l->key->entry))
            examine_string(l, l->key->entry, 0);
        else if (!examine_hash(l))
            return false;
    }
    return true;
}

static void
begin_database(struct cold_walk *w, unsigned db)
{
    const uint64_t first = (uint64_t)w->at.shard << 1 << (63 - w->engine->region->shard_bits);
    w->at = (struct cold_cursor){.shard = w->at.shard, .db = db, .key = first};
}

static void
examine_locked(struct cold_walk *w)
{
    static struct walk_step l; /* too large to clear for each step */
    struct shm_region *r = w->engine->region;
    l.walk = w;
    l.buckets = STEP_BUCKETS;
    l.bytes = 0;
    while (w->at.db < r->databases && has_step_budget(&l)) {
        const struct shm_tree keys = shm_tree_of_db(r, w->at.shard, w->at.db);
        uint64_t next = w->at.key;
        l.nfound = 0;
        const bool more = shm_table_scan(&keys, &next, list_key, &l);
        if (!examine_bucket(&l))
            return;
        l.buckets -= more;
        w->at.key = next;
        w->at.field = 0;
        if (!more)
            begin_database(w, w->at.db + 1);
    }
}

/* False: not now. */
static bool
examine_shard(struct cold_walk *w)
{
    struct shm_tx *tx = &w->engine->tx;
    const struct shm_region *r = tx->region;
    tx->patience_us = PATIENCE_US;
    shm_tx_enter_read(tx, &(uint16_t){(uint16_t)w->at.shard}, 1);
    tx->patience_us = SHM_LOCK_PATIENT;
    const int64_t begin_ns = clock_ns();
    if (tx->want == SHM_WANT_NOTHING) {
        w->dictionary = type_dictionary_current(r);
        w->dictionary_id = type_dictionary_current_id(r);
        w->flushes = r->header->cold.flushes;
        type_dictionary_copy(r, w->dictionary); /* prepare_value sees a failure */
        examine_locked(w);
    } else if (tx->want == SHM_WANT_SHARD) { /* switched off: its values may come back */
        w->tally.dictionaries = TYPE_DICTIONARY_ALL;
        begin_database(w, r->databases);
        tx->want = SHM_WANT_NOTHING;
    }
    shm_tx_leave_read(tx);
    w->locked_ns += clock_ns() - begin_ns;
    return tx->want == SHM_WANT_NOTHING;
}

/* ---- compressing, without the lock ---- */

/* Leaves c->is_due true if the entry is to change. */
static void
prepare_value(struct cold_walk *w, struct chosen *c)
{
    const char *plain = w->copies.data + c->copy_at, *record;
    if (c->was_cold) {
        if (type_cold_unpack(plain, c->copy_n, &w->plain) != COLD_UNPACKED) {
            c->is_due = false; /* its readers get the error */
            return;
        }
        plain = w->plain.data;
    }
    if (c->is_sampled)
        cold_train_add(w->train, plain, c->len);
    c->is_due &= w->dictionary == COLD_NO_DICTIONARY || type_dictionary_private(w->dictionary);
    if (!c->is_due)
        return;
    const size_t n = type_cold_pack(w->dictionary, plain, c->len, &record);
    /* A string with holes may take less than its record. */
    c->has_record = n > 0 && (c->was_cold || n < c->memory || type_cold_is_forced());
    c->result_at = w->results.len;
    c->result_n = c->has_record ? n : c->was_cold ? c->len : 0;
    buf_append(&w->results, c->has_record ? record : plain, c->result_n);
    c->is_due = !buf_failed(&w->results) && (c->result_n > 0 || !c->was_marked);
}

/* True: some entry is to change. */
static bool
prepare_chosen(struct cold_walk *w)
{
    size_t n;
    struct chosen *all = chosen_of(w, &n);
    bool any = false;
    for (struct chosen *c = all; c < all + n; c++) {
        prepare_value(w, c);
        any |= c->is_due;
        shm_region_progress(w->engine->region);
    }
    return any;
}

/* ---- swapping, in a transaction ---- */

/* Is the value still there, the same, and free to change its form? */
static bool
find_again(const struct cold_walk *w, const struct chosen *c, struct shm_place *p)
{
    struct shm_region *r = w->engine->region;
    const struct shm_tree keys = shm_tree_of_db(r, w->at.shard, c->db);
    struct string_view stored;
    if (!shm_table_find_entry(&keys, c->key_position, c->key, p) ||
        (long_read_any(w->engine) &&
            long_read_has(w->engine, c->db, keys.position_of(r, p->entry), p->entry)))
        return false;
    if (!(c->field ? is_hash_tree(p->entry) : shm_entry_is(p->entry, SHM_TYPE_STRING)))
        return false;
    if (c->field) {
        const struct shm_tree fields = fields_of(w, p->entry);
        if (fields.sh->keep || !shm_table_find_entry(&fields, c->field_position, c->field, p))
            return false;
    }
    if (shm_entry_encoding(p->entry) != c->encoding || type_cold_is_pinned(r, p->entry))
        return false;
    type_string_view_stored(&stored, r, p->entry);
    return type_string_compare(&stored, w->copies.data + c->copy_at, c->copy_n) == 0;
}

static bool
swap_value(struct cold_walk *w, const struct chosen *c, struct shm_place *p)
{
    struct shm_tx *tx = &w->engine->tx;
    struct string_plan plan;
    shm_account_pay(tx, shm_payer_of_db(c->db));
    if (c->result_n > 0) {
        (c->has_record ? type_string_plan_record : type_string_plan_raw)(
            &plan, w->results.data + c->result_at, c->result_n, shm_entry_klen(p->entry));
        if (!type_cold_swap(tx, w->at.shard, p, &plan))
            return false;
    }
    if (c->has_record)
        return true;
    if (!shm_tx_note_value(tx, p->entry, sizeof *p->entry))
        return false;
    SHM_POINT();
    p->entry->flags |= SHM_ENTRY_INCOMPRESSIBLE;
    return true;
}

static void
count_change(struct cold_tally *t, const struct chosen *c)
{
    if (c->was_cold) {
        t->values--;
        t->plain_bytes -= c->len;
        t->memory_bytes -= c->copy_n;
    }
    t->incompressible -= c->was_marked;
    if (!c->has_record) {
        t->incompressible++;
        return;
    }
    t->values++;
    t->plain_bytes += c->len;
    t->memory_bytes += c->result_n;
    t->saved_bytes += c->memory > c->result_n ? c->memory - c->result_n : 0;
}

/* False: not now. */
static bool
swap_chosen(struct cold_walk *w)
{
    struct shm_tx *tx = &w->engine->tx;
    const struct shm_region *r = tx->region;
    struct shm_place place;
    size_t n;
    struct chosen *all = chosen_of(w, &n);
    if (!shm_tx_begin(tx))
        return false;
    tx->patience_us = PATIENCE_US;
    shm_tx_enter(tx, &(uint16_t){(uint16_t)w->at.shard}, 1);
    tx->patience_us = SHM_LOCK_PATIENT;
    const bool is_current = tx->want == SHM_WANT_NOTHING && r->header->cold.flushes == w->flushes &&
        type_dictionary_current_id(r) == w->dictionary_id;
    for (struct chosen *c = all; c < all + n && tx->want == SHM_WANT_NOTHING; c++)
        c->has_changed = is_current && c->is_due && find_again(w, c, &place) &&
            swap_value(w, c, &place);
    if (tx->want != SHM_WANT_NOTHING) {
        shm_tx_abort(tx);
        return false;
    }
    if (!shm_tx_commit(tx))
        return false;
    for (const struct chosen *c = all; c < all + n; c++) {
        if (c->has_changed)
            count_change(&w->tally, c);
        w->tally.has_skipped |= c->is_due && !c->has_changed;
    }
    return true;
}

/* ---- steps ---- */

static void
clear_chosen(struct cold_walk *w)
{
    buf_clear(&w->chosen, SIZE_MAX);
    buf_clear(&w->copies, SIZE_MAX);
    buf_clear(&w->results, SIZE_MAX);
    w->failures = 0;
}

void
cold_walk_begin(struct cold_walk *w, unsigned shard)
{
    xassert(shard < w->engine->region->nshards);
    w->at.shard = shard;
    begin_database(w, 0);
    clear_chosen(w);
}

enum cold_step
cold_walk_step(struct cold_walk *w)
{
    if (w->failures == 0 && !examine_shard(w))
        return COLD_STEP_LATER;
    if ((w->failures > 0 || prepare_chosen(w)) && !swap_chosen(w)) {
        if (++w->failures < FAILURES_MAX)
            return COLD_STEP_LATER;
        w->tally.has_skipped = true;
    }
    clear_chosen(w);
    return w->at.db == w->engine->region->databases ? COLD_STEP_DONE : COLD_STEP_MORE;
}

void
cold_walk_release(struct cold_walk *w)
{
    buf_destroy(&w->chosen);
    buf_destroy(&w->copies);
    buf_destroy(&w->results);
    buf_destroy(&w->plain);
}
