/* pages.h - routes the exporter's HTTP requests to its pages, and checks access.
 *
 * Process: exporter. Locks: the slow log's, and CHANNELS while a user is read; none is held outside.
 */
#ifndef KVSTASH_EXPORTER_PAGES_H
#define KVSTASH_EXPORTER_PAGES_H

#include "telemetry/exporter/status.h"
#include "runtime/server/engine.h"
#include "lib/web/site.h"

struct exporter {
    struct engine engine;
    struct status_samples noted;
    struct site site;
};

/* Starts to answer. listener: stays the caller's. context: as site_open has it. False: no memory or no
 * descriptors. */
bool pages_open(struct exporter *x, int listener, https_context *context, void *arg);

#endif
