/* lrfu.h - the shared state of allkeys-lrfu: its time, and the counts from which it learns.
 *
 * Time is measured in stored bytes. When the cache has stored as much as it holds, one turnover
 * has passed, whether that took a second or a day.
 *
 * Each process counts hits and samples privately, and adds them to shared totals once a tick. The
 * totals only grow. A process that evicts feeds their growth to a model of its own (hit_density.h),
 * so no process waits for another. All databases with this policy share the time and the totals.
 *
 * Process: all that use keys. Locks: none. Crash: the counts of one tick are lost, which is
 * harmless. An upgrade keeps the time and drops the totals.
 */
#ifndef KVSTASH_MEMORY_LRFU_H
#define KVSTASH_MEMORY_LRFU_H

#include "runtime/server/engine.h"

/* The present tick, below SHM_CLOCK_TICKS. */
uint16_t lrfu_tick(const struct engine *e);
/* Advances the time by bytes / capacity turnovers, and by one at most. capacity > 0. */
void lrfu_advance(struct engine *e, uint64_t bytes, uint64_t capacity);
/* Publishes what this process has stored and counted, and sets a clock of the kind SHM_CLOCK_BOTH
 * to the present tick. */
void lrfu_set_clock(struct engine *e, struct shm_clock *c);
/* Updates this process's model, if that is due. Call it before a series of lrfu_sample. */
void lrfu_learn(struct engine *e);
/* Counts a randomly chosen key of this cohort and size. Returns its rank: larger is evicted
 * sooner. */
uint64_t lrfu_sample(struct engine *e, unsigned cohort, uint64_t bytes);

#endif
