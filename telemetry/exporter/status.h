/* status.h - writes the data of the page at / as JSON.
 *
 * Process: exporter. Locks: the slow log's, taken inside. Fails: a buffer without memory has failed
 * (buf_failed).
 */
#ifndef KVSTASH_EXPORTER_STATUS_H
#define KVSTASH_EXPORTER_STATUS_H

#include "lib/base/buf.h"
#include "telemetry/exporter/big_keys.h"
#include "telemetry/exporter/history.h"
#include "telemetry/exporter/hot_ranking.h"
#include "telemetry/exporter/large_clients.h"
#include "runtime/server/engine.h"

/* The samples that the exporter has collected since its start. */
struct status_samples {
    struct history history;
    struct hot_ranking hot;
    struct big_keys big;
    struct large_clients large;
};

/* Appends everything, and the history from sample number `from` on. clients: the user may see the
 * list of clients. */
void status_write(
    struct buf *out, struct engine *e, struct status_samples *n, uint64_t from, bool clients);

#endif
