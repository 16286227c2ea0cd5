/* hello.h - publishes and reads sentinels' hello messages on the data servers' channel
 * __sentinel__:hello.
 *
 *     IP,PORT,ID,EPOCH,GROUP,PRIMARY-IP,PRIMARY-PORT,PRIMARY-EPOCH
 *
 * The messages only let sentinels find each other before they share an etcd, and prompt them to
 * read etcd, whose record decides which server is the primary. Dashboards and redis-sentinels read
 * them too. Cluster nodes do not use them: they join by CLUSTER MEET (meet.h), and send urgent news
 * over peer links (peer_links.h).
 *
 * Process: sentinel. Source: redis-sentinel 7.0.15.
 */
#ifndef KVSTASH_SENTINEL_HELLO_H
#define KVSTASH_SENTINEL_HELLO_H

#include "sentinel/sentinel.h"

void hello_send(struct member *m);
void hello_take(struct sentinel *s, const char *text);
/* Where others reach this sentinel; false: not known yet. */
bool hello_own_address(const struct sentinel *s, char ip[ENDPOINT_HOST], int *port);

#endif
