/* acl_change.h - the transaction in which a command changes users, and the wait for its reply.
 *
 *     struct acl_change change;
 *     if (acl_change_begin(c, &change))
 *         done = acl_change_end(c, &change, put_or_remove_users(c));
 *
 * Without acl-replicate this is a transaction of acl_store.h. With it, the change is a write: the
 * same transaction stores the new list of users for the replicas (users_library.h). In a cluster
 * the transaction is undone instead, and the agent gets the difference (sentinel/node/acl_sync.h).
 *
 * Process: workers. Locks: CHANNELS; with the setting also all shards, except in a cluster.
 * Crash: the transaction's; a client without a reply may find either state.
 */
#ifndef KVSTASH_COMMAND_ACL_CHANGE_H
#define KVSTASH_COMMAND_ACL_CHANGE_H

#include "runtime/call/cmd.h"

struct acl_change {
    int64_t reply;   /* the caller's to set: it becomes session->awaits_reply */
    bool replicates; /* acl-replicate, as it was at the beginning */
    /* ---- private ---- */
    uint64_t version;
    struct buf before;    /* the list */
    unsigned link_rights; /* of the servers' own login, before the change */
};

/* False: return; an error was replied, or the command runs again. */
bool acl_change_begin(struct cmd *c, struct acl_change *change);
/* Commits if is_done, and else aborts. True: call acl_change_await. False: as above. */
bool acl_change_end(struct cmd *c, struct acl_change *change, bool is_done);
/* True: the change is in force, and the command may reply. False: as above. Call it first when the
 * command runs again with session->awaits set. */
bool acl_change_await(struct cmd *c);

/* CONFIG SET with acl-replicate calls this first: the default user gets the new requirepass, as by
 * ACL SETUSER. False: as above. */
bool acl_change_requirepass(struct cmd *c);
/* Appends the hash of requirepass if that is the default user's only password (or it is empty and
 * that user needs none), and the files decide about users at the next start.
 * False: no memory. */
bool acl_change_append_required(struct engine *e, struct buf *to);

/* For a cluster's agent:
 *
 *     KVSTASH USERS                    the list's version, and 1 once the file has it
 *     KVSTASH USERS LIST               the list
 *     KVSTASH USERS TAKE list [FORCE]  puts it in force if it is newer, or in any case; replies as
 *                                      the first form
 */
command_fn cmd_kvstash_users;

#endif
