/* metrics.h - writes the sentinel's metrics for Prometheus.
 *
 * Metrics that begin with redis_sentinel_ have the names, labels and values of redis_exporter 1.45,
 * so its dashboards and alerts work; the others are our own.
 *
 * Process: sentinel. Fails: without memory the buffer is marked as failed (buf_failed).
 */
#ifndef KVSTASH_SENTINEL_METRICS_H
#define KVSTASH_SENTINEL_METRICS_H

#include "sentinel/sentinel.h"
#include "lib/web/metric_text.h"

/* Appends the current values of all metrics. */
void metrics_write(struct buf *to, struct sentinel *s, enum metric_form form);

#endif
