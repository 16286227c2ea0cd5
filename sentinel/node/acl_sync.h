/* acl_spread.h - acl-replicate in a cluster: the list of users in etcd, and on this node's server.
 *
 * The key `users` has {"text": the list of lib/resp/user_list.h, in base64}; tasks_users.c changes
 * it for clients. Each agent gives the list to its own server, also to a replica, before a map that
 * it has read later. So a new primary has all confirmed changes, whatever its data lack.
 *
 * An agent writes its server's list into etcd if etcd has none, or an older one, as after a loss of
 * etcd, or a rebuild of the cluster. Users that nobody has changed since the setting was turned on
 * get a low version, which replaces no other list. A node that joins without slots takes the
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
    /* ---- as etcd had it last ---- */
    struct buf list;
    uint64_t version; /* 0: it has no list */
    int64_t revision;

    bool is_busy; /* a transaction is under way */
    int64_t failed_ms;
    uint64_t sent, done;         /* numbers of the last transaction, and of the last successful */
    bool has_emptied;            /* the key, since the setting was last on */
    uint64_t empties;            /* the transaction that does so; 0: none */
    struct users_change *change; /* tasks_users.c's; NULL: it has no task */

    /* ---- the own server ---- */
    bool is_new_to_server; /* it has not been sent this list yet */
    bool has_matched;      /* it has had the cluster's list since this node joined */
    bool has_warned;        /* the log has its refusal */
    uint64_t server_version;
    int64_t due_ms; /* of the next comparison */
};

void acl_sync_open(struct sentinel *s);
void acl_sync_close(struct sentinel *s);
void acl_sync_turn(struct sentinel *s);
/* Any item that was read from etcd. */
void acl_sync_take(struct sentinel *s, const struct store_item *item);
/* etcd is another one, or has lost its data. */
void acl_sync_restart(struct sentinel *s);
/* Replaces the list unless somebody has changed it; NULL only compares. False: not now. Else it is
 * transaction number `sent`. */
bool acl_sync_write(struct sentinel *s, const struct buf *list);

#endif
