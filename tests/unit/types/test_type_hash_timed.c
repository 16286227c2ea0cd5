/* test_type_hash_timed.c - random changes of a hash whose fields expire, in all its encodings, against
 * a plain list; with sweeps that are cut into steps. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/rand.h"
#include "tests/unit/shm/fixture.h"
#include "runtime/value/type_hash_timed.h"
#include "runtime/value/type_value.h"

#define FIELDS 900u
#define NAME 32u
#define ABSENT TYPE_MEMBERS_ABSENT

/* What the hash should hold: when field i expires. */
struct model {
    int64_t expiry[FIELDS];
    unsigned count;
};

struct play {
    struct fixture f;
    struct fixture_value h;
    struct model m;
    struct rand r;
    unsigned fields;
    size_t longest;
    int64_t now_ms;
    struct type_hash_sweep sweep;
};

static size_t
name_of(unsigned i, char name[NAME])
{
    return (size_t)snprintf(name, NAME, "field-%u", i);
}

static void
begin(struct play *p)
{
    uint16_t shard = fixture_shard(&p->f.region, "h");
    cr_assert(shm_tx_begin(&p->f.tx));
    shm_tx_enter(&p->f.tx, &shard, 1);
    fixture_value(&p->f.tx, "h", SHM_TYPE_HASH, &p->h);
    p->h.at.limits = (struct type_limits){.entries = 512, .value = 64};
}

static void
commit(struct play *p)
{
    if (p->h.at.entry && type_hash_length(&p->h.at) == 0)
        cr_assert(fixture_value_delete(&p->h));
    cr_assert(shm_tx_commit(&p->f.tx));
}

static void
set_expiry(struct play *p, unsigned i, int64_t expiry_ms)
{
    p->m.count += (p->m.expiry[i] == ABSENT) - (expiry_ms == ABSENT);
    p->m.expiry[i] = expiry_ms;
}

static int64_t
any_expiry(struct play *p)
{
    return rand_below(&p->r, 3) ? p->now_ms + (int64_t)rand_below(&p->r, 500)
                                : TYPE_MEMBERS_NO_EXPIRY;
}

static void
change(struct play *p)
{
    static char text[70000];
    char name[NAME];
    unsigned i = (unsigned)rand_below(&p->r, p->fields);
    size_t len = name_of(i, name), vlen = rand_below(&p->r, p->longest);
    bool there = p->m.expiry[i] != ABSENT;
    int64_t expiry_ms = any_expiry(p), before = there ? p->m.expiry[i] : TYPE_MEMBERS_NO_EXPIRY;
    begin(p);
    switch (rand_below(&p->r, 6)) {
    case 0:
        if (there)
            cr_assert(type_hash_expire(&p->h.at, name, len, expiry_ms));
        set_expiry(p, i, there ? expiry_ms : ABSENT);
        break;
    case 1:
        cr_assert_eq(p->h.at.entry ? type_hash_delete(&p->h.at, name, len) : 0, there);
        set_expiry(p, i, ABSENT);
        break;
    case 2:
        cr_assert_eq(type_hash_set(&p->h.at, name, len, text, vlen), !there);
        set_expiry(p, i, TYPE_MEMBERS_NO_EXPIRY);
        break;
    case 3:
        cr_assert_eq(
            type_hash_set_until(&p->h.at, name, len, text, vlen, TYPE_MEMBERS_KEEP_EXPIRY), !there);
        set_expiry(p, i, before);
        break;
    default:
        cr_assert_eq(type_hash_set_until(&p->h.at, name, len, text, vlen, expiry_ms), !there);
        set_expiry(p, i, expiry_ms);
    }
    commit(p);
}

static void
see_gone(void *arg, const struct string_view *field)
{
    struct play *p = arg;
    char name[NAME] = "";
    unsigned i;
    type_string_copy(field, 0, name, field->len);
    cr_assert_eq(sscanf(name, "field-%u", &i), 1);
    cr_assert(p->m.expiry[i] >= 0 && p->m.expiry[i] < p->now_ms, "%u goes too early", i);
    set_expiry(p, i, ABSENT);
}

/* One step; others change the hash between steps. True: the sweep is over. */
static bool
sweep_step(struct play *p)
{
    bool more = false;
    begin(p);
    if (p->h.at.entry && type_hash_is_timed(p->h.at.entry))
        cr_assert(type_hash_sweep(&p->h.at, &p->sweep, p->now_ms, see_gone, p, &more));
    if (!more)
        p->sweep = (struct type_hash_sweep){0};
    commit(p);
    return !more;
}

static bool
count(void *arg, const struct string_view *field, const struct string_view *value)
{
    unsigned *n = arg;
    (void)field;
    (void)value;
    ++*n;
    return true;
}

static void
compare(struct play *p)
{
    unsigned shown = 0, seen = 0, scanned = 0;
    int64_t first = SHM_ENTRY_NEVER;
    uint64_t cursor = 0;
    begin(p);
    struct type_at *h = &p->h.at;
    h->now_ms = p->now_ms;
    for (unsigned i = 0; i < p->fields; i++) {
        char name[NAME];
        struct string_view v;
        size_t len = name_of(i, name);
        int64_t expiry_ms = p->m.expiry[i];
        bool there = expiry_ms == TYPE_MEMBERS_NO_EXPIRY || expiry_ms >= p->now_ms;
        shown += there;
        first = expiry_ms >= 0 && expiry_ms < first ? expiry_ms : first;
        cr_assert_eq(type_hash_expiry(h, name, len), there ? expiry_ms : ABSENT);
        cr_assert_eq(h->entry && type_hash_get(h, name, len, &v), there);
    }
    cr_assert_eq(h->entry ? type_hash_length(h) : 0, p->m.count);
    cr_assert_eq(h->entry ? type_hash_shown(h) : 0, shown);
    type_hash_each(h, count, &seen);
    do
        cursor = type_hash_scan(h, cursor, count, &scanned);
    while (cursor);
    cr_assert(seen == shown && scanned == shown);
    if (h->entry && shm_entry_encoding(h->entry) == TYPE_HASH_TIMED_PACK)
        cr_assert_eq(shm_entry_due(h->entry), first, "a pack is due when its first field expires");
    cr_assert(
        !h->entry || shm_entry_due(h->entry) <= first, "a field expires before the hash is due");
    commit(p);
    fixture_check(&p->f);
}

/* `fields` different ones, values shorter than `longest`. */
static void
run(unsigned fields, size_t longest, int steps, const char *encoding)
{
    struct play p = {
        .fields = fields, .longest = longest, .r = {{fields, longest}}, .now_ms = 1000};
    bool met = false;
    fixture_open(&p.f, 60);
    for (unsigned i = 0; i < FIELDS; i++)
        p.m.expiry[i] = ABSENT;
    for (int i = 0; i < steps; i++) {
        change(&p);
        if (i % 16 == 0)
            sweep_step(&p);
        p.now_ms += i % 4 == 0;
        if (i % 199 == 0)
            compare(&p);
        begin(&p);
        met |= p.h.at.entry && strcmp(type_value_encoding_name(p.h.at.entry), encoding) == 0;
        commit(&p);
    }
    cr_assert(met, "it never was a %s", encoding);
    p.now_ms += 1000;
    while (!sweep_step(&p))
        ;
    p.now_ms++; /* what a sweep has passed meanwhile, the next one finds */
    while (!sweep_step(&p))
        ;
    for (unsigned i = 0; i < fields; i++)
        cr_assert(p.m.expiry[i] < 0, "field %u stays", i);
    compare(&p);
    fixture_close(&p.f);
}

static void
copy(struct play *p, const char *from, const char *to)
{
    struct fixture_value source, target;
    cr_assert(shm_tx_begin(&p->f.tx));
    shm_tx_enter_all(&p->f.tx);
    fixture_value(&p->f.tx, to, SHM_TYPE_HASH, &target);
    cr_assert(!target.at.entry || fixture_value_delete(&target));
    fixture_value(&p->f.tx, to, SHM_TYPE_HASH, &target);
    fixture_value(&p->f.tx, from, SHM_TYPE_HASH, &source);
    struct type_take take = {.at = target.at};
    cr_assert(type_value_copy(&take, source.at.entry, source.at.shard));
    cr_assert(shm_tx_commit(&p->f.tx));
}

Test(hash_timed, an_earlier_copy_takes_the_key_during_a_sweep)
{
    struct play p = {.fields = FIELDS, .now_ms = 1000};
    char name[NAME];
    fixture_open(&p.f, 60);
    begin(&p);
    for (unsigned i = 0; i < FIELDS; i++) {
        p.m.expiry[i] = i == 0 ? TYPE_MEMBERS_NO_EXPIRY : p.now_ms - 1;
        p.m.count += type_hash_set_until(&p.h.at, name, name_of(i, name), "v", 1, p.m.expiry[i]);
    }
    commit(&p);
    cr_assert_not(sweep_step(&p));
    const struct model copied = p.m;
    copy(&p, "h", "backup");
    while (p.m.count > FIELDS / 2)
        cr_assert_not(sweep_step(&p));
    copy(&p, "backup", "h");
    p.m = copied;
    for (int sweeps = 0; sweeps < 2; sweeps++) {
        while (!sweep_step(&p))
            ;
        compare(&p);
    }
    cr_assert_eq(p.m.count, 1);
    fixture_close(&p.f);
}

/* The sweep finds nothing where the command has removed a field, and the undo brings that back. */
Test(hash_timed, an_undone_command_leaves_nothing_of_its_sweep)
{
    struct play p = {.fields = FIELDS, .now_ms = 1000, .sweep.in_command = true};
    char name[NAME];
    fixture_open(&p.f, 60);
    begin(&p);
    for (unsigned i = 0; i < FIELDS; i++) {
        p.m.expiry[i] = i == 0 ? p.now_ms - 1 : p.now_ms + 1;
        p.m.count += type_hash_set_until(&p.h.at, name, name_of(i, name), "v", 1, p.m.expiry[i]);
    }
    commit(&p);
    begin(&p);
    cr_assert_eq(type_hash_delete(&p.h.at, name, name_of(0, name)), 1);
    for (bool more = true; more;)
        cr_assert(type_hash_sweep(&p.h.at, &p.sweep, p.now_ms, see_gone, &p, &more));
    shm_tx_abort(&p.f.tx);
    p.sweep = (struct type_hash_sweep){0};
    while (!sweep_step(&p))
        ;
    cr_assert_eq(p.m.count, FIELDS - 1);
    compare(&p);
    fixture_close(&p.f);
}

Test(hash_timed, pack, .timeout = 600)
{
    run(8, 60, 6000, "listpackex");
}
Test(hash_timed, small_tree, .timeout = 600)
{
    run(400, 60, 8000, "listpackex");
}
Test(hash_timed, tree, .timeout = 600)
{
    run(FIELDS, 40, 8000, "hashtable");
}
Test(hash_timed, long_values, .timeout = 600)
{
    run(60, 70000, 2000, "hashtable");
}
