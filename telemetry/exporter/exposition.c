/* exposition.c - see exposition.h.
 *
 * It walks the table once, and writes a metric's head with its first value, so a metric without
 * values leaves no text.
 */
#include "telemetry/exporter/exposition.h"

#include "command/metrics.h"
#include "telemetry/exporter/exemplars.h"

struct exposition {
    struct buf *out;
    enum metric_form form;
    const struct engine *engine;
    const struct metric *begun; /* whose head is written */
};

static void
write_histogram(struct exposition *x, const char *name, const struct metric_sample *s)
{
    const struct metric_histogram *h = s->histogram;
    for (unsigned i = 0; i < METRIC_STEPS; i++) {
        metric_text_value(
            x->out, x->form, name, "_bucket", s->labels, &h->top[i], (double)h->count[i]);
        if (x->form == METRIC_OPENMETRICS)
            exemplar_add(x->out, x->engine, s, i);
    }
    metric_text_value(x->out, x->form, name, "_sum", s->labels, NULL, h->sum);
    metric_text_value(
        x->out, x->form, name, "_count", s->labels, NULL, (double)h->count[METRIC_STEPS - 1]);
}

static void
write_sample(void *arg, const struct metric *m, const struct metric_sample *s)
{
    struct exposition *x = arg;
    if (x->begun != m)
        metric_text_head(x->out, x->form, m->name, m->kind, m->unit, m->help);
    x->begun = m;
    if (s->histogram)
        write_histogram(x, m->name, s);
    else
        metric_text_value(
            x->out, x->form, m->name, s->suffix ? s->suffix : "", s->labels, NULL, s->value);
}

void
exposition_write(struct buf *out, struct engine *e, enum metric_form form)
{
    struct exposition x = {.out = out, .form = form, .engine = e};
    struct metrics r = {.engine = e, .give = write_sample, .arg = &x};
    metrics_look(&r);
    for (const struct metric *m = metrics_table; m->name; m++)
        metrics_read(&r, m);
    metric_text_end(out, form);
}
