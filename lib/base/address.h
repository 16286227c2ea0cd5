/* address.h - formats and checks socket addresses and host names.
 *
 * Process: any. Locks: none. Fails: only where a function says so.
 */
#ifndef KVSTASH_BASE_ADDRESS_H
#define KVSTASH_BASE_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

#define ADDRESS_TEXT 64u

/* "127.0.0.1:6380", "[::1]:6380". */
void address_text(const struct sockaddr_storage *a, char text[ADDRESS_TEXT]);
/* Both ends of a connection, as CLIENT LIST shows them; those of a unix socket are both "path:0".
 * False: the peer has gone already, and an end that is not known stays as it was. */
bool address_ends(int fd, char local[ADDRESS_TEXT], char peer[ADDRESS_TEXT]);
/* Is the text one IPv4 or IPv6 address, without a port? */
bool address_is_ip(const char *text);
/* Could these `len` bytes be a host: a name, an IPv4 address, or an IPv6 address with or without
 * brackets and a zone? Names may contain '_', as those of containers do. Nothing is looked up. */
bool address_is_host(const char *text, size_t len);

#endif
