/* type_dictionary.c - see type_dictionary.h.
 *
 * Loaders read the table without locks while one of them adds to it. So `current` is stored after
 * the table, and loaded before it.
 */
#include "runtime/value/type_dictionary.h"

#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "shm/alloc/shm_account.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_crash.h"
#include "shm/shm_cut.h"
#include "shm/shm_upgrade.h"
#include "shm/tx/shm_lock.h"

static struct {
    uint64_t removals; /* as in the region when it was made */
    struct cold_dictionary *dictionary;
} copies[1 + SHM_DICTIONARIES]; /* by number */
static uint32_t copied;         /* the set of those that are in use */

static struct shm_dictionary_sh *
place_of(const struct shm_region *r, unsigned number)
{
    xassert(type_dictionary_bit(number));
    return (struct shm_dictionary_sh *)shm_at(r, r->header->cold.table) + number - 1;
}

unsigned
type_dictionary_current(const struct shm_region *r)
{
    /* pairs with the fence in type_dictionary_add */
    return __atomic_load_n(&r->header->cold.current, __ATOMIC_ACQUIRE);
}

uint64_t
type_dictionary_current_id(const struct shm_region *r)
{
    return type_dictionary_current(r) == COLD_NO_DICTIONARY
        ? 0
        : __atomic_load_n(&r->header->cold.additions, __ATOMIC_RELAXED);
}

uint32_t
type_dictionary_set(const struct shm_region *r)
{
    return __atomic_load_n(&r->header->cold.live, __ATOMIC_RELAXED);
}

static uint32_t
retired_set(const struct shm_region *r)
{
    return __atomic_load_n(&r->header->cold.retired, __ATOMIC_RELAXED);
}

static bool
is_stored(const struct shm_region *r, unsigned number)
{
    return (type_dictionary_set(r) | retired_set(r)) & type_dictionary_bit(number);
}

/* ---- private copies ---- */

bool
type_dictionary_is_copied(const struct shm_region *r, unsigned number)
{
    return number == COLD_NO_DICTIONARY ||
        ((copied & type_dictionary_bit(number)) &&
            copies[number].removals ==
                __atomic_load_n(&r->header->cold.removals, __ATOMIC_RELAXED));
}

struct cold_dictionary *
type_dictionary_private(unsigned number)
{
    return copied & type_dictionary_bit(number) ? copies[number].dictionary : NULL;
}

static void
drop_copy(unsigned number)
{
    cold_dictionary_destroy(type_dictionary_private(number));
    copied &= ~type_dictionary_bit(number);
}

void
type_dictionary_forget(const struct shm_region *r)
{
    for (unsigned number = 1; copied != 0 && number <= SHM_DICTIONARIES; number++)
        if (!type_dictionary_is_copied(r, number))
            drop_copy(number);
}

/* The checksum matters to writers: no other process could read what they pack with a copy that
 * differs from its own. */
enum cold_unpacked
type_dictionary_copy(const struct shm_region *r, unsigned number)
{
    if (type_dictionary_is_copied(r, number))
        return COLD_UNPACKED;
    drop_copy(number);
    if (!is_stored(r, number))
        return COLD_DAMAGED;
    const struct shm_dictionary_sh *sh = place_of(r, number);
    const size_t n = sh->bytes.len;
    if (n == 0 || n > COLD_DICTIONARY_MAX_BYTES)
        return COLD_DAMAGED;
    char *bytes = malloc(n);
    if (!bytes)
        return COLD_NO_MEMORY;
    shm_blob_read(r, &sh->bytes, 0, bytes, n);
    const bool is_sound = (uint32_t)XXH3_64bits(bytes, n) == sh->checksum;
    copies[number].dictionary = is_sound ? cold_dictionary_create(bytes, n, number) : NULL;
    copies[number].removals = r->header->cold.removals;
    free(bytes);
    if (!copies[number].dictionary)
        return is_sound ? COLD_NO_MEMORY : COLD_DAMAGED;
    copied |= type_dictionary_bit(number);
    return COLD_UNPACKED;
}

/* ---- changes ---- */

bool
type_dictionary_begin(struct shm_tx *tx, uint16_t shard, uint32_t patience_us)
{
    if (!shm_tx_begin(tx))
        return false;
    tx->patience_us = patience_us;
    if (tx->bare) /* the other shards are other loaders' */
        shm_tx_enter(tx, &shard, 1);
    else
        shm_tx_enter_all(tx);
    tx->patience_us = SHM_LOCK_PATIENT;
    if (tx->want == SHM_WANT_NOTHING)
        return true;
    shm_tx_abort(tx);
    return false;
}

static bool
make_table(struct shm_tx *tx, unsigned shard)
{
    struct shm_cold_sh *cold = &tx->region->header->cold;
    if (cold->table)
        return true;
    const shm_off table = shm_tx_alloc(
        tx, shard, SHM_DICTIONARIES * sizeof(struct shm_dictionary_sh));
    return table && shm_tx_set64(tx, &cold->table, table) &&
        shm_tx_set32(tx, &cold->table_shard, shard);
}

/* The table may lie in another loader's shard. A load notes nothing, and only this one writes. */
static bool
fill_place(struct shm_tx *tx, unsigned number, const struct shm_dictionary_sh *new)
{
    struct shm_dictionary_sh *place = place_of(tx->region, number);
    if (!tx->bare && !shm_tx_note(tx, place, sizeof *place))
        return false;
    *place = *new;
    return true;
}

bool
type_dictionary_add(struct shm_tx *tx, unsigned shard, const char *bytes, size_t n)
{
    struct shm_cold_sh *cold = &tx->region->header->cold;
    struct shm_dictionary_sh new = {.checksum = (uint32_t)XXH3_64bits(bytes, n), .shard = shard};
    unsigned number = 1;
    xassert(shm_upgrade_allows_cold(tx->region) && n > 0 && n <= COLD_DICTIONARY_MAX_BYTES);
    while (is_stored(tx->region, number))
        number++;
    if (number > SHM_DICTIONARIES)
        return false;
    const unsigned payer = shm_account_pay(tx, SHM_PAYER_NONE);
    const bool stored = make_table(tx, shard) && shm_blob_create(tx, shard, &new.bytes, bytes, n) &&
        fill_place(tx, number, &new) &&
        shm_tx_set32(tx, &cold->live, cold->live | type_dictionary_bit(number));
    shm_account_pay(tx, payer);
    atomic_thread_fence(memory_order_release); /* pairs with type_dictionary_current */
    SHM_POINT();
    return stored && shm_tx_set32(tx, &cold->current, number) &&
        shm_tx_set64(tx, &cold->additions, cold->additions + 1);
}

bool
type_dictionary_retire(struct shm_tx *tx, uint32_t set)
{
    struct shm_cold_sh *cold = &tx->region->header->cold;
    set &= cold->live;
    xassert(!(set & type_dictionary_bit(cold->current)));
    return shm_tx_set32(tx, &cold->live, cold->live & ~set) &&
        shm_tx_set32(tx, &cold->retired, cold->retired | set) && type_dictionary_collect(tx);
}

static bool
has_keys(const struct shm_region *r)
{
    for (unsigned shard = 0; shard < r->nshards; shard++)
        for (unsigned db = 0; db < r->databases; db++)
            if (shm_region_dbroot(r, shard, db)->tree.count > 0)
                return true;
    return false;
}

bool
type_dictionary_flush(struct shm_tx *tx)
{
    struct shm_cold_sh *cold = &tx->region->header->cold;
    if (!shm_upgrade_allows_cold(tx->region) || has_keys(tx->region))
        return true;
    return shm_tx_set64(tx, &cold->flushes, cold->flushes + 1) &&
        shm_tx_set32(tx, &cold->current, COLD_NO_DICTIONARY) &&
        type_dictionary_retire(tx, TYPE_DICTIONARY_ALL);
}

bool
type_dictionary_has_garbage(const struct shm_region *r)
{
    return retired_set(r) != 0 && !shm_cut_has_leavings(r);
}

bool
type_dictionary_collect(struct shm_tx *tx)
{
    struct shm_cold_sh *cold = &tx->region->header->cold;
    if (!type_dictionary_has_garbage(tx->region))
        return true;
    const unsigned payer = shm_account_pay(tx, SHM_PAYER_NONE);
    bool ok = true;
    for (unsigned number = 1; ok && number <= SHM_DICTIONARIES; number++) {
        const struct shm_dictionary_sh *sh = place_of(tx->region, number);
        ok = !(cold->retired & type_dictionary_bit(number)) ||
            shm_blob_free(tx, sh->shard, &sh->bytes);
    }
    shm_account_pay(tx, payer);
    return ok && shm_tx_set32(tx, &cold->retired, 0) &&
        shm_tx_set64(tx, &cold->removals, cold->removals + 1);
}
