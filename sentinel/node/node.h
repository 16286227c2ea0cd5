/* node.h - the state of a cluster agent: a kvstash-sentinel that makes one server a cluster node.
 *
 *     kvstash-sentinel --node FILE     started by the server's process "agent"
 *
 * The agent monitors its server's shard as any sentinel monitors a group: it renews leases, and
 * fails over if the primary dies. It also keeps the cluster map (stored_map.h), sends each new one
 * to its server (own_server.h), runs the clients' CLUSTER commands (tasks.h), and meets other nodes
 * (meet.h).
 *
 *     NODE_ALONE     it knows no other node: the map is in memory and in cluster-config-file
 *     NODE_JOINS     it has an etcd, and is about to add itself to the map there
 *     NODE_MEMBER    etcd has the map; each edit compares the map's revision
 *
 * Process: sentinel. Fails: logged, and reported to the client that sent the command; it keeps
 * trying.
 */
#ifndef KVSTASH_SENTINEL_NODE_H
#define KVSTASH_SENTINEL_NODE_H

#include "sentinel/node/slots/release.h"
#include "sentinel/node/stored_map.h"
#include "sentinel/sentinel.h"

struct planned_stop;
struct discovery;
struct own_server;
struct import;
struct shard_primary;
struct peer_link;
struct listed_nodes;
struct task;
struct meeting;
struct moves;
struct server_probe;
struct release;

enum node_state { NODE_ALONE, NODE_JOINS, NODE_MEMBER };

/* The offer of a slot that this node takes, or has refused (offers.h). */
struct offer {
    struct consent consent;
    bool writes; /* its map edit is in progress */
    bool failed; /* it was refused, and the sender does not know yet */
};

struct node {
    enum node_state state;
    struct endpoint server; /* the address at which the agent reaches its server */
    struct stored_node self;
    char *user, *password; /* for servers; NULL: none */
    char *map_file;        /* cluster-config-file */
    bool announces_ip;
    bool writes_settings; /* a map edit of node_settings.h is in progress */
    int64_t timeout_ms;   /* cluster-node-timeout */
    int64_t validity;     /* cluster-replica-validity-factor; 0: data are never too old */
    struct stored_map map;
    unsigned unread_nodes; /* others in cluster-config-file, until the map is read from etcd */
    struct shard_primary *primaries;
    uint64_t epoch;             /* from CLUSTER SET-CONFIG-EPOCH, while it is alone */
    int64_t member_ms;          /* when it became NODE_MEMBER */
    int64_t changed_ms;         /* since when cluster-config-file is outdated; 0: it is not */
    int64_t looked_ms;          /* when it last checked its own address */
    bool is_new;                /* the map lacked this node when it last joined */
    bool invited;               /* it joins after a MEET, so it may even if it was forgotten */
    struct endpoint meets;      /* a pending MEET for which a client got OK; port 0: none */
    bool enters;                /* the map edit that adds this node is in progress */
    int64_t refused_ms;         /* when that edit last failed */
    int64_t leaves_ms;          /* when it began to leave the cluster; 0: it has not */
    bool others_remain;         /* the cluster that it leaves has other nodes */
    struct pending_edit *waits; /* map edits that wait for the current one, or for etcd */
    int64_t again_ms;           /* when they were last tried */
    bool writes;                /* an edit is being written; etcd would refuse a second one */
    char **guests;              /* nodes that got the address of this etcd, and may have joined */
    struct own_server *own_server;

    /* Chooses the shard of a node that the map lacks (replacement.h); NULL: it gets its own
     * shard. */
    const char *(*place)(struct sentinel *s, struct stored_map *r, struct stored_node *own);

    /* ---- peer_links.c ---- */
    struct peer_link *links;
    int64_t notified_revision, heard_ms; /* the newest announced map; the last read of it */
    int64_t asked_ms;                    /* when all agents were last pinged */
    bool reads_map;                      /* a read of the map is in progress */

    /* ---- health/ ---- */
    struct server_probe *probes;
    int64_t probed_ms; /* when their servers were chosen */
    json_t *missed;    /* their results in the last heartbeat */

    int64_t
        takeover_ms;    /* node_shard.c: since when this replica should take over; 0: it need not */
    bool lacks_catalog; /* catalog.c: the server may lack search indexes of the cluster */

    /* ---- replica_migration.c ---- */
    bool migrates;                /* cluster-allow-replica-migration */
    unsigned barrier;             /* cluster-migration-barrier */
    char orphan[SENTINEL_ID + 1]; /* a shard whose replicas are all down; "": none */
    int64_t orphan_ms;            /* since when; or the last attempt to join it */
    int64_t orphan_check_ms;      /* the last check */

    /* ---- empty_primary.c ---- */
    char served[SENTINEL_ID + 1]; /* this node's shard when it last had slots; "": unknown */
    int served_slot;              /* one of those slots */
    int64_t served_revision;      /* of the last map that was checked for that */
    int64_t emptied_ms;           /* the last new map, or check whether the node may move */

    /* ---- etcd_placement.c ---- */
    int64_t placement_ms; /* the last check */
    int64_t no_join_ms;   /* the last check that did not ask this node to join etcd */

    char replaces[SENTINEL_ID + 1]; /* replacement.c: as in struct report */

    struct listed_nodes *listed; /* listed_nodes.c */
    struct import *imports;      /* imports.c */

    /* ---- release.c ---- */
    struct release *releases;
    int64_t watched_ms;
    bool keeps;              /* the transaction that takes `stuck` back is in flight */
    struct slot_set stuck;   /* released slots whose clients have waited too long */
    bool asks_stuck;         /* the question for them is unanswered */
    struct slot_set resumed; /* by KEEP, since that question */

    struct planned_stop *planned_stop;
    struct task *task;
    struct meeting *meeting;
    struct discovery *discovery;
    struct agent_request ask;
    struct offer offer;
    struct drain *drain;
    struct in_doubt_slots *in_doubt;
    struct migration_abort *migration_abort;
    struct moves *moves;
    struct libraries *libraries;
    struct stray_keys *strays;
    struct catalog *catalog;
    struct acl_sync *acl_sync;
    bool replicates_users; /* acl-replicate */
    struct restore *restore;
};

#endif
