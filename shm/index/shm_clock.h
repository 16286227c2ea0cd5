/* shm_clock.h - access clocks: 16 bits beside an entry's place in the index, which record when or
 * how often it was used.
 *
 * Their format depends on the eviction policy (memory/evict.h):
 *
 *   when       0 | seconds : 15             used less than nine hours ago
 *              1 | units of 512 s : 15      longer ago, up to half a year: shm_clock_aged turns the one into the other
 *   how often  time : 8 | counter : 8       the counter grows the more slowly the larger it is, and sinks by one a unit of time
 *   both       tick : 13 | level : 3        when it was last used, and roughly how often
 *
 * The second is Redis's counter, except that its time has 8 bits. The ticks of the third measure
 * stored bytes, not seconds (memory/lrfu.h). A process that uses an entry stores its clock, with
 * the shard's lock or without, by a relaxed store: two simultaneous uses may count as one.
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
#define SHM_CLOCK_COUNT_FIRST 5u /* of a new key, so that it is not evicted first */
#define SHM_CLOCK_IDLE_MAX                                                                         \
    27000u /* s that shm_clock_aged leaves in the first form; it must be called every hour */

/* For SHM_CLOCK_BOTH. Entries of the same level and about the same age form a cohort. */
#define SHM_CLOCK_LEVELS 8u
#define SHM_CLOCK_TICKS 8192u   /* after which the time wraps */
#define SHM_CLOCK_TURNOVER 256u /* ticks in which a cache stores as much as it holds */
#define SHM_CLOCK_AGE_MAX 4096u /* ticks; older entries count as this old */
#define SHM_CLOCK_AGES 45u      /* steps of age: four for each doubling */
#define SHM_CLOCK_COHORTS (SHM_CLOCK_LEVELS * SHM_CLOCK_AGES)

enum shm_clock_kind { SHM_CLOCK_WHEN, SHM_CLOCK_HOW_OFTEN, SHM_CLOCK_BOTH };

struct shm_clock {
    /* the clock of an entry that is used now; if uses are counted, with the highest count */
    uint16_t now;
    uint16_t time; /* for both: the present tick, below SHM_CLOCK_TICKS */
    enum shm_clock_kind kind;
    bool
        changes_only; /* a use stores nothing: the writer stores `now` when it has changed the entry */
    uint32_t now_s;  /* wall clock */
    uint32_t unit_s; /* after which the counter sinks; 0: never */
    uint32_t factor; /* how slowly it grows */
    uint32_t *hits;  /* for both: counts uses by cohort; private memory, not owned */
    struct rand random;
};

/* Sets the time to now_s. Call it before the first use, and whenever a member was changed. */
void shm_clock_set(struct shm_clock *c, uint32_t now_s);

APART void shm_clock_store(struct shm_clock *c, _Atomic uint16_t *clock);
/* Records a use of the entry with this clock. */
static inline void
shm_clock_touch(struct shm_clock *c, _Atomic uint16_t *clock)
{
    if (atomic_load_explicit(clock, memory_order_relaxed) != c->now)
        shm_clock_store(c, clock);
}

/* The clock of a new entry, of one that has been idle so long, and of one with this counter. */
uint16_t shm_clock_first(const struct shm_clock *c);
uint16_t shm_clock_of_idle(const struct shm_clock *c, uint64_t idle_s);
uint16_t shm_clock_of_count(const struct shm_clock *c, unsigned count);
/* The idle time and the count that a clock means now. */
uint32_t shm_clock_idle_s(const struct shm_clock *c, uint16_t clock);
unsigned shm_clock_count(const struct shm_clock *c, uint16_t clock);
/* The entry's rank for eviction: a larger one is evicted sooner. Not for SHM_CLOCK_BOTH. */
uint32_t shm_clock_rank(const struct shm_clock *c, uint16_t clock);
/* For SHM_CLOCK_BOTH: the entry's cohort, which is level * SHM_CLOCK_AGES + step of age. */
unsigned shm_clock_cohort(const struct shm_clock *c, uint16_t clock);
/* The least age in a cohort, in ticks, and about how often its entries were used. */
unsigned shm_clock_cohort_age(unsigned cohort);
unsigned shm_clock_cohort_uses(unsigned cohort);
/* Converts an old clock to a form that stays valid for longer, before it would wrap. */
uint16_t shm_clock_aged(const struct shm_clock *c, uint16_t clock);

#endif
