/* traceparent.h - parses and formats a W3C traceparent, which names a span of a distributed trace.
 *
 *   00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
 *   version, trace id, id of the caller's span, flags (1: sampled)
 *
 * Form and rules: www.w3.org/TR/trace-context, the header traceparent. Process: any. Locks: none.
 */
#ifndef KVSTASH_BASE_TRACEPARENT_H
#define KVSTASH_BASE_TRACEPARENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TRACEPARENT_ID 16u /* bytes */
#define TRACEPARENT_ID_TEXT (2 * TRACEPARENT_ID + 1)
#define TRACEPARENT_SPAN_TEXT 17u
#define TRACEPARENT_SAMPLED 1u

struct traceparent {
    uint8_t id[TRACEPARENT_ID]; /* of the trace */
    uint64_t span;              /* the caller's span, the first byte highest; 0: none */
    uint8_t flags;
};

/* Does it name a trace? */
static inline bool
traceparent_is(const struct traceparent *t)
{
    for (unsigned i = 0; i < TRACEPARENT_ID; i++)
        if (t->id[i] != 0)
            return true;
    return false;
}

/* Parses the text. Returns NULL, or what is wrong with it. */
const char *traceparent_read(struct traceparent *t, const char *text, size_t n);
/* The trace's id in hexadecimal digits. */
void traceparent_id_text(const struct traceparent *t, char text[TRACEPARENT_ID_TEXT]);
/* The same for a span's id. */
void traceparent_span_text(uint64_t span, char text[TRACEPARENT_SPAN_TEXT]);

#endif
