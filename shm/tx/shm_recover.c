/* shm_recover.c - undo, redo, and who finishes whose journal (see shm_recover.h for the rule).
 *
 * Process: any that takes a lock after a death; the recoverer that the master forks; a process's own abort.
 * Locks: shm_recover_lock is called with the lock in question held and takes recover locks one by one.
 * Crash: undo and redo are repeatable from the start; the journal stays as it is until IDLE.
 * Fails: a journal that makes no sense (three deaths on it) is not followed: its shards are switched off. A shard whose
 * heads (lists of spans, roots) make no sense after a recovery, or in which the housekeeper dies of faults again and again, likewise.
 */
#include "shm/tx/shm_recover.h"

#include <linux/futex.h>
#include <string.h>

#include "lib/base/clock.h"
#include "shm/shm_crash.h"
#include "shm/shm_damage.h"
#include "shm/shm_heads.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_mail.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_wipe.h"

/* ---- where records lie ----------------------------------------------------------------------------- */

/* A span that a journal names. What a damaged one names instead must not be taken for records. */
static void *
span_at(const struct shm_region *r, uint64_t off)
{
    xassert(off >= r->header->off_extents && off < r->bytes);
    return shm_at(r, off);
}

_Atomic uint64_t *
shm_recover_undo_link(const struct shm_region *r, const struct shm_journal_sh *j, uint64_t link)
{
    xassert(link < SHM_UNDO_LINKS_MAX);
    if (link < SHM_UNDO_CHAIN_MAX)
        return (_Atomic uint64_t *)(uintptr_t)&j->undo_chain[link];
    link -= SHM_UNDO_CHAIN_MAX;
    return (_Atomic uint64_t *)span_at(r, atomic_load(&j->undo_list[link / SHM_UNDO_PER_LIST])) + link % SHM_UNDO_PER_LIST;
}

void *
shm_recover_undo_at(const struct shm_region *r, const struct shm_journal_sh *j, uint64_t pos)
{
    if (pos < SHM_UNDO_FIXED)
        return (uint8_t *)(uintptr_t)j->undo + pos;
    uint64_t link = (pos - SHM_UNDO_FIXED) / SHM_SPAN_BYTES;
    return (char *)span_at(r, atomic_load(shm_recover_undo_link(r, j, link))) + (pos - SHM_UNDO_FIXED) % SHM_SPAN_BYTES;
}

struct shm_redo_sh *
shm_recover_redo_at(const struct shm_region *r, const struct shm_journal_sh *j, uint64_t i)
{
    if (i < SHM_REDO_FIXED)
        return (struct shm_redo_sh *)(uintptr_t)&j->redo[i];
    uint64_t link = (i - SHM_REDO_FIXED) / SHM_REDO_PER_SPAN;
    xassert(link < SHM_REDO_CHAIN_MAX);
    return (struct shm_redo_sh *)span_at(r, atomic_load(&j->redo_chain[link])) + (i - SHM_REDO_FIXED) % SHM_REDO_PER_SPAN;
}

/* ---- undo and redo --------------------------------------------------------------------------------- */

void
shm_recover_undo(struct shm_region *r, struct shm_journal_sh *j, uint64_t from, uint64_t to)
{
    for (uint64_t pos = from; pos > to;) {
        uint64_t header, len, room;
        shm_region_progress(r);
        memcpy(&header, shm_recover_undo_at(r, j, pos - 8), 8);
        len = header & ((1u << SHM_UNDO_LEN_BITS) - 1);
        room = (len + 7) / 8 * 8 + 8;
        xassert(room <= pos);
        shm_off off = header >> SHM_UNDO_LEN_BITS;
        if (off) {
            xassert(off + len <= r->bytes);
            SHM_POINT();
            memcpy(shm_at(r, off), shm_recover_undo_at(r, j, pos - room), len);
            SHM_POINT();
        }
        pos -= room;
    }
}

static void
redo_store(struct shm_region *r, shm_off word, uint64_t value)
{
    xassert(word % 8 == 0);
    SHM_POINT();
    atomic_store_explicit((_Atomic uint64_t *)shm_at(r, word), value, memory_order_release);
    SHM_POINT();
}

void
shm_recover_redo(struct shm_region *r, struct shm_journal_sh *j)
{
    uint64_t n = atomic_load(&j->redo_count);
    for (uint64_t i = 0; i < n; i++) {
        const struct shm_redo_sh *item = shm_recover_redo_at(r, j, i);
        if (item->span & SHM_REDO_STORE)
            redo_store(r, item->span & ~SHM_REDO_STORE, item->to);
        else
            shm_span_swap(r, item->span, item->from, item->to); /* false: done already, by us or by one who died */
    }
}

/* ---- finishing a dead one's journal ----------------------------------------------------------------- */

static bool
committed(const struct shm_region *r, unsigned slot, const struct shm_journal_sh *j)
{
    if (atomic_load_explicit(&j->state, memory_order_acquire) == SHM_JOURNAL_COMMITTED)
        return true;
    return atomic_load(&j->logged) && atomic_load(&r->rings[slot].head) == atomic_load(&j->commit_pos);
}

/* What the dead one's commit stores per shard after its commit point. */
static void
settle_tickets(struct shm_region *r, const struct shm_journal_sh *j)
{
    uint64_t ticket = atomic_load(&j->ticket);
    for (unsigned id = 0; ticket && id < r->nshards; id++) {
        bool held = atomic_load(&j->held[id / 64]) >> (id % 64) & 1;
        if (held && atomic_load(&r->locks[id].last_ticket) < ticket)
            atomic_store(&r->locks[id].last_ticket, ticket);
    }
}

/* ---- quarantine ------------------------------------------------------------------------------------------ */

static void
check_heads(struct shm_region *r, unsigned shard)
{
    if (!shm_heads_check(r, shard))
        shm_damage_switch_off(r, shard, SHM_DAMAGE_CHECK);
}

/* The slot's owner has died of a fault while it held this shard's lock, which the caller has or knows to be dead. A bug can crash any
 * process on sound data, and a region that counts as damaged may cost writes. So only the housekeeper's crashes switch a shard off:
 * it dies in the check that would decide, or can do none of its other work. */
static void
note_fault(struct shm_region *r, unsigned shard, unsigned slot)
{
    struct shm_lock_sh *l = &r->locks[shard];
    uint64_t now_ms = (uint64_t)clock_ms();
    if (now_ms - atomic_load(&l->faults_ms) > SHM_FAULTS_WINDOW_MS) {
        atomic_store(&l->faults_ms, now_ms);
        atomic_store(&l->faults, 0);
    }
    const bool is_housekeeper = atomic_load(&r->slots[slot].kind) == SHM_PROC_HOUSEKEEPER;
    if (is_housekeeper || atomic_load(&l->faults) < SHM_FAULTS_READONLY)
        atomic_fetch_add(&l->faults, 1);
    const uint32_t faults = atomic_load(&l->faults);
    shm_damage_suspect(r, shard, SHM_SUSPECT_CRASH);
    if (is_housekeeper && faults >= SHM_FAULTS_OFF)
        shm_damage_switch_off(r, shard, SHM_DAMAGE_CRASHES);
    else if (faults >= SHM_FAULTS_READONLY && atomic_load(&l->state) == SHM_SHARD_ON)
        atomic_store(&l->state, SHM_SHARD_READONLY);
}

/* Calls fn for each shard whose lock the slot's owner held in its transaction. */
static void
each_held(struct shm_region *r, unsigned slot, void (*fn)(struct shm_region *r, unsigned shard, unsigned slot))
{
    const struct shm_journal_sh *j = shm_region_journal(r, slot);
    for (unsigned id = 0; id < r->nshards; id++)
        if (atomic_load(&j->held[id / 64]) >> (id % 64) & 1)
            fn(r, id, slot);
}

static void
give_up_journal(struct shm_region *r, unsigned shard, unsigned slot)
{
    (void)slot;
    shm_damage_switch_off(r, shard, SHM_DAMAGE_JOURNAL);
}

/* A slot without an heir whose process left last words (a fatal signal, a broken assertion), other than one whose journal told which
 * shards it held; r->nslots: none. A death from outside (SIGKILL) says nothing about the data. */
static unsigned
slot_dead_of_fault(const struct shm_region *r)
{
    for (unsigned slot = 0; slot < r->nslots; slot++)
        if (((uint32_t)r->slots[slot].life.__data.__lock & FUTEX_OWNER_DIED) && r->slots[slot].panic[0] &&
            !atomic_load(&r->slots[slot].fault_counted))
            return slot;
    return r->nslots;
}

/* The slot's owner has crashed outside of a transaction: it may have been reading, under locks that nobody has taken since. Other
 * processes repeat their work, so their crashes count. A client's read that crashes workers must not cost a sound shard. */
static void
note_crashed_reader(struct shm_region *r, unsigned slot)
{
    const uint32_t kind = atomic_load(&r->slots[slot].kind);
    const unsigned rendered = kind == SHM_PROC_PERSISTER ? shm_damage_rendered(r) : SHM_DAMAGE_NO_SHARD;
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        if (shard != rendered && !((uint32_t)r->locks[shard].mutex.__data.__lock & FUTEX_OWNER_DIED))
            continue;
        if (kind == SHM_PROC_WORKER)
            shm_damage_suspect(r, shard, SHM_SUSPECT_CRASH);
        else
            note_fault(r, shard, slot);
    }
}

/* ---- one journal ----------------------------------------------------------------------------------------- */

/* Needs the journal's recover lock. */
static void
finish(struct shm_region *r, unsigned slot, struct shm_journal_sh *j)
{
    if (r->slots[slot].panic[0] && !atomic_exchange(&r->slots[slot].fault_counted, 1))
        each_held(r, slot, note_fault);
    if (atomic_fetch_add(&j->follows, 1) >= SHM_FOLLOWS_MAX) {
        each_held(r, slot, give_up_journal);
        atomic_store(&j->undone, (uint32_t)j->transactions); /* nobody is told that it was done */
    } else if (committed(r, slot, j)) {
        settle_tickets(r, j);
        shm_recover_redo(r, j);
    } else {
        shm_recover_undo(r, j, atomic_load(&j->undo_bytes), 0);
        atomic_store(&j->undone, (uint32_t)j->transactions);
    }
    SHM_POINT();
    atomic_store_explicit(&j->state, SHM_JOURNAL_IDLE, memory_order_release);
    SHM_POINT();
}

static bool
claims(const struct shm_journal_sh *j, unsigned id)
{
    if (atomic_load_explicit(&j->state, memory_order_acquire) == SHM_JOURNAL_IDLE)
        return false;
    return atomic_load_explicit(&j->held[id / 64], memory_order_acquire) >> (id % 64) & 1;
}

/* Finishes the journals that claim the lock; true if there was one. */
static bool
finish_claims(struct shm_region *r, unsigned slot, unsigned id)
{
    bool any = false;
    for (unsigned other = 0; other < r->nslots; other++) {
        struct shm_journal_sh *j = shm_region_journal(r, other);
        if (other == slot || !claims(j, id))
            continue;
        any = true;
        SHM_POINT();
        shm_lock_take_plain(&j->recover, &r->slots[slot].progress);
        SHM_POINT();
        if (claims(j, id)) /* somebody may have finished it while this one waited */
            finish(r, other, j);
        pthread_mutex_unlock(&j->recover);
        SHM_POINT();
    }
    return any;
}

void
shm_recover_lock(struct shm_region *r, unsigned slot, unsigned id)
{
    bool any = finish_claims(r, slot, id);
    if (id >= r->nshards)
        return;
    const unsigned reader = any ? r->nslots : slot_dead_of_fault(r); /* no journal tells of it */
    if (reader < r->nslots)
        note_fault(r, id, reader);
    check_heads(r, id);
}

/* The journal of a dead process, under its recover lock. */
static void
finish_slot(struct shm_region *r, unsigned slot)
{
    struct shm_journal_sh *j = shm_region_journal(r, slot);
    if (atomic_load_explicit(&j->state, memory_order_acquire) != SHM_JOURNAL_IDLE)
        finish(r, slot, j);
    else if (r->slots[slot].panic[0] && !atomic_exchange(&r->slots[slot].fault_counted, 1))
        note_crashed_reader(r, slot);
}

/* Words of its own that others look at. */
static void
quiet_slot(struct shm_region *r, unsigned slot)
{
    atomic_store(&r->slots[slot].epoch, SHM_EPOCH_QUIESCENT);
    atomic_store(&r->header->private_bytes[slot], 0);
}

bool
shm_recover_slot(struct shm_region *r, unsigned slot, uint32_t generation)
{
    struct shm_journal_sh *j = shm_region_journal(r, slot);
    shm_lock_take_plain(&j->recover, NULL);
    bool same = atomic_load(&r->slots[slot].generation) == generation;
    if (same) {
        finish_slot(r, slot);
        shm_span_sweep(r, slot); /* only now: the undo log may lie in claimed spans */
        quiet_slot(r, slot);
    }
    pthread_mutex_unlock(&j->recover);
    return same;
}

void
shm_recover_data(struct shm_region *r)
{
    for (unsigned slot = 0; slot < r->nslots; slot++) {
        finish_slot(r, slot);
        quiet_slot(r, slot);
    }
    shm_span_sweep(r, SHM_SPAN_SWEEP_ALL); /* once: it looks at every span */
    shm_span_recount(r);
    for (unsigned shard = 0; shard < r->nshards; shard++) {
        struct shm_lock_sh *l = &r->locks[shard];
        atomic_store(&l->faults, 0);
        check_heads(r, shard);
        if (atomic_load(&l->state) == SHM_SHARD_READONLY)
            atomic_store(&l->state, SHM_SHARD_ON); /* another try; what is OFF stays so, its structure is unknown */
    }
}

bool
shm_recover_keeps_users(const struct shm_region *r)
{
    const unsigned common = shm_region_common(r);
    return r->header->core_version >= SHM_CORE_VERSION && atomic_load(&r->locks[common].state) == SHM_SHARD_ON &&
        shm_region_dbroot(r, common, SHM_RECOVER_USERS_TREE)->tree.count > 0;
}

void
shm_recover_all(struct shm_region *r)
{
    shm_recover_data(r);
    shm_mail_shut_all(r);
    if (r->header->core_version >= SHM_CORE_COMMON && !shm_recover_keeps_users(r)) /* older ones have none */
        shm_wipe_common(r);
}
