/* shm_tx_undo.c - writes the undo log, which gets the old content before each change, and rolls
 * back to savepoints (see shm_tx.h for the contract, shm_tx_undo.h for what shm_tx.c uses).
 *
 * The log begins in the journal's own room and continues in spans that the journal names. Each
 * record is the old bytes, then a header, so that it is read backwards. It counts once
 * journal->undo_bytes covers it: that store comes between the note and the change.
 *
 * Process: every process with a journal. Locks: those of what is changed. Crash: shm_recover.c
 * reads the log as far as it counts. Fails: tx->want reports a lack of spans, or a full log.
 */
#include "shm/tx/shm_tx_undo.h"

#include "lib/base/apart.h"
#include "lib/base/bytes.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_own.h"
#include "shm/shm_crash.h"
#include "shm/shm_mail.h"
#include "shm/shm_page.h"
#include "shm/tx/shm_recover.h"
#include "shm/alloc/shm_span.h"
#include "shm/alloc/shm_supply.h"

#define NOTED_BITS 14u
#define NOTE_MAX 4096u /* bytes per undo record */

/* ---- the journal's spans ------------------------------------------------------------------------------- */

bool
shm_journal_span_add(struct shm_tx *tx, _Atomic uint64_t *link)
{
    uint64_t word, span = shm_supply_span(tx, SHM_CLASS_WHOLE, &word);
    if (span == UINT64_MAX)
        return false;
    atomic_store(link, shm_span_off(tx->region, span));
    return true;
}

void
shm_journal_span_drop(struct shm_tx *tx, _Atomic uint64_t *link)
{
    uint64_t span = shm_span_of(tx->region, atomic_load(link));
    atomic_store(link, 0);
    shm_span_unclaim(tx->region, span, atomic_load(&tx->region->span_words[span]));
}

APART void
shm_tx_undo_trim(struct shm_tx *tx, unsigned keep)
{
    while (tx->undo_spans > keep)
        shm_journal_span_drop(tx, shm_recover_undo_link(tx->region, tx->journal, --tx->undo_spans));
    for (unsigned i = 0; i < SHM_UNDO_LISTS_MAX && atomic_load(&tx->journal->undo_list[i]); i++)
        shm_journal_span_drop(tx, &tx->journal->undo_list[i]);
}

/* ---- noting and changing ------------------------------------------------------------------------------- */

#ifdef KVSTASH_DEBUG
static unsigned
dbroot_owner(const struct shm_region *r, uint64_t i)
{
    uint64_t shard = i / r->trees;
    return shard < r->nshards ? (unsigned)shard : shm_region_common(r);
}

/* Does p lie in a T structure whose lock is held (or in a span that this transaction claimed)? */
static bool
may_change(const struct shm_tx *tx, const void *p)
{
    const struct shm_region *r = tx->region;
    const struct shm_header_sh *h = r->header;
    const struct shm_shard_sh *shard = p; /* it may be in a copy of the heads (shm_apart.h) */
    if (shard >= r->shards && shard < r->shards + r->nshards + 1)
        return shm_tx_holds(
            tx, (unsigned)((size_t)((const char *)p - (const char *)r->shards) / sizeof *shard));
    shm_off off = shm_off_of(r, p);
    if (off - offsetof(struct shm_header_sh, cold) < sizeof h->cold)
        return tx->bare ||
            (tx->nlocked >= r->nshards && tx->locked[r->nshards - 1] == r->nshards - 1);
    if (off >= h->off_dbroots &&
        off < h->off_dbroots +
                (shm_trees(r->nshards, r->databases) + SHM_COMMON_TREES) *
                    sizeof(struct shm_dbroot_sh))
        return shm_tx_holds(
            tx, dbroot_owner(r, (off - h->off_dbroots) / sizeof(struct shm_dbroot_sh)));
    if (off >= h->off_locks && off < h->off_keyslots)
        return shm_tx_holds(tx, (unsigned)((off - h->off_locks) / sizeof(struct shm_lock_sh)));
    if (off >= h->off_keyslots && off < h->off_slots)
        return shm_tx_holds(
            tx, (unsigned)((off - h->off_keyslots) / 4 * r->nshards / SHM_KEYSLOTS));
    struct shm_page_place_sh page = shm_page_place(h);
    if (off >= page.off && off < page.off + page.bytes)
        return tx->nlocked && tx->locked[tx->nlocked - 1] >= r->nshards; /* some registry's */
    if (off < h->off_span_metas || off >= r->bytes)
        return false;
    uint64_t span = off < h->off_extents
        ? (off - h->off_span_metas) / sizeof(struct shm_span_meta_sh)
        : shm_span_of(r, off);
    uint64_t word = atomic_load(&r->span_words[span]);
    if (shm_span_word_state(word) == SHM_SPAN_CLAIMED)
        return shm_span_word_owner(word) == tx->slot;
    return shm_span_word_state(word) == SHM_SPAN_USED &&
        shm_tx_holds(tx, shm_span_word_owner(word));
}
#endif

/* A bare transaction is never undone. All noting functions check this first, because a load changes
 * tens of millions of words. */
static inline bool
needs_no_note(const struct shm_tx *tx, const void *p, size_t n)
{
#ifdef KVSTASH_DEBUG
    xassert(n == 0 || (may_change(tx, p) && may_change(tx, (const char *)p + n - 1)));
#else
    (void)p;
    (void)n;
#endif
    return tx->bare;
}

/* Provides the word that names this span of the undo log. From SHM_UNDO_CHAIN_MAX on, these words
 * lie in spans of their own. */
static bool
undo_has_link(struct shm_tx *tx, unsigned link)
{
    if (link < SHM_UNDO_CHAIN_MAX)
        return true;
    _Atomic uint64_t *list =
        &tx->journal->undo_list[(link - SHM_UNDO_CHAIN_MAX) / SHM_UNDO_PER_LIST];
    return atomic_load(list) || shm_journal_span_add(tx, list);
}

/* A long deletion changes the same counts and bitmaps again and again, and in a full region its log has only the headroom; a loop in
 * a script changes the same values. The first note of a range since the last savepoint is enough, so this cache remembers recent ones.
 * That leaves about a fifth of a deletion's log. */
static struct {
    const struct shm_tx *tx;
    uint64_t generation; /* entries of others are void */
    struct {
        uint64_t header, generation;
    } word[1u << NOTED_BITS];
} noted;

static void
forget_noted(const struct shm_tx *tx)
{
    if (noted.tx == tx)
        noted.tx = NULL;
}

/* Has the cache seen this record? If not, the caller notes it or fails. */
static bool
was_noted(const struct shm_tx *tx, uint64_t header)
{
    size_t i = header * 0x9E3779B97F4A7C15u >> (64 - NOTED_BITS);
    noted.generation += noted.tx != tx;
    noted.tx = tx;
    if (noted.word[i].header == header && noted.word[i].generation == noted.generation)
        return true;
    noted.word[i].header = header;
    noted.word[i].generation = noted.generation;
    return false;
}

/* Makes the next piece of the undo log the current one: a filler to the end of this piece, then a chained span. */
static APART bool
undo_next_piece(struct shm_tx *tx)
{
    uint64_t left = tx->undo_room - tx->undo_end;
    unsigned link = (unsigned)((tx->undo_room - SHM_UNDO_FIXED) / SHM_SPAN_BYTES);
    if (link >= SHM_UNDO_LINKS_MAX) {
        tx->too_long = true;
        tx->want = SHM_WANT_LIMIT;
        return false;
    }
    if (link >= tx->undo_spans) {
        if (!undo_has_link(tx, link) ||
            !shm_journal_span_add(tx, shm_recover_undo_link(tx->region, tx->journal, link)))
            return false;
        tx->undo_spans = link + 1;
    }
    if (left) {
        uint64_t filler = shm_undo_header(0, left - 8);
        memcpy(shm_recover_undo_at(tx->region, tx->journal, tx->undo_room - 8), &filler, 8);
    }
    tx->undo_end = tx->undo_room;
    tx->undo_room += SHM_SPAN_BYTES;
    return true;
}

/* The span that `off` lies in, or whose meta it lies in; off >= off_span_metas. */
static uint64_t
span_or_meta_of(const struct shm_region *r, shm_off off)
{
    const struct shm_header_sh *h = r->header;
    return off < h->off_extents ? (off - h->off_span_metas) / sizeof(struct shm_span_meta_sh)
                                : shm_span_of(r, off);
}

/* Is this span of the slot one of blocks, and younger than the last savepoint? */
static bool
is_after_savepoint(const struct shm_tx *tx, uint64_t span)
{
    const uint64_t word = atomic_load_explicit(&tx->region->span_words[span], memory_order_relaxed);
    return shm_span_word_class(word) != SHM_CLASS_WHOLE &&
        tx->region->span_metas[span].claim >= tx->nclaims_noted;
}

bool
shm_tx_is_fresh(const struct shm_tx *tx, const void *p)
{
    const struct shm_region *r = tx->region;
    shm_off off = shm_off_of(r, p);
    if (tx->nclaims == 0 || off < r->header->off_span_metas)
        return false;
    uint64_t span = span_or_meta_of(r, off);
    uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
    return shm_span_word_state(word) == SHM_SPAN_CLAIMED && shm_span_word_owner(word) == tx->slot &&
        (tx->nclaims_noted == 0 || is_after_savepoint(tx, span));
}

enum note_need { NOTE_WRITE, NOTE_SKIP, NOTE_FAILED };

/* For a record that does not fit the journal's fixed part. */
static APART enum note_need
prepare_chained(struct shm_tx *tx, uint64_t header, uint64_t padded)
{
    if (tx->undo_end <= SHM_TX_LONG_UNDO) /* each long transaction comes through here first */
        forget_noted(tx);
    else if ((tx->recycles || (tx->urgent && padded == 8)) && was_noted(tx, header))
        return NOTE_SKIP;
    if (tx->undo_end + padded + 8 <= tx->undo_room || undo_next_piece(tx))
        return NOTE_WRITE;
    forget_noted(tx);
    return NOTE_FAILED;
}

/* One undo record of at most NOTE_MAX bytes. Inlined, so that the copy of a word is one store. */
static inline __attribute__((always_inline)) bool
note_piece(struct shm_tx *tx, char *p, size_t n)
{
    uint64_t padded = (n + 7) / 8 * 8, header = shm_undo_header(shm_off_of(tx->region, p), n);
    if (shm_tx_is_fresh(tx, p))
        return true;
    shm_region_small_progress(tx->region);
    if (tx->undo_end + padded + 8 > SHM_UNDO_FIXED) {
        enum note_need need = prepare_chained(tx, header, padded);
        if (need != NOTE_WRITE)
            return need == NOTE_SKIP;
    }
    char *to = shm_recover_undo_at(tx->region, tx->journal, tx->undo_end);
    SHM_POINT();
    bytes_copy(to, p, n);
    memcpy(to + padded, &header, 8);
    tx->undo_end += padded + 8;
    SHM_TX_ORDER();
    SHM_POINT();
    atomic_store_explicit(&tx->journal->undo_bytes, tx->undo_end, memory_order_relaxed);
    SHM_TX_ORDER();
    SHM_POINT();
    return true;
}

/* Notes a range that is too long for one record. */
static APART bool
note_pieces(struct shm_tx *tx, char *p, size_t n)
{
    for (; n > NOTE_MAX; n -= NOTE_MAX, p += NOTE_MAX)
        if (!note_piece(tx, p, NOTE_MAX))
            return false;
    return note_piece(tx, p, n);
}

bool
shm_tx_note(struct shm_tx *tx, void *p, size_t n)
{
    xassert(tx->active);
    if (n == 0 || needs_no_note(tx, p, n))
        return true;
    return n > NOTE_MAX ? note_pieces(tx, p, n) : note_piece(tx, p, n);
}

bool
shm_tx_note_value(struct shm_tx *tx, void *p, size_t n)
{
    bool only_values = shm_tx_moved_nothing(tx), ok = shm_tx_note(tx, p, n);
    if (only_values)
        tx->values_end = tx->undo_end;
    return ok;
}

bool
shm_tx_set64(struct shm_tx *tx, uint64_t *p, uint64_t v)
{
    if (!needs_no_note(tx, p, sizeof *p) && !note_piece(tx, (char *)p, sizeof *p))
        return false;
    *(volatile uint64_t *)p = v;
    SHM_POINT();
    return true;
}

bool
shm_tx_set32(struct shm_tx *tx, uint32_t *p, uint32_t v)
{
    if (!needs_no_note(tx, p, sizeof *p) && !note_piece(tx, (char *)p, sizeof *p))
        return false;
    *(volatile uint32_t *)p = v;
    SHM_POINT();
    return true;
}

bool
shm_tx_set16(struct shm_tx *tx, uint16_t *p, uint16_t v)
{
    if (!needs_no_note(tx, p, sizeof *p) && !note_piece(tx, (char *)p, sizeof *p))
        return false;
    *(volatile uint16_t *)p = v;
    SHM_POINT();
    return true;
}

bool
shm_tx_write(struct shm_tx *tx, void *p, const void *bytes, size_t n)
{
    if (!shm_tx_note(tx, p, n))
        return false;
    bytes_copy(p, bytes, n);
    SHM_POINT();
    return true;
}

/* ---- savepoints and abort -------------------------------------------------------------------------------- */

void
shm_tx_savepoint(struct shm_tx *tx, struct shm_savepoint *sp)
{
    xassert(tx->active);
    shm_account_charge(tx);
    forget_noted(tx);
    sp->nfreed_seen = tx->nfreed_seen;
    sp->nclaims_noted = tx->nclaims_noted;
    tx->nclaims_noted = tx->nclaims;
    sp->undo_end =
        tx->undo_end; /* one by one: the struct has room for many more shards than there are */
    sp->undo_room = tx->undo_room;
    sp->nfreed = tx->nfreed;
    sp->nclaims = tx->nclaims;
    sp->record_len = tx->record_len;
    sp->deferred_len = tx->deferred_len;
    sp->outbox_len = tx->outbox_len;
    sp->record_effects = tx->record_effects;
    memset(sp->used_delta, 0,
        (tx->region->nshards + 1) * sizeof sp->used_delta[0]); /* of shards that are locked later */
    for (unsigned i = 0; i < tx->nlocked; i++)
        if (tx->locked[i] <= shm_region_common(tx->region))
            sp->used_delta[tx->locked[i]] = tx->used_delta[tx->locked[i]];
}

void
shm_tx_rollback_to(struct shm_tx *tx, const struct shm_savepoint *sp)
{
    static const struct shm_savepoint beginning = {.undo_room = SHM_UNDO_FIXED};
    if (!sp)
        sp = &beginning;
    xassert(tx->active && tx->undo_end >= sp->undo_end);
    if (tx->bare) {
        tx->broken = true;
        return;
    }
    shm_recover_undo(tx->region, tx->journal, tx->undo_end, sp->undo_end);
    forget_noted(tx);
    tx->undo_end = sp->undo_end;
    tx->values_end = UINT64_MAX; /* later records of other kinds may reach the old end */
    tx->undo_room = sp->undo_room;
    SHM_TX_ORDER();
    atomic_store_explicit(&tx->journal->undo_bytes, tx->undo_end, memory_order_relaxed);
    SHM_TX_ORDER();
    shm_alloc_release_claims(tx, sp->nclaims);
    tx->nclaims_noted = sp->nclaims;
    tx->nfreed = sp->nfreed;
    tx->nfreed_seen = sp->nfreed_seen;
    shm_own_forget_unlinked(tx);
    tx->record_len = sp->record_len;
    tx->deferred_len = sp->deferred_len;
    tx->record_effects = sp->record_effects;
    shm_mail_rewind(tx, sp->outbox_len);
    tx->want = SHM_WANT_NOTHING;
    for (unsigned i = 0; i < tx->nlocked; i++)
        if (tx->locked[i] <= shm_region_common(tx->region))
            tx->used_delta[tx->locked[i]] = sp->used_delta[tx->locked[i]];
    shm_account_rewind(tx);
}

/* Turns the records after `from` that refer to fresh spans into fillers, each with one store. A
 * fresh span may go back to the pool before the commit, and an undo must not write into it then. */
static void
void_fresh_records(struct shm_tx *tx, uint64_t from)
{
    const struct shm_region *r = tx->region;
    for (uint64_t pos = tx->undo_end; pos > from;) {
        uint64_t *header = shm_recover_undo_at(r, tx->journal, pos - 8);
        const uint64_t len = *header & ((1u << SHM_UNDO_LEN_BITS) - 1);
        const shm_off off = *header >> SHM_UNDO_LEN_BITS;
        if (off && shm_tx_is_fresh(tx, shm_at(r, off)) &&
            is_after_savepoint(tx, span_or_meta_of(r, off))) {
            __atomic_store_n(header, shm_undo_header(0, len), __ATOMIC_RELAXED);
            SHM_POINT();
        }
        shm_region_progress(tx->region);
        pos -= (len + 7) / 8 * 8 + 8;
    }
    SHM_TX_ORDER();
}

void
shm_tx_release(struct shm_tx *tx, const struct shm_savepoint *sp)
{
    if (tx->bare || tx->nclaims_noted == sp->nclaims_noted)
        return;
    xassert(tx->active && tx->nclaims_noted > sp->nclaims_noted);
    tx->nclaims_noted = sp->nclaims_noted;
    tx->nfreed_seen = sp->nfreed_seen;
    forget_noted(tx);
    void_fresh_records(tx, sp->undo_end);
}
