/* etcd_discovery.h - asks the other sentinels which etcd cluster they use (SENTINEL ENGINE).
 *
 * The reply is one of these:
 *
 *     null                               the sentinel has no etcd
 *     urls, owns, part, voters,          an offer: where its etcd is, and the credentials
 *       authority, key, ways               (authority, key) to use it
 *     urls "", part, voters, authority   the sentinel waits for an etcd that does not answer
 *
 * An offer also has `groups` (identity_of_groups), so that no sentinel joins another group's etcd.
 * `part` is "yes" if the sentinel runs a voting member, and "unfit" if it could not create an etcd
 * cluster. `voters` is the number of voting members that its member reports.
 *
 * Process: sentinel. Fails: logged once for each sentinel; the request is repeated.
 */
#ifndef KVSTASH_SENTINEL_ETCD_DISCOVERY_H
#define KVSTASH_SENTINEL_ETCD_DISCOVERY_H

#include <stdbool.h>

#include "lib/resp/resp_read.h"
#include "sentinel/peer.h"
#include "sentinel/sentinel.h"

struct etcd_cluster;

/* A sentinel that sends no hello for so long may be gone. A new sentinel listens for so long before
 * it creates an etcd cluster. */
#define ETCD_DISCOVERY_QUIET_MS 3000

/* Records a sentinel that has announced itself on a data server. */
void etcd_discovery_add(struct sentinel *s, const char *id, const char *ip, int port);
/* Does a sentinel that a data server, etcd or the file has named have this address? */
bool etcd_discovery_knows(const struct sentinel *s, const char *ip);
/* Queries the sentinels; call it on each turn. True: a running sentinel may have an etcd cluster or
 * will create one, so this one must wait. */
bool etcd_discovery_poll(struct sentinel *s);
/* Does one of them have no etcd? One that waits for a silent etcd does not count: it has the same
 * outage as this sentinel. */
bool etcd_discovery_any_without(const struct sentinel *s);
/* How many of them run voting members of this etcd cluster. Raises *voters if one of them reports
 * more voters. */
unsigned etcd_discovery_count_members(const struct etcd_cluster *e, unsigned *voters);
void etcd_discovery_close(struct sentinel *s);
/* A field of a reply; "": it is missing. */
const char *etcd_discovery_field(const struct resp_value *map, const char *name);
/* Opens a connection to another sentinel, and logs in. The caller closes it. */
struct peer *etcd_discovery_connect(
    struct sentinel *s, const struct endpoint *at, const struct peer_callbacks *callbacks);

#endif
