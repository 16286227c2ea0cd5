/* acl_audit.h - with acl-audit, logs logins, refusals, and changes of users.
 *
 * lib/base/log/audit_line.h has their form. The worker writes the lines at the end of its turn,
 * because a refusal may happen under locks.
 *
 * Process: workers, housekeeper. Locks: none. Crash: a turn's unwritten lines are lost with its
 * worker.
 */
#ifndef KVSTASH_ACL_ACL_AUDIT_H
#define KVSTASH_ACL_ACL_AUDIT_H

#include "lib/acl/acl_rules.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* Notes an event. who: NULL means the session's user. what: NULL means no details. */
void acl_audit(struct engine *e, const struct session *s, const char *event,
    const struct acl_rule *who, const struct acl_rule *what);
/* Notes that these rules have changed a user. */
void acl_audit_change(struct engine *e, const struct session *s, const struct acl_rule *user,
    const struct acl_rule *rules, int n);
/* Notes that requirepass has set or removed the default user's password. s: NULL if a reloaded file
 * did. */
void acl_audit_required(struct engine *e, const struct session *s, bool password);

/* Drop the notes of an undone transaction: `before` is what acl_audit_noted returned at its
 * start. */
unsigned acl_audit_noted(void);
void acl_audit_undo(unsigned before);

/* Writes the notes. The caller holds no lock. */
void acl_audit_write(void);

#endif
