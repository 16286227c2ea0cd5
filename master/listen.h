/* listen.h - the listening sockets: one per address and worker slot, made once, open as long as the master lives.
 *
 * The first socket of an address is bound without SO_REUSEPORT, so that a second server on the port is refused instead
 * of sharing the clients; the option is set on it afterwards and on the others before. A worker's death loses no queued
 * connection, because the queue is the socket's and the socket is the master's.
 */
#ifndef KVSTASH_MASTER_LISTEN_H
#define KVSTASH_MASTER_LISTEN_H

#include "runtime/server/heritage.h"

struct listen_ports {
    unsigned clear, tls;
    unsigned extra; /* a second port without TLS; if it cannot be opened, listen_open warns and sets it to 0 */
};

/* Opens all sockets of the addresses that `bind` means (addresses.h; name servers are waited for) for the workers' slots, each address with all
 * ports; a port of 0 is none. False with a message. */
bool listen_open(struct heritage *h, const char *bind, struct listen_ports *ports, int backlog, struct shm_error *e);
/* Binds a socket to an address of addresses_find, without listening yet; shares: others of this server's have the port. -1 with errno. */
int listen_bind(const char *address, unsigned port, bool shares);
/* The exporter's socket. where: "address:port", as the parameter prometheus-listen has it. */
bool listen_open_metrics(struct heritage *h, const char *where, struct shm_error *e);
/* The unix socket; a dead one in its place is replaced. Mode 0 and group "" change nothing. */
bool listen_open_unix(struct heritage *h, const char *path, unsigned mode, const char *group, int backlog, struct shm_error *e);

#endif
