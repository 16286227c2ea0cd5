/* relay.h - tunnels etcd's connections between machines through the sentinel port.
 *
 *     etcd -> socket -> [relays] -> port of another sentinel -> [relays] -> its etcd
 *
 * A process that connects to a socket of this module reaches the etcd of another sentinel. The
 * relay logs in there like any client, and sends
 *
 *     SENTINEL RELAY ID PEER|CLIENT own-id own-host own-port TLS|PLAIN
 *
 * After +OK the connection carries only etcd's bytes. If it is not encrypted already, both sides
 * then start TLS with etcd's certificates (certs.h).
 *
 * Process: sentinel, in a separate thread, so that the members stay connected while the main thread
 * waits for a disk or for DNS. Locks: the functions take the mutex of `struct relays`, for
 * microseconds. Fails: the connection is closed, and etcd tries again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_RELAY_H
#define KVSTASH_SENTINEL_ETCD_RELAY_H

#include <openssl/ssl.h>
#include <stdbool.h>

#include "sentinel/sentinel.h"
#include "sentinel/wire.h"

#define RELAY_ADDRESSES 4u /* candidate addresses of one sentinel */

/* etcd members connect with RELAY_PEER, sentinels with RELAY_CLIENT. */
enum relay_kind { RELAY_PEER, RELAY_CLIENT, RELAY_KINDS };
extern const char *const relay_kind_names[RELAY_KINDS];

/* The settings that never change. The TLS context must outlive the relays. */
struct relay_self {
    char id[SENTINEL_ID + 1];
    SSL_CTX *etcd_tls; /* encrypts etcd's traffic on connections without TLS */
};

struct relays;
struct relay;

struct relays *relays_open(const struct relay_self *self);
/* Closes all connections. */
void relays_close(struct relays *all);
/* Configures new connections to other sentinels. own: this sentinel's public address, which each
 * connection announces; host "": unchanged. tls NULL: no TLS. user NULL: the default user; password
 * NULL: no login. source: the address to connect from; NULL: any. All arguments are copied. */
void relays_configure(struct relays *all, const struct endpoint *own, SSL_CTX *tls,
    const char *user, const char *password, const char *source);

/* Forwards connections to the listening socket fd to the etcd of that sentinel. Takes ownership of
 * fd. */
void relays_listen(struct relays *all, int fd, const char *id, enum relay_kind kind);
/* Sets that sentinel's addresses, the most likely first. After a failure the next one is tried. */
void relays_set_addresses(
    struct relays *all, const char *id, const struct endpoint places[], unsigned count);
/* Closes the listening sockets and connections for that sentinel. */
void relays_forget(struct relays *all, const char *id);
/* How many attempts in a row have failed to reach it, and why the last one did. */
unsigned relays_failed(struct relays *all, const char *id, char why[WIRE_WHY]);

/* Relays between another sentinel's connection and one to the local etcd. Takes ownership of both
 * wires, and leaves the caller's empty. encrypts: starts TLS with the other sentinel, with etcd's
 * certificates. *relay stays set until the relay ends, by itself or by relays_end; only the next
 * two functions may read it. */
void relays_join(
    struct relays *all, struct wire *other, struct wire *etcd, bool encrypts, struct relay **relay);
bool relays_have(struct relays *all, struct relay *const *relay);
void relays_end(struct relays *all, struct relay **relay);

#endif
