/* rates.h - commands, bytes and turns a second, averaged over the last samples, for INFO. Process: worker. Locks: none. */
#ifndef KVSTASH_WORKER_RATES_H
#define KVSTASH_WORKER_RATES_H

#include <stdint.h>

#include "runtime/server/control.h"

#define RATES_SAMPLES 16
#define RATES_KINDS 5 /* commands, bytes in, bytes out, turns of the loop, their ns */

/* Zeroed at the start. */
struct rates {
    uint64_t last[RATES_KINDS]; /* totals at the last sample */
    uint64_t sample[RATES_KINDS][RATES_SAMPLES];
    int64_t last_ns;
    unsigned next;
};

/* A sample, from the worker's regular work; publishes the averages in its slot.
 * length_ns: the time that the sample stands for; 0: the time since the last one. */
void rates_take(struct rates *r, struct control_slot_sh *s, int64_t now_ns, int64_t length_ns);

#endif
