/* otlp.c - writing OTLP (see otlp.h).
 *
 * It avoids printf, which was nine tenths of what a traced request cost the server (measured:
 * 107,000 instructions a request, and 13,000 without).
 */
#include "telemetry/tracer/otlp.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/host_port.h"
#include "lib/base/json_text.h"
#include "lib/base/version.h"
#include "runtime/server/control.h"
#include "runtime/server/stats.h"

enum { KIND_INTERNAL = 1, KIND_SERVER = 2 };

static const char *const phase_names[] = {
    "accept", "parse", "parked", "execute", "lock", "persist"};
_Static_assert(sizeof phase_names / sizeof phase_names[0] == TRACE_PHASES, "a name for each");

/* ---- pieces ---------------------------------------------------------------------------------- */

/* Appends a string literal. */
#define PUT(out, text) buf_append(out, "" text, sizeof(text) - 1)

static void
put_decimal(struct buf *out, uint64_t number)
{
    char digits[DECIMAL_DIGITS];
    buf_append(out, digits, decimal_write((int64_t)number, digits));
}

static void
put_span_id(struct buf *out, uint64_t id)
{
    char digits[TRACEPARENT_SPAN_TEXT];
    traceparent_span_text(id, digits);
    buf_append(out, digits, sizeof digits - 1);
}

/* ---- attributes ------------------------------------------------------------------------------ */

static void
put_text(struct buf *out, const char *before, const char *key, const char *value)
{
    buf_append_str(out, before);
    PUT(out, "{\"key\":\"");
    buf_append_str(out, key);
    PUT(out, "\",\"value\":{\"stringValue\":");
    json_text_append(out, value);
    PUT(out, "}}");
}

static void
put_number(struct buf *out, const char *key, uint64_t value)
{
    PUT(out, ",{\"key\":\"");
    buf_append_str(out, key);
    PUT(out, "\",\"value\":{\"intValue\":\"");
    put_decimal(out, value);
    PUT(out, "\"}}");
}

void
otlp_begin(struct buf *out, const char *service, const char *instance)
{
    PUT(out, "{\"resourceSpans\":[{\"resource\":{\"attributes\":[");
    put_text(out, "", "service.name", service);
    put_text(out, ",", "service.version", KVSTASH_VERSION);
    put_text(out, ",", "service.instance.id", instance);
    buf_append_str(out,
        "]},\"scopeSpans\":[{\"scope\":{\"name\":\"kvstash\",\"version\":\"" KVSTASH_VERSION
        "\"},\"spans\":[");
}

void
otlp_end(struct buf *out)
{
    PUT(out, "]}]}]}");
}

/* ---- spans ----------------------------------------------------------------------------------- */

/* Writes the members that every span begins with; the object stays open. */
static void
open_span(struct buf *out, const struct traceparent *trace, uint64_t span, uint64_t parent,
    const char *name, unsigned kind, uint64_t begin_ns, uint64_t ns)
{
    char id[TRACEPARENT_ID_TEXT];
    traceparent_id_text(trace, id);
    PUT(out, "{\"traceId\":\"");
    buf_append(out, id, sizeof id - 1);
    PUT(out, "\",\"spanId\":\"");
    put_span_id(out, span);
    if (parent != 0) {
        PUT(out, "\",\"parentSpanId\":\"");
        put_span_id(out, parent);
    }
    PUT(out, "\",\"flags\":");
    put_decimal(out, trace->flags);
    PUT(out, ",\"name\":\"");
    buf_append_str(out, name);
    PUT(out, "\",\"kind\":");
    put_decimal(out, kind);
    PUT(out, ",\"startTimeUnixNano\":\"");
    put_decimal(out, begin_ns);
    PUT(out, "\",\"endTimeUnixNano\":\"");
    put_decimal(out, begin_ns + ns);
    PUT(out, "\"");
}

/* Child spans need ids of their own. Computing them saves room in the ring. */
static uint64_t
child_span_id(uint64_t span, unsigned number)
{
    return (span ^ (number + 1) * 0x9E3779B97F4A7C15u) | 1;
}

static void
put_phases(struct buf *out, const struct trace_record_sh *r)
{
    for (unsigned p = 0; p < TRACE_PHASES; p++) {
        uint64_t parent = p > TRACE_EXECUTE ? child_span_id(r->span, TRACE_EXECUTE) : r->span;
        if (r->phase[p].ns == 0)
            continue;
        PUT(out, ",");
        open_span(out, &r->trace, child_span_id(r->span, p), parent, phase_names[p], KIND_INTERNAL,
            r->begin_ns + r->phase[p].from_ns, r->phase[p].ns);
        PUT(out, "}");
    }
}

/* "127.0.0.1:50000", "[::1]:50000", "/run/socket:0" */
static void
put_peer(struct buf *out, const char *peer)
{
    char address[TRACE_PEER_MAX];
    const struct host_port at = host_port_split(peer);
    if (host_port_copy_host(&at, address, sizeof address))
        put_text(out, ",", "client.address", address);
    if (at.port && peer[0] != '/')
        put_number(out, "client.port", strtoull(at.port, NULL, 10));
}

static void
put_request(struct buf *out, const struct trace_record_sh *r)
{
    const char *name = r->command < stats_count() ? stats_row(r->command)->name : "unknown";
    open_span(out, &r->trace, r->span, r->trace.span, name, KIND_SERVER, r->begin_ns, r->ns);
    PUT(out, ",\"attributes\":[");
    put_text(out, "", "db.system.name", "redis");
    put_text(out, ",", "db.operation.name", name);
    PUT(out, ",{\"key\":\"db.namespace\",\"value\":{\"stringValue\":\"");
    put_decimal(out, r->db);
    PUT(out, "\"}}");
    put_peer(out, r->peer);
    put_number(out, "kvstash.client", r->client);
    if (r->code[0]) {
        put_text(out, ",", "db.response.status_code", r->code);
        put_text(out, ",", "error.type", r->code);
    }
    PUT(out, "]");
    if (r->code[0])
        PUT(out, ",\"status\":{\"code\":2}"); /* ERROR */
    PUT(out, "}");
}

void
otlp_add(struct buf *out, const struct trace_record_sh *r, bool first)
{
    if (!first)
        PUT(out, ",");
    if (r->persisted) {
        open_span(out, &r->trace, child_span_id(r->trace.span, TRACE_PHASES), r->trace.span, "sync",
            KIND_INTERNAL, r->begin_ns, r->ns);
        PUT(out, "}");
        return;
    }
    put_request(out, r);
    put_phases(out, r);
}
