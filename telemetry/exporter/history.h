/* history.h - keeps one sample a second of the last minutes, for the status page's charts.
 *
 * Process: exporter; private memory, so a new exporter begins with nothing. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_HISTORY_H
#define KVSTASH_EXPORTER_HISTORY_H

#include <jansson.h>

#include "runtime/server/engine.h"
#include "runtime/server/stats.h"
#include "runtime/server/wait_event.h"

#define HISTORY_SECONDS 600u
#define HISTORY_NUMBERS (23u + WAIT_EVENTS - WAIT_FIRST)

struct history {
    int64_t begun_ms;               /* wall clock; identifies this exporter's samples */
    int64_t next_ns;                /* time of the next sample */
    int64_t taken_ns;               /* of the last; 0: there is none */
    uint64_t samples;               /* taken so far; modulo HISTORY_SECONDS their places */
    double total[HISTORY_NUMBERS];  /* of counters, at the last one */
    uint64_t bucket[STATS_BUCKETS]; /* likewise, over all commands */
    double value[HISTORY_SECONDS][HISTORY_NUMBERS]; /* a counter's: growth in a second */
};

/* Takes a sample, if it is time. Returns ms until it will be. */
unsigned history_sample(struct history *h, struct engine *e);
/* {"begun": MS, "names": [...], "next": N, "samples": [[...], ...]}: those from number `from` on. An answer
 * from 0 on also has "waits": {NAME: SENTENCE, ...}. NULL: no memory. */
json_t *history_json(const struct history *h, uint64_t from);

#endif
