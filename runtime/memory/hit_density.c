/* hit_density.c - see hit_density.h. The constants were chosen with scripts/bench cache's loads and
 * with public traces; half or twice their values changes little. */
#include "runtime/memory/hit_density.h"

#include <math.h>

#include "lib/base/xassert.h"

#define MEMORY_TICKS 384.0 /* after which an event weighs 1/e */
#define PRIOR_HITS 2.0     /* the assumption weighs as much as this many hits in each cohort */
#define PRIOR_TICKS 64.0   /* it halves a key's density at this age */
#define PRIOR_PART 64.0    /* a cohort keeps this part of it, so hot keys outlast a short pause */
#define RANK_UNIT 1024.0   /* of a byte with the mean density */
#define RANK_MAX 0x1p62

/* The assumed density of a cohort, relative to the mean. */
static double
prior_density(unsigned cohort)
{
    return shm_clock_cohort_uses(cohort) * PRIOR_TICKS /
        (PRIOR_TICKS + shm_clock_cohort_age(cohort));
}

/* Sets the costs of one level's cohorts, which begin at `first`. mean: all hits per sample. */
static void
set_costs(struct hit_density *d, unsigned first, double mean)
{
    double hits[SHM_CLOCK_AGES], space[SHM_CLOCK_AGES];
    for (unsigned age = 0; age < SHM_CLOCK_AGES; age++) {
        hits[age] = d->hits[first + age] + PRIOR_HITS;
        space[age] = d->samples[first + age] * mean + PRIOR_HITS / prior_density(first + age);
    }
    for (unsigned age = 0; age < SHM_CLOCK_AGES; age++) {
        double all_hits = 0, all_space = 0, least = PRIOR_PART / prior_density(first + age);
        for (unsigned until = age; until < SHM_CLOCK_AGES; until++) {
            all_hits += hits[until];
            all_space += space[until];
            if (all_space < least * all_hits)
                least = all_space / all_hits;
        }
        d->cost[first + age] = least;
    }
}

void
hit_density_learn(struct hit_density *d, const struct hit_counts *totals, uint64_t ticks)
{
    /* New events are taken as spread evenly over the ticks, so the earlier ones have faded too. */
    const double passed = (double)ticks / MEMORY_TICKS, kept = exp(-passed);
    const double weight = ticks > 0 ? (1 - kept) / passed : 1;
    double hits = 0, samples = 0;
    for (unsigned i = 0; i < SHM_CLOCK_COHORTS; i++) {
        uint64_t new_hits = totals->hits[i] - d->seen.hits[i];
        uint64_t new_samples = totals->samples[i] - d->seen.samples[i];
        d->hits[i] = d->hits[i] * kept + (double)new_hits * weight;
        d->samples[i] = d->samples[i] * kept + (double)new_samples * weight;
        hits += d->hits[i];
        samples += d->samples[i];
    }
    d->seen = *totals;
    for (unsigned first = 0; first < SHM_CLOCK_COHORTS; first += SHM_CLOCK_AGES)
        set_costs(d, first, hits / (samples + 1));
}

uint64_t
hit_density_rank(const struct hit_density *d, unsigned cohort, uint64_t bytes)
{
    xassert_debug(cohort < SHM_CLOCK_COHORTS && d->cost[cohort] > 0);
    double rank = d->cost[cohort] * RANK_UNIT * (double)bytes;
    const bool is_busy = shm_clock_cohort_age(cohort) + 1 < shm_clock_cohort_uses(cohort);
    return (uint64_t)(rank < RANK_MAX ? rank : RANK_MAX) + (is_busy ? 0 : (uint64_t)RANK_MAX);
}
