/* tick.h - decides how long the master waits for events, and when the server dozes
 * (runtime/server/doze.h).
 *
 * Process: master. Locks: none. Crash: a start ends the doze.
 */
#ifndef KVSTASH_MASTER_TICK_H
#define KVSTASH_MASTER_TICK_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/heritage.h"

/* The caller zeroes it first. */
struct tick {
    int64_t active_ns; /* when the master last saw activity */
    bool dozes;
};

/* Call it before each wait, which must include h->doze_timer. `is_active`: the master itself has
 * had an event, or has something under way. Returns the longest wait in milliseconds. */
int tick_next(struct tick *t, const struct heritage *h, bool is_active);

#endif
