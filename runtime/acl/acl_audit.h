/* acl_audit.h - acl-audit: lines in the log about logins, refusals, and changes of users.
 *
 * lib/base/log/audit_line.h has their form. Lines are written at the end of the worker's turn,
 * because a refusal may happen under locks.
 *
 * Process: workers, housekeeper. Locks: none. Crash: what a turn has noted is lost with its worker.
 */
#ifndef KVSTASH_ACL_ACL_AUDIT_H
#define KVSTASH_ACL_ACL_AUDIT_H

#include "lib/acl/acl_rules.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* who: NULL: the session's user. what: NULL: nothing more to tell. */
void acl_audit(struct engine *e, const struct session *s, const char *event,
    const struct acl_rule *who, const struct acl_rule *what);
/* A change of a user by these rules. */
void acl_audit_change(struct engine *e, const struct session *s, const struct acl_rule *user,
    const struct acl_rule *rules, int n);
/* The default user's password is another one, or none, by requirepass. s: NULL: a file that was read anew says so. */
void acl_audit_required(struct engine *e, const struct session *s, bool password);

/* What was noted of a transaction that is undone is taken back: how many there were before it. */
unsigned acl_audit_noted(void);
void acl_audit_undo(unsigned before);

/* Writes what was noted. No lock is held. */
void acl_audit_write(void);

#endif
