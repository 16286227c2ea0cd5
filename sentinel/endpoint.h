/* endpoint.h - where a server listens: the host as somebody named it, its address, and the port.
 *
 * Names are looked up only with `resolve-hostnames yes`, and the sentinel waits for the answer, as
 * redis-sentinel does. So addresses are better, or names that /etc/hosts has. An answer counts for some
 * seconds, and for longer if it took long: the sentinel spends a tenth of its time on that at most.
 *
 * Process: sentinel. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_ENDPOINT_H
#define KVSTASH_SENTINEL_ENDPOINT_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#define ENDPOINT_HOST 254
#define ENDPOINT_TEXT (ENDPOINT_HOST + 16)

struct endpoint {
    char host[ENDPOINT_HOST];
    char ip[INET6_ADDRSTRLEN]; /* "": nobody knows the name now */
    int port;
};

enum endpoint_status {
    ENDPOINT_OK,
    ENDPOINT_BAD_PORT,
    ENDPOINT_UNKNOWN /* the name; host and port are set all the same, unless it can be no host */
};

/* names: may the host be a name? */
enum endpoint_status endpoint_set(struct endpoint *e, const char *host, int64_t port, bool names);
/* Looks the name up again, unless it has just done so; keeps the old address if nobody knows it. */
void endpoint_renew(struct endpoint *e);
/* The same without waiting: call it again with the same name until it returns true. A process
 * looks up one name at a time, and drops the answer for a name that the caller has given up. */
bool endpoint_renew_async(struct endpoint *e);
/* The same port, and the same address or name. */
bool endpoint_is_same(const struct endpoint *a, const struct endpoint *b);
/* Is this the host, by address or by name? */
bool endpoint_is_host(const struct endpoint *e, const char *host, bool names);
/* What clients are told: its name or its address; its name, if nobody knows the address. */
const char *endpoint_shown(const struct endpoint *e, bool names);
/* "10.0.0.1:6379", "[::1]:6379". */
void endpoint_text(const struct endpoint *e, bool names, char text[ENDPOINT_TEXT]);
/* The address alone of such a text. */
void endpoint_host_of(const char *text, char ip[INET6_ADDRSTRLEN]);

#endif
