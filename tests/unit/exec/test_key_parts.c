/* test_key_parts.c - a part that follows keys learns of every change (runtime/server/part.h).
 *
 * The part below takes the place of one in the table (--wrap). It keeps a copy of which keys exist,
 * with their types and lengths, from its four functions alone. After each command the copy must
 * agree with the keyspace.
 */
#include <criterion/criterion.h>

#include "persist/load_key.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/keyspace_flush.h"
#include "runtime/server/part.h"
#include "shm/tx/shm_gate.h"
#include "tests/lib/rig.h"

#define DBS 2u
#define NAMES 26u /* keys are single letters */

struct known {
    const struct type_ops *type; /* NULL: no such key */
    uint64_t length;
    int64_t expiry_ms;
};

static struct rig k;
static struct known copy[DBS][NAMES];
static unsigned loaded, wipes;
static bool refuses;

static struct known
look_up(unsigned db, const char *name, unsigned *shard)
{
    struct cmd c = {.engine = &k.engine};
    struct key_ref ref;
    struct type_at v;
    bool found = keyspace_find_at(
        &c, db, shm_table_position(&k.region, name, 1, false), name, 1, &ref);
    *shard = ref.shard;
    if (!found)
        return (struct known){0};
    type_at_open(&v, &k.region, ref.shard, ref.place.entry);
    const struct type_ops *type = type_row(v.entry);
    return (struct known){type, type->length(&v), shm_entry_expiry(v.entry)};
}

static unsigned
shard_of(unsigned name)
{
    const char letter = (char)('a' + name);
    return shm_region_shard(&k.region, shm_table_position(&k.region, &letter, 1, false));
}

static bool
key_changed(struct cmd *c, const struct key_ref *key, const struct shm_entry_sh *leaving)
{
    unsigned shard;
    cr_assert(c->tx->active && shm_tx_holds(c->tx, key->shard));
    cr_assert(key->db < DBS && key->name_len == 1);
    if (refuses) {
        c->tx->want = SHM_WANT_HEAP;
        return false;
    }
    struct known *known = &copy[key->db][*key->name - 'a'];
    if (leaving) {
        cr_assert_eq(type_row(leaving), known->type, "%c", *key->name);
        *known = (struct known){0};
        return true;
    }
    /* A key loses its value, or its type, only behind a call with `leaving`. */
    struct known now = look_up(key->db, key->name, &shard);
    cr_assert(!known->type || known->type == now.type, "%c", *key->name);
    *known = now;
    return true;
}

static bool
key_loaded(struct cmd *c, const struct key_ref *key)
{
    loaded++;
    return key_changed(c, key, NULL);
}

static bool
db_flushed(struct engine *e, unsigned shard, unsigned db)
{
    if (shard == PART_ALL) {
        wipes++;
        memset(copy, 0, sizeof copy);
        return true;
    }
    cr_assert(db < e->region->databases && shm_tx_holds(&e->tx, shard));
    for (unsigned name = 0; name < NAMES && db < DBS; name++)
        if (shard_of(name) == shard)
            copy[db][name] = (struct known){0};
    return true;
}

static bool
dbs_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    cr_assert(a != b && shm_tx_holds(c->tx, shard));
    for (unsigned name = 0; name < NAMES; name++) {
        if (shard_of(name) != shard)
            continue;
        struct known was = copy[a][name];
        copy[a][name] = copy[b][name];
        copy[b][name] = was;
    }
    return true;
}

const struct part __wrap_part_observing = {.name = "follows keys",
    .key_changed = key_changed,
    .key_loaded = key_loaded,
    .db_flushed = db_flushed,
    .dbs_swapped = dbs_swapped};

static void
expect_agreement(const char *after)
{
    for (unsigned db = 0; db < DBS; db++)
        for (unsigned name = 0; name < NAMES; name++) {
            unsigned shard;
            const char letter = (char)('a' + name);
            const struct known is = look_up(db, &letter, &shard), *known = &copy[db][name];
            cr_assert(is.type == known->type && is.length == known->length &&
                    is.expiry_ms == known->expiry_ms,
                "key %c of database %u after %s", letter, db, after);
        }
}

static void
set_up(void)
{
    rig_open(&k, 24);
}

static void
tear_down(void)
{
    rig_close(&k);
}

TestSuite(key_parts, .init = set_up, .fini = tear_down);

Test(key_parts, commands_of_every_kind)
{
    static const char *const lines[] = {"SET a 1", "SET a @bytes:x:5000", "HSET h f 1",
        "HSET h @pairs:f:0:600", "HDEL h f", "SET h text", "RPUSH l a b", "LMOVE l m LEFT LEFT",
        "LPOP l", "SADD s a b c", "SUNIONSTORE a s", "SINTERSTORE a s n", "ZADD z 1 a",
        "ZUNIONSTORE h 1 z", "SORT s ALPHA STORE h", "XADD x 1-1 f v", "JSON.SET j $ [1]",
        "JSON.SET j $ @json:90", "JSON.DEL j", "BF.ADD b x", "RENAME s t", "RENAME t z",
        "RENAME z m", "COPY m c", "COPY x c REPLACE", "RESTORE c 0 @dump:m REPLACE", "MOVE c 1",
        "SWAPDB 0 1", "SWAPDB 1 1", "FLUSHDB", "SWAPDB 1 0", "PEXPIRE m 100", "PERSIST m",
        "PEXPIRE m 100", "PEXPIRE x 100", "HSET g a 1 b 2", "HPEXPIRE g 100 FIELDS 2 a b",
        "!clock 200", "SADD m new", "!expire", "UNLINK b", "MSET a 1 b 2", "GETDEL a",
        "!talk MULTI | SET a 1 | DEL b | EXEC", "FUNCTION LOAD @library:l:f:g", "FUNCTION FLUSH",
        "FLUSHDB"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        rig_do(&k, lines[i], NULL);
        expect_agreement(lines[i]);
    }
    cr_assert_eq(loaded, 7); /* RENAME, COPY, RESTORE and MOVE */
}

Test(key_parts, a_load_and_a_wipe)
{
    static const char image[] = "\003abc"; /* a string in its RDB form */
    struct load_keys loader;
    struct load_key key = {.position = shm_table_position(&k.region, "h", 1, false),
        .form = RDB_FORM_STRING,
        .expires_ms = -1,
        .idle_s = -1,
        .freq = -1,
        .to = sizeof image - 1};
    rig_do(&k, "HSET h f 1; SET a 1", NULL);
    rdb_string_set(&key.name, "h", 1);
    load_keys_init(&loader, &k.engine, &k.session, image, key.to);
    loader.replace = true;
    cr_assert(shm_tx_begin(&k.engine.tx));
    shm_tx_enter_all(&k.engine.tx);
    cr_assert_eq(load_key(&loader, &key), LOAD_KEY_DONE);
    cr_assert(shm_tx_commit(&k.engine.tx));
    load_keys_free(&loader);
    cr_assert_eq(loaded, 1);
    expect_agreement("a load");
    shm_gate_close(&k.engine.tx);
    shm_gate_load(&k.region);
    keyspace_wipe(&k.engine);
    shm_gate_open(&k.region);
    cr_assert_eq(wipes, 1);
    expect_agreement("a wipe");
}

Test(key_parts, a_part_that_fails_undoes_the_change)
{
    static const char *const lines[] = {"HSET h g 2", "DEL h", "SET h 1", "SET n 1"};
    rig_do(&k, "HSET h f 1", NULL);
    refuses = true;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        struct buf reply = {0};
        rig_do(&k, lines[i], &reply);
        cr_assert(reply.len > 4 && memcmp(reply.data, "-OOM", 4) == 0, "%s", lines[i]);
        buf_destroy(&reply);
        expect_agreement(lines[i]);
    }
}
