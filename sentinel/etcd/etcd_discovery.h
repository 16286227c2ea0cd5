/* others.h - what other sentinels say of their engines (SENTINEL ENGINE).
 *
 *     null                                  it has none
 *     urls, owns, part, voters, authority, key, ways   where it is; key and authority let this sentinel in
 *     urls "", part, voters, authority      it waits for one that does not answer
 *
 * An offer also has `groups` (identity_of_groups), so that no sentinel joins another group's etcd.
 * part is "yes" if its own etcd is a member with a vote; "unfit" if it could not begin an engine. voters is how many
 * members the engine has, as that etcd says. Earlier versions tell no part, no voters, and no ways.
 *
 * Process: sentinel. Fails: logged once for each sentinel; it is asked again.
 */
#ifndef KVSTASH_SENTINEL_ETCD_DISCOVERY_H
#define KVSTASH_SENTINEL_ETCD_DISCOVERY_H

#include <stdbool.h>

#include "lib/resp/resp_read.h"
#include "sentinel/sentinel.h"

struct etcd_cluster;

/* One that was not heard of for so long may be gone; a new one listens so long before it founds. */
#define ETCD_DISCOVERY_QUIET_MS 3000

/* One was heard of on a data server. */
void etcd_discovery_add(struct sentinel *s, const char *id, const char *ip, int port);
/* Each turn: asks them. Does one live that may have an engine, or has none and founds it? */
bool etcd_discovery_poll(struct sentinel *s);
/* Has one of them no engine? One that waits for a silent engine has the same outage as this. */
bool etcd_discovery_any_without(const struct sentinel *s);
/* How many of them run members of this engine. *voters: raised to the number of all members, if one knows of more. */
unsigned etcd_discovery_count_members(const struct etcd_cluster *e, unsigned *voters);
void etcd_discovery_close(struct sentinel *s);
/* A field of an answer; "": it has none. */
const char *etcd_discovery_field(const struct resp_value *map, const char *name);

#endif
