/* evict_survey.h - estimates whether eviction could free enough bytes, before any key is evicted.
 *
 * In a cache all data can be evicted. Otherwise the survey adds up the evictable keys, in steps,
 * and stops as soon as they are enough. So it reads no more keys than the eviction would.
 *
 * Process: workers; e->evict must be open. Locks: takes one shard at a time. Crash: nothing changes.
 */
#ifndef KVSTASH_MEMORY_EVICT_SURVEY_H
#define KVSTASH_MEMORY_EVICT_SURVEY_H

#include "runtime/call/session.h"
#include "runtime/server/engine.h"

enum evict_survey_result {
    EVICT_SURVEY_ENOUGH,
    EVICT_SURVEY_TOO_LITTLE,
    EVICT_SURVEY_LATER, /* call again with the same survey */
};

/* Works for about a millisecond at most. `bytes` may differ from call to call. */
enum evict_survey_result evict_survey(struct engine *e, struct evict_survey *s, uint64_t bytes);
/* The same for the keys without a time to live, with their part of the index. */
enum evict_survey_result evict_survey_lasting(
    struct engine *e, struct evict_survey *s, uint64_t bytes);

#endif
