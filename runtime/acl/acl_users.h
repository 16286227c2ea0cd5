/* acl_users.h - the users that this process's clients are logged in as, and what becomes of a
 * client when his user changes.
 *
 * A session refers to its user as he was when it looked last, and notes the number of changes of
 * then (acl_store.h). While that stands, who may do everything costs a request one comparison
 * (acl_users_is_unlimited), and who may not need only be checked against what is here already. Else
 * the user is read again, once for all sessions that are his.
 *
 * A change is answered when every worker has looked at all its clients once more, and closed those
 * whose user is gone or may not listen any more to what they listen to (acl_users_sweep,
 * acl_users_await).
 *
 * Process: workers. Locks: CHANNELS, while a user is read; none but shards' may be held. Crash:
 * private memory.
 */
#ifndef KVSTASH_ACL_ACL_USERS_H
#define KVSTASH_ACL_ACL_USERS_H

#include "runtime/acl/acl_store.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

/* The user of this name, as he is now: to be given back. NULL: there is none (or no memory for
 * him). */
struct acl_user *acl_users_take(struct engine *e, const char *name, size_t len);
void acl_users_drop(struct engine *e, struct acl_user *u);
/* The same user once more, to be given back too; NULL stays NULL. */
struct acl_user *acl_users_refer(struct acl_user *u);
void acl_users_close(struct engine *e);

/* The default user's flags. */
uint32_t acl_users_default(struct engine *e);
/* Is everybody the default user, without a password? */
static inline bool
acl_users_are_open(struct engine *e)
{
    return (acl_users_default(e) & (ACL_USER_NOPASS | ACL_USER_OFF)) == ACL_USER_NOPASS;
}

/* Has the session's user been seen to have all rights, and nobody changed since? */
static inline bool
acl_users_is_unlimited(const struct engine *e, const struct session *s)
{
    return __builtin_expect(
        s->unlimited == *(const volatile uint64_t *)&acl_shared(e->control)->changes + 1, 1);
}
/* Is the session's user as he is now, though he may not do everything? */
static inline bool
acl_users_is_current(const struct engine *e, const struct session *s)
{
    return s->user && s->user->seen == acl_store_changes(e);
}
/* Makes the session's user the one of now. False: he is gone, or may not listen to what it listens
 * to: the client is to be closed. */
bool acl_users_renew(struct engine *e, struct session *s);
/* The session is this user's from now on, who was taken for it; NULL: the default user's. */
void acl_users_become(struct engine *e, struct session *s, struct acl_user *u);

/* Has this worker still to look at its clients? Then acl_users_renew is to be called for each, and
 * acl_users_swept with the number that this returned. 0: no. */
uint64_t acl_users_sweep(struct engine *e);
void acl_users_swept(struct engine *e, uint64_t changes);
/* Like cmd_await_others, till all workers have: to be called after the change, and at once when the
 * command is run again. */
bool acl_users_await(struct cmd *c);

#endif
