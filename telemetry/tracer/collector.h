/* collector.h - sends one message at a time to the collector, over HTTP, without blocking.
 *
 * collector_wait drives libcurl, so a slow or absent collector costs this process only the current
 * message. After a failure that the protocol calls retryable (no connection, 429, 502, 503, 504),
 * the message is sent again. The pause is the one that the collector asks for (Retry-After, up to
 * an hour), or else doubles from one second to five, less a random part of up to half. A message
 * that the collector refuses otherwise is lost. The tracer reads at most 64 KiB of an answer, and
 * logs only when failures begin or end.
 *
 * The tracer uses no proxy, whatever the environment says, and follows no redirection: it talks
 * only to the named endpoint.
 *
 * Process: tracer. Locks: none. Fails: no private memory.
 */
#ifndef KVSTASH_TRACER_COLLECTOR_H
#define KVSTASH_TRACER_COLLECTOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct collector;

/* After libcurl_load. NULL: no memory. */
struct collector *collector_open(void);
void collector_close(struct collector *c);
/* Sets the destination: the endpoint's address without its path v1/traces; headers as "name=value,
 * name = value" with percent encoding, as the specification of OpenTelemetry's environment has
 * them. If any of it is new, the current message is sent again, without a pause. */
void collector_set_endpoint(
    struct collector *c, const char *endpoint, const char *headers, int64_t timeout_ms);

/* May the caller send the next message? */
bool collector_is_free(const struct collector *c);
/* Sends n bytes, which stay the caller's and in place until collector_is_free. */
void collector_send(struct collector *c, const char *message, size_t n);
struct collector_end {
    bool taken;        /* the collector has the message */
    uint64_t rejected; /* the number of its spans that it has rejected */
};

/* Advances the transfer, and waits at most so long for it, or for fd to be readable. True: the
 * message is finished, and *how has the outcome. */
bool collector_wait(struct collector *c, int fd, int timeout_ms, struct collector_end *how);

#endif
