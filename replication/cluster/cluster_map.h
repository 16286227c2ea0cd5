/* cluster_map.h - what a node knows of its cluster: the nodes, who has which slot, which slots move.
 *
 * A map is made from a text (cluster_text.h) and then only read. Nodes are known by their number in
 * it, so a number means something in this map alone.
 *
 * A slot that moves is named by both nodes that exchange it: its owner tells to whom it goes, the
 * other one from whom it comes. Each node knows that of its own slots only.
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
#define CLUSTER_ID 40u /* hexadecimal digits of a node's name */
#define CLUSTER_IP_MAX 46u
#define CLUSTER_HOST_MAX 256u
#define CLUSTER_NOBODY UINT16_MAX
#define CLUSTER_HANDOVER_MS 5000 /* clients wait so long for a slot that is being handed over */

enum cluster_flag {
    CLUSTER_MYSELF = 1 << 0,
    CLUSTER_MASTER = 1 << 1,
    CLUSTER_REPLICA = 1 << 2,
    CLUSTER_PFAIL = 1 << 3, /* some say that it does not answer, */
    CLUSTER_FAIL = 1 << 4,  /* and the cluster takes it for failed */
    CLUSTER_HANDSHAKE = 1 << 5,
    CLUSTER_NOADDR = 1 << 6,
    CLUSTER_NOFAILOVER = 1 << 7,
};

struct cluster_node_sh {
    char id[CLUSTER_ID + 1];
    char shard[CLUSTER_ID + 1];        /* its group's name; "": not told */
    char ip[CLUSTER_IP_MAX];           /* "": not known, which only the node itself may be */
    char host[CLUSTER_HOST_MAX];       /* "": none */
    uint16_t port, tls_port, bus_port; /* 0: none */
    uint16_t flags;                    /* enum cluster_flag */
    uint16_t master;                   /* CLUSTER_NOBODY: it is one itself, or has none */
    uint16_t slots, first_slot;        /* how many it has; the lowest */
    uint16_t replicas, replica;        /* how many it has; the first */
    uint16_t next_replica;             /* of the same master */
    bool connected;
    bool copies;        /* it is a replica that has no data yet */
    bool has_successor;          /* it has failed, and a replica of it is about to lead */
    bool lacks_catalog; /* it is this node, and may lack search indexes of the cluster */
    int64_t ping_ms, pong_ms;
    int64_t met_ms; /* wall clock: since when this node has had it for connected; 0: it has not */
    uint64_t epoch;
};

struct cluster_map_sh {
    uint64_t generation;
    uint64_t epoch;      /* the cluster's newest */
    uint64_t text_crc;   /* crc64 of the text that it was made from, */
    uint64_t text_bytes; /* and its length */
    uint16_t nodes, myself;
    uint16_t masters;     /* that have slots */
    uint16_t assigned;    /* slots with an owner; */
    uint16_t pfail, fail; /* of these, slots whose owner does not answer, or has failed, */
    uint16_t lost;        /* and has no heir */
    uint64_t own[CLUSTER_SLOTS / 64]; /* bits: slots that this node has for itself */
    /* slots that are being handed over (handover.h): they are nobody's own; since when clients wait for
     * them, monotonic, 0: there are none */
    uint64_t handover[CLUSTER_SLOTS / 64];
    int64_t handover_ms;
    uint16_t owner[CLUSTER_SLOTS]; /* CLUSTER_NOBODY: none */
    uint16_t other[CLUSTER_SLOTS]; /* the node with which this one exchanges the slot; likewise */
    struct cluster_node_sh node[CLUSTER_NODES_MAX];
};

/* Bytes that count, with so many nodes. */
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

/* Have its clients waited for CLUSTER_HANDS_MS? */
bool cluster_map_handover_is_late(const struct cluster_map_sh *m);

/* What follows from owners, others and masters. The rest of the map is whole. */
void cluster_map_derive(struct cluster_map_sh *m);

/* Nodes that were connected by the old map, too, have been so since then. old: NULL: there is none. */
void cluster_map_set_link_times(const struct cluster_map_sh *old, struct cluster_map_sh *new);

/* The node with this name, whose letters may be of either case; CLUSTER_NOBODY: there is none. */
unsigned cluster_map_find(const struct cluster_map_sh *m, const char *id, size_t len);

/* Neighbouring slots with one owner. */
struct cluster_range {
    unsigned from, to, owner; /* `to` is the last one */
};
/* The next one from the slot `from` on, of this owner or, if that is CLUSTER_NOBODY, of any. False:
 * there is none. */
bool cluster_map_range(
    const struct cluster_map_sh *m, unsigned from, unsigned owner, struct cluster_range *range);

#endif
