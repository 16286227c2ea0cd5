/* alarms.h - writes the status page's alarms: sentences about what an operator should check now.
 * They cover the alerts in dashboards/, for an operator who has only the page.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_ALARMS_H
#define KVSTASH_EXPORTER_ALARMS_H

#include <jansson.h>

#include "runtime/server/engine.h"
#include "telemetry/exporter/verdict.h"

/* A list of sentences, the worst first; mostly empty. It begins with the verdict's advice. The
 * caller owns it; NULL: no memory. */
json_t *alarms_collect(struct engine *e, const struct verdict *v);

#endif
