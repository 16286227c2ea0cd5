/* channels.c - reads and writes the records of channels (see channels.h).
 *
 * A record is an entry of a tree like a large hash's: the name is its key, its value the parts of
 * the workers, 12 bytes each. A part is overwritten where it lies; a new or an empty one makes a
 * new entry, which leaves out what dead workers had.
 *
 * Process: workers, housekeeper. Locks: CHANNELS. Crash: class T. Fails: tx->want.
 */
#include "runtime/pubsub/channels.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/server/control.h"
#include "shm/tx/shm_lock.h"
#include "shm/index/shm_read.h"
#include "runtime/value/type_string.h"

#define MEND_GROUPS 64u /* scanned in one step */
#define MEND_NAMES 32u  /* corrected in one step */

/* How many clients of a worker listen. */
struct share {
    uint32_t generation; /* of the worker's mailbox: its address */
    uint32_t clients;
    uint16_t slot, unused;
};
_Static_assert(sizeof(struct share) == 12, "parts lie unaligned, without gaps");

#define RECORD_MAX                                                                                 \
    (sizeof(struct shm_entry_sh) + SHM_KEY_INLINE_MAX + SHM_SLOTS_MAX * sizeof(struct share))
_Static_assert(RECORD_MAX <= SHM_BLOCK_MAX, "a record fits a block");

static uint16_t
lock_id(const struct engine *e)
{
    return (uint16_t)shm_region_common(e->region);
}

static uint64_t
position_of(const struct engine *e, const char *name, size_t len)
{
    return shm_table_field_position(e->region, name, len);
}

void
channels_lock(struct engine *e)
{
    if (!shm_tx_holds(&e->tx, lock_id(e)))
        shm_lock_take(e->region, e->slot, lock_id(e));
}

void
channels_unlock(struct engine *e)
{
    if (!shm_tx_holds(&e->tx, lock_id(e)))
        shm_lock_drop(e->region, lock_id(e));
}

/* ---- reading ---- */

static unsigned
parts_of(const struct shm_entry_sh *entry)
{
    return (unsigned)(shm_entry_vlen(entry) / sizeof(struct share));
}

static struct share
part_at(const struct shm_entry_sh *entry, unsigned i)
{
    struct share p;
    memcpy(&p, shm_entry_value(entry) + i * sizeof p, sizeof p);
    return p;
}

static bool
is_alive(const struct engine *e, const struct share *p)
{
    return shm_mail_address(e->region, p->slot).generation == p->generation;
}

static void
add_part(const struct share *p, struct channels_audience *a)
{
    unsigned i = 0;
    a->clients += p->clients;
    while (i < a->n && a->worker[i].slot != p->slot)
        i++;
    if (i == a->n)
        a->worker[a->n++] = (struct shm_mail_address){.slot = p->slot, .generation = p->generation};
}

void
channels_add_entry(
    const struct engine *e, const struct shm_entry_sh *entry, struct channels_audience *a)
{
    for (unsigned i = 0; i < parts_of(entry); i++) {
        struct share p = part_at(entry, i);
        if (is_alive(e, &p))
            add_part(&p, a);
    }
}

/* Under the lock. */
static void
add_locked(struct engine *e, const struct shm_tree *t, const char *name, size_t len,
    struct channels_audience *a)
{
    struct shm_place place;
    if (shm_table_find(t, position_of(e, name, len), name, len, &place))
        channels_add_entry(e, place.entry, a);
}

void
channels_add_listeners(struct engine *e, enum channels_kind kind, const char *name, size_t len,
    struct channels_audience *a)
{
    struct shm_tree t = shm_tree_of_common(e->region, kind);
    uint64_t copy[(RECORD_MAX + 7) / 8];
    if (shm_tx_holds(&e->tx, lock_id(e))) {
        add_locked(e, &t, name, len, a);
        return;
    }
    switch (shm_read_entry(
        &t, position_of(e, name, len), name, len, copy, sizeof copy, SHM_READ_NO_TOUCH, NULL)) {
    case SHM_READ_ABSENT:
        return;
    case SHM_READ_COPIED:
        channels_add_entry(e, (const struct shm_entry_sh *)(const void *)copy, a);
        return;
    case SHM_READ_RETRY:
        channels_lock(e);
        add_locked(e, &t, name, len, a);
        channels_unlock(e);
    }
}

uint64_t
channels_listeners(struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    struct shm_tree t = shm_tree_of_common(e->region, kind);
    struct channels_audience a = {0};
    add_locked(e, &t, name, len, &a);
    return a.clients;
}

/* Returns this worker's count. *stale: the record also has a part of a predecessor whose mailbox
 * was shut. */
static uint32_t
own_part(const struct engine *e, const struct shm_entry_sh *entry, bool *stale)
{
    uint32_t clients = 0;
    for (unsigned i = 0; i < parts_of(entry); i++) {
        struct share p = part_at(entry, i);
        if (p.slot != e->slot)
            continue;
        if (is_alive(e, &p))
            clients = p.clients;
        else
            *stale = true;
    }
    return clients;
}

uint32_t
channels_own_count(struct engine *e, enum channels_kind kind, const char *name, size_t len)
{
    struct shm_tree t = shm_tree_of_common(e->region, kind);
    struct shm_place place;
    bool stale = false;
    channels_lock(e);
    bool found = shm_table_find(&t, position_of(e, name, len), name, len, &place);
    uint32_t clients = found ? own_part(e, place.entry, &stale) : 0;
    channels_unlock(e);
    return clients;
}

/* ---- writing ---- */

bool
channels_enter(struct engine *e)
{
    uint16_t id = lock_id(e);
    if (!shm_tx_holds(&e->tx, id))
        shm_tx_enter(&e->tx, &id, 1);
    return e->tx.want == SHM_WANT_NOTHING;
}

/* Lists the parts that the record must have, and returns their number. */
static unsigned
plan_parts(struct engine *e, const struct shm_entry_sh *entry, uint32_t clients,
    struct share plan[SHM_SLOTS_MAX])
{
    unsigned n = 0;
    for (unsigned i = 0; entry && i < parts_of(entry); i++) {
        struct share p = part_at(entry, i);
        if (p.slot != e->slot && is_alive(e, &p))
            plan[n++] = p;
    }
    if (clients > 0)
        plan[n++] = (struct share){.slot = (uint16_t)e->slot,
            .generation = shm_mail_address(e->region, e->slot).generation,
            .clients = clients};
    return n;
}

/* Overwrites this worker's part where it lies. False: it has none there (or tx->want). */
static bool
overwrite_own_part(struct engine *e, struct shm_entry_sh *entry, uint32_t clients)
{
    for (unsigned i = 0; clients > 0 && i < parts_of(entry); i++) {
        struct share p = part_at(entry, i);
        if (p.slot != e->slot || !is_alive(e, &p))
            continue;
        p.clients = clients;
        return shm_tx_write(&e->tx, shm_entry_value(entry) + i * sizeof p, &p, sizeof p);
    }
    return false;
}

/* Builds a record from a name (klen bytes, or with KEYBLOB a blob's 16) and parts; 0: tx->want. */
static shm_off
build_record(struct engine *e, unsigned flags, const char *key, size_t klen,
    const struct share *parts, unsigned n)
{
    size_t vlen = n * sizeof *parts;
    shm_off off = shm_tx_alloc(&e->tx, lock_id(e), shm_entry_size_for(klen, vlen, false));
    if (off)
        memcpy(shm_entry_build(shm_at(e->region, off), SHM_TYPE_FIELD, TYPE_STRING_RAW, flags, 0,
                   key, klen, vlen, -1),
            parts, vlen);
    return off;
}

static bool
insert_record(struct engine *e, const struct shm_tree *t, const char *name, size_t len,
    const struct share *parts, unsigned n)
{
    struct shm_place place;
    struct shm_blob_sh blob;
    bool is_long = len > SHM_KEY_INLINE_MAX;
    if (is_long && !shm_blob_create(&e->tx, lock_id(e), &blob, name, len))
        return false;
    shm_off off = is_long
        ? build_record(e, SHM_ENTRY_KEYBLOB, (const char *)&blob, sizeof blob, parts, n)
        : build_record(e, 0, name, len, parts, n);
    return off && shm_table_insert(&e->tx, t, position_of(e, name, len), off, &place);
}

/* The new entry takes over the name. */
static bool
replace_record(struct engine *e, struct shm_place *place, const struct share *parts, unsigned n)
{
    struct shm_entry_sh *old = place->entry;
    shm_off off = build_record(e, old->flags, shm_entry_key(old), shm_entry_klen(old), parts, n);
    if (!off || !shm_table_replace(&e->tx, place, off))
        return false;
    shm_tx_free(&e->tx, shm_off_of(e->region, old));
    return true;
}

static bool
set_own_count(
    struct engine *e, const struct shm_tree *t, const char *name, size_t len, uint32_t clients)
{
    struct shm_place place;
    struct share parts[SHM_SLOTS_MAX];
    uint64_t position = position_of(e, name, len);
    bool found = shm_table_find(t, position, name, len, &place);
    if (found && overwrite_own_part(e, place.entry, clients))
        return true;
    unsigned n = plan_parts(e, found ? place.entry : NULL, clients, parts);
    if (!found)
        return n == 0 || insert_record(e, t, name, len, parts, n);
    if (n > 0)
        return replace_record(e, &place, parts, n);
    struct shm_entry_sh *old = place.entry;
    return shm_table_remove(&e->tx, t, position, &place) && shm_entry_free(&e->tx, lock_id(e), old);
}

bool
channels_set_own_count(
    struct engine *e, enum channels_kind kind, const char *name, size_t len, uint32_t clients)
{
    struct shm_tree t = shm_tree_of_common(e->region, kind);
    uint64_t *changes = &e->control->pattern_changes;
    if (kind == CHANNELS_PATTERNS && !shm_tx_set64(&e->tx, changes, *changes + 1))
        return false;
    return set_own_count(e, &t, name, len, clients);
}

/* ---- all of them ----------------------------------------------------------------------------- */

struct record_visitor {
    struct engine *e;
    channels_fn *fn;
    void *arg;
};

static void
visit_record(void *arg, uint64_t position, struct shm_place *p)
{
    const struct record_visitor *each = arg;
    struct channels_audience a = {0};
    (void)position;
    channels_add_entry(each->e, p->entry, &a);
    if (a.clients > 0)
        each->fn(each->arg, p->entry);
}

void
channels_each(struct engine *e, enum channels_kind kind, channels_fn *fn, void *arg)
{
    struct shm_tree t = shm_tree_of_common(e->region, kind);
    struct record_visitor each = {e, fn, arg};
    uint64_t cursor = 0;
    while (shm_table_scan(&t, &cursor, visit_record, &each))
        shm_region_progress(e->region);
}

uint64_t
channels_count(struct engine *e, enum channels_kind kind)
{
    return *(volatile uint64_t *)&shm_tree_of_common(e->region, kind).sh->count;
}

/* ---- after a death --------------------------------------------------------------------------- */

/* Names whose count in the region differs from the worker's own. */
struct mend {
    const struct engine *e;
    enum channels_kind kind;
    channels_known_fn *known;
    unsigned n;
    bool failed;
    size_t len[MEND_NAMES];
    char *name[MEND_NAMES];
};

static void
note_wrong_count(void *arg, uint64_t position, struct shm_place *place)
{
    struct mend *m = arg;
    struct string_view name;
    bool stale = false;
    (void)position;
    uint32_t told = own_part(m->e, place->entry, &stale);
    if ((told == 0 && !stale) || m->n == MEND_NAMES || m->failed)
        return;
    type_string_view_key(&name, m->e->region, place->entry);
    char *text = malloc(name.len + 1);
    m->failed = !text;
    if (m->failed)
        return;
    type_string_copy(&name, 0, text, name.len);
    if (!stale && m->known(m->e, m->kind, text, name.len) == told) {
        free(text);
        return;
    }
    m->name[m->n] = text;
    m->len[m->n++] = name.len;
}

/* Scans some groups of entries, and advances past those whose wrong names were all noted. */
static void
find_wrong_counts(struct engine *e, struct channels_place *at, struct mend *m)
{
    struct shm_tree t = shm_tree_of_common(e->region, at->kind);
    channels_lock(e);
    for (unsigned i = 0; i < MEND_GROUPS; i++) {
        uint64_t cursor = at->cursor;
        bool more = shm_table_scan(&t, &cursor, note_wrong_count, m);
        if (m->n == MEND_NAMES || m->failed)
            break;
        *at = more ? (struct channels_place){at->kind, cursor}
                   : (struct channels_place){at->kind + 1, 0};
        if (!more)
            break;
    }
    channels_unlock(e);
}

static bool
correct_counts(struct engine *e, const struct mend *m)
{
    if (!shm_tx_begin(&e->tx))
        return false;
    bool ok = channels_enter(e);
    for (unsigned i = 0; i < m->n && ok; i++)
        ok = channels_set_own_count(
            e, m->kind, m->name[i], m->len[i], m->known(e, m->kind, m->name[i], m->len[i]));
    if (ok)
        return shm_tx_commit(&e->tx);
    shm_tx_abort(&e->tx);
    return false;
}

bool
channels_mend(struct engine *e, struct channels_place *at, channels_known_fn *known)
{
    struct mend m = {.e = e, .kind = at->kind, .known = known};
    struct channels_place next = *at;
    if (at->kind >= CHANNELS_KINDS)
        return false;
    find_wrong_counts(e, &next, &m);
    if (m.n == 0 || correct_counts(e, &m))
        *at = next;
    for (unsigned i = 0; i < m.n; i++)
        free(m.name[i]);
    return true;
}
