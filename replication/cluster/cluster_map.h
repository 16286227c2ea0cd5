/* cluster_map.h - the structure of a server's cluster map: nodes, slot owners and migrating slots.
 *
 * A map is parsed from a text (cluster_text.h) and then only read. It refers to nodes by index, so
 * an index is valid in one map only.
 *
 * For a slot that migrates key by key, the maps of the owner and its replicas name the target, and
 * the target's map names the source. The maps of other nodes do not show the migration.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_MAP_H
#define KVSTASH_CLUSTER_CLUSTER_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shm/shm_layout.h"

#define CLUSTER_SLOTS SHM_KEYSLOTS
#define CLUSTER_NODES_MAX 1000u
#define CLUSTER_ID 40u /* hexadecimal digits of a node ID */
#define CLUSTER_IP_MAX 46u
#define CLUSTER_HOST_MAX 256u
#define CLUSTER_NOBODY UINT16_MAX

enum cluster_flag {
    CLUSTER_MYSELF = 1 << 0,
    CLUSTER_MASTER = 1 << 1,
    CLUSTER_REPLICA = 1 << 2,
    CLUSTER_PFAIL = 1 << 3, /* some nodes get no answer from it */
    CLUSTER_FAIL = 1 << 4,  /* the cluster considers it failed */
    CLUSTER_HANDSHAKE = 1 << 5,
    CLUSTER_NOADDR = 1 << 6,
    CLUSTER_NOFAILOVER = 1 << 7,
};

struct cluster_node_sh {
    char id[CLUSTER_ID + 1];
    char shard[CLUSTER_ID + 1];        /* the shard ID; "": not given */
    char ip[CLUSTER_IP_MAX];           /* "": unknown, which only this node's may be */
    char host[CLUSTER_HOST_MAX];       /* "": none */
    uint16_t port, tls_port, bus_port; /* 0: none */
    uint16_t flags;                    /* enum cluster_flag */
    uint16_t master;                   /* CLUSTER_NOBODY: it is a primary, or has none */
    uint16_t slots, first_slot;        /* how many it has; the lowest */
    uint16_t replicas, replica;        /* how many it has; the first */
    uint16_t next_replica;             /* of the same primary */
    bool connected;
    bool copies;        /* it is a replica that has no data yet */
    bool has_successor; /* it has failed, and a replica is about to take over */
    bool lacks_catalog; /* it is this node, and may lack search indexes of the cluster */
    int64_t ping_ms, pong_ms;
    int64_t met_ms; /* wall clock: since when it is connected; 0: it is not */
    uint64_t epoch;
};

struct cluster_map_sh {
    uint64_t generation;
    uint64_t epoch;      /* the cluster's newest */
    uint64_t text_crc;   /* crc64 of the text that it was made from, */
    uint64_t text_bytes; /* and its length */
    uint16_t nodes, myself;
    uint16_t masters;     /* primaries that own slots */
    uint16_t assigned;    /* slots with an owner; */
    uint16_t pfail, fail; /* of these, slots whose owner does not answer, or has failed, */
    uint16_t lost;        /* and has no successor */
    uint64_t own[CLUSTER_SLOTS / 64]; /* bits: own slots, unless migrating or in handover */
    /* The slots in handover (handover.h), which no node serves, and the monotonic time since which
     * their clients wait; 0: there are none. */
    uint64_t handover[CLUSTER_SLOTS / 64];
    int64_t handover_ms;
    uint16_t owner[CLUSTER_SLOTS]; /* CLUSTER_NOBODY: none */
    /* the target or source of a key-by-key migration; CLUSTER_NOBODY: none */
    uint16_t other[CLUSTER_SLOTS];
    struct cluster_node_sh node[CLUSTER_NODES_MAX];
};

/* The bytes that a map with so many nodes uses. */
static inline size_t
cluster_map_bytes(unsigned nodes)
{
    return offsetof(struct cluster_map_sh, node) + nodes * sizeof(struct cluster_node_sh);
}

static inline const struct cluster_node_sh *
cluster_map_myself(const struct cluster_map_sh *m)
{
    return &m->node[m->myself];
}

/* Is the slot being handed over? Then nobody knows yet whether this node still has it. */
static inline bool
cluster_map_in_handover(const struct cluster_map_sh *m, unsigned slot)
{
    return m->handover[slot / 64] >> (slot % 64) & 1;
}

/* Have its clients waited for SLOT_HANDOVER_MS? */
bool cluster_map_handover_is_late(const struct cluster_map_sh *m);

/* Computes the counts, `own` and the replica lists from the other fields, which must be
 * complete. */
void cluster_map_derive(struct cluster_map_sh *m);

/* Sets met_ms. A node that was connected in the old map too keeps its time. `old` may be NULL. */
void cluster_map_set_link_times(const struct cluster_map_sh *old, struct cluster_map_sh *new);

/* Returns the index of the node with this ID, ignoring case, or CLUSTER_NOBODY. */
unsigned cluster_map_find(const struct cluster_map_sh *m, const char *id, size_t len);

/* Neighbouring slots with one owner. */
struct cluster_range {
    unsigned from, to, owner; /* `to` is the last one */
};
/* Finds the next range from slot `from` on that has this owner, or any owner with CLUSTER_NOBODY.
 * False: there is none. */
bool cluster_map_range(
    const struct cluster_map_sh *m, unsigned from, unsigned owner, struct cluster_range *range);

#endif
