/* acl_sync.h - keeps the ACL users the same on all nodes of a cluster (acl-replicate).
 *
 * The etcd key `users` has {"text": the list of lib/resp/user_list.h, in base64}; tasks_users.c
 * changes it for clients. Each agent sends the list to its own server, also to a replica, before
 * any cluster map that it has read later. So a new primary has all confirmed changes of users, even
 * if its data lack some writes.
 *
 * An agent writes its server's list into etcd if etcd has none or an older one, as after a loss of
 * etcd or a rebuild of the cluster. A list that nobody has changed since the setting was turned on
 * gets a low version, which replaces no other list. A node that joins without slots takes the
 * cluster's list, unless that has a low version and the cluster has no slots yet.
 *
 * An agent without the setting empties the key once, and the others fill it again. So no list is
 * left when all have turned the setting off.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; it tries again each second.
 */
#ifndef KVSTASH_SENTINEL_NODE_ACL_SYNC_H
#define KVSTASH_SENTINEL_NODE_ACL_SYNC_H

#include "sentinel/etcd/store.h"
#include "sentinel/node/node.h"

struct acl_sync {
    /* ---- the list as last read from etcd ---- */
    struct buf list;
    uint64_t version; /* 0: etcd has no list */
    int64_t revision;

    bool is_busy; /* a transaction is under way */
    int64_t failed_ms;
    uint64_t sent, done;         /* numbers of the last transaction, and of the last successful */
    bool has_emptied;            /* it has emptied the key since the setting was last on */
    uint64_t empties;            /* the transaction that empties it; 0: none */
    struct users_change *change; /* the task of tasks_users.c; NULL: none */

    /* ---- this node's server ---- */
    bool is_new_to_server; /* it has not been sent this list yet */
    bool has_matched;      /* it has had the cluster's list since this node joined */
    bool has_warned;       /* its refusal was logged */
    uint64_t server_version;
    int64_t due_ms; /* of the next comparison */
};

void acl_sync_open(struct sentinel *s);
void acl_sync_close(struct sentinel *s);
void acl_sync_turn(struct sentinel *s);
/* Takes an item that was read from etcd. Ignores other keys than `users`. */
void acl_sync_take(struct sentinel *s, const struct store_item *item);
/* Forgets the list, because etcd was replaced or has lost its data. */
void acl_sync_restart(struct sentinel *s);
/* Replaces the list in etcd unless another node has changed it; with NULL it only checks that.
 * Returns false if it cannot send a transaction now. Otherwise the transaction has the number
 * `sent`. */
bool acl_sync_write(struct sentinel *s, const struct buf *list);

#endif
