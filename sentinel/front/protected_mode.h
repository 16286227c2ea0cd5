/* protected_mode.h - limits the clients that connect while the sentinel has no password.
 *
 * Whoever commands a sentinel decides which servers get its auth-pass, and from where servers
 * replicate. So a client that could not use the servers themselves is a **stranger**.
 *
 * A server's own sentinel refuses strangers altogether, as that server does. A separate one answers
 * their questions, because applications ask it for the primary without a login. It takes all other
 * commands only from its own address, from those of other sentinels, which have announced
 * themselves on the servers, and from clients that know an auth-pass, such as a server that has
 * moved, or a sentinel behind NAT.
 *
 * Process: sentinel. Fails: the client gets an error.
 */
#ifndef KVSTASH_SENTINEL_PROTECTED_MODE_H
#define KVSTASH_SENTINEL_PROTECTED_MODE_H

#include "sentinel/front/client.h"

/* For a client that has just connected, and needs no login. is_local: by loopback_is. */
bool protected_mode_is_stranger(const struct sentinel *s, bool is_local);
/* Is the client a stranger, and this password the auth-pass of a group? */
bool protected_mode_admits(const struct client *c, const char *password);
/* The password with which this sentinel logs in to the others; NULL: none. The sentinel owns it. */
const char *protected_mode_own_password(const struct sentinel *s);
/* False: the client got an error, and is perhaps to be closed. */
bool protected_mode_check(struct client *c, const struct command *row);

#endif
