/* test_type_stream.c - random changes of a stream's entries against an array; some transactions
 * are taken back. */
#include "types/stream/type_stream.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "lib/base/rand.h"
#include "tests/unit/shm/fixture.h"
#include "types/stream/type_stream_idmp.h"

#define ENTRIES_MAX 20000u
#define SHARD 0

struct entry {
    struct rdb_id id;
    unsigned value; /* what its field says; LARGE and above: a long one */
    bool deleted;
};
#define LARGE 9900u
#define LARGE_BYTES 20000u

struct model {
    struct entry entry[ENTRIES_MAX];
    unsigned n;
    struct type_stream_facts facts;
};

static struct fixture f;
static struct model model, saved;
static struct type_at at;
static struct type_stream stream;
static struct rand rnd = {{11, 5}};
static char large[LARGE_BYTES];

/* An entry that hangs nowhere: no key is needed here. */
static struct shm_entry_sh *
grow(struct type_at *v, unsigned encoding, size_t vlen)
{
    shm_off off = shm_tx_alloc(v->tx, v->shard, shm_entry_size_for(3, vlen, false));
    cr_assert(off);
    v->entry = shm_at(v->region, off);
    shm_entry_build(v->entry, SHM_TYPE_STREAM, encoding, 0, 0, "key", 3, vlen, -1);
    return v->entry;
}

static void
begin(void)
{
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter(&f.tx, (uint16_t[]){SHARD}, 1);
    if (at.entry)
        type_stream_open(&stream, &at);
}

/* ---- entries ------------------------------------------------------------------------------- */

static size_t
text_of(unsigned value, const char **text, char digits[16])
{
    *text = value >= LARGE ? large : digits;
    return value >= LARGE ? LARGE_BYTES : (size_t)snprintf(digits, 16, "v%u", value);
}

static void
add(void)
{
    struct entry *e = &model.entry[model.n++];
    struct type_stream_fields fields;
    const char *text;
    char digits[16];
    bool same_ms = rand_below(&rnd, 3);
    e->id = model.facts.last;
    e->id.ms += same_ms ? 0 : 1 + rand_below(&rnd, 400);
    e->id.seq = same_ms ? e->id.seq + 1 : rand_below(&rnd, 2);
    e->value = (unsigned)rand_below(&rnd, 10000);
    e->value = e->value >= LARGE && rand_below(&rnd, 3) ? 7 : e->value;
    e->deleted = false;
    size_t n = text_of(e->value, &text, digits);
    type_stream_fields_init(&fields, 1, n + 8);
    type_stream_fields_add(
        &fields, e->value % 10 ? "common" : "other", e->value % 10 ? 6 : 5, text, n);
    cr_assert(type_stream_add(&stream, e->id, &fields));
    type_stream_fields_free(&fields);
    model.facts.last = e->id;
    model.facts.added++;
    model.facts.length++;
}

static void
mark(struct entry *e)
{
    model.facts.length -= !e->deleted;
    e->deleted = true;
}

static void delete (void)
{
    struct entry *e = &model.entry[rand_below(&rnd, model.n)];
    cr_assert_eq(type_stream_delete(&stream, e->id), !e->deleted);
    if (!e->deleted && type_stream_id_compare(e->id, model.facts.deleted) > 0)
        model.facts.deleted = e->id;
    mark(e);
}

static void
trim(void)
{
    struct type_stream_trim how = {.by_id = rand_below(&rnd, 2)};
    uint64_t length = model.facts.length,
             keep = rand_below(&rnd, 8) ? length - length / 10 : length / 3;
    how.max_length = keep;
    how.min_id = model.entry[model.n / 20].id;
    for (unsigned i = 0; i < model.n; i++)
        if (how.by_id ? type_stream_id_compare(model.entry[i].id, how.min_id) < 0
                      : model.facts.length > keep)
            mark(&model.entry[i]);
    cr_assert_eq(type_stream_trim(&stream, &how), (int64_t)(length - model.facts.length));
}

static void
expect_entry(struct type_stream_walk *w, const struct entry *e)
{
    const uint8_t *name, *value;
    const char *text;
    char digits[16];
    size_t n = text_of(e->value, &text, digits);
    cr_assert(w->entry.id.ms == e->id.ms && w->entry.id.seq == e->id.seq && w->entry.fields == 1);
    type_stream_entry_field(&w->node, &w->entry, &name, &value);
    cr_assert_eq(type_elements_compare(
                     NULL, name, e->value % 10 ? "common" : "other", e->value % 10 ? 6 : 5),
        0);
    cr_assert_eq(type_elements_compare(NULL, value, text, n), 0);
}

/* A range, in either direction, is the array's. */
static void
compare_range(struct rdb_id from, struct rdb_id to, bool reverse)
{
    struct type_stream_walk w;
    type_stream_walk_begin(&w, &stream, from, to, reverse);
    for (unsigned k = 0; k < model.n; k++) {
        const struct entry *e = &model.entry[reverse ? model.n - 1 - k : k];
        if (e->deleted || type_stream_id_compare(e->id, from) < 0 ||
            type_stream_id_compare(e->id, to) > 0)
            continue;
        cr_assert(type_stream_walk_next(&w));
        expect_entry(&w, e);
    }
    cr_assert_not(type_stream_walk_next(&w));
    cr_assert_not(w.failed);
    type_stream_walk_end(&w);
}

static void
compare(void)
{
    struct entry *e = model.entry;
    struct rdb_id a = e[rand_below(&rnd, model.n)].id, b = e[rand_below(&rnd, model.n)].id;
    a.seq += rand_below(&rnd, 2);
    model.facts.first = TYPE_STREAM_ID_MIN;
    for (unsigned i = 0; i < model.n && model.facts.length; i++) {
        if (!e[i].deleted) {
            model.facts.first = e[i].id;
            break;
        }
    }
    type_stream_open(&stream, &at);
    cr_assert_eq(memcmp(&stream.facts, &model.facts, sizeof model.facts), 0);
    compare_range(TYPE_STREAM_ID_MIN, TYPE_STREAM_ID_MAX, rand_below(&rnd, 2));
    compare_range(a, b, rand_below(&rnd, 2));
}

static void
create(void)
{
    fixture_open(&f, 64);
    at = (struct type_at){.region = &f.region,
        .tx = &f.tx,
        .shard = SHARD,
        .grow = grow,
        .limits = {.entries = 100, .value = 4096}};
    begin();
    cr_assert(type_stream_create(&stream, &at));
    cr_assert(shm_tx_commit(&f.tx));
}

static void
destroy(void)
{
    begin();
    cr_assert(shm_seq_free(&stream.entries) && shm_seq_free(&stream.names.seq) &&
        shm_seq_free(&stream.pending.seq) && shm_seq_free(&stream.owned.seq));
    uint64_t root;
    memcpy(&root, shm_entry_value(at.entry), sizeof root);
    shm_tx_free(&f.tx, root);
    shm_tx_free(&f.tx, shm_off_of(&f.region, at.entry));
    cr_assert(shm_tx_commit(&f.tx));
    fixture_clear(&f);
    fixture_check(&f);
    fixture_close(&f);
}

/* ---- groups ---------------------------------------------------------------------------------- */

#define GROUPS 3u
#define CONSUMERS 200u
#define IDS 500u

/* Who has the entry `id` of a group pending, and how often it was delivered; 0: nobody. */
static struct {
    unsigned owner[IDS], deliveries[IDS];
} pending[GROUPS];

static struct type_stream_word
word(char text[32], const char *kind, unsigned i)
{
    return (struct type_stream_word){text, (size_t)snprintf(text, 32, "%s%u", kind, i)};
}

static struct type_stream_consumer
consumer_of(const struct type_stream_group *g, unsigned i, char text[32])
{
    struct type_stream_consumer c = {.group = g->self, .name = word(text, "c", i), .seen_ms = i};
    struct type_stream_consumer found;
    if (type_stream_consumer_find(&stream, g->self, c.name, &found))
        return found;
    cr_assert(type_stream_consumer_add(&stream, &c));
    return c;
}

static void
change_group(unsigned i)
{
    char name[32], text[32];
    struct type_stream_group g = {.name = word(name, "g", i), .read = -1};
    if (!type_stream_group_find(&stream, g.name, &g))
        cr_assert(type_stream_group_add(&stream, &g));
    unsigned owner = 1 + (unsigned)rand_below(&rnd, CONSUMERS),
             id = (unsigned)rand_below(&rnd, IDS);
    struct type_stream_consumer c = consumer_of(&g, owner, text);
    struct type_stream_pending p = {.id = {id, 1}, .consumer = c.self, .deliveries = id + owner},
                               old;
    if (rand_below(&rnd, 400) == 0) {
        cr_assert(type_stream_consumer_remove(&stream, &c));
        for (unsigned k = 0; k < IDS; k++)
            pending[i].owner[k] = pending[i].owner[k] == owner ? 0 : pending[i].owner[k];
    } else if (rand_below(&rnd, 3)) {
        cr_assert(type_stream_pending_put(&stream, g.self, &p));
        pending[i].owner[id] = owner;
        pending[i].deliveries[id] = id + owner;
    } else if (type_stream_pending_find(&stream, g.self, p.id, &old)) {
        cr_assert(type_stream_pending_remove(&stream, g.self, &old));
        pending[i].owner[id] = 0;
    }
}

/* The pending entries of one consumer (0: of all) are the array's. */
static void
compare_pending(unsigned i, const struct type_stream_group *g, unsigned owner, uint64_t self)
{
    struct type_stream_pending p;
    struct rdb_id from = TYPE_STREAM_ID_MIN;
    uint64_t n = 0;
    for (unsigned id = 0; id < IDS; id++) {
        if (!pending[i].owner[id] || (owner && pending[i].owner[id] != owner))
            continue;
        cr_assert(type_stream_pending_from(&stream, g->self, self, from, &p));
        cr_assert(p.id.ms == id && p.deliveries == pending[i].deliveries[id]);
        from = p.id;
        type_stream_id_next(&from);
        n++;
    }
    cr_assert_not(type_stream_pending_from(&stream, g->self, self, from, &p));
    cr_assert_eq(
        (self ? type_stream_owned_of(&stream, self) : type_stream_pending_of(&stream, g->self))
            .count,
        n);
}

static void
compare_group(unsigned i)
{
    char name[32], text[32];
    struct type_stream_group g;
    struct type_stream_consumer c;
    if (!type_stream_group_find(&stream, word(name, "g", i), &g))
        return;
    compare_pending(i, &g, 0, 0);
    for (unsigned k = 1; k <= CONSUMERS; k++)
        if (type_stream_consumer_find(&stream, g.self, word(text, "c", k), &c))
            compare_pending(i, &g, k, c.self);
}

Test(type_stream, groups_and_what_they_have_pending)
{
    char name[32];
    struct type_stream_group g;
    create();
    for (unsigned round = 0; round < 3000; round++) {
        begin();
        for (unsigned k = 0; k < 10; k++)
            change_group((unsigned)rand_below(&rnd, GROUPS));
        if (round % 500 == 499 && type_stream_group_find(&stream, word(name, "g", 0), &g)) {
            cr_assert(type_stream_group_remove(&stream, &g));
            memset(&pending[0], 0, sizeof pending[0]);
        }
        cr_assert(shm_tx_commit(&f.tx));
        for (unsigned i = 0; i < GROUPS && round % 100 == 0; i++)
            compare_group(i);
    }
    destroy(); /* finds names that nobody has freed */
}

/* Producers that send once, one each ms, go again: their number does not grow with time. */
Test(type_stream, producers_that_are_silent_go)
{
    const struct type_stream_idmp settings = {.duration_s = 1, .most = 100};
    char producer[32];
    create();
    begin();
    cr_assert(type_stream_idmp_write(&stream, &settings));
    cr_assert(shm_tx_commit(&f.tx));
    for (unsigned ms = 1; ms <= 20000; ms++) {
        if (ms % 100 == 1)
            begin();
        cr_assert(type_stream_idmp_add(&stream, &settings, word(producer, "p", ms),
            (struct type_stream_word){"1", 1}, (struct rdb_id){ms, 0}, ms));
        if (ms % 100 == 0)
            cr_assert(shm_tx_commit(&f.tx));
    }
    uint64_t left = type_stream_idmp_producers(&stream).count;
    cr_assert(left > 1000 && left < 3000, "%lu", (unsigned long)left);
    destroy();
}

static void
add_long(struct rdb_id id, size_t bytes)
{
    struct type_stream_fields fields;
    char *value = calloc(1, bytes);
    type_stream_fields_init(&fields, 1, bytes);
    type_stream_fields_add(&fields, "f", 1, value, bytes);
    cr_assert(type_stream_add(&stream, id, &fields));
    type_stream_fields_free(&fields);
    free(value);
}

/* XADD and XSETID compare ids with these: without private memory too they are what they are. */
Test(type_stream, ends_are_known_without_private_memory)
{
    struct rlimit limit, none;
    create();
    begin();
    add_long((struct rdb_id){3, 1}, 24 << 20);
    add_long((struct rdb_id){4, 2}, 24 << 20);
    cr_assert_eq(getrlimit(RLIMIT_DATA, &limit), 0);
    none = (struct rlimit){.rlim_cur = 1, .rlim_max = limit.rlim_max};
    cr_assert_eq(setrlimit(RLIMIT_DATA, &none), 0);
    struct rdb_id bottom = type_stream_bottom(&stream), top = type_stream_top(&stream);
    cr_assert_eq(setrlimit(RLIMIT_DATA, &limit), 0);
    cr_assert(bottom.ms == 3 && bottom.seq == 1 && top.ms == 4 && top.seq == 2);
    shm_tx_abort(&f.tx);
    destroy();
}

Test(type_stream, random_changes)
{
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (char)rand_next(&rnd);
    create();
    for (unsigned round = 0; round < 3000 && model.n + 200 < ENTRIES_MAX; round++) {
        saved = model;
        begin();
        for (uint64_t k = rand_below(&rnd, 30); k > 0 || model.n == 0; k -= k > 0)
            add();
        for (uint64_t k = rand_below(&rnd, 5); k > 0; k--)
            delete ();
        if (rand_below(&rnd, 50) == 0)
            trim();
        cr_assert(type_stream_store(&stream));
        if (rand_below(&rnd, 4) == 0 && saved.n > 0) {
            shm_tx_abort(&f.tx);
            model = saved;
        } else {
            cr_assert(shm_tx_commit(&f.tx));
        }
        if (round % 20 == 0)
            compare();
    }
    compare();
    destroy();
}
