/* exemplars.h - adds exemplars, which link latency histograms to traces, in OpenMetrics' form.
 *
 *   kvstash_..._bucket{cmd="get",le="0.000002048"} 5 # {trace_id="4bf9..",span_id="8c1f.."} 0.0000012 1766251000.123
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_EXEMPLARS_H
#define KVSTASH_EXPORTER_EXEMPLARS_H

#include "lib/base/buf.h"
#include "command/metrics.h"
#include "runtime/server/engine.h"

/* Call it after writing the step's line. It adds the last traced request that fell there, if it is
 * a step of a command's latency and there is one. */
void exemplar_add(
    struct buf *out, const struct engine *e, const struct metric_sample *s, unsigned step);

#endif
