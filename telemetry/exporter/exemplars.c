/* exemplars.c - see exemplars.h. */
#include "telemetry/exporter/exemplars.h"

#include <inttypes.h>
#include <string.h>

#include "runtime/call/command_table.h"
#include "runtime/observe/trace_ring.h"
#include "runtime/server/control.h"
#include "runtime/server/stats.h"

_Static_assert(METRIC_STEPS == TRACE_STEPS, "histograms and exemplars have the same ranges");

void
exemplar_add(struct buf *out, const struct engine *e, const struct metric_sample *s, unsigned step)
{
    const struct metric_label *cmd = s->labels;
    char trace[TRACEPARENT_ID_TEXT];
    struct exemplar_sh x;
    if (!cmd || !cmd->name || strcmp(cmd->name, "cmd") != 0)
        return;
    const struct command_row *row = command_find_full(cmd->value, strlen(cmd->value));
    if (!row || !trace_exemplar_get(tracing_shared(e->control), stats_id(row), step, &x))
        return;
    double unit_ns = 1024 / s->histogram->top[0]; /* the first step gives the unit: s or us */
    traceparent_id_text(&x.trace, trace);
    buf_truncate(out, out->len - 1); /* removes the newline */
    buf_printf(out, " # {trace_id=\"%s\",span_id=\"%016" PRIx64 "\"} %.9g %" PRId64 ".%03d\n",
        trace, x.trace.span, (double)x.ns / unit_ns, x.time_ms / 1000, (int)(x.time_ms % 1000));
}
