/* shm_check_slots.c - the check of what belongs to process slots (see shm_check_slots.h).
 *
 * Process: any. Locks: none taken; owners may be at work beside the check. Crash: reads only.
 */
#include "shm/shm_check_slots.h"

#include <time.h>

#include "shm/alloc/shm_hollow.h"
#include "shm/shm_mail.h"
#include "shm/shm_proc.h"
#include "shm/log/shm_ring.h"
#include "shm/log/shm_spill.h"

#define OWN_SPANS_MAX 65536
#define SETTLE_STEPS 2000 /* of a millisecond */

/* An owner claims a span before it links it, and a busy machine can preempt it in between. Sleeps
 * for one step; false if the owner has had enough time. Clients wait meanwhile, so the check no
 * longer sleeps once it has found a fault. */
static bool
wait_for_owner(const struct shm_region *r, const struct shm_check_result *result, unsigned *steps)
{
    if (result->faults > 0 || ++*steps > SETTLE_STEPS)
        return false;
    nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    shm_region_progress(r);
    return true;
}

/* A dead owner's successor frees its spans. After repeated deaths the master delays it for seconds. */
static bool
awaits_recovery(const struct shm_region *r, unsigned slot)
{
    return slot < r->nslots &&
        (shm_proc_is_dead(r, slot) || atomic_load(&r->slots[slot].state) == SHM_PROC_DEAD);
}

/* ---- journals, rings, mailboxes ------------------------------------------------------------------------------------- */

/* Senders and readers are at the boxes beside the shards' locks: what is wrong is a fault only if it stays. */
static const char *
mail_fault(const struct shm_region *r, unsigned slot, const struct shm_check_result *result)
{
    const char *wrong = shm_mail_check(r, slot);
    for (unsigned steps = 0; wrong && wait_for_owner(r, result, &steps);)
        wrong = shm_mail_check(r, slot);
    return wrong;
}

/* Only the first slots' rings have memory. The tail is read first: it only comes nearer to the head. */
static bool
is_ring_broken(const struct shm_region *r, unsigned slot)
{
    if (slot >= atomic_load(&r->header->ring_slots))
        return false;
    uint64_t tail = atomic_load(&r->rings[slot].tail);
    return atomic_load(&r->rings[slot].head) - tail > SHM_RING_UNITS;
}

bool
shm_check_slots(const struct shm_region *r, struct shm_check_result *result)
{
    if (shm_ring_logging(r) && atomic_load(&r->header->ring_slots) == 0)
        shm_check_fault(result, "the write log is enabled, but has no ring buffers");
    for (unsigned slot = 0; slot < r->nslots; slot++) {
        uint32_t state = atomic_load(&shm_region_journal(r, slot)->state);
        const char *wrong = mail_fault(r, slot, result);
        if (state > SHM_JOURNAL_COMMITTED)
            shm_check_fault(result, "journal of slot %u: its state is %u, which is invalid", slot, state);
        if (is_ring_broken(r, slot))
            shm_check_fault(result, "log ring of slot %u: its head and tail are further apart than its size", slot);
        if (wrong)
            shm_check_fault(result, "mailbox of slot %u: %s", slot, wrong);
    }
    return result->faults == 0;
}

/* ---- claimed spans -------------------------------------------------------------------------------------------------- */

/* Is a claimed span on its slot's list of own spans? */
static bool
is_own(const struct shm_region *r, uint64_t span, unsigned slot)
{
    uint64_t off = slot < r->nslots ? atomic_load(&r->slots[slot].own_spans) : 0;
    for (unsigned i = 0; off && i < OWN_SPANS_MAX; i++) {
        if (off < r->header->off_extents || off >= r->bytes || (off - r->header->off_extents) % SHM_SPAN_BYTES)
            return false;
        if (off == shm_span_off(r, span))
            return true;
        off = atomic_load(&((struct shm_own_span_sh *)shm_at(r, off))->next);
    }
    return false;
}

/* Does the slot's undo log have the span, as one that names others, or as one that such a one names? */
static bool
is_listed(const struct shm_region *r, const struct shm_journal_sh *j, uint64_t span, unsigned slot)
{
    for (unsigned i = 0; i < SHM_UNDO_LISTS_MAX; i++) {
        uint64_t off = atomic_load(&j->undo_list[i]);
        if (off < r->header->off_extents || off >= r->bytes)
            return false;
        uint64_t word = atomic_load(&r->span_words[shm_span_of(r, off)]);
        if (off == shm_span_off(r, span))
            return true;
        if (shm_span_word_state(word) != SHM_SPAN_CLAIMED || shm_span_word_owner(word) != slot)
            return false;
        const _Atomic uint64_t *names = shm_at(r, off);
        for (unsigned k = 0; k < SHM_UNDO_PER_LIST; k++)
            if (atomic_load(&names[k]) == shm_span_off(r, span))
                return true;
    }
    return false;
}

/* Is a claimed span one of its slot's journal chains? */
static bool
is_chained(const struct shm_region *r, uint64_t span, unsigned slot)
{
    const struct shm_journal_sh *j = slot < r->nslots ? shm_region_journal(r, slot) : NULL;
    for (unsigned i = 0; j && i < SHM_UNDO_CHAIN_MAX; i++)
        if (atomic_load(&j->undo_chain[i]) == shm_span_off(r, span))
            return true;
    for (unsigned i = 0; j && i < SHM_REDO_CHAIN_MAX; i++)
        if (atomic_load(&j->redo_chain[i]) == shm_span_off(r, span))
            return true;
    return j && is_listed(r, j, span, slot);
}

/* Claims come and go beside the locks: a claim nobody uses is a fault only if it stays. */
static bool
is_leaked(const struct shm_region *r, uint64_t span, uint64_t word, bool online, const struct shm_check_result *result)
{
    unsigned slot = shm_span_word_owner(word), steps = 0;
    do {
        if (online && awaits_recovery(r, slot))
            return false;
        if (is_chained(r, span, slot) || is_own(r, span, slot) || atomic_load(&r->span_words[span]) != word ||
            atomic_load(&shm_hollow_of(r->header)->taker) == slot + 1)
            return false;
        /* Its extent is being given back. That waits for an epoch, which the checking process may hold up. */
        if (span / SHM_SPANS_PER_EXTENT >= atomic_load(&r->header->committed_extents))
            return false;
    } while (wait_for_owner(r, result, &steps));
    return true;
}

static void
check_claims(const struct shm_region *r, uint64_t spans, bool online, struct shm_check_result *result)
{
    for (uint64_t s = 0; s < spans; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        unsigned state = shm_span_word_state(word), slot = shm_span_word_owner(word);
        if (s / SHM_SPANS_PER_EXTENT >= atomic_load(&r->header->committed_extents))
            return; /* given back meanwhile */
        if (state == SHM_SPAN_CLAIMED && is_leaked(r, s, word, online, result))
            shm_check_fault(result, "span %lu is claimed by slot %u, which does not use it", (unsigned long)s, slot);
        if (state > SHM_SPAN_QUARANTINE) /* one that is UNCOMMITTED has given its memory back (shm_hollow.h) */
            shm_check_fault(result, "span %lu has an invalid state word %lx", (unsigned long)s, (unsigned long)word);
    }
}

/* ---- spans with mail ------------------------------------------------------------------------------------------------ */

/* A span does not name its sender, which may have died in the middle of its commit. */
static bool
any_awaits_recovery(const struct shm_region *r)
{
    for (unsigned slot = 0; slot < r->nslots; slot++)
        if (awaits_recovery(r, slot))
            return true;
    return false;
}

static bool
is_lost_mail(const struct shm_region *r, uint64_t span, uint64_t word, bool online, const struct shm_check_result *result)
{
    unsigned slot = shm_span_word_owner(word) - SHM_MAIL_OWNER, steps = 0;
    shm_region_progress(r); /* each span costs a walk of its mailbox, which may be long */
    do {
        if (online && any_awaits_recovery(r))
            return false;
        if ((slot < r->nslots && shm_mail_holds(r, slot, span)) || atomic_load(&r->span_words[span]) != word)
            return false;
    } while (wait_for_owner(r, result, &steps));
    return true;
}

static void
check_mail(const struct shm_region *r, uint64_t spans, bool online, struct shm_check_result *result)
{
    for (uint64_t s = 0; s < spans; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        if (shm_span_word_state(word) == SHM_SPAN_USED && shm_spill_is_mail(shm_span_word_owner(word)) &&
            is_lost_mail(r, s, word, online, result))
            shm_check_fault(result, "span %lu holds mail of slot %u, which has no such message", (unsigned long)s,
                shm_span_word_owner(word) - SHM_MAIL_OWNER);
    }
}

void
shm_check_slots_spans(const struct shm_region *r, bool online, struct shm_check_result *result)
{
    uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    check_claims(r, spans, online, result);
    check_mail(r, spans, online, result);
}
