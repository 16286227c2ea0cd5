/* test_type_value.c - the check of an entry names each kind of damage in its value part, and follows
 * no offset that it has not checked. */
#include "runtime/value/type_value.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "runtime/value/type_hash_timed.h"
#include "tests/unit/shm/fixture.h"

static struct fixture f;
static struct fixture_value value;
static char text[20000];
static uint64_t block[SHM_BLOCK_MAX / sizeof(uint64_t)];

static void
begin(void)
{
    fixture_open(&f, 20);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
}

static void
end(void)
{
    shm_tx_abort(&f.tx);
    fixture_close(&f);
}

static bool
is_inside(void *arg, enum shm_ref kind, shm_off off, const void *what)
{
    (void)arg, (void)kind, (void)what;
    cr_assert_lt(off, f.region.bytes);
    return true;
}

static const char *
check(void)
{
    return type_value_check(&f.region, (const void *)block, sizeof block, is_inside, NULL);
}

/* A sound copy of the value's entry, for the caller to spoil. */
static struct shm_entry_sh *
copy(void)
{
    memcpy(block, value.at.entry, shm_entry_bytes(value.at.entry));
    cr_assert_null(check());
    return (struct shm_entry_sh *)block;
}

static void
set_word(size_t at, uint64_t word)
{
    memcpy(shm_entry_value(copy()) + at, &word, sizeof word);
}

static void
expect(const char *words)
{
    const char *wrong = check();
    cr_assert(wrong && strstr(wrong, words), "\"%s\", not \"%s\"", wrong ? wrong : "sound", words);
}

static void
make_hash(unsigned fields, int64_t expiry_ms, unsigned encoding)
{
    char name[16];
    fixture_value(&f.tx, "k", SHM_TYPE_HASH, &value);
    value.at.limits = (struct type_limits){.entries = 512, .value = 64};
    for (unsigned i = 0; i < fields; i++) {
        const size_t len = (size_t)snprintf(name, sizeof name, "f%u", i);
        cr_assert_eq(type_hash_set_until(&value.at, name, len, text, 20, expiry_ms), 1);
    }
    cr_assert_eq(shm_entry_encoding(value.at.entry), encoding);
}

TestSuite(value_check, .init = begin, .fini = end);

Test(value_check, long_string)
{
    struct type_take take = {0};
    struct rdb_piece piece = {.kind = RDB_PIECE_STRING};
    fixture_value(&f.tx, "k", SHM_TYPE_STRING, &value);
    rdb_string_set(&piece.value, text, sizeof text);
    take.at = value.at;
    cr_assert(type_string_ops.take(&take, &piece));
    value.at = take.at;
    copy()->vlen--;
    expect("descriptor has a wrong length");
    set_word(offsetof(struct shm_blob_sh, len), SHM_BLOB_MAX + 1ull);
    expect("exceeds the maximum length");
    copy()->encoding = 15;
    expect("unknown encoding");
}

Test(value_check, chain)
{
    make_hash(300, TYPE_MEMBERS_NO_EXPIRY, TYPE_HASH_CHAIN);
    copy()->vlen--;
    expect("descriptor has a wrong length");
    set_word(offsetof(struct hash_chain_sh, head), f.region.bytes);
    expect("out of bounds");
    set_word(offsetof(struct hash_chain_sh, tail), 0);
    expect("wrong tail");
}

Test(value_check, tree)
{
    make_hash(600, TYPE_MEMBERS_NO_EXPIRY, TYPE_HASH_TREE);
    copy()->vlen--;
    expect("no root block");
    set_word(0, f.region.bytes);
    expect("out of bounds");
}

Test(value_check, fields_that_expire)
{
    make_hash(3, 1000, TYPE_HASH_TIMED_PACK);
    copy()->flags &= (uint8_t)~SHM_ENTRY_MEMBER_TTL;
    expect("disagree");
    copy()->vlen = TYPE_HASH_TIMED_HEAD - 1;
    expect("too short");
}
