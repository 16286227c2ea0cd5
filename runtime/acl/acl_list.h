/* acl_list.h - with acl-replicate, writes the server's users as a list (lib/resp/user_list.h), and
 * applies such lists.
 *
 * The records of acl_store.h are the users in force. With the setting they equal one version of the
 * list. README.md shows how lists travel.
 *
 * Process: any that has an engine. Locks: CHANNELS; CONFIG to read the login. Crash: class T.
 */
#ifndef KVSTASH_ACL_ACL_LIST_H
#define KVSTASH_ACL_ACL_LIST_H

#include "lib/resp/user_list.h"
#include "runtime/acl/acl_store.h"
#include "runtime/config/config.h"

static inline bool
acl_list_is_on(const struct engine *e)
{
    return config_yes(e, PARAM_ACL_REPLICATE);
}

/* Does the cluster's agent bring the lists? If not, a library of functions carries them. */
static inline bool
acl_list_has_agent(const struct engine *e)
{
    return e->cluster && config_yes(e, PARAM_CLUSTER_AGENT);
}

/* Appends these users as a list. False: no memory (buf_failed), or a name has a NUL, as an
 * aclfile allows. */
bool acl_list_write(const struct acl_lines *users, uint64_t version, struct buf *out);
/* The same for the users in force. */
bool acl_list_write_current(struct engine *e, uint64_t version, struct buf *out);
/* A new user. It is switched off if this version lacks one of its rules. NULL: no memory. */
struct acl_user *acl_list_make_user(const struct user_line *line);

/* ---- in a transaction. False: tx->want. ---- */

/* Records that the users in force are this version of the list, or none (0). */
bool acl_list_set_version(struct engine *e, uint64_t version);
/* Puts a checked list in force. The clients of users that stay in it stay connected. */
bool acl_list_take(struct engine *e, struct user_text list, uint64_t version);
/* After acl_store_enter: this change replaces the whole list, so the housekeeper must keep the
 * former one in a file. */
bool acl_list_keep_former(struct engine *e);

/* Is this the login with which the server connects to other servers, and is the setting on? */
bool acl_list_is_own_login(struct engine *e, struct user_text name, struct user_text password);

#endif
