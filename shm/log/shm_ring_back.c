/* shm_ring_back.c - see shm_ring_back.h. Positions count units, as in struct shm_ring_sh. */
#include "shm/log/shm_ring_back.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include "shm/alloc/shm_back.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/log/shm_ring.h"

#define WINDOW_UNITS 1024u /* 64 KiB */
#define SLOW_UNITS 4096u   /* a writer is slow if it fills fewer in REST_NS */
#define SHORT_UNITS (SHM_RING_WAKE + WINDOW_UNITS) /* that may be filled while memory is short */
#define REST_NS 2000000000
#define ROOM_TIMES 4u /* rings have holes while the file system has so many times their size free */

_Static_assert(WINDOW_UNITS >= 4 * SHM_RECORD_UNITS_MAX, "a window's pages pay for a long record");

/* How many of n units from a position on lie before the ring's end. */
static uint64_t
units_before_wrap(uint64_t from, uint64_t n)
{
    uint64_t room = SHM_RING_UNITS - from % SHM_RING_UNITS;
    return n < room ? n : room;
}

static bool
back_units(const struct shm_region *r, const struct shm_ring_sh *ring, uint64_t from, uint64_t n)
{
    uint64_t first = units_before_wrap(from, n);
    return shm_back(r, ring->unit[from % SHM_RING_UNITS], first * SHM_RING_UNIT) &&
        (first == n || shm_back(r, ring->unit[0], (n - first) * SHM_RING_UNIT));
}

/* Frees all pages but those of unreleased records and of so many units ahead of the head. Returns
 * the position from which the ring still has memory. */
static uint64_t
free_released_pages(const struct shm_region *r, const struct shm_ring_sh *ring, uint64_t ahead)
{
    /* acquire: the reader is done with what lies before the tail; pairs with move_tail */
    uint64_t tail = atomic_load_explicit(&ring->tail, memory_order_acquire);
    uint64_t end = atomic_load_explicit(&ring->head, memory_order_relaxed) + ahead;
    if (end - tail < SHM_RING_UNITS) {
        uint64_t n = SHM_RING_UNITS - (end - tail), first = units_before_wrap(end, n);
        shm_back_later(r, ring->unit[end % SHM_RING_UNITS], first * SHM_RING_UNIT);
        shm_back_later(r, ring->unit[0], (n - first) * SHM_RING_UNIT);
    }
    return tail;
}

static void
shrink_window(struct shm_tx *tx, const struct shm_ring_sh *ring, uint64_t ahead)
{
    uint64_t end = atomic_load_explicit(&ring->head, memory_order_relaxed) + ahead;
    tx->ring.start = free_released_pages(tx->region, ring, ahead);
    tx->ring.end = tx->ring.end < end ? tx->ring.end : end;
}

/* In bytes; UINT64_MAX: it has no limit. */
static uint64_t
file_system_room(const struct shm_region *r)
{
    struct statvfs v;
    return fstatvfs(r->fd, &v) == 0 && v.f_blocks != 0 ? (uint64_t)v.f_bavail * v.f_frsize
                                                       : UINT64_MAX;
}

void
shm_ring_back_limit(const struct shm_region *r, int64_t bytes)
{
    atomic_store(&shm_hollow_of(r->header)->ring_limit, bytes > 0 ? (uint64_t)bytes : 1);
}

static uint64_t
ring_limit(const struct shm_region *r)
{
    const uint64_t bytes = atomic_load(&shm_hollow_of(r->header)->ring_limit);
    return bytes ? bytes : UINT64_MAX;
}

static bool
is_short_of_memory(const struct shm_region *r)
{
    return shm_ring_back_is_sparse(r) &&
        ring_limit(r) < atomic_load(&r->header->ring_slots) * sizeof(struct shm_ring_sh);
}

/* If the memory limit comes before the file system's, whole rings would only waste memory. */
void
shm_ring_back_watch(const struct shm_region *r, unsigned slots)
{
    if (slots == 0)
        return;
    const uint64_t room = file_system_room(r);
    atomic_store(&shm_hollow_of(r->header)->crowded,
        room < ROOM_TIMES * slots * sizeof(struct shm_ring_sh) && room < ring_limit(r));
}

/* The file system reports the pages that were written. */
uint64_t
shm_ring_back_bytes(const struct shm_region *r)
{
    const uint64_t whole = atomic_load(&r->header->ring_slots) * sizeof(struct shm_ring_sh);
    if (whole == 0 || r->header->page_kind == SHM_PAGES_HUGETLB)
        return whole;
    const off_t end = (off_t)(shm_off_of(r, r->rings) + whole);
    uint64_t bytes = 0;
    for (off_t at = end - (off_t)whole, hole; (at = lseek(r->fd, at, SEEK_DATA)) >= 0 && at < end;
         at = hole) {
        hole = lseek(r->fd, at, SEEK_HOLE);
        hole = hole <= at || hole > end ? end : hole;
        bytes += (uint64_t)(hole - at);
    }
    return bytes;
}

bool
shm_ring_back_is_sparse(const struct shm_region *r)
{
    const struct shm_header_sh *h = r->header;
    return h->page_kind != SHM_PAGES_HUGETLB && !atomic_load(&shm_hollow_of(h)->crowded);
}

uint64_t
shm_ring_back_least_bytes(unsigned slots)
{
    return slots * (WINDOW_UNITS * SHM_RING_UNIT + 2ull * 4096);
}

/* A refused fallocate gives back the pages that it got, which a writer may have counted on
 * meanwhile. So the room is checked first. */
bool
shm_ring_back_all(const struct shm_region *r, unsigned slots)
{
    const uint64_t whole = slots * sizeof *r->rings;
    if (r->header->page_kind == SHM_PAGES_HUGETLB)
        return slots == 0 || shm_back(r, r->rings, whole);
    if (!shm_ring_back_is_sparse(r) && file_system_room(r) >= whole && shm_back(r, r->rings, whole))
        return true;
    for (unsigned i = atomic_load(&r->header->ring_slots); i < slots; i++) {
        const struct shm_ring_sh *ring = &r->rings[i];
        if (!shm_back(r, ring, offsetof(struct shm_ring_sh, unit)) ||
            !back_units(r, ring, atomic_load(&ring->head), WINDOW_UNITS))
            return false;
    }
    return true;
}

void
shm_ring_back_trim_alone(const struct shm_region *r)
{
    const unsigned slots = atomic_load(&r->header->ring_slots);
    shm_ring_back_watch(r, slots);
    for (unsigned i = 0; i < slots && shm_ring_back_is_sparse(r); i++)
        free_released_pages(r, &r->rings[i], WINDOW_UNITS);
}

bool
shm_ring_back_ahead(struct shm_tx *tx)
{
    const struct shm_ring_sh *ring = &tx->region->rings[tx->slot];
    uint64_t head = atomic_load_explicit(&ring->head, memory_order_relaxed), ahead = WINDOW_UNITS;
    if (tx->ring.end == 0)
        tx->ring.start = head;
    if (is_short_of_memory(tx->region)) {
        const uint64_t filled = shm_ring_filled(ring);
        if (head - tx->ring.start >= filled + SLOW_UNITS)
            shrink_window(tx, ring, ahead);
        if (filled >= SHORT_UNITS)
            return false;
    }
    if (!back_units(tx->region, ring, head, ahead)) {
        ahead = SHM_RECORD_UNITS_MAX;
        shrink_window(tx, ring, ahead);
        if (!back_units(tx->region, ring, head, ahead))
            return false;
    }
    tx->ring.end = head + ahead - tx->ring.start >= SHM_RING_UNITS ? UINT64_MAX : head + ahead;
    return true;
}

void
shm_ring_back_rest(struct shm_tx *tx, int64_t now_ns)
{
    const struct shm_region *r = tx->region;
    unsigned slots = atomic_load(&r->header->ring_slots);
    if (tx->active || tx->slot >= slots)
        return;
    const struct shm_ring_sh *ring = &r->rings[tx->slot];
    if (tx->ring.end == UINT64_MAX && is_short_of_memory(r))
        shrink_window(tx, ring, WINDOW_UNITS);
    if (now_ns - tx->ring.looked_ns < REST_NS)
        return;
    uint64_t head = atomic_load_explicit(&ring->head, memory_order_relaxed);
    bool is_slow = head - tx->ring.looked_head < SLOW_UNITS;
    tx->ring.looked_ns = now_ns;
    tx->ring.looked_head = head;
    if (is_slow && shm_ring_back_is_sparse(r))
        shrink_window(tx, ring, WINDOW_UNITS);
}
