/* shm_tx.c - begin, enter, commit, abort (see shm_tx.h for the contract; shm_alloc.c has the blocks,
 * shm_tx_undo.c notes and savepoints, shm_tx_record.c the record for the log).
 *
 * The order of stores is the protocol, and each signal fence below keeps the compiler to it: a process that is killed has done all stores of
 * its past and none of its future, on every processor, so program order is what recovery sees. What living processes see of each other needs
 * more where stores may arrive in another order than they were made: each such pair is named where it stands.
 *
 *   1 begin   clear held, ticket, logged, lists; floor = none; room in the ring for any record; state = ACTIVE
 *   2 enter   lock, held bit, sequence odd
 *   3 note    undo record, then its count, then (the caller) the word
 *   4 commit  store the floor; draw the ticket; write the record; ring head  <- the commit point of logged ones
 *   5         state = COMMITTED  <- the commit point of the others; redo; IDLE; where nothing is to be redone, IDLE at once
 *   6 leave   all sequences even, then all unlocks
 *
 * Process: every process with a journal. Locks: takes ascending, drops all at the end. Crash: see shm_recover.c.
 * Fails: want of memory or ring space is told in tx->want; broken order of locks is an assert.
 */
#include "shm/tx/shm_tx.h"

#include <stdlib.h>

#include "lib/base/apart.h"
#include "lib/base/clock.h"
#include "lib/base/probes.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_own.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_gate.h"
#include "shm/tx/shm_bare.h"
#include "shm/tx/shm_lock.h"
#include "shm/shm_mail.h"
#include "shm/tx/shm_recover.h"
#include "shm/log/shm_ring.h"
#include "shm/log/shm_ring_back.h"
#include "shm/alloc/shm_span.h"
#include "shm/alloc/shm_supply.h"
#include "shm/tx/shm_tx_record.h"
#include "shm/tx/shm_tx_undo.h"

#define CHAIN_KEPT 1u /* chained spans kept for the next transaction */

/* ---- open, close ------------------------------------------------------------------------------------ */

bool
shm_tx_open(struct shm_tx *tx, struct shm_region *r, unsigned slot)
{
    xassert(slot < r->nslots);
    memset(tx, 0, sizeof *tx);
    tx->region = r;
    tx->slot = slot;
    tx->journal = shm_region_journal(r, slot);
    tx->generation = atomic_load(&r->slots[slot].generation);
    tx->held_high = SHM_HELD_WORDS;
    tx->patience_us = tx->patience_sum_us = SHM_LOCK_PATIENT;
    r->progress = &r->slots[slot].progress;
    tx->rover = slot * 7; /* neighbours start their searches apart */
    tx->used_delta = calloc(shm_region_common(r) + 1, sizeof *tx->used_delta);
    tx->marks = calloc(r->nshards, sizeof *tx->marks);
    if (!tx->used_delta || !tx->marks) {
        free(tx->used_delta);
        free(tx->marks);
        return false;
    }
    xassert(atomic_load(&tx->journal->state) == SHM_JOURNAL_IDLE);
    for (unsigned i = 0; i < SHM_UNDO_CHAIN_MAX; i++)
        atomic_store(&tx->journal->undo_chain[i], 0);
    for (unsigned i = 0; i < SHM_UNDO_LISTS_MAX; i++)
        atomic_store(&tx->journal->undo_list[i], 0);
    for (unsigned i = 0; i < SHM_REDO_CHAIN_MAX; i++)
        atomic_store(&tx->journal->redo_chain[i], 0);
    return true;
}

void
shm_tx_make_bare(struct shm_tx *tx)
{
    xassert(!tx->active && !tx->reading);
    tx->bare = true;
    tx->broken = false;
    tx->gate = SHM_TX_INSIDE;
}

static APART void
redo_trim(struct shm_tx *tx, unsigned keep)
{
    while (tx->redo_spans > keep)
        shm_journal_span_drop(tx, &tx->journal->redo_chain[--tx->redo_spans]);
}

void
shm_tx_close(struct shm_tx *tx)
{
    xassert(!tx->active && !tx->reading);
    shm_tx_undo_trim(tx, 0);
    redo_trim(tx, 0);
    free(tx->freed);
    free(tx->claims);
    free(tx->emptied);
    free(tx->record);
    free(tx->used_delta);
    free(tx->marks);
    shm_own_close(tx);
    shm_mail_forget(tx);
    memset(tx, 0, sizeof *tx);
}

/* ---- begin and enter ---------------------------------------------------------------------------------- */

static bool
ring_has_room(struct shm_tx *tx)
{
    const struct shm_ring_sh *ring = &tx->region->rings[tx->slot];
    if (tx->slot >= atomic_load_explicit(&tx->region->header->ring_slots, memory_order_relaxed))
        return true; /* a process without a ring logs nothing, which publish asserts */
    uint64_t end = atomic_load_explicit(&ring->head, memory_order_relaxed) + SHM_RECORD_UNITS_MAX;
    return end - atomic_load_explicit(&ring->tail, memory_order_acquire) <= SHM_RING_UNITS &&
        (__builtin_expect(end <= tx->ring.end, 1) || shm_ring_back_ahead(tx));
}

/* What begins empty, of any transaction. */
static void
begin_private(struct shm_tx *tx)
{
    tx->active = true;
    tx->undo_end = tx->values_end = 0;
    tx->undo_room = SHM_UNDO_FIXED;
    tx->nfreed = tx->nfreed_seen = tx->nclaims = tx->nclaims_noted = tx->nemptied = 0;
    tx->record_len = tx->deferred_len = 0;
    tx->record_effects = 0;
    tx->record_flags = 0;
    tx->log_failed = tx->logging = tx->too_long = false;
    tx->nredo = tx->spilled = 0;
    tx->final = false;
    tx->progress_at_begin = tx->region->progress ? atomic_load_explicit(tx->region->progress, memory_order_relaxed) : 0;
    if (tx->outbox_len > 0)
        shm_mail_rewind(tx, 0);
}

bool
shm_tx_begin(struct shm_tx *tx)
{
    struct shm_journal_sh *j = tx->journal;
    xassert(!tx->active && !tx->reading);
    tx->want = SHM_WANT_NOTHING;
    tx->needed_bytes = 0;
    if (tx->bare) {
        begin_private(tx);
        return true;
    }
    tx->mode = atomic_load_explicit(&tx->region->header->mode, memory_order_acquire);
    /* the rings have memory only once the log was switched on */
    if ((tx->mode & SHM_MODE_LOG_MASK) != 0 && !ring_has_room(tx) && shm_tx_record_is_needed(tx, 0)) {
        tx->want = SHM_WANT_RING;
        return false;
    }
    for (unsigned i = 0; i < tx->held_high; i++)
        atomic_store_explicit(&j->held[i], 0, memory_order_relaxed);
    tx->held_high = 0;
    atomic_store_explicit(&j->ticket, 0, memory_order_relaxed);
    atomic_store_explicit(&j->logged, 0, memory_order_relaxed);
    atomic_store_explicit(&j->undo_bytes, 0, memory_order_relaxed);
    atomic_store_explicit(&j->redo_count, 0, memory_order_relaxed);
    atomic_store_explicit(&j->follows, 0, memory_order_relaxed); /* here, not by who made it IDLE, who may die before he could */
    /* release: who sees this floor sees the record that was published before; pairs with may_come in shm_ring.c */
    atomic_store_explicit(&j->floor, SHM_FLOOR_NONE, memory_order_release);
    atomic_store_explicit(&j->commit_pos, UINT64_MAX, memory_order_relaxed); /* known when the record is */
    j->transactions++;
    SHM_POINT();
    atomic_store_explicit(&j->state, SHM_JOURNAL_ACTIVE, memory_order_release);
    SHM_POINT();
    begin_private(tx);
    return true;
}

/* Notes that the shard whose lock was just taken cannot be used, if its state is above `most`. */
static inline void
look_at_state(struct shm_tx *tx, unsigned id, enum shm_shard_state most)
{
    if (__builtin_expect(atomic_load_explicit(&tx->region->locks[id].state, memory_order_relaxed) <= most, 1))
        return;
    tx->want = SHM_WANT_SHARD;
    tx->refused = (uint16_t)id;
}

/* The first lock of a shard is held: is the gate open for this transaction? Who closes it passes over all locks afterwards, so
 * one look under one lock is enough. */
static bool
may_pass(const struct shm_tx *tx, unsigned id)
{
    return tx->nlocked > 0 || id >= tx->region->nshards || tx->gate == SHM_TX_INSIDE || shm_gate_is_open(tx->region);
}

static uint32_t
patience_now(const struct shm_tx *tx)
{
    return tx->patience_us < tx->patience_sum_us ? tx->patience_us : tx->patience_sum_us;
}

static void
spend_patience(struct shm_tx *tx, uint64_t us)
{
    if (tx->patience_sum_us != SHM_LOCK_PATIENT)
        tx->patience_sum_us -= us < tx->patience_sum_us ? (uint32_t)us : tx->patience_sum_us;
}

/* Takes a lock that somebody has, or whose holder died, or in front of a closed gate. False: see take_lock. */
static APART bool
take_patiently(struct shm_tx *tx, unsigned id)
{
    for (;;) {
        int64_t since_ns = clock_ns();
        unsigned trouble = shm_lock_take_within(tx->region, tx->slot, id, patience_now(tx));
        tx->lock_waits++;
        since_ns = clock_ns() - since_ns;
        tx->lock_wait_ns += (uint64_t)since_ns;
        spend_patience(tx, (uint64_t)since_ns / 1000);
        PROBE_2(lock__wait, id, since_ns);
        if (trouble == SHM_LOCK_BUSY)
            return false;
        tx->waits += trouble;
        if (may_pass(tx, id))
            return true;
        shm_lock_drop(tx->region, id);
        if (tx->gate == SHM_TX_TURNS_BACK || tx->patience_us != SHM_LOCK_PATIENT)
            return false;
        shm_gate_wait(tx->region);
    }
}

/* Takes the lock with the gate open. False: its holder lives on, or the gate is closed, and the patience is at its end. */
static inline bool
take_lock(struct shm_tx *tx, unsigned id)
{
    if (shm_lock_take_free(shm_lock_at(tx->region, id))) {
        if (__builtin_expect(shm_gate_is_open(tx->region), 1))
            return true;
        shm_lock_drop(tx->region, id);
    }
    return take_patiently(tx, id);
}

/* False: it is not to be had now (tx->want). */
static inline bool
remember_lock(struct shm_tx *tx, unsigned id)
{
    xassert(tx->nlocked == 0 || tx->locked[tx->nlocked - 1] < id); /* the rank */
    xassert_debug(!tx->bare || shm_bare_owns(id));
    if (!tx->bare && !take_lock(tx, id)) {
        tx->want = SHM_WANT_LOCK;
        return false;
    }
    tx->locked[tx->nlocked++] = (uint16_t)id;
    tx->locked_bits[id / 64] |= 1ull << (id % 64);
    return true;
}

/* Lists a lock that was just taken in the journal, and makes its sequence odd. */
static inline void
open_for_changes(struct shm_tx *tx, unsigned id)
{
    unsigned word = id / 64;
    SHM_POINT();
    atomic_store_explicit(&tx->journal->held[word], tx->locked_bits[word], memory_order_relaxed);
    if (tx->held_high <= word)
        tx->held_high = word + 1;
    SHM_TX_ORDER();
    SHM_POINT();
    _Atomic uint64_t *seq = &tx->region->locks[id].seq;
    atomic_store_explicit(seq, atomic_load_explicit(seq, memory_order_relaxed) | 1, memory_order_relaxed);
    atomic_thread_fence(memory_order_release); /* odd before any change; pairs with shm_read's acquire fences */
    SHM_POINT();
}

void
shm_tx_enter(struct shm_tx *tx, const uint16_t *ids, unsigned n)
{
    xassert(tx->active);
    for (unsigned i = 0; i < n; i++) {
        unsigned id = ids[i];
        if (!remember_lock(tx, id))
            return;
        if (tx->bare)
            continue;
        if (tx->nlocked == 1) /* who switches the log then passes over this lock, and so sees this transaction end */
            tx->logging = shm_ring_logging(tx->region);
        open_for_changes(tx, id);
        look_at_state(tx, id, SHM_SHARD_ON);
    }
}

/* A process that closes the gate or changes the mode then takes each lock once, in ascending order.
 * A transaction that began earlier must stay out of the shards which that process has passed. */
static bool
is_overtaken(const struct shm_tx *tx)
{
    return !shm_gate_is_open(tx->region) || (tx->active && atomic_load(&tx->region->header->mode) != tx->mode);
}

bool
shm_tx_try_enter(struct shm_tx *tx, unsigned shard)
{
    struct shm_lock_sh *lock = shm_lock_at(tx->region, shard);
    xassert(shard < tx->region->nshards && !shm_tx_holds(tx, shard));
    if (tx->bare || tx->nlocked == 0 || !shm_lock_take_free(lock))
        return false;
    if (is_overtaken(tx) || atomic_load_explicit(&lock->state, memory_order_relaxed) != SHM_SHARD_ON) {
        shm_lock_drop(tx->region, shard);
        return false;
    }
    unsigned place = tx->nlocked++;
    for (; place > 0 && tx->locked[place - 1] > shard; place--) /* the list stays sorted */
        tx->locked[place] = tx->locked[place - 1];
    tx->locked[place] = (uint16_t)shard;
    tx->locked_bits[shard / 64] |= 1ull << (shard % 64);
    if (tx->active)
        open_for_changes(tx, shard);
    return true;
}

void
shm_tx_enter_all(struct shm_tx *tx)
{
    for (unsigned id = 0; id < tx->region->nshards; id++)
        shm_tx_enter(tx, &(uint16_t){(uint16_t)id}, 1);
}

void
shm_tx_enter_read(struct shm_tx *tx, const uint16_t *ids, unsigned n)
{
    xassert(!tx->active);
    tx->want = SHM_WANT_NOTHING;
    tx->reading = true;
    for (unsigned i = 0; i < n; i++) {
        if (!remember_lock(tx, ids[i]))
            return;
        look_at_state(tx, ids[i], SHM_SHARD_READONLY);
    }
}

static void
drop_all(struct shm_tx *tx)
{
    for (unsigned i = 0; i < tx->nlocked; i++) {
        unsigned id = tx->locked[i];
        tx->locked_bits[id / 64] &= ~(1ull << (id % 64));
        if (!tx->bare)
            shm_lock_drop(tx->region, id);
        SHM_POINT();
    }
    tx->nlocked = 0;
}

void
shm_tx_leave_read(struct shm_tx *tx)
{
    xassert(tx->reading);
    drop_all(tx);
    tx->reading = false;
}

/* ---- abort --------------------------------------------------------------------------------------------- */

static void
forget_deltas(struct shm_tx *tx)
{
    if (!tx->resized)
        return;
    for (unsigned i = 0; i < tx->nlocked; i++)
        if (tx->locked[i] <= shm_region_common(tx->region))
            tx->used_delta[tx->locked[i]] = 0;
    tx->resized = false;
}

/* Steps after IDLE: what recovery no longer looks at. */
static inline void
retire(struct shm_tx *tx)
{
    bool moved = !shm_tx_moved_nothing(tx);
    for (unsigned i = 0; i < tx->nlocked; i++) {
        _Atomic uint64_t *seq = &tx->region->locks[tx->locked[i]].seq;
        atomic_store_explicit(seq, shm_lock_seq_behind(atomic_load_explicit(seq, memory_order_relaxed), moved), memory_order_release);
        SHM_POINT();
    }
    forget_deltas(tx);
    drop_all(tx);
    tx->active = false;
    if (tx->undo_spans > CHAIN_KEPT)
        shm_tx_undo_trim(tx, CHAIN_KEPT);
    if (tx->redo_spans > CHAIN_KEPT)
        redo_trim(tx, CHAIN_KEPT);
}

static bool
lies_where_to_vacate(const struct shm_tx *tx, const _Atomic uint64_t *chained)
{
    return shm_span_is_to_vacate(tx->region, shm_span_of(tx->region, atomic_load(chained)));
}

void
shm_tx_vacate(struct shm_tx *tx)
{
    if (tx->active)
        return;
    if (tx->undo_spans > 0 && lies_where_to_vacate(tx, &tx->journal->undo_chain[0]))
        shm_tx_undo_trim(tx, 0);
    if (tx->redo_spans > 0 && lies_where_to_vacate(tx, &tx->journal->redo_chain[0]))
        redo_trim(tx, 0);
}

/* Nothing of a bare transaction is undone: who aborts one gives the load up. */
static void
end_bare(struct shm_tx *tx)
{
    forget_deltas(tx);
    drop_all(tx);
    tx->active = false;
}

static void
set_state(struct shm_tx *tx, enum shm_journal_state state)
{
    SHM_POINT();
    atomic_store_explicit(&tx->journal->state, state, memory_order_release);
    SHM_TX_ORDER();
    SHM_POINT();
}

/* Its spans go back now, and to the housekeeper the pool will look full: so it is told how many this one had when there were no more. */
static void
tell_need(const struct shm_tx *tx)
{
    _Atomic uint64_t *needed = &tx->region->header->spans_needed;
    uint64_t most = atomic_load(needed), own = tx->aborted_spans;
    while (most < own && !atomic_compare_exchange_weak(needed, &most, own))
        ;
}

void
shm_tx_abort(struct shm_tx *tx)
{
    enum shm_want want = tx->want;
    xassert(tx->active);
    shm_account_forget(tx);
    if (tx->bare) {
        end_bare(tx);
        return;
    }
    tx->aborted_spans = tx->nclaims + tx->undo_spans;
    if (want == SHM_WANT_POOL)
        tell_need(tx);
    shm_recover_undo(tx->region, tx->journal, tx->undo_end, 0);
    atomic_store_explicit(&tx->journal->undone, (uint32_t)tx->journal->transactions, memory_order_relaxed);
    SHM_TX_ORDER();
    set_state(tx, SHM_JOURNAL_IDLE);
    shm_alloc_release_claims(tx, 0);
    retire(tx);
    tx->aborts++;
    tx->want = want;
}

/* ---- commit ------------------------------------------------------------------------------------------------ */

/* Adds a redo item; its memory is taken here, before the commit point. */
static APART bool
redo_add(struct shm_tx *tx, uint64_t span, uint64_t from, uint64_t to)
{
    if (tx->nredo >= SHM_REDO_FIXED) {
        unsigned link = (unsigned)((tx->nredo - SHM_REDO_FIXED) / SHM_REDO_PER_SPAN);
        if (link >= SHM_REDO_CHAIN_MAX) {
            tx->too_long = true;
            tx->want = SHM_WANT_LIMIT;
            return false;
        }
        if (link >= tx->redo_spans) {
            uint64_t word, more = shm_supply_span(tx, SHM_CLASS_WHOLE, &word);
            if (more == UINT64_MAX)
                return false;
            atomic_store(&tx->journal->redo_chain[link], shm_span_off(tx->region, more));
            tx->redo_spans = link + 1;
        }
    }
    *shm_recover_redo_at(tx->region, tx->journal, tx->nredo++) = (struct shm_redo_sh){.span = span, .from = from, .to = to};
    return true;
}

/* Mail arrives; behind the claims: who sees it finds all of it. */
static APART bool
redo_add_mail(struct shm_tx *tx)
{
    shm_off word;
    uint64_t value;
    for (unsigned i = 0; shm_mail_store(tx, i, &word, &value); i++)
        if (!redo_add(tx, SHM_REDO_STORE | word, 0, value))
            return false;
    return true;
}

/* The word of a claimed span after the commit. One with blocks may have gone to another shard since (shm_transfer.h). */
static uint64_t
word_of_claim(const struct shm_region *r, const struct shm_claim *c)
{
    const uint16_t owner = c->class == SHM_CLASS_WHOLE ? c->owner : (uint16_t)r->span_metas[c->span].owner;
    return shm_span_word(shm_span_word_generation(c->word) + 1, owner, c->class, SHM_SPAN_USED);
}

/* The same for a span that was in use before. It goes back to the pool if it is empty and on no list. */
static uint64_t
word_of_changed(const struct shm_region *r, uint64_t span, uint64_t word)
{
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    const uint32_t generation = shm_span_word_generation(word) + 1;
    if (m->used > 0 || m->listed)
        return shm_span_word(generation, (uint16_t)m->owner, (uint8_t)m->class, SHM_SPAN_USED);
    return shm_span_word(generation, 0, 0, shm_span_needs_quarantine(r, span, word) ? SHM_SPAN_QUARANTINE : SHM_SPAN_FREE);
}

/* Lists what must happen if and only if the transaction commits: spans become a shard's or free, mail arrives. A span
 * that was noted twice gets two equal items, of which the second changes nothing. */
static bool
redo_prepare(struct shm_tx *tx)
{
    for (size_t i = 0; i < tx->nclaims; i++) {
        const struct shm_claim *c = &tx->claims[i];
        if (!redo_add(tx, c->span, c->word, word_of_claim(tx->region, c)))
            return false;
    }
    for (size_t i = 0; i < tx->nemptied; i++) {
        uint64_t word = atomic_load_explicit(&tx->region->span_words[tx->emptied[i]], memory_order_relaxed);
        if (!redo_add(tx, tx->emptied[i], word, word_of_changed(tx->region, tx->emptied[i], word)))
            return false;
    }
    if (tx->outbox_len > 0 && !redo_add_mail(tx))
        return false;
    atomic_store_explicit(&tx->journal->redo_count, tx->nredo, memory_order_release);
    return true;
}

/* Draws the ticket and publishes the record: one store of the ring's head. */
static APART void
publish(struct shm_tx *tx)
{
    struct shm_journal_sh *j = tx->journal;
    struct shm_ring_sh *ring = &tx->region->rings[tx->slot];
    xassert(tx->slot < atomic_load_explicit(&tx->region->header->ring_slots, memory_order_relaxed));
    uint64_t head = atomic_load_explicit(&ring->head, memory_order_relaxed);
    uint64_t end = head + shm_ring_units(tx->record_len);
    int64_t second = clock_wall_s(); /* before the draw: all higher tickets are drawn after this time */
    atomic_store_explicit(&j->commit_pos, end, memory_order_relaxed);
    atomic_store_explicit(&j->logged, 1, memory_order_release);
    SHM_TX_ORDER();
    SHM_POINT();
    /* seq_cst: the floor is seen before the draw; pairs with the reads of shm_ring_next. To read the
     * counter for it would fetch a second time the cache line that all workers write. */
    atomic_store(&j->floor, tx->floor);
    SHM_POINT();
    uint64_t ticket = atomic_fetch_add(&tx->region->header->ticket, 1);
    SHM_POINT();
    atomic_store(&j->ticket, ticket);
    SHM_POINT();
    shm_tx_record_write(tx, ring, head, ticket, second);
    SHM_POINT();
    atomic_store_explicit(&ring->head, end, memory_order_release); /* the commit point */
    SHM_TX_ORDER();
    SHM_POINT();
    tx->last_ticket = ticket;
    tx->floor = ticket + 1;
    for (unsigned i = 0; i < tx->nlocked; i++)
        atomic_store_explicit(&tx->region->locks[tx->locked[i]].last_ticket, ticket, memory_order_release);
}

/* The fence: nothing commits under a role or token that has passed. */
static inline bool
has_passed(const struct shm_tx *tx)
{
    return ((atomic_load_explicit(&tx->region->header->mode, memory_order_acquire) ^ tx->mode) & ~SHM_MODE_LOG_MASK) != 0;
}

/* Everything that can still fail, before the commit point. */
static bool
prepare(struct shm_tx *tx, bool log)
{
    if (tx->want != SHM_WANT_NOTHING)
        return false;
    if (has_passed(tx)) {
        tx->want = SHM_WANT_MODE;
        return false;
    }
    if (log && tx->log_failed) {
        tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (log && !ring_has_room(tx)) { /* the log was switched on after the begin */
        tx->want = SHM_WANT_RING;
        return false;
    }
    if (log && tx->record_len > UINT32_MAX) { /* its length has 32 bits */
        tx->want = SHM_WANT_LIMIT;
        return false;
    }
    if (!shm_alloc_settle(tx))
        return false;
    if (log && tx->record_len > SHM_RECORD_INLINE && !shm_tx_record_spill(tx))
        return false;
    return (tx->outbox_len == 0 || shm_mail_put(tx)) && redo_prepare(tx);
}

/* Claimed spans become the shards', emptied ones free, in place: nobody looks on. */
static APART bool
commit_bare(struct shm_tx *tx)
{
    /* Otherwise others would see its changes, and a start would trust what its death has left. */
    xassert_debug(tx->nlocked == 0 || atomic_load(&tx->region->header->state) == SHM_REGION_LOADING);
    bool ok = tx->want == SHM_WANT_NOTHING && shm_alloc_settle(tx);
    for (size_t i = 0; i < tx->nclaims && ok; i++) {
        const struct shm_claim *c = &tx->claims[i];
        ok = shm_span_swap(tx->region, c->span, c->word, word_of_claim(tx->region, c));
    }
    for (size_t i = 0; i < tx->nemptied && ok; i++) {
        uint64_t word = atomic_load_explicit(&tx->region->span_words[tx->emptied[i]], memory_order_relaxed);
        uint8_t state = shm_span_is_trimmed(tx->region, tx->emptied[i]) ? SHM_SPAN_QUARANTINE : SHM_SPAN_FREE;
        ok = shm_span_swap(tx->region, tx->emptied[i], word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, state));
    }
    if (!ok)
        shm_account_forget(tx);
    end_bare(tx);
    tx->commits += ok;
    return ok;
}

/* Has it changed nothing but words where they lie, and is nobody to hear of it? Nearly all are like that: a commit is then one store. */
static inline bool
is_plain(const struct shm_tx *tx)
{
    return (tx->nfreed | tx->nclaims | tx->nemptied | tx->record_effects | (unsigned)tx->want | tx->resized | tx->bare) == 0 &&
        tx->outbox_len == 0;
}

/* All that a commit can have to do. */
static APART bool
commit_all(struct shm_tx *tx)
{
    if (tx->bare)
        return commit_bare(tx);
    bool log = tx->record_effects > 0 && tx->logging && (tx->record_len <= SHM_RECORD_INLINE || shm_tx_record_is_needed(tx, tx->record_len));
    if (!prepare(tx, log)) {
        shm_tx_abort(tx);
        return false;
    }
    tx->last_ticket = 0;
    if (log)
        publish(tx);
    set_state(tx, SHM_JOURNAL_COMMITTED);
    shm_recover_redo(tx->region, tx->journal);
    set_state(tx, SHM_JOURNAL_IDLE);
    tx->nclaims = 0;
    retire(tx);
    if (tx->outbox_len > 0) {
        shm_mail_wake(tx);
        shm_mail_rewind(tx, 0);
    }
    tx->commits++;
    return true;
}

bool
shm_tx_commit(struct shm_tx *tx)
{
    xassert(tx->active);
    if (!is_plain(tx) || has_passed(tx))
        return commit_all(tx);
    set_state(tx, SHM_JOURNAL_IDLE); /* the commit point */
    tx->last_ticket = 0;
    retire(tx);
    tx->commits++;
    return true;
}
