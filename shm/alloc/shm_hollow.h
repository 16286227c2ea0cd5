/* shm_hollow.h - free spans in the midst of others give their memory back.
 *
 * Extents go back from the end (shm_return.h), so one block in use keeps all that lies before it. Where
 * the data rest, free spans there lose their pages too. Such a span is UNCOMMITTED, like those of an
 * extent that has no memory, and gets pages again before anybody is given it:
 *
 *   begin   claims free spans, and raises the epoch
 *   finish  when every other process has passed that epoch: spans UNCOMMITTED, their pages punched out
 *   fill    backs those of one extent again, and makes them FREE
 *
 * Process: housekeeper, the only one that commits. Locks: none. Crash: claims are swept like any; a
 * span that is UNCOMMITTED and still has its pages is filled like the others; the next housekeeper
 * counts anew. A program from before this leaves them as they are until the region is made anew.
 */
#ifndef KVSTASH_SHM_HOLLOW_H
#define KVSTASH_SHM_HOLLOW_H

#include "shm/shm_region.h"

#define SHM_HOLLOW_MAX 1024u /* spans on their way at once */

/* At the end of the header's page; zeros in the regions of older versions. */
struct shm_hollow_sh {
    _Atomic uint64_t
        spans; /* S of the housekeeper: so many below the committed extents have no memory */
    _Atomic uint32_t
        refused; /* S: the system refuses to give it back, so nobody may count on them */
    _Atomic uint32_t
        taker; /* S: the housekeeper's slot + 1, as long as it claims spans to punch them;
                             * the region's check knows by it that these claims are no leak */
    _Atomic uint64_t tail_bytes; /* S: what trimmed spans lack (shm_trim.h), as of a second ago */
    _Atomic uint32_t crowded;    /* S: the file system has little room left (shm_ring_back.h) */
    _Atomic uint64_t ring_limit; /* S: bytes that the memory limit leaves log rings; 0: unknown */
    _Atomic uint64_t client_extents; /* S of the master: shm_headroom_limit_clients; 0: all */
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

/* How many of the hollow spans may be had, as far as is known. */
static inline uint64_t
shm_hollow_room(const struct shm_header_sh *h)
{
    return atomic_load_explicit(&shm_hollow_of(h)->refused, memory_order_relaxed)
        ? 0
        : shm_hollow_spans(h);
}

struct shm_hollow {
    uint64_t filled; /* the extent that was filled last */
    unsigned n;      /* on their way */
    uint64_t epoch;
    uint64_t span[SHM_HOLLOW_MAX], word[SHM_HOLLOW_MAX];
};

/* The housekeeper's beginning. */
void shm_hollow_count(struct shm_region *r);
/* Takes up to n free spans, from the end of the region on; of a large region only where an extent is
 * free for the most part, as what is left loses its huge page. Nothing may be on its way. Returns how
 * many. */
unsigned shm_hollow_begin(struct shm_region *r, unsigned slot, struct shm_hollow *t, unsigned n);
/* True when nothing is on its way any more; false: somebody may still be looking, call again later. */
bool shm_hollow_finish(struct shm_region *r, unsigned slot, struct shm_hollow *t);
/* A trimmed span with this word, at which no reader can look any more, loses its other pages too. */
void shm_hollow_take(struct shm_region *r, uint64_t span, uint64_t word);
/* Takes back what is on its way. */
void shm_hollow_cancel(struct shm_region *r, struct shm_hollow *t);
/* Gives the hollow spans of an extent their memory again. False: there are none, or the system refuses
 * it (shm_hollow_room is 0 then, until it has given some again). */
bool shm_hollow_fill(struct shm_region *r, struct shm_hollow *t);

#endif
