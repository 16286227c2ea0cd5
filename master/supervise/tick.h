/* tick.h - how long the master waits for events, and when the server dozes (runtime/server/doze.h).
 *
 * Process: master. Locks: none. Crash: a start ends the doze.
 */
#ifndef KVSTASH_MASTER_TICK_H
#define KVSTASH_MASTER_TICK_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/server/heritage.h"

#define TICK_POLL_MAX (SHM_SLOTS_MAX * HERITAGE_LISTENERS_MAX)

/* Begins with zeros. */
struct tick {
    int64_t active_ns; /* when the master last saw activity */
    int64_t wake_ns;   /* when it is to wake the children after a doze; 0: it need not */
    bool dozes;
};

/* Before each wait. `is_active`: the master itself has had an event, or has something under way.
 * Returns the longest wait in milliseconds. */
int tick_next(struct tick *t, const struct heritage *h, bool is_active);
/* After tick_next. In a doze, puts the workers' listeners into `to`, and returns their number: a
 * new client must end the doze even if its worker is stuck. */
unsigned tick_poll(const struct tick *t, const struct heritage *h, struct pollfd *to);

#endif
