/* audit.h - acl-audit in a sentinel: it logs logins, refusals and changes of its users.
 *
 * The lines are those of a server (lib/base/log/audit_line.h).
 *
 * Process: sentinel. Fails: lines beyond a thousand in a second are only counted.
 */
#ifndef KVSTASH_SENTINEL_AUDIT_H
#define KVSTASH_SENTINEL_AUDIT_H

#include "sentinel/front/client.h"

/* who NULL: the client's user. what "": there is nothing to add. */
void audit_client(const struct client *c, const char *event, const char *who, const char *what);
/* The client has run this ACL SETUSER. */
void audit_change(const struct client *c, const struct request *q);
/* leader-port has connected the client at `from` to the primary, which sees it at `seen_as`. */
void audit_forwarded(const struct sentinel *s, const char *from, const char *seen_as);
/* Each turn. */
void audit_turn(void);

#endif
