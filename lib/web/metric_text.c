/* metric_text.c - see metric_text.h. */
#include "lib/web/metric_text.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define TOTAL "_total"
#define EXACT 9007199254740992.0 /* 2^53: integers up to there are exact */

const char *
metric_text_type(enum metric_form form)
{
    return form == METRIC_OPENMETRICS ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                                      : "text/plain; version=0.0.4; charset=utf-8";
}

/* ---- the head of a metric -------------------------------------------------------------------- */

static bool
has_total(const char *name)
{
    size_t n = strlen(name), end = strlen(TOTAL);
    return n > end && strcmp(name + n - end, TOTAL) == 0;
}

void
metric_text_head(struct buf *to, enum metric_form form, const char *name, enum metric_kind kind,
    const char *unit, const char *help)
{
    static const char *const kinds[] = {"gauge", "counter", "histogram", "summary"};
    bool open = form == METRIC_OPENMETRICS, total = has_total(name);
    int n = (int)(strlen(name) - (open && total ? strlen(TOTAL) : 0));
    buf_printf(to, "# HELP %.*s %s\n# TYPE %.*s %s\n", n, name, help, n, name,
        open && kind == METRIC_COUNTER && !total ? "unknown" : kinds[kind]);
    if (open && unit)
        buf_printf(to, "# UNIT %.*s %s\n", n, name, unit);
}

/* ---- values ---------------------------------------------------------------------------------- */

static void
write_number(struct buf *to, double v)
{
    if (isinf(v))
        buf_append_str(to, v > 0 ? "+Inf" : "-Inf");
    else
        buf_printf(to, v == floor(v) && fabs(v) < EXACT ? "%.0f" : "%.15g", v);
}

/* Codes of errors come from scripts too, and may have any character. */
static void
write_escaped(struct buf *to, const char *s)
{
    for (; *s; s++) {
        if (*s == '\n')
            buf_append_str(to, "\\n");
        else if (*s == '"' || *s == '\\')
            buf_append(to, (const char[]){'\\', *s}, 2);
        else
            buf_append(to, s, 1);
    }
}

/* OpenMetrics has quantiles from 0 to 1, and writes whole numbers with a point. The other form
 * follows redis_exporter, which has percents. */
static void
write_quantile(struct buf *to, const char *percent)
{
    double share = strtod(percent, NULL) / 100;
    buf_printf(to, share == floor(share) ? "%.1f" : "%.12g", share);
}

static void
write_labels(
    struct buf *to, enum metric_form form, const struct metric_label *labels, const double *top)
{
    const char *before = "{";
    for (; labels && labels->name; labels++, before = ",") {
        buf_printf(to, "%s%s=\"", before, labels->name);
        if (form == METRIC_OPENMETRICS && strcmp(labels->name, "quantile") == 0)
            write_quantile(to, labels->value);
        else
            write_escaped(to, labels->value);
        buf_append_str(to, "\"");
    }
    if (top) {
        buf_printf(to, "%sle=\"", before);
        write_number(to, *top);
        buf_append_str(to, "\"");
        before = ",";
    }
    buf_append_str(to, *before == ',' ? "} " : " ");
}

void
metric_text_value(struct buf *to, enum metric_form form, const char *name, const char *suffix,
    const struct metric_label *labels, const double *top, double value)
{
    buf_printf(to, "%s%s", name, suffix);
    write_labels(to, form, labels, top);
    write_number(to, value);
    buf_append_str(to, "\n");
}

void
metric_text_end(struct buf *to, enum metric_form form)
{
    if (form == METRIC_OPENMETRICS)
        buf_append_str(to, "# EOF\n");
}
