/* half_life.h - the policy allkeys-lrfu: after how much eviction a use of a key counts half.
 *
 * Keys are ranked by the sum of their uses, each of which counts the less the longer ago it was (LRFU,
 * shm_clock.h). With a short half-life that is LRU, which follows changes at once; with a long one LFU,
 * which keeps what is popular through a scan. Which is better depends on the load, so both are tried all
 * the time, by set dueling (Qureshi et al., 2007): an eighth of the shards has the short half-life, an
 * eighth the long one, and the others that of whoever does better.
 *
 * Nothing is counted for that. Keys are evicted from all shards alike, so where more is missed, and hence
 * stored anew, more keys gather: the better half-life is that whose shards hold fewer.
 *
 * Time goes by evictions: when as many keys have gone as are there, it is one turnover, whether that
 * takes a second or a day. Each kind of shard has a time of its own, which goes faster the shorter the
 * half-life is.
 *
 * Process: workers and housekeeper evict; all that read keys look at the times. Locks: none. Crash: each
 * time is one word, and what a dead process did not add is not missed.
 */
#ifndef KVSTASH_EXEC_HALF_LIFE_H
#define KVSTASH_EXEC_HALF_LIFE_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/control.h"
#include "runtime/server/engine.h"

enum half_life_kind { HALF_LIFE_SHORT, HALF_LIFE_LONG, HALF_LIFE_BETTER, HALF_LIFE_KINDS };
_Static_assert(HALF_LIFE_KINDS == CONTROL_CLOCKS, "each kind has a clock");

/* Which kind a shard is. Fewer than eight are not enough to try both. */
static inline enum half_life_kind
half_life_of(unsigned shard)
{
    if ((shard & 3) != 3)
        return HALF_LIFE_BETTER;
    return shard & 4 ? HALF_LIFE_SHORT : HALF_LIFE_LONG;
}

/* The clock by which the keys of a database go in a shard. */
static inline struct shm_clock *
exec_clock(struct exec_state *x, unsigned shard, unsigned db)
{
    return &x->clock[x->clocks_of[db] + half_life_of(shard)];
}
/* The present time of a kind's clocks. */
uint16_t half_life_time(const struct engine *e, enum half_life_kind kind);
/* Is the short one better? A walk over an eighth of all databases' roots. */
bool half_life_judge(const struct engine *e);
/* One of so many keys was evicted, while this was the better one. */
void half_life_pass(struct engine *e, uint64_t keys, bool short_is_better);

#endif
