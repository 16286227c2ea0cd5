/* host_port.h - splits HOST:PORT, as in "example.org:6379", "[::1]:6379" and "::1:6379".
 *
 * The last colon divides the text, so an IPv6 address needs no brackets: CLUSTER NODES writes none.
 * The caller decides which hosts and ports it accepts (address_is_host, decimal_read).
 *
 * Process: any. Locks: none. Fails: never; every text has a result.
 */
#ifndef KVSTASH_BASE_HOST_PORT_H
#define KVSTASH_BASE_HOST_PORT_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

/* The pointers lead into the text that was split. */
struct host_port {
    const char *host; /* without its brackets; all of a text that has no colon */
    size_t host_len;
    size_t written_len; /* of the host with its brackets, from the start of the text */
    const char *port;   /* the rest of the text after the colon; NULL: there is no colon */
    size_t port_len;
};

/* Splits `len` bytes, which need no NUL after them. */
static inline struct host_port
host_port_split_bytes(const char *text, size_t len)
{
    const char *colon = memrchr(text, ':', len);
    size_t written = colon ? (size_t)(colon - text) : len;
    size_t bracket = written >= 2 && text[0] == '[' && text[written - 1] == ']';
    return (struct host_port){.host = text + bracket,
        .host_len = written - 2 * bracket,
        .written_len = written,
        .port = colon ? colon + 1 : NULL,
        .port_len = colon ? len - written - 1 : 0};
}

/* Splits a string, so `port` is a string too. */
static inline struct host_port
host_port_split(const char *text)
{
    return host_port_split_bytes(text, strlen(text));
}

/* Copies the host with a NUL. False: it does not fit into `size` bytes, and `room` is unchanged. */
static inline bool
host_port_copy_host(const struct host_port *at, char *room, size_t size)
{
    if (at->host_len >= size)
        return false;
    memcpy(room, at->host, at->host_len);
    room[at->host_len] = '\0';
    return true;
}

#endif
