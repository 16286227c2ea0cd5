/* metric_text.h - writes metrics in the text formats that Prometheus reads.
 *
 * Prometheus's own: prometheus.io/docs/instrumenting/exposition_formats, version 0.0.4.
 * OpenMetrics: openmetrics.io, 1.0.0. They differ in this: OpenMetrics calls a counter by its name
 * without _total, has the unit in a line of its own, and ends with a mark. A counter whose name
 * lacks _total is of unknown type there: the name matters more, because dashboards ask for it.
 * Quantiles are fractions there, not percents.
 *
 * Process: any. Locks: none. Fails: a buffer without memory has failed (buf_failed).
 */
#ifndef KVSTASH_WEB_METRIC_TEXT_H
#define KVSTASH_WEB_METRIC_TEXT_H

#include "lib/base/buf.h"

enum metric_kind { METRIC_GAUGE, METRIC_COUNTER, METRIC_HISTOGRAM, METRIC_SUMMARY };

struct metric_label {
    const char *name, *value; /* a name of NULL ends the list */
};

enum metric_form { METRIC_PROMETHEUS, METRIC_OPENMETRICS };

/* The form's Content-Type. */
const char *metric_text_type(enum metric_form form);
/* Writes the lines above a metric's values. unit: the end of the name, before _total; NULL:
 * none. */
void metric_text_head(struct buf *to, enum metric_form form, const char *name,
    enum metric_kind kind, const char *unit, const char *help);
/* Writes one value. suffix: of the name; "": none. labels: NULL: none. top: the upper bound of a
 * histogram's bucket; NULL: it is no bucket. */
void metric_text_value(struct buf *to, enum metric_form form, const char *name, const char *suffix,
    const struct metric_label *labels, const double *top, double value);
/* Writes the end of the text. */
void metric_text_end(struct buf *to, enum metric_form form);

#endif
