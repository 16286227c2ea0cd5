/* collector.h - one message at a time to the collector, over HTTP, without ever waiting for it.
 *
 * libcurl does the talking, driven by collector_wait: whoever is slow or gone costs this process
 * nothing but the message in its hand. What the protocol calls retryable (no connection, 429, 502,
 * 503, 504) is sent again after the pause that the collector asks for (Retry-After, up to an hour),
 * or else after one that doubles from one second to five, of which chance takes up to half; what the
 * collector refuses otherwise is lost. No more than 64 KiB of an answer are read. The log is told
 * when that changes, not each time.
 *
 * No proxy is used, whatever the environment says, and no redirection followed: nobody is talked to
 * but the named endpoint.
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
/* Whom to send to from now on: the endpoint's address without its path v1/traces; headers as
 * "name=value, name = value" with percent encoding, as the specification of OpenTelemetry's
 * environment has them. If any of it is new, a message that is on its way begins anew, without a pause. */
void collector_aim(
    struct collector *c, const char *endpoint, const char *headers, int64_t timeout_ms);

/* Can a message be given? */
bool collector_is_free(const struct collector *c);
/* Sends n bytes, which stay the caller's and in place until it is free again. */
void collector_send(struct collector *c, const char *message, size_t n);
struct collector_end {
    bool taken;        /* the collector has the message */
    uint64_t rejected; /* but not so many of its spans, as it says */
};

/* Moves on what can be, and waits for at most so long for what cannot, or for fd to be readable.
 * True: the message is done with, and *how tells in which way. */
bool collector_wait(struct collector *c, int fd, int timeout_ms, struct collector_end *how);

#endif
