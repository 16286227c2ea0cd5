/* otlp.h - encodes traced requests for OpenTelemetry's collectors: OTLP in its JSON encoding.
 *
 * The messages are ExportTraceServiceRequest and what is in it, of opentelemetry-proto's trace.proto
 * (opentelemetry.io/docs/specs/otlp, JSON Protobuf Encoding: ids in hexadecimal digits, 64-bit
 * numbers as text, enums as numbers). Names of attributes are those of the semantic conventions for
 * databases.
 *
 * A request is a span of kind SERVER, with a child for each of its phases.
 *
 * Process: tracer. Locks: none. Fails: a buffer without memory has failed (buf_failed).
 */
#ifndef KVSTASH_TRACER_OTLP_H
#define KVSTASH_TRACER_OTLP_H

#include "lib/base/buf.h"
#include "runtime/observe/trace_ring.h"

/* Begins a message, and names its sender. */
void otlp_begin(struct buf *out, const char *service, const char *instance);
/* Adds a request; first: it is the message's first one. */
void otlp_add(struct buf *out, const struct trace_record_sh *r, bool first);
void otlp_end(struct buf *out);

#endif
