/* relay.h - connections of etcd between two machines, carried by their sentinels.
 *
 *     etcd -> socket -> [relays] -> port of another sentinel -> [relays] -> its etcd
 *
 * A process that connects to a socket of this module reaches the etcd of another sentinel. The
 * connection begins there as that of any client: login, then
 *
 *     SENTINEL RELAY ID PEER|CLIENT own-id own-host own-port TLS|PLAIN
 *
 * and behind +OK all bytes are etcd's. If the connection itself is in the clear, both sides encrypt
 * it from there on, with the certificates of the engine (certs.h).
 *
 * Process: sentinel, in a thread of its own: a disk or a name server for which the sentinel waits
 * must not part the engine's members. Locks: the functions take the one of `struct relays`, for
 * microseconds. Fails: the connection ends, and etcd tries again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_RELAY_H
#define KVSTASH_SENTINEL_ETCD_RELAY_H

#include <openssl/ssl.h>
#include <stdbool.h>

#include "sentinel/sentinel.h"
#include "sentinel/wire.h"

#define RELAY_ADDRESSES 4u /* where one sentinel may be */

/* A member of the engine connects for the first kind, a sentinel for the second one. */
enum relay_kind { RELAY_PEER, RELAY_CLIENT, RELAY_KINDS };
extern const char *const relay_kind_names[RELAY_KINDS];

/* What of this sentinel never changes. The context outlives the relays. */
struct relay_self {
    char id[SENTINEL_ID + 1];
    SSL_CTX *etcd_tls; /* encrypts what is etcd's where the connection is in the clear */
};

struct relays;
struct relay;

struct relays *relays_open(const struct relay_self *self);
/* Ends all connections. */
void relays_close(struct relays *all);
/* How new connections begin at other sentinels. The own address, as others see it, is told with each
 * one; "": it stays as it was. tls NULL: they are in the clear. user NULL: the default one; password
 * NULL: they do not log in. source: the address to connect from; NULL: any. All of it is copied. */
void relays_configure(struct relays *all, const struct endpoint *own, SSL_CTX *tls, const char *user,
    const char *password, const char *source);

/* Carries those who connect to the listening socket fd, which is taken over, to the etcd of that
 * sentinel. */
void relays_listen(struct relays *all, int fd, const char *id, enum relay_kind kind);
/* Where that sentinel is, the best guess first: after a failure the next one is tried. */
void relays_set_addresses(
    struct relays *all, const char *id, const struct endpoint places[], unsigned count);
/* Ends its sockets and connections. */
void relays_forget(struct relays *all, const char *id);
/* How many attempts in a row have failed to reach it, and why the last one did. */
unsigned relays_failed(struct relays *all, const char *id, char why[WIRE_WHY]);

/* Joins another sentinel's connection and one to the own etcd. Both wires are the relays' then, and
 * empty here. encrypts: what comes from the other sentinel is encrypted with the engine's
 * certificates. *relay is set until the relay has ended, by itself or by relays_end, and is read by
 * the next two functions alone. */
void relays_join(
    struct relays *all, struct wire *other, struct wire *etcd, bool encrypts, struct relay **relay);
bool relays_have(struct relays *all, struct relay *const *relay);
void relays_end(struct relays *all, struct relay **relay);

#endif
