/* etcd_transport.h - connects this sentinel and its etcd to the etcd members, through unix sockets
 * and relays.
 *
 * No member needs a port or an address of its own. The etcd directory has two sockets for each
 * member:
 *
 *     ID:1     for traffic between members (unix://ID:1)
 *     ID:2     for the sentinel's requests
 *
 * The local etcd listens on the two with this sentinel's ID. Relays (relay.h) listen on all others,
 * and forward the bytes to the port of sentinel ID at its current address. So etcd shares the
 * sentinels' host names, NAT, address changes, logins and TLS.
 *
 * While etcd is silent, a sentinel also opens sockets for an unknown member that connects to it.
 *
 * A member has a URL for users (https://HOST:PORT), but requests to it go over its socket.
 *
 * Process: sentinel. Fails: logged; each turn tries again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_TRANSPORT_H
#define KVSTASH_SENTINEL_ETCD_TRANSPORT_H

#include <openssl/ssl.h>

#include "lib/base/buf.h"
#include "sentinel/sentinel.h"

#define TRANSPORT_PEER_URL "unix://%s:1"

/* Routes requests for this member over relays, or for the local member over etcd's own socket. */
void transport_add(struct sentinel *s, const char *id, const char *url);
bool transport_is_known(const struct sentinel *s, const char *id);
/* Returns how many other members have been unreachable since before before_ms, and in *others how
 * many other members there are. Both counts omit members that have been unreachable for longer than
 * most_ms, which will not return soon. */
unsigned transport_count_unreachable(
    const struct sentinel *s, int64_t before_ms, int64_t most_ms, unsigned *others);
/* Records the address that a sentinel has announced, if it runs a member. */
void transport_set_address(struct sentinel *s, const char *id, const char *host, int port);
/* Does a known sentinel, or one that runs a member, have this address? */
bool transport_knows_address(const struct sentinel *s, const char *ip);
/* Fills in up to `most` addresses where the sentinels of the other members may be; returns how
 * many. */
unsigned transport_addresses(const struct sentinel *s, struct endpoint places[], unsigned most);
/* Call it on each turn of the loop. */
void transport_turn(struct sentinel *s);
/* Call it before the etcd directory is renamed, or this process exits. */
void transport_close(struct sentinel *s);

/* Writes "ID URL HOST PORT " for each member, then a NUL. A sentinel that restarts or joins needs
 * these addresses before it can read anything from etcd. */
void transport_encode(const struct sentinel *s, struct buf *to);
void transport_decode(struct sentinel *s, const char *text);

#endif
