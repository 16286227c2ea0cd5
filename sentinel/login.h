/* login.h - how a sentinel logs in to data servers.
 *
 * A sentinel that a server has started watches the other members or nodes as their shared user
 * (runtime/acl/acl_watcher.h). In a cluster it has a private login with all rights at its own
 * server (runtime/acl/acl_builtin.h). For all else it logs in as masteruser.
 *
 * Process: sentinel. Fails: the callbacks get the errors, and peer.h logs the refusals that follow.
 */
#ifndef KVSTASH_SENTINEL_LOGIN_H
#define KVSTASH_SENTINEL_LOGIN_H

#include "sentinel/peer.h"
#include "sentinel/sentinel.h"

/* Takes the private login out of the environment, so that etcd and scripts do not inherit it. */
void login_open(struct sentinel *s);
/* Sends AUTH for the own server. False: the server has given no such login. */
bool login_send_private(const struct sentinel *s, struct peer *p, peer_answer *answer, void *arg);
/* The same as the shared user, for a member or node. */
bool login_send_shared(const struct sentinel *s, struct peer *p, peer_answer *answer, void *arg);
/* Sends AUTH on a connection to `m`, which `answer` gets: the private login to the own server, and
 * else the shared one. In a group only those of quorum-members may see it, because anybody who
 * knows masterauth can become a replica. False: it has sent nothing. */
bool login_send_builtin(struct member *m, struct peer *p, peer_answer *answer);

#endif
