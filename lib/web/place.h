/* place.h - parses the address of prometheus-listen, and listens there: "PORT", ":PORT",
 * "ADDRESS:PORT" or "[ADDRESS]:PORT". The address "*" means all of IPv4 and IPv6.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_WEB_PLACE_H
#define KVSTASH_WEB_PLACE_H

#include <stddef.h>

#define PLACE_MAX 1024 /* bytes of an address and port, with the NUL */

/* Writes the whole form: a port alone gets 127.0.0.1, and ":PORT" gets 0.0.0.0. Returns NULL, or
 * what is wrong, as a sentence. */
const char *place_read(const char *text, size_t len, char whole[PLACE_MAX]);
/* Splits the whole form: copies the address, and returns the port. */
const char *place_split(const char *whole, char address[PLACE_MAX]);

/* Opens a listening socket, or returns -1 with errno. With AI_V4MAPPED in a->ai_flags an IPv6
 * socket must accept IPv4 too. */
struct addrinfo;
typedef int place_open_fn(const struct addrinfo *a, int backlog);
/* Listens at the whole form; at "*" on IPv4 alone if the system has no IPv6. Returns the socket,
 * or -1 with a static text in *why. */
int place_listen(const char *whole, place_open_fn *open_socket, int backlog, const char **why);

#endif
