/* shm_hollow.h - returns the memory of free spans that lie between used ones.
 *
 * The housekeeper returns extents only from the end (shm_return.h), so one block in use keeps all
 * extents before it. While the data rest, it frees the pages of free spans there too. Such a hollow
 * span is UNCOMMITTED, like those of an extent that has no memory, and gets pages again before a
 * transaction can claim it:
 *
 *   begin   claims free spans, and raises the epoch
 *   finish  when every other process has passed that epoch: spans UNCOMMITTED, their pages punched out
 *   fill    backs those of one extent again, and makes them FREE
 *
 * Process: housekeeper, the only one that commits. Locks: none. Crash: claims are swept like any
 * others; a span that is UNCOMMITTED and still has its pages is filled like the others; the next
 * housekeeper counts again. An older program leaves hollow spans unused until the region is created
 * again.
 */
#ifndef KVSTASH_SHM_HOLLOW_H
#define KVSTASH_SHM_HOLLOW_H

#include "shm/shm_region.h"

#define SHM_HOLLOW_MAX 1024u /* spans in one round */

/* At the end of the header's page; zeros in the regions of older versions. */
struct shm_hollow_sh {
    _Atomic uint64_t spans;   /* S, by the housekeeper: the number of hollow spans */
    _Atomic uint32_t refused; /* S: the system refuses them memory, so nobody may count on them */
    _Atomic uint32_t taker;   /* S: the housekeeper's slot + 1 while it claims spans to punch them,
                * so that the region check does not take these claims for a leak */
    _Atomic uint64_t tail_bytes; /* S: bytes that trimmed spans lack (shm_trim.h), a second ago */
    _Atomic uint32_t crowded;    /* S: the file system has little room left (shm_ring_back.h) */
    _Atomic uint64_t ring_limit; /* S: bytes that the memory limit leaves log rings; 0: unknown */
    _Atomic uint64_t client_extents; /* S, by the master: shm_headroom_limit_clients; 0: all */
};
#define SHM_HOLLOW_OFF (4096u - 64u)
_Static_assert(sizeof(struct shm_header_sh) <= SHM_HOLLOW_OFF, "it lies behind the header");

static inline struct shm_hollow_sh *
shm_hollow_of(const struct shm_header_sh *h)
{
    return (struct shm_hollow_sh *)((uintptr_t)h + SHM_HOLLOW_OFF);
}

/* How many spans below the committed extents have no memory. */
static inline uint64_t
shm_hollow_spans(const struct shm_header_sh *h)
{
    return atomic_load_explicit(&shm_hollow_of(h)->spans, memory_order_relaxed);
}

static inline uint64_t
shm_hollow_tail_bytes(const struct shm_header_sh *h)
{
    return atomic_load_explicit(&shm_hollow_of(h)->tail_bytes, memory_order_relaxed);
}

/* Bytes of the committed extents that have memory; for statistics. */
static inline uint64_t
shm_hollow_backed_bytes(const struct shm_header_sh *h)
{
    uint64_t all = atomic_load(&h->committed_extents) * SHM_EXTENT_BYTES;
    uint64_t holes = shm_hollow_spans(h) * SHM_SPAN_BYTES + shm_hollow_tail_bytes(h);
    return all > holes ? all - holes : 0;
}

/* How many of the hollow spans can get memory again, as far as is known. */
static inline uint64_t
shm_hollow_room(const struct shm_header_sh *h)
{
    return atomic_load_explicit(&shm_hollow_of(h)->refused, memory_order_relaxed)
        ? 0
        : shm_hollow_spans(h);
}

struct shm_hollow {
    uint64_t filled; /* the extent that was filled last */
    unsigned n;      /* claimed, but not yet punched */
    uint64_t epoch;
    uint64_t span[SHM_HOLLOW_MAX], word[SHM_HOLLOW_MAX];
};

/* Counts the hollow spans. The housekeeper calls it at its start. */
void shm_hollow_count(struct shm_region *r);
/* Claims up to n free spans, from the end of the region on. In a large region it uses only extents
 * that are mostly free, because the rest of the extent loses its huge page. No round may be in
 * progress. Returns how many. */
unsigned shm_hollow_begin(struct shm_region *r, unsigned slot, struct shm_hollow *t, unsigned n);
/* True: the round is over. False: a reader may still use the spans; call again later. */
bool shm_hollow_finish(struct shm_region *r, unsigned slot, struct shm_hollow *t);
/* Frees the remaining pages of a trimmed span with this word, which no reader can use any more. */
void shm_hollow_take(struct shm_region *r, uint64_t span, uint64_t word);
/* Frees the claims of the round in progress. */
void shm_hollow_cancel(struct shm_region *r, struct shm_hollow *t);
/* Gives the hollow spans of an extent their memory again. False: there are none, or the system refuses
 * it (shm_hollow_room is 0 then, until it has given some again). */
bool shm_hollow_fill(struct shm_region *r, struct shm_hollow *t);

#endif
