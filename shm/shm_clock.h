/* shm_clock.h - access clocks: when, or how often, an entry was used, in the 16 bits beside its place in the index.
 *
 * What they say depends on what the policy of eviction asks for (memory/evict.h):
 *
 *   when       0 | seconds : 15             used less than nine hours ago
 *              1 | units of 512 s : 15      longer ago, up to half a year: shm_clock_aged turns the one into the other
 *   how often  time : 8 | counter : 8       the counter grows the more slowly the larger it is, and sinks by one a unit of time
 *   both       half-lives : 8 | parts : 8   when its uses would have been worth one: a use counts half after a half-life
 *
 * The second is Redis's counter, but that its time has 8 bits. The third is the score of LRFU (Lee et al., 2001), the sum of all
 * uses that each count the less the longer ago they were, as its logarithm: since all sink alike, a clock that stands still
 * says it, and the one that says least goes first. Their time is not that of the wall (memory/half_life.h). Whoever uses an entry stores its clock, with the shard's lock or
 * without, by a relaxed store: two at once are as good as one.
 *
 * Process: all that read keys; one struct shm_clock each. Locks: none. Crash: a clock is never torn.
 */
#ifndef KVSTASH_SHM_SHM_CLOCK_H
#define KVSTASH_SHM_SHM_CLOCK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/apart.h"
#include "lib/base/rand.h"

#define SHM_CLOCK_COUNT_MAX 255u
#define SHM_CLOCK_COUNT_FIRST 5u /* of a new key, so that it is not the first to go */
#define SHM_CLOCK_HALF_LIFE 256u /* in the clock's parts */
#define SHM_CLOCK_IDLE_MAX                                                                         \
    27000u /* s that shm_clock_aged leaves in the first form; it must be called every hour */

enum shm_clock_kind { SHM_CLOCK_WHEN, SHM_CLOCK_HOW_OFTEN, SHM_CLOCK_BOTH };

struct shm_clock {
    /* the clock of what is used now; if uses are counted, of what has been used as often as can be
     * told */
    uint16_t now;
    uint16_t time; /* for both: the clock of what was used once, now */
    enum shm_clock_kind kind;
    bool
        changes_only; /* a use stores nothing: the writer stores `now` when it has changed the entry */
    uint32_t now_s;  /* wall clock */
    uint32_t unit_s; /* after which the counter sinks; 0: never */
    uint32_t factor; /* how slowly it grows */
    struct rand random;
};

/* The time has come to now_s. Before the first use, and whenever a member was changed. */
void shm_clock_set(struct shm_clock *c, uint32_t now_s);

APART void shm_clock_store(struct shm_clock *c, _Atomic uint16_t *clock);
/* The entry with this clock is used. */
static inline void
shm_clock_touch(struct shm_clock *c, _Atomic uint16_t *clock)
{
    if (atomic_load_explicit(clock, memory_order_relaxed) != c->now)
        shm_clock_store(c, clock);
}

/* The clock of an entry that is new, of one that was not used for so long, of one with this counter. */
uint16_t shm_clock_first(const struct shm_clock *c);
uint16_t shm_clock_of_idle(const struct shm_clock *c, uint64_t idle_s);
uint16_t shm_clock_of_count(const struct shm_clock *c, unsigned count);
/* What a clock says now. */
uint32_t shm_clock_idle_s(const struct shm_clock *c, uint16_t clock);
unsigned shm_clock_count(const struct shm_clock *c, uint16_t clock);
/* How much sooner than others the entry should go: larger is sooner. */
uint32_t shm_clock_rank(const struct shm_clock *c, uint16_t clock);
/* The same clock in the form that says the same for longer, if it is time for that. */
uint16_t shm_clock_aged(const struct shm_clock *c, uint16_t clock);

#endif
