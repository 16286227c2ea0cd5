/* verdict.c - see verdict.h. */
#include "telemetry/exporter/verdict.h"

#include <stdio.h>
#include <string.h>

#include "lib/web/display_text.h"

#define ADVICE_BYTES 1024u

static const char *const headlines[] = {
    [EFFECT_NONE] = "serving",
    [EFFECT_UNREADY] = "serving, but not ready",
    [EFFECT_NO_CONNECTIONS] = "serving, but new connections are refused",
    [EFFECT_SOME_WAIT] = "serving, but some clients wait",
    [EFFECT_SOME_REFUSED] = "serving, but some requests are refused",
    [EFFECT_WRITES_WAIT] = "serving, but writes wait",
    [EFFECT_NO_WRITES] = "serving, but writes are refused",
    [EFFECT_OUTAGE] = "not serving",
};

void
verdict_init(struct verdict *v)
{
    *v = (struct verdict){.is_ready = true, .advice = json_array()};
    buf_init(&v->causes);
}

void
verdict_destroy(struct verdict *v)
{
    buf_destroy(&v->causes);
    json_decref(v->advice);
}

static void
verdict_advise(struct verdict *v, const struct reason *r)
{
    char text[ADVICE_BYTES];
    snprintf(text, sizeof text, "%s%s; %s",
        r->effect == EFFECT_NO_WRITES ? "write commands are refused: " : "", r->cause, r->advice);
    json_array_append_new(v->advice, display_text(text, strlen(text), 0));
}

void
verdict_add(struct verdict *v, struct reason r)
{
    const size_t length = strlen(r.cause), known = buf_pending(&v->causes);
    if (length == 0)
        return;
    v->effect = r.effect > v->effect ? r.effect : v->effect;
    v->is_ready &= !r.takes_out;
    if (known > 0 && memmem(buf_head(&v->causes), known, r.cause, length))
        return;
    buf_printf(&v->causes, "%s%s", r.cause, r.cause[length - 1] == '\n' ? "" : "\n");
    if (r.advice)
        verdict_advise(v, &r);
}

const char *
verdict_headline(const struct verdict *v)
{
    return headlines[v->effect];
}

void
verdict_write(const struct verdict *v, struct buf *text)
{
    if (v->is_ready)
        buf_append_str(text, "ok\n");
    if (v->effect == EFFECT_NONE)
        return;
    if (v->is_ready)
        buf_printf(text, "%s:\n", verdict_headline(v));
    buf_append(text, buf_head(&v->causes), buf_pending(&v->causes));
}
