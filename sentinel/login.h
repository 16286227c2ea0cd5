/* login.h - how a sentinel logs in to data servers.
 *
 * A sentinel that a server has started has logins that no ACL affects: the shared one for the other
 * members or nodes, and in a cluster a private one for its own server. runtime/acl/acl_builtin.h
 * describes both, and why the configured login comes before the shared one.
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
bool login_send_private(const struct sentinel *s, struct peer *p, peer_answer *answer);
/* Sends AUTH as the shared user, if there is a password for it and the server at `at` may see that.
 * In a group only those of quorum-members may: anybody who knows masterauth can become a replica.
 * A node may pass NULL for `at`. False: it has sent nothing. */
bool login_send_shared(const struct sentinel *s, struct peer *p, const struct endpoint *at,
    peer_answer *answer, void *arg);

#endif
