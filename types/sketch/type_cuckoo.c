/* type_cuckoo.c - cuckoo filters (see type_cuckoo.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/sketch/type_cuckoo.h"

#include "lib/base/murmur.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"

#define TO_OTHER 0x5bd1e995u
#define SIZE_HEAD 40u /* what RedisBloom counts besides the slots, in CF.INFO */
#define SIZE_TABLE 16u
#define BYTES_PER_STEP 1024u
#define BUCKET_COST 32u /* finding a bucket takes as long as reading so many slots */
#define TABLES_MAX UINT16_MAX
#define READ_VERSION 4u
/* Slots of a table that a deletion tidies away, times the tables in front of it, where it looks for room: some
 * 10 ms. RedisBloom knows no limit. */
#define TIDY_MAX (256u << 10)
#define TIDY_SHARE 0.10 /* so many deleted, beside the items, begin it */

enum head_kind { HEAD_FACTS = 1, HEAD_TABLE = 2 };

/* The heads of the two kinds of sections. T. */
struct facts_sh {
    uint32_t kind, tables;
    uint64_t buckets, items, deleted;
    uint16_t slots, tries, growth, unused[13];
};
struct table_sh {
    uint32_t kind, unused;
    uint64_t buckets, bytes;
    uint64_t unused_too[5];
};
_Static_assert(sizeof(struct facts_sh) == TYPE_FLAT_HEAD, "a section's head");
_Static_assert(sizeof(struct table_sh) == TYPE_FLAT_HEAD, "a section's head");

/* ---- tables ---------------------------------------------------------------------------------- */

struct filter {
    struct type_at *v;
    struct string_view value;
    struct facts_sh facts;
};

/* Where a table's slots lie. */
struct table {
    size_t at;
    uint64_t buckets, bytes;
};

/* Each one has `growth` times as many buckets as the one before, so those that grow are few. */
static struct table
table_number(const struct facts_sh *f, uint32_t number)
{
    struct table t = {2ul * TYPE_FLAT_HEAD, f->buckets, f->buckets * f->slots};
    if (f->growth <= 1) {
        t.at += number * (t.bytes + TYPE_FLAT_HEAD);
        return t;
    }
    for (uint32_t i = 0; i < number && t.at <= TYPE_FLAT_SECTIONS_MAX; i++) {
        t.at += t.bytes + TYPE_FLAT_HEAD;
        t.buckets *= f->growth;
        t.bytes *= f->growth;
    }
    return t;
}

static void
open_filter(struct filter *f, const struct type_at *v)
{
    f->v = (struct type_at *)(uintptr_t)v; /* changed by those alone who got it so */
    type_string_view(&f->value, v->region, v->entry);
    type_string_copy(&f->value, 0, (char *)&f->facts, sizeof f->facts);
}

/* Is there room for a table with this number in a value? */
static bool
table_fits(const struct facts_sh *f, uint32_t number)
{
    if (f->buckets > TYPE_FLAT_SECTIONS_MAX || number >= TABLES_MAX)
        return false;
    struct table t = table_number(f, number);
    return t.bytes <= TYPE_FLAT_SECTIONS_MAX && t.at <= TYPE_FLAT_SECTIONS_MAX - t.bytes;
}

static bool
add_table(struct type_at *v, const struct facts_sh *f, uint32_t number)
{
    struct table t = table_number(f, number);
    struct table_sh head = {.kind = HEAD_TABLE, .buckets = t.buckets, .bytes = t.bytes};
    return type_flat_add(v, (const char *)&head, NULL, head.bytes);
}

/* ---- buckets --------------------------------------------------------------------------------- */

struct marks {
    uint64_t hash[2];
    uint8_t print;
};

static uint64_t
other_hash(uint64_t hash, uint8_t print)
{
    return hash ^ (uint64_t)print * TO_OTHER;
}

static struct marks
marks_of(const char *item, size_t n)
{
    uint64_t hash = murmur_64(item, n, 0);
    uint8_t print = (uint8_t)(hash % 255 + 1);
    return (struct marks){{hash, other_hash(hash, print)}, print};
}

/* The place of the first slot with this print in the bucket of this hash; 0: there is none. */
static size_t
find_slot(const struct filter *f, const struct table *t, uint64_t hash, uint8_t print)
{
    char slots[TYPE_CUCKOO_SLOTS_MAX];
    size_t at = t->at + hash % t->buckets * f->facts.slots;
    type_string_copy(&f->value, at, slots, f->facts.slots);
    const char *found = memchr(slots, print, f->facts.slots);
    return found ? at + (size_t)(found - slots) : 0;
}

static size_t
find_in_table(const struct filter *f, const struct table *t, struct marks m, uint8_t print)
{
    size_t at = find_slot(f, t, m.hash[0], print);
    return at ? at : find_slot(f, t, m.hash[1], print);
}

static bool
set_slot(struct filter *f, size_t at, uint8_t print)
{
    if (!type_flat_write(f->v, at, &print, 1))
        return false;
    type_string_view(&f->value, f->v->region, f->v->entry); /* a hole may have become a block */
    return true;
}

static bool
store_facts(struct filter *f)
{
    return type_flat_write(f->v, 0, &f->facts, sizeof f->facts);
}

uint64_t
type_cuckoo_steps(const struct type_at *v, size_t n)
{
    struct filter f;
    open_filter(&f, v);
    return 1 + (n + 2ul * f.facts.tables * (BUCKET_COST + f.facts.slots)) / BYTES_PER_STEP;
}

uint64_t
type_cuckoo_count(const struct type_at *v, const char *item, size_t n)
{
    struct filter f;
    open_filter(&f, v);
    struct marks m = marks_of(item, n);
    uint64_t count = 0;
    for (uint32_t i = 0; i < f.facts.tables; i++) {
        struct table t = table_number(&f.facts, i);
        for (unsigned h = 0; h < 2; h++) {
            char slots[TYPE_CUCKOO_SLOTS_MAX];
            type_string_copy(
                &f.value, t.at + m.hash[h] % t.buckets * f.facts.slots, slots, f.facts.slots);
            for (unsigned s = 0; s < f.facts.slots; s++)
                count += (uint8_t)slots[s] == m.print;
        }
    }
    return count;
}

/* ---- adding ---------------------------------------------------------------------------------- */

static uint64_t
power_of_two(uint64_t n)
{
    return n <= 1 ? n : 1ull << (64 - __builtin_clzll(n - 1));
}

static enum type_cuckoo_added
grow(struct filter *f)
{
    if (!table_fits(&f->facts, f->facts.tables))
        return TYPE_CUCKOO_TOO_BIG;
    if (!add_table(f->v, &f->facts, f->facts.tables))
        return TYPE_CUCKOO_FAILED;
    f->facts.tables++;
    type_string_view(&f->value, f->v->region, f->v->entry);
    return TYPE_CUCKOO_NEW;
}

/* Swaps the print in a slot of bucket number `bucket` for *print. */
static bool
swap_print(struct filter *f, const struct table *t, uint64_t bucket, uint32_t slot, uint8_t *print)
{
    uint8_t was;
    size_t at = t->at + bucket * f->facts.slots + slot;
    type_string_copy(&f->value, at, (char *)&was, 1);
    bool ok = was == *print || set_slot(f, at, *print);
    *print = was;
    return ok;
}

/* Moves others to their other buckets until there is room, or puts all back. */
static enum type_cuckoo_added
push_in(struct filter *f, const struct table *t, struct marks m)
{
    uint8_t print = m.print;
    uint32_t slot = 0, slots = f->facts.slots;
    uint64_t bucket = m.hash[0] % t->buckets;
    shm_region_progress(f->v->region); /* type_cuckoo_steps cannot foresee this work */
    for (uint32_t i = 0; i < f->facts.tries; i++) {
        if (!swap_print(f, t, bucket, slot, &print))
            return TYPE_CUCKOO_FAILED;
        bucket = other_hash(bucket, print) % t->buckets;
        size_t free = find_slot(f, t, bucket, 0);
        if (free)
            return set_slot(f, free, print) ? TYPE_CUCKOO_NEW : TYPE_CUCKOO_FAILED;
        slot = (slot + 1) % slots;
    }
    for (uint32_t i = 0; i < f->facts.tries; i++) {
        slot = (slot + slots - 1) % slots;
        bucket = other_hash(bucket, print) % t->buckets;
        if (!swap_print(f, t, bucket, slot, &print))
            return TYPE_CUCKOO_FAILED;
    }
    return TYPE_CUCKOO_FULL;
}

/* Into a free slot of a table from this number on; the last one first. */
static enum type_cuckoo_added
put_in(struct filter *f, struct marks m, uint32_t first)
{
    for (uint32_t i = f->facts.tables; i-- > first;) {
        struct table t = table_number(&f->facts, i);
        size_t free = find_in_table(f, &t, m, 0);
        if (free)
            return set_slot(f, free, m.print) ? TYPE_CUCKOO_NEW : TYPE_CUCKOO_FAILED;
    }
    return TYPE_CUCKOO_FULL;
}

enum type_cuckoo_added
type_cuckoo_add(struct type_at *v, const char *item, size_t n, bool once,
    struct type_cuckoo_full full[TYPE_CUCKOO_FULL_KNOWN])
{
    struct filter f;
    if (once && type_cuckoo_count(v, item, n) > 0)
        return TYPE_CUCKOO_THERE;
    open_filter(&f, v);
    struct marks m = marks_of(item, n);
    struct type_cuckoo_full *known = &full[m.hash[0] % TYPE_CUCKOO_FULL_KNOWN];
    uint32_t first = known->hash == m.hash[0] ? known->tables : 0;
    enum type_cuckoo_added added = put_in(&f, m, first);
    if (added == TYPE_CUCKOO_FULL) {
        *known = (struct type_cuckoo_full){m.hash[0], f.facts.tables};
        struct table last = table_number(&f.facts, f.facts.tables - 1);
        added = push_in(&f, &last, m);
    }
    if (added == TYPE_CUCKOO_FULL && f.facts.growth > 0) {
        added = grow(&f);
        if (added == TYPE_CUCKOO_NEW)
            added = put_in(&f, m, 0); /* it has room now */
    }
    if (added != TYPE_CUCKOO_NEW)
        return added;
    f.facts.items++;
    return store_facts(&f) ? TYPE_CUCKOO_NEW : TYPE_CUCKOO_FAILED;
}

/* ---- deleting -------------------------------------------------------------------------------- */

/* Moves what is in a table to those before it. *emptied: all of it. False: tx->want. */
static bool
tidy_table(struct filter *f, uint32_t number, bool *emptied)
{
    struct table from = table_number(&f->facts, number);
    shm_region_progress(f->v->region);
    *emptied = true;
    for (uint64_t i = 0; i < from.bytes; i++) {
        uint8_t print;
        type_string_copy(&f->value, from.at + i, (char *)&print, 1);
        if (!print)
            continue;
        uint64_t bucket = i / f->facts.slots;
        struct marks m = {{bucket, other_hash(bucket, print)}, print};
        size_t free = 0;
        for (uint32_t k = 0; k < number && !free; k++) {
            struct table t = table_number(&f->facts, k);
            free = find_in_table(f, &t, m, 0);
        }
        if (!free)
            *emptied = false;
        else if (!set_slot(f, free, print) || !set_slot(f, from.at + i, 0))
            return false;
    }
    return true;
}

/* Takes the last tables away as long as the others have room for what is in them. */
static bool
tidy(struct filter *f)
{
    bool emptied = true;
    while (f->facts.tables > 1 && emptied) {
        struct table last = table_number(&f->facts, f->facts.tables - 1);
        if (last.bytes * (f->facts.tables - 1) > TIDY_MAX)
            return true;
        if (!tidy_table(f, f->facts.tables - 1, &emptied))
            return false;
        if (!emptied)
            break;
        if (!type_flat_resize(f->v, last.at - TYPE_FLAT_HEAD))
            return false;
        type_string_view(&f->value, f->v->region, f->v->entry);
        f->facts.tables--;
    }
    f->facts.deleted = 0;
    return true;
}

static bool
is_untidy(const struct facts_sh *f)
{
    return f->tables > 1 && (double)f->deleted > (double)f->items * TIDY_SHARE;
}

bool
type_cuckoo_delete(struct type_at *v, const char *item, size_t n, bool *was)
{
    struct filter f;
    open_filter(&f, v);
    struct marks m = marks_of(item, n);
    size_t at = 0;
    for (uint32_t i = f.facts.tables; i-- > 0 && !at;) {
        struct table t = table_number(&f.facts, i);
        at = find_in_table(&f, &t, m, m.print);
    }
    *was = at != 0;
    if (!at)
        return true;
    f.facts.items--;
    f.facts.deleted++;
    if (!set_slot(&f, at, 0) || (is_untidy(&f.facts) && !tidy(&f)))
        return false;
    return store_facts(&f);
}

bool
type_cuckoo_compact(struct type_at *v)
{
    struct filter f;
    open_filter(&f, v);
    return tidy(&f) && store_facts(&f);
}

/* ---- the filter ------------------------------------------------------------------------------ */

static struct facts_sh
plan(uint64_t capacity, uint32_t slots)
{
    uint64_t buckets = power_of_two(capacity / slots);
    return (struct facts_sh){.kind = HEAD_FACTS,
        .tables = 1,
        .buckets = buckets ? buckets : 1,
        .slots = (uint16_t)slots};
}

bool
type_cuckoo_fits(uint64_t capacity, uint32_t slots)
{
    struct facts_sh facts = plan(capacity, slots);
    return table_fits(&facts, 0);
}

bool
type_cuckoo_make(
    struct type_at *v, uint64_t capacity, uint32_t slots, uint32_t tries, uint32_t growth)
{
    struct facts_sh facts = plan(capacity, slots);
    facts.tries = (uint16_t)tries;
    facts.growth = (uint16_t)power_of_two(growth);
    return type_flat_add(v, (const char *)&facts, NULL, 0) && add_table(v, &facts, 0);
}

void
type_cuckoo_info(const struct type_at *v, struct type_cuckoo_info *info)
{
    struct filter f;
    open_filter(&f, v);
    *info = (struct type_cuckoo_info){.buckets = f.facts.buckets,
        .items = f.facts.items,
        .deleted = f.facts.deleted,
        .tables = f.facts.tables,
        .slots = f.facts.slots,
        .tries = f.facts.tries,
        .growth = f.facts.growth,
        .size = SIZE_HEAD + f.facts.tables * SIZE_TABLE + f.value.len -
            (f.facts.tables + 1ul) * TYPE_FLAT_HEAD};
}

/* ---- pieces ---------------------------------------------------------------------------------- */

/* RedisBloom's struct, as its clients store it. */
struct __attribute__((packed)) head {
    uint64_t items, buckets, deleted, tables;
    uint16_t slots, tries, growth;
};
_Static_assert(sizeof(struct head) == TYPE_CUCKOO_HEAD, "RedisBloom's");

void
type_cuckoo_head(const struct type_at *v, char head[TYPE_CUCKOO_HEAD])
{
    struct filter f;
    open_filter(&f, v);
    struct head h = {.items = f.facts.items,
        .buckets = f.facts.buckets,
        .deleted = f.facts.deleted,
        .tables = f.facts.tables,
        .slots = f.facts.slots,
        .tries = f.facts.tries,
        .growth = f.facts.growth};
    memcpy(head, &h, sizeof h);
}

static bool
is_sound(const struct facts_sh *f)
{
    return f->tables > 0 && f->tables <= TABLES_MAX && f->slots > 0 &&
        f->slots <= TYPE_CUCKOO_SLOTS_MAX && f->tries > 0 && (f->growth > 0 || f->tables == 1) &&
        f->growth <= 1 << 15 && f->buckets > 0 && (f->buckets & (f->buckets - 1)) == 0;
}

bool
type_cuckoo_make_from(struct type_at *v, const char head[TYPE_CUCKOO_HEAD])
{
    struct head h;
    memcpy(&h, head, sizeof h);
    struct facts_sh facts = {.kind = HEAD_FACTS,
        .tables = (uint32_t)h.tables,
        .buckets = h.buckets,
        .items = h.items,
        .deleted = h.deleted,
        .slots = h.slots,
        .tries = h.tries,
        .growth = h.growth};
    if (h.tables > TABLES_MAX || !is_sound(&facts) || !table_fits(&facts, facts.tables - 1))
        return false;
    bool ok = type_flat_add(v, (const char *)&facts, NULL, 0);
    for (uint32_t i = 0; ok && i < facts.tables; i++)
        ok = add_table(v, &facts, i);
    return ok;
}

bool
type_cuckoo_piece(const struct type_at *v, uint64_t at, size_t *place, size_t *from, size_t *n)
{
    struct filter f;
    open_filter(&f, v);
    for (uint32_t i = 0; i < f.facts.tables; i++) {
        struct table t = table_number(&f.facts, i);
        if (at < t.bytes) {
            *place = t.at + at;
            *from = at;
            *n = t.bytes - at;
            return true;
        }
        at -= t.bytes;
    }
    return false;
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool
section(
    const char head[TYPE_FLAT_HEAD], enum type_flat_side side, struct type_sink *to, uint64_t *n)
{
    struct facts_sh f;
    struct table_sh t;
    memcpy(&f, head, sizeof f);
    memcpy(&t, head, sizeof t);
    *n = f.kind == HEAD_FACTS ? 0 : t.bytes;
    if (side == TYPE_FLAT_AFTER)
        return true;
    if (f.kind == HEAD_TABLE)
        return type_module_give_number(to, t.buckets);
    return type_module_give_number(to, f.tables) && type_module_give_number(to, f.buckets) &&
        type_module_give_number(to, f.items) && type_module_give_number(to, f.deleted) &&
        type_module_give_number(to, f.slots) && type_module_give_number(to, f.tries) &&
        type_module_give_number(to, f.growth);
}

/* What comes, in this order; then each table's buckets and slots. */
enum { AT_TABLES, AT_BUCKETS, AT_ITEMS, AT_DELETED, AT_SLOTS, AT_TRIES, AT_GROWTH, AT_TABLE };

static struct facts_sh
facts_of(const uint64_t n[AT_TABLE])
{
    return (struct facts_sh){.kind = HEAD_FACTS,
        .tables = (uint32_t)n[AT_TABLES],
        .buckets = n[AT_BUCKETS],
        .items = n[AT_ITEMS],
        .deleted = n[AT_DELETED],
        .slots = (uint16_t)n[AT_SLOTS],
        .tries = (uint16_t)n[AT_TRIES],
        .growth = (uint16_t)n[AT_GROWTH]};
}

static bool
take_facts(struct type_take *t, const uint64_t n[AT_TABLE])
{
    struct facts_sh f = facts_of(n);
    return n[AT_TABLES] <= TABLES_MAX && n[AT_SLOTS] <= UINT16_MAX && n[AT_TRIES] <= UINT16_MAX &&
        n[AT_GROWTH] <= UINT16_MAX && is_sound(&f) && table_fits(&f, f.tables - 1) &&
        type_flat_add(&t->at, (const char *)&f, NULL, 0);
}

/* Tables have the sizes that follow from the facts (CVE-2026-25589). */
static bool
take_table(struct type_take *t, const struct rdb_piece *p, uint64_t part)
{
    struct facts_sh f = facts_of((const uint64_t *)(void *)t->gathered.data);
    if (p->part == RDB_MODULE_EOF)
        return part == f.tables * 2ull;
    if (part >= f.tables * 2ull)
        return false;
    struct table table = table_number(&f, (uint32_t)(part / 2));
    if (part % 2 == 0)
        return p->part == RDB_MODULE_UINT && p->count == table.buckets;
    struct table_sh head = {.kind = HEAD_TABLE, .buckets = table.buckets, .bytes = table.bytes};
    return p->part == RDB_MODULE_STRING && p->value.len == table.bytes &&
        type_flat_add(&t->at, (const char *)&head, rdb_string_bytes(&p->value), table.bytes);
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    uint64_t part = t->state[0]++;
    if (part >= AT_TABLE)
        return take_table(t, p, part - AT_TABLE);
    if (p->part != RDB_MODULE_UINT || t->version != READ_VERSION)
        return false;
    buf_append(&t->gathered, &p->count, sizeof p->count);
    if (buf_failed(&t->gathered)) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    return part < AT_GROWTH || take_facts(t, (const uint64_t *)(void *)t->gathered.data);
}

/* ---- the row --------------------------------------------------------------------------------- */

const struct type_ops type_cuckoo_ops = {
    .name = "MBbloomCF",
    .module = {"MBbloomCF", READ_VERSION},
    .encoding = TYPE_FLAT_ENCODINGS,
    .length = type_flat_length,
    .give = type_flat_give,
    .take = take,
    .exceeds = type_flat_exceeds,
    .section = section,
};
