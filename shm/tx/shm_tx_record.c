/* shm_tx_record.c - the record that a transaction leaves in the log: the effects of its commands (see shm_tx.h, shm_tx_record.h).
 *
 * Effects are gathered in private memory while the commands run, so a command that is rolled back has written nothing for the
 * log. At the commit a short record goes into the ring, a long one into spans that are claimed before the commit point.
 * When it becomes visible is shm_tx.c's business. Rewinding to a savepoint is too: it sets record_len back.
 *
 * Process: every process with a journal. Locks: none of its own. Crash: claimed spans are the transaction's, swept with it.
 * Fails: want of memory for the record is kept (log_failed) and told by the commit; want of spans in tx->want.
 */
#include "shm/tx/shm_tx_record.h"

#include <stdlib.h>

#include "lib/base/large.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/log/shm_ring.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_spill.h"

#define STREAMED_PART 8u
#define KEPT_BYTES (1u << 20)

/* The bytes of this process's long records that the log may not have released: of those before a position of its ring, and of the rest. */
static struct {
    uint64_t position, before, behind;
} spills;

bool
shm_tx_logging(const struct shm_tx *tx)
{
    return tx->logging;
}

bool
shm_tx_record_is_needed(struct shm_tx *tx, uint64_t record_bytes)
{
    if (tx->log_hinders)
        tx->log_hinders(tx, record_bytes);
    if (shm_ring_logging(tx->region))
        return true;
    tx->logging = false;
    return false;
}

static char *
record_reserve(struct shm_tx *tx, size_t n)
{
    if (tx->record_len + n > tx->record_cap) {
        if (tx->record_len + n > KEPT_BYTES && !shm_tx_record_is_needed(tx, tx->record_len + n))
            return NULL;
        size_t cap = tx->record_cap ? tx->record_cap * 2 : 512;
        while (cap < tx->record_len + n)
            cap *= 2;
        char *more = large_realloc(tx->record, cap);
        if (!more) {
            tx->log_failed = true;
            return NULL;
        }
        tx->record = more;
        tx->record_cap = cap;
    }
    char *at = tx->record + tx->record_len;
    tx->record_len += n;
    return at;
}

void
shm_tx_effect(struct shm_tx *tx, unsigned db, int argc, const struct shm_effect_arg *argv)
{
    if (!shm_tx_logging(tx))
        return;
    size_t bytes = 8;
    for (int i = 0; i < argc; i++)
        bytes += 4 + argv[i].len;
    char *p = record_reserve(tx, bytes);
    if (!p)
        return;
    uint32_t head[2] = {db, (uint32_t)argc};
    memcpy(p, head, sizeof head);
    p += sizeof head;
    for (int i = 0; i < argc; i++) {
        uint32_t len = (uint32_t)argv[i].len;
        memcpy(p, &len, sizeof len);
        if (len > 0) /* an empty one may have no address */
            memcpy(p + 4, argv[i].data, len);
        p += 4 + len;
    }
    if (tx->record_effects++ == 0)
        tx->record_database = (uint16_t)db;
    if (db > SHM_EFFECT_DATABASE)
        tx->record_flags |= SHM_RECORD_PART;
}

/* The replication stream will need as much again, and replicas would need a full sync if that were
 * not free. A record that is a large part of the region is accepted at that price. */
uint64_t
shm_tx_record_room(const struct shm_region *r, uint64_t record_bytes)
{
    const uint64_t spans = record_bytes / SHM_SPAN_BYTES;
    if (!shm_ring_used_for(r, SHM_RING_STREAM) || spans > shm_headroom_region_spans(r) / STREAMED_PART)
        return record_bytes;
    return (shm_headroom_floor(r, SHM_RANK_INDEX) + 2 * spans) * SHM_SPAN_BYTES;
}

static bool
leaves_room_for_stream(struct shm_tx *tx)
{
    const uint64_t room = shm_tx_record_room(tx->region, tx->record_len);
    if (tx->urgent || tx->final || room == tx->record_len ||
        shm_span_has_more_than(tx->region, room / SHM_SPAN_BYTES))
        return true;
    tx->want = SHM_WANT_LIMIT;
    return false;
}

void
shm_tx_record_free(struct shm_tx *tx)
{
    free(tx->record);
    tx->record = NULL;
    tx->record_cap = 0;
}

bool
shm_tx_record_spill(struct shm_tx *tx)
{
    if (!leaves_room_for_stream(tx))
        return false;
    if (!shm_spill_write(tx, tx->record, tx->record_len, SHM_SPILL_OWNER, &tx->spilled)) {
        if (tx->want == SHM_WANT_LIMIT && shm_ring_filled(&tx->region->rings[tx->slot]) > 0)
            tx->want = SHM_WANT_RING; /* what earlier records took comes back when they are read */
        return false;
    }
    if (tx->record_cap > KEPT_BYTES) /* nobody needs this copy any more */
        shm_tx_record_free(tx);
    return true;
}

uint64_t
shm_tx_record_spilled_bytes(const struct shm_tx *tx)
{
    const struct shm_ring_sh *ring = &tx->region->rings[tx->slot];
    while (spills.before + spills.behind > 0 && (int64_t)(atomic_load(&ring->tail) - spills.position) >= 0) {
        spills.before = spills.behind;
        spills.behind = 0;
        spills.position = atomic_load(&ring->head);
    }
    return spills.before + spills.behind;
}

/* The payload, from the unit at `at` on; it may go on at the ring's beginning. */
static void
write_payload(const struct shm_tx *tx, struct shm_ring_sh *ring, uint64_t at)
{
    size_t first = at % SHM_RING_UNITS, room = (SHM_RING_UNITS - first) * SHM_RING_UNIT;
    size_t n = tx->record_len < room ? tx->record_len : room;
    memcpy(ring->unit[first], tx->record, n);
    memcpy(ring->unit[0], tx->record + n, tx->record_len - n);
}

void
shm_tx_record_write(struct shm_tx *tx, struct shm_ring_sh *ring, uint64_t at, uint64_t ticket, int64_t second)
{
    *shm_ring_record(ring, at) = (struct shm_record_sh){.ticket = ticket, .transaction = tx->journal->transactions, .second = second,
        .length = (uint32_t)tx->record_len, .database = tx->record_database, .flags = tx->record_flags, .effects = tx->record_effects, .spill = tx->spilled};
    if (!tx->spilled) {
        write_payload(tx, ring, at + 1);
        return;
    }
    shm_tx_record_spilled_bytes(tx); /* forgets what was released */
    spills.behind += tx->record_len;
}
