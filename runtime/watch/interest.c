/* interest.c - see interest.h. */
#include "runtime/watch/interest.h"

#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/mail.h"
#include "runtime/watch/cached.h"
#include "shm/alloc/shm_back.h"
#include "shm/index/shm_table.h"

#define BITS 64u
#define WORDS 2u  /* of a set of workers */
#define PROBES 4u /* rows of one key */
_Static_assert(SHM_SLOTS_MAX <= WORDS * BITS, "a bit for each worker");

/* The matrix grows with the workers: with n of them, each one's piece of the control page holds
 * every n-th row, of n bits. The last row may reach beyond INTEREST_ROWS bits. */
#define PIECE_BYTES ((INTEREST_ROWS / BITS + WORDS + 1) * sizeof(uint64_t))

const struct part part_interest = {.name = "interest",
    .shared = sizeof(struct interest_sh),
    .each = PIECE_BYTES,
    .each_later = {0, PIECE_BYTES}};

/* A bit, and those that follow it. */
struct bits {
    _Atomic uint64_t *words;
    unsigned at;
};

static struct interest_sh *
interest(const struct engine *e)
{
    return interest_shared(e->control);
}

/* Double hashing, from the two halves of the hash. */
static unsigned
row_of(uint64_t hash, unsigned probe)
{
    return (unsigned)((hash + probe * (hash >> 32 | 1)) % INTEREST_ROWS);
}

static struct bits
matrix_cell(const struct engine *e, unsigned row, unsigned slot)
{
    const unsigned piece = row % e->control->workers;
    return (struct bits){part_of_worker(e->control, PART_interest, piece), row - piece + slot};
}

static uint64_t
load_64(struct bits b)
{
    const _Atomic uint64_t *word = &b.words[b.at / BITS];
    const unsigned shift = b.at % BITS;
    return atomic_load(word) >> shift | (shift ? atomic_load(word + 1) << (BITS - shift) : 0);
}

static void
set_bit(struct bits b, bool on)
{
    const uint64_t bit = 1ull << b.at % BITS;
    if (on) /* before the key's read; pairs with interest_invalidate's fence */
        atomic_fetch_or(&b.words[b.at / BITS], bit);
    else
        atomic_fetch_and(&b.words[b.at / BITS], ~bit);
}

void
interest_count(struct engine *e, uint8_t *counts, const char *key, size_t klen, bool adds)
{
    const uint64_t hash = shm_table_field_position(e->region, key, klen);
    xassert(e->slot < e->control->workers);
    for (unsigned probe = 0; probe < PROBES; probe++) {
        const unsigned row = row_of(hash, probe);
        if (counts[row] == UINT8_MAX)
            continue; /* the count has overflowed, so the bit stays */
        if (adds ? counts[row]++ == 0 : --counts[row] == 0)
            set_bit(matrix_cell(e, row, e->slot), adds);
    }
}

void
interest_set(struct engine *e, struct interest_workers_sh *workers, bool on)
{
    set_bit((struct bits){workers->word, e->slot}, on);
}

bool
interest_is_tracking(const struct engine *e)
{
    return atomic_load(&interest(e)->tracking.word[e->slot / BITS]) >> (e->slot % BITS) & 1;
}

static void
clear_column(const struct engine *e)
{
    const unsigned workers = e->control->workers;
    for (unsigned piece = 0; piece < workers; piece++) {
        struct bits b = matrix_cell(e, piece, e->slot);
        for (unsigned row = piece; row < INTEREST_ROWS; row += workers, b.at += workers)
            if (atomic_load(&b.words[b.at / BITS]) >> b.at % BITS & 1)
                set_bit(b, false);
    }
}

bool
interest_open(const struct engine *e)
{
    for (unsigned piece = 0; piece < e->control->workers; piece++)
        if (!shm_back(e->region, part_of_worker(e->control, PART_interest, piece), PIECE_BYTES))
            return false;
    clear_column(e);
    return true;
}

bool
interest_inherit(struct engine *e)
{
    if (!interest_is_tracking(e))
        return false;
    interest_set(e, &interest(e)->broadcast, false);
    return true;
}

/* Which of the 64 workers of this word may track the key? */
static uint64_t
tracking_workers(const struct engine *e, unsigned word, uint64_t hash)
{
    uint64_t bits = atomic_load(&interest(e)->tracking.word[word]);
    for (unsigned probe = 0; probe < PROBES && bits; probe++)
        bits &= load_64(matrix_cell(e, row_of(hash, probe), word * BITS));
    return bits | atomic_load(&interest(e)->broadcast.word[word]);
}

static void
send_invalidation(struct engine *e, const uint64_t bits[WORDS], const struct mail_changed *head,
    const char *key, size_t klen)
{
    struct shm_mail_address to[SHM_SLOTS_MAX];
    struct buf *b = &e->event_channel;
    unsigned n = 0;
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (bits[slot / BITS] >> (slot % BITS) & 1)
            to[n++] = shm_mail_address(e->region, slot);
    buf_clear(b, SHM_MAIL_INLINE);
    buf_append(b, head, sizeof *head);
    buf_append(b, key, klen);
    if (buf_failed(b)) {
        e->tx.want = SHM_WANT_HEAP;
        return;
    }
    size_t len = buf_pending(b);
    shm_mail_send(&e->tx, to, n, MAIL_CHANGED,
        len <= SHM_MAIL_INLINE ? SHM_MAIL_LOOK : SHM_MAIL_PARK, buf_head(b), len);
}

void
interest_invalidate(struct engine *e, unsigned db, const char *key, size_t klen, uint64_t client)
{
    struct mail_changed head = {.client = client, .db_plus_1 = db + 1, .one = 1, .slot = e->slot};
    const uint64_t hash = shm_table_field_position(e->region, key, klen);
    atomic_thread_fence(memory_order_seq_cst); /* orders the change before the read of the bits */
    const uint64_t bits[WORDS] = {tracking_workers(e, 0, hash), tracking_workers(e, 1, hash)};
    if (!(bits[0] | bits[1]))
        return;
    if (client != 0 && e->cached)
        head.one += ++e->cached->changes;
    send_invalidation(e, bits, &head, key, klen);
}

void
interest_invalidate_all(struct engine *e, uint64_t client)
{
    const struct mail_changed head = {.client = client};
    atomic_thread_fence(memory_order_seq_cst);
    const _Atomic uint64_t *word = interest(e)->tracking.word;
    const uint64_t bits[WORDS] = {atomic_load(&word[0]), atomic_load(&word[1])};
    if (bits[0] | bits[1])
        send_invalidation(e, bits, &head, "", 0);
}
