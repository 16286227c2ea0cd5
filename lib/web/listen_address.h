/* listen_address.h - parses the address of prometheus-listen, and listens there: "PORT", ":PORT",
 * "ADDRESS:PORT" or "[ADDRESS]:PORT". The address "*" means all of IPv4 and IPv6.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_WEB_LISTEN_ADDRESS_H
#define KVSTASH_WEB_LISTEN_ADDRESS_H

#include <stddef.h>

#define LISTEN_ADDRESS_MAX 1024 /* bytes of an address and port, with the NUL */

/* Writes the whole form: a port alone gets 127.0.0.1, and ":PORT" gets 0.0.0.0. Returns NULL, or
 * what is wrong, as a sentence. */
const char *listen_address_read(const char *text, size_t len, char whole[LISTEN_ADDRESS_MAX]);
/* Splits the whole form: copies the address, and returns the port. */
const char *listen_address_split(const char *whole, char address[LISTEN_ADDRESS_MAX]);

/* Opens a listening socket, or returns -1 with errno. With AI_V4MAPPED in a->ai_flags an IPv6
 * socket must accept IPv4 too. */
struct addrinfo;
typedef int listen_address_open_fn(const struct addrinfo *a, int backlog);
/* Listens at the whole form; at "*" on IPv4 alone if the system has no IPv6. Returns the socket,
 * or -1 with a static text in *why. */
int listen_address_open(
    const char *whole, listen_address_open_fn *open_socket, int backlog, const char **why);

#endif
