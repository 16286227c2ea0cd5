/* departure.c - see departure.h.
 *
 * Each worker has a table that it alone adds to. The bit GOES says that MIGRATE is deleting the
 * key. Such a key counts as this server's only if a lookup finds it, which means that the
 * transaction was undone.
 */
#include "runtime/exec/departure.h"

#include <string.h>

#include "lib/base/clock.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/server/remote.h"
#include "shm/shm_crash.h"
#include "shm/index/shm_table.h"
#include "lib/topology/key_rules.h"

#define GOES 1ull
#define TAKEN 2ull /* so that no position looks like a free word */
#define LEFT 4ull  /* its sender has died */

static struct departure_sh *
table_of(const struct control_sh *c, unsigned worker)
{
    return part_of_worker(c, PART_migrate, worker);
}

void
departure_start(struct control_sh *c)
{
    for (unsigned w = 0; w < c->workers; w++)
        memset(table_of(c, w), 0, sizeof(struct departure_sh));
}

void
departure_inherit(struct engine *e)
{
    struct departure_sh *t = table_of(e->control, e->slot);
    atomic_store(&t->unread, 1);
    atomic_store(&t->left, DEPARTURE_LEFT);
    for (unsigned i = 0; i < DEPARTURE_MAX; i++)
        if (atomic_load(&t->key[i]) != 0)
            atomic_fetch_or(&t->key[i], LEFT);
}

/* Lowers `used` past the free words at the end. */
static void
trim_table(struct departure_sh *t)
{
    unsigned used = atomic_load(&t->used);
    while (used > 0 && atomic_load(&t->key[used - 1]) == 0)
        used--;
    atomic_store(&t->used, used);
}

/* Has the other server read all that dead owners of this table have sent? Only the table's present
 * owner has their connections. */
static bool
has_peer_read_all(const struct engine *e, struct departure_sh *t, bool late)
{
    if (t == table_of(e->control, e->slot) && atomic_load(&t->unread) &&
        remote_inherited_ended(late))
        atomic_store(&t->unread, 0);
    return atomic_load(&t->unread) == 0;
}

void
departure_doubt(const struct engine *e, uint64_t position)
{
    if (e->exec.cluster)
        e->exec.cluster->note_in_doubt(e, position);
}

static void
forget_abandoned(const struct engine *e, struct departure_sh *t)
{
    for (unsigned i = 0; i < DEPARTURE_MAX; i++) {
        const uint64_t key = atomic_load(&t->key[i]);
        if (!(key & LEFT))
            continue;
        departure_doubt(e, key);
        atomic_store(&t->key[i], 0);
    }
    has_peer_read_all(e, t, true);
    trim_table(t);
}

void
departure_tick(struct engine *e)
{
    struct departure_sh *t = table_of(e->control, e->slot);
    uint32_t left = atomic_load(&t->left);
    if (left > 0)
        atomic_store(&t->left, left - 1);
    if (left == 1)
        forget_abandoned(e, t);
    has_peer_read_all(e, t, false);
    trim_table(t);
}

void
departure_close(struct engine *e)
{
    if (e->slot < e->control->workers)
        forget_abandoned(e, table_of(e->control, e->slot));
}

static uint64_t
word_of(uint64_t position)
{
    return (position & ~(GOES | LEFT)) | TAKEN;
}

static bool
has_position(uint64_t key, uint64_t position)
{
    return (key & ~(GOES | LEFT)) == word_of(position);
}

/* Finds the key's word in any worker's table *t, except the word `but`. NULL: there is none. */
static _Atomic uint64_t *
find_other(
    const struct engine *e, uint64_t position, const _Atomic uint64_t *but, struct departure_sh **t)
{
    for (unsigned w = 0; w < e->control->workers; w++) {
        *t = table_of(e->control, w);
        unsigned used = atomic_load(&(*t)->used);
        for (unsigned i = 0; i < used && i < DEPARTURE_MAX; i++)
            if (has_position(atomic_load(&(*t)->key[i]), position) && &(*t)->key[i] != but)
                return &(*t)->key[i];
    }
    return NULL;
}

static _Atomic uint64_t *
find_departure(const struct engine *e, uint64_t position)
{
    struct departure_sh *t;
    return find_other(e, position, NULL, &t);
}

bool
departure_is_left(const struct engine *e, uint64_t position)
{
    struct departure_sh *t;
    const _Atomic uint64_t *key = find_other(e, position, NULL, &t);
    bool left = key && (atomic_load(key) & LEFT);
    if (left)
        atomic_store(&t->left, DEPARTURE_LEFT);
    return left;
}

static _Atomic uint64_t *
free_word(struct departure_sh *t)
{
    unsigned i = 0, used = atomic_load(&t->used);
    while (i < used && atomic_load(&t->key[i]) != 0)
        i++;
    if (i == DEPARTURE_MAX)
        return NULL;
    if (i == used)
        atomic_store(&t->used, used + 1);
    return &t->key[i];
}

bool
departure_begin(const struct engine *e, uint64_t position)
{
    struct departure_sh *own = table_of(e->control, e->slot), *t;
    _Atomic uint64_t *key = find_other(e, position, NULL, &t), *before;
    if (!key_may_migrate(key && !((atomic_load(key) & LEFT) && has_peer_read_all(e, t, false))))
        return false;
    if (!key || t != own)
        key = free_word(own);
    if (!key)
        return false;
    atomic_store(key, word_of(position));
    SHM_POINT();
    while ((before = find_other(e, position, key, &t))) {
        uint64_t was = atomic_load(before); /* its owner may be forgetting it right now */
        if (has_position(was, position))
            atomic_compare_exchange_strong(before, &was, 0);
    }
    return true;
}

void
departure_leave(const struct engine *e, uint64_t position)
{
    struct departure_sh *t;
    _Atomic uint64_t *key = find_other(e, position, NULL, &t);
    if (key) {
        atomic_store(&t->left, DEPARTURE_LEFT);
        atomic_fetch_or(key, LEFT);
    }
}

void
departure_goes(const struct engine *e, uint64_t position)
{
    _Atomic uint64_t *key = find_departure(e, position);
    if (key)
        atomic_store(key, word_of(position) | GOES);
    SHM_POINT();
}

void
departure_end(const struct engine *e, uint64_t position)
{
    struct departure_sh *t = table_of(e->control, e->slot);
    unsigned used = atomic_load(&t->used);
    for (unsigned i = 0; i < used; i++)
        if (has_position(atomic_load(&t->key[i]), position))
            atomic_store(&t->key[i], 0);
    trim_table(t);
}

static _Atomic int64_t *
return_time_of(const struct engine *e, uint64_t position)
{
    struct departure_back_sh *back = part_shared(e->control, PART_migrate);
    return &back->ms[position % DEPARTURE_PLACES];
}

void
departure_returns(const struct engine *e, uint64_t position)
{
    _Atomic int64_t *back = return_time_of(e, position);
    int64_t now = clock_ms(), last = atomic_load(back);
    while (last < now && !atomic_compare_exchange_weak(back, &last, now))
        ;
}

bool
departure_has_returned(const struct engine *e, uint64_t position)
{
    int64_t last = atomic_load(return_time_of(e, position));
    return last != 0 && clock_ms() - last < DEPARTURE_BACK_MS;
}

bool
departure_has(const struct engine *e, uint64_t position)
{
    return find_departure(e, position) != NULL;
}

bool
departure_any(const struct control_sh *c)
{
    unsigned n = 0;
    for (unsigned w = 0; w < c->workers; w++)
        n += atomic_load(&table_of(c, w)->used);
    return n > 0;
}

static uint32_t
count_in_slot(const struct engine *e, unsigned slot, uint64_t without_marks)
{
    uint32_t n = 0;
    for (unsigned w = 0; w < e->control->workers; w++) {
        struct departure_sh *t = table_of(e->control, w);
        unsigned used = atomic_load(&t->used);
        for (unsigned i = 0; i < used && i < DEPARTURE_MAX; i++) {
            uint64_t key = atomic_load(&t->key[i]);
            n += key != 0 && !(key & without_marks) && shm_table_keyslot(key) == slot;
        }
    }
    return n;
}

uint32_t
departure_slot_keys(const struct engine *e, unsigned slot)
{
    uint32_t here = *(volatile uint32_t *)&e->region->keyslots[slot];
    return here ? here : count_in_slot(e, slot, 0);
}

uint32_t
departure_count(const struct engine *e, unsigned slot)
{
    return count_in_slot(e, slot, GOES);
}

bool
departure_is_here(const struct engine *e, uint64_t position, bool there)
{
    _Atomic uint64_t *key = find_departure(e, position);
    if (!key)
        return there;
    if (there && (atomic_load(key) & GOES))
        atomic_fetch_and(key, ~GOES);
    return key_is_here(there, !(atomic_load(key) & GOES));
}

int64_t
departure_last_return_ms(const struct engine *e)
{
    struct departure_back_sh *back = part_shared(e->control, PART_migrate);
    int64_t last_ms = 0;
    for (unsigned i = 0; i < DEPARTURE_PLACES; i++) {
        const int64_t ms = atomic_load(&back->ms[i]);
        last_ms = ms > last_ms ? ms : last_ms;
    }
    return last_ms;
}
