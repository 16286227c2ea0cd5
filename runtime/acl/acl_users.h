/* acl_users.h - caches the users of this process's clients, and rechecks the clients when users
 * change.
 *
 * A session refers to its user as last read, and notes the number of changes at that time
 * (acl_store.h). While that number stays the same, a request of a user with all rights costs one
 * comparison (acl_users_is_unlimited), and other requests are checked against the cached user.
 * Otherwise the process reads the user again, once for all its sessions.
 *
 * A change is answered when every worker has rechecked its clients, and closed those whose user is
 * gone or has lost access to a subscribed channel (acl_users_sweep, acl_users_await).
 *
 * Process: workers. Locks: CHANNELS, while a user is read; the caller may hold only shards'. Crash:
 * private memory.
 */
#ifndef KVSTASH_ACL_ACL_USERS_H
#define KVSTASH_ACL_ACL_USERS_H

#include "runtime/acl/acl_store.h"
#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

/* Returns a reference to the current user of this name; drop it with acl_users_drop. NULL: there is
 * none, or no memory. */
struct acl_user *acl_users_take(struct engine *e, const char *name, size_t len);
void acl_users_drop(struct engine *e, struct acl_user *u);
/* Takes another reference; NULL stays NULL. */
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

/* Did the session's user have all rights when last read, and has no user changed since? */
static inline bool
acl_users_is_unlimited(const struct engine *e, const struct session *s)
{
    return __builtin_expect(
        s->unlimited == *(const volatile uint64_t *)&acl_shared(e->control)->changes + 1, 1);
}
/* Is the session's user up to date? It may have limited rights. */
static inline bool
acl_users_is_current(const struct engine *e, const struct session *s)
{
    return s->user && s->user->seen == acl_store_changes(e);
}
/* Brings the session's user up to date. False: the user is gone, or may not keep the session's
 * subscriptions; the client must be closed. */
bool acl_users_renew(struct engine *e, struct session *s);
/* Gives the session this user, and takes over the reference; NULL: the default user. */
void acl_users_become(struct engine *e, struct session *s, struct acl_user *u);

/* Must this worker recheck its clients? 0: no. Otherwise call acl_users_renew for each, and then
 * acl_users_swept with the returned number. */
uint64_t acl_users_sweep(struct engine *e);
void acl_users_swept(struct engine *e, uint64_t changes);
/* Like cmd_await_others, until all workers have rechecked their clients. Call it after the change,
 * and first thing when the command runs again. */
bool acl_users_await(struct cmd *c);

#endif
