/* endpoint.h - a server's network address: the configured host, its IP address, and the port.
 *
 * The sentinel resolves names only with `resolve-hostnames yes`, and blocks meanwhile, as
 * redis-sentinel does. So IP addresses, or names in /etc/hosts, are better. It caches a result for
 * some seconds, and longer if the lookup was slow, so that it spends at most a tenth of its time on
 * that.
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
    char ip[INET6_ADDRSTRLEN]; /* "": the name does not resolve now */
    int port;
};

enum endpoint_status {
    ENDPOINT_OK,
    ENDPOINT_BAD_PORT,
    ENDPOINT_UNKNOWN /* the host does not resolve; the port is set, and so is a well-formed host */
};

/* names: may the host be a name? */
enum endpoint_status endpoint_set(struct endpoint *e, const char *host, int64_t port, bool names);
/* Resolves the name again, unless it has just done so. Keeps the old address if that fails. */
void endpoint_renew(struct endpoint *e);
/* The same without waiting: call it again with the same name until it returns true. A process
 * looks up one name at a time, and drops the answer for a name that the caller has given up. */
bool endpoint_renew_async(struct endpoint *e);
/* The same port, and the same address or name. */
bool endpoint_is_same(const struct endpoint *a, const struct endpoint *b);
/* Is this the host, by address or by name? */
bool endpoint_is_host(const struct endpoint *e, const char *host, bool names);
/* The host to show to clients: the name if `names` is set or it does not resolve, else the IP
 * address. */
const char *endpoint_shown(const struct endpoint *e, bool names);
/* "10.0.0.1:6379", "[::1]:6379". */
void endpoint_text(const struct endpoint *e, bool names, char text[ENDPOINT_TEXT]);
/* Extracts the host from such a text. */
void endpoint_host_of(const char *text, char ip[INET6_ADDRSTRLEN]);

#endif
