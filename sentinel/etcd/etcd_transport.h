/* way.h - how this sentinel, and its etcd, reach the engine's members.
 *
 * No member needs a port or an address. In the engine's folder lie sockets, two for each member:
 *
 *     ID:1     members speak to each other there (unix://ID:1)
 *     ID:2     and sentinels ask there
 *
 * The own etcd listens on the two with the own id, and relays (relay.h) on all others: they carry
 * the bytes to the port of the sentinel ID, wherever that is now. So names, NAT, new addresses,
 * logins and TLS are those of the sentinels.
 *
 * A member keeps the URL that users and earlier versions know (https://HOST:PORT); questions to it
 * go over its socket all the same. One whose sentinel is of an earlier version, without relays, is
 * asked at its URL.
 *
 * Process: sentinel. Fails: logged; it is tried again each turn.
 */
#ifndef KVSTASH_SENTINEL_ETCD_TRANSPORT_H
#define KVSTASH_SENTINEL_ETCD_TRANSPORT_H

#include <openssl/ssl.h>

#include "lib/base/buf.h"
#include "sentinel/sentinel.h"

#define TRANSPORT_PEER_URL "unix://%s:1"

/* This member is reached over relays; for the own one: over the socket on which etcd listens. */
void transport_add(struct sentinel *s, const char *id, const char *url);
bool transport_is_known(const struct sentinel *s, const char *id);
/* How many other members the own etcd has not reached since before then; *others: how many there are. Neither
 * has those in it that are away for longer than most_ms: they do not come back soon. */
unsigned transport_count_unreachable(const struct sentinel *s, int64_t before_ms, int64_t most_ms, unsigned *others);
/* Where the sentinel said itself that it is; it counts if it has a member. */
void transport_set_address(struct sentinel *s, const char *id, const char *host, int port);
/* Fills in up to `most` addresses where the sentinels of the other members may be; returns how many. */
unsigned transport_addresses(const struct sentinel *s, struct endpoint places[], unsigned most);
/* Each turn. */
void transport_turn(struct sentinel *s);
/* The folder is about to get another name, or this process ends. */
void transport_close(struct sentinel *s);

/* The members with their addresses, "ID URL HOST PORT " each, and a 0 at the end: for the next
 * start, and for a sentinel that joins, since the engine itself is read only over these ways. */
void transport_encode(const struct sentinel *s, struct buf *to);
void transport_decode(struct sentinel *s, const char *text);

#endif
