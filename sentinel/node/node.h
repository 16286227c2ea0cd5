/* node.h - a kvstash-sentinel that belongs to one server, and makes that a node of a cluster.
 *
 *     kvstash-sentinel --node FILE     started by the server's process "agent"
 *
 * It watches the group of its server as any sentinel does: leases, and another leader if one dies. In
 * addition it keeps the roster (roster.h), tells its server each new one as a map (home.h), does what
 * clients order with CLUSTER commands (tasks.h), and comes together with other nodes (meet.h).
 *
 *     alone      it knows no other node: the roster lies in memory and in cluster-config-file
 *     joins      it has an engine, and is about to enter itself there
 *     member     the roster is the engine's; each change compares its revision
 *
 * Process: sentinel. Fails: logged, and told to who ordered it; it goes on trying.
 */
#ifndef KVSTASH_SENTINEL_NODE_H
#define KVSTASH_SENTINEL_NODE_H

#include "sentinel/node/in_sync_keeper.h"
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
    bool writes; /* the change for it is under way */
    bool failed; /* it was refused; the other one has not heard of that yet */
};

struct node {
    enum node_state state;
    struct endpoint server; /* its own, as this process reaches it */
    struct stored_node self;
    char *user, *password; /* for servers; NULL: none */
    char *map_file;        /* cluster-config-file */
    bool announces_ip;
    bool writes_settings;         /* a change is under way that has the roster say the facts (facts.h) */
    int64_t timeout_ms; /* cluster-node-timeout */
    int64_t validity;   /* cluster-replica-validity-factor; 0: data are never too old */
    struct stored_map map;
    unsigned
        unread_nodes; /* others in cluster-config-file, until the engine has given the roster */
    struct shard_primary *primaries;
    uint64_t epoch;        /* while it is alone, as CLUSTER SET-CONFIG-EPOCH said */
    int64_t member_ms;     /* since when it is one */
    int64_t changed_ms;    /* since when cluster-config-file lacks something; 0: it does not */
    int64_t looked_ms;     /* when it last looked for its own address */
    bool is_new;           /* the roster lacked it when it last entered */
    bool invited;          /* it was told to meet somebody: so it may come back */
    struct endpoint meets; /* whom it still has to meet, as a client was promised; port 0: nobody */
    bool enters;           /* a change that enters it is under way */
    int64_t refused_ms;    /* when the last such change failed */
    int64_t leaves_ms;     /* since when it is about to start anew, alone; 0: it is not */
    bool others_remain;        /* the engine that it leaves has other nodes */
    struct pending_edit *waits;    /* changes that wait for the one under way, or for the engine; */
    int64_t again_ms;      /* when they were last tried */
    bool writes;           /* one is under way: another would be refused beside it */
    char **guests;         /* nodes that were told of this one's engine, and may have joined it */
    struct own_server *own_server;

    /* Chooses the shard of a node that the roster lacks (succession.h); NULL: its own. */
    const char *(*place)(struct sentinel *s, struct stored_map *r, struct stored_node *own);

    /* ---- mesh.c ---- */
    struct peer_link *links;
    int64_t notified_revision, heard_ms; /* of the roster, as others say; the last look for it */
    int64_t asked_ms;                /* when all nodes were last asked whether they live (mesh.h) */
    bool reads_map;                      /* one is under way */

    /* ---- health/ ---- */
    struct server_probe *probes;
    int64_t probed_ms; /* when their servers were chosen */
    json_t *missed;    /* their results in the last heartbeat */

    int64_t
        takeover_ms;    /* node_group.c: since when this replica should take over; 0: it need not */
    bool lacks_catalog; /* catalog.c: the server may lack search indexes of the cluster */

    /* ---- orphans.c ---- */
    bool migrates;                /* cluster-allow-replica-migration */
    unsigned barrier;             /* cluster-migration-barrier */
    char orphan[SENTINEL_ID + 1]; /* a group whose replicas are down; "": there is none, */
    int64_t orphan_ms;            /* and since when; or the last attempt to join it */
    int64_t orphan_check_ms;           /* the last look */

    /* ---- emptied.c ---- */
    char served[SENTINEL_ID + 1]; /* the own group, when it last had slots; "": not known, */
    int served_slot;              /* and one of these */
    int64_t served_revision;      /* of the last roster that was looked at for that */
    int64_t emptied_ms;           /* the last look whether it may go, or new roster */

    /* ---- seats.c ---- */
    int64_t placement_ms;  /* the last look, */
    int64_t no_join_ms; /* and the last one that did not ask this node to join the engine */

    char replaces[SENTINEL_ID + 1]; /* succession.c: as in struct report */
    struct in_sync_keeper in_sync;

    struct listed_nodes *listed;  /* listed.c */
    struct import *imports; /* imports.c */

    /* ---- release.c ---- */
    struct release *releases;
    int64_t watched_ms;
    bool keeps;            /* the transaction that keeps slots is under way: */
    struct slot_set stuck; /* own ones whose clients wait in vain */

    struct planned_stop *planned_stop;
    struct task *task;
    struct meeting *meeting;
    struct discovery *discovery;
    struct agent_request ask;
    struct offer offer;
    struct drain *drain;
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
