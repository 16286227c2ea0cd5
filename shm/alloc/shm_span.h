/* shm_span.h - the pool of spans (class O): 32 KiB pieces of extents, lent to (shard, class) or to a process slot.
 *
 * A span word changes by compare-and-swap from the exact word that was seen; its generation rises at each change. A
 * claim carries the process slot; a dead slot's claims are swept after its journal is finished. Claims become USED by
 * redo items of the transaction that attaches them. Finding a free span uses hints that may be wrong and are repaired.
 */
#ifndef KVSTASH_SHM_SPAN_H
#define KVSTASH_SHM_SPAN_H

#include "shm/shm_region.h"

/* Claims a free span for a slot, to be cut into blocks of a class (SHM_CLASS_WHOLE: not cut); *word gets its word.
 * UINT64_MAX if none is free (commit_wanted is raised). */
uint64_t shm_span_claim(struct shm_region *r, unsigned slot, unsigned class, uint64_t *rover, uint64_t *word);
/* Ends the housekeeper's sleep without asking it for memory. One that is about to sleep misses that. Any process. */
void shm_span_wake_housekeeper(struct shm_region *r);
/* Asks the housekeeper for memory: raises commit_wanted, and wakes it. Any process. */
void shm_span_want_more(struct shm_region *r);
/* Is the span in one of the last extents, which the housekeeper wants to fall empty so that they can be given back? Others then take new
 * blocks there only if there is no room elsewhere. */
static inline bool
shm_span_is_to_vacate(const struct shm_region *r, uint64_t span)
{
    uint64_t from = atomic_load_explicit(&r->header->vacate_from, memory_order_relaxed);
    return from != 0 && span / SHM_SPANS_PER_EXTENT >= from;
}
/* Gives a claimed span back. */
void shm_span_unclaim(struct shm_region *r, uint64_t span, uint64_t word);
/* One compare-and-swap, as redo items need it; true if it changed the word. Keeps the hints. */
bool shm_span_swap(struct shm_region *r, uint64_t span, uint64_t from, uint64_t to);
/* Frees all that a dead slot (or any: SHM_SPAN_SWEEP_ALL) had claimed. O(spans). Returns how many. */
#define SHM_SPAN_SWEEP_ALL UINT32_MAX
uint64_t shm_span_sweep(struct shm_region *r, unsigned slot);
/* The last so many spans that can be had are for what makes room or must go on all the same: deletions, undo and redo logs, snapshots,
 * records of clients. */
uint64_t shm_span_reserve(const struct shm_region *r);
/* How many spans can be had, by the hints. */
uint64_t shm_span_available(const struct shm_region *r);
/* Can more than `spans` be had? It stops counting there. */
bool shm_span_has_more_than(const struct shm_region *r, uint64_t spans);
/* Is nothing left but the reserve? By the hints. Who claims for what only grows asks first. */
bool shm_span_is_scarce(const struct shm_region *r);
/* Housekeeper: about how many spans are free, by the hints; kept in header->free_spans for those who show it. */
uint64_t shm_span_count_free(struct shm_region *r);
/* Counts the spans of an extent that has just been committed as free. */
void shm_span_add_extent(struct shm_region *r, uint64_t extent);
/* Sums the hints again, after a program that may not have kept the sums. O(extents). */
void shm_span_recount(struct shm_region *r);
/* Has this span of blocks lost its last pages (shm_trim.h)? Needs its shard's lock, or that it is in quarantine. */
bool shm_span_is_trimmed(const struct shm_region *r, uint64_t span);
/* Must a span with this word go into quarantine when it falls empty? A late reader may still store an access clock in
 * a span of the index, and a trimmed span lacks pages. */
bool shm_span_needs_quarantine(const struct shm_region *r, uint64_t span, uint64_t word);
/* The span is about to go into quarantine. */
void shm_span_retire(struct shm_region *r, uint64_t span);
/* Housekeeper: looks at up to n spans from *cursor on: frees those in quarantine older than epoch, repairs hints. */
void shm_span_audit(struct shm_region *r, uint64_t *cursor, uint64_t n, uint64_t passed_epoch);

#endif
