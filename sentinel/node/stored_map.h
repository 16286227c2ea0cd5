/* stored_map.h - the cluster map that agents store: all nodes, and which shard owns each hash slot.
 *
 * A shard (`group` in the code) is a primary with its replicas, and has the ID of the node that
 * created it. So a failover does not change a slot's owner. etcd stores the map as one key, in
 * JSON. A node that knows no other keeps it in memory and in a file (nodes_conf.h).
 *
 * Process: sentinel, as a cluster's node. Fails: without memory the process exits; it checks all
 * input from outside.
 */
#ifndef KVSTASH_SENTINEL_NODE_STORED_MAP_H
#define KVSTASH_SENTINEL_NODE_STORED_MAP_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "sentinel/sentinel.h"

#define STORED_MAP_SLOTS 16384 /* SLOT_SET_SLOTS */
#define STORED_MAP_NODES_MAX 1000u
#define STORED_MAP_FORGOTTEN_MAX 100u
#define STORED_MAP_HOST 256 /* as long as cluster-announce-hostname may be */

struct stored_node {
    char id[SENTINEL_ID + 1], group[SENTINEL_ID + 1];
    char ip[INET6_ADDRSTRLEN];        /* "": not known */
    char former_ip[INET6_ADDRSTRLEN]; /* its previous address; "": none */
    char host[STORED_MAP_HOST];       /* the name announced to clients; "": none */
    int port, tls_port, bus;          /* 0: none */
    bool no_failover, copies;         /* see node_settings.h */
};

/* The MIGRATING or IMPORTING state of a slot that moves key by key. Both shards have a mark until
 * one of them has the whole slot. A map of an old version may have only one mark. */
struct stored_map_mark {
    int slot;
    bool imports; /* false: MIGRATING */
    char group[SENTINEL_ID + 1], other[SENTINEL_ID + 1];
};

/* Slots in which a move has left, or may leave, keys on a shard that does not serve them. */
struct stored_map_leftover {
    char group[SENTINEL_ID + 1];
    struct slot_set slots;
};

/* A finished move whose target has not saved the keys yet (slots/moves_saved.h). */
#define STORED_MAP_RECEIPT 96
struct stored_map_unsaved {
    char id[SENTINEL_ID + 1];         /* of the move */
    char receipt[STORED_MAP_RECEIPT]; /* of the target's server */
    struct slot_set slots;            /* never empty; a slot is removed when its owner changes */
};

struct stored_map {
    int64_t revision; /* of the key in etcd; 0: there is none */
    int64_t fence;    /* the fencing counter: raising it fails transactions in progress */
    struct stored_node *nodes;
    unsigned count;
    char **groups;
    uint16_t owner[STORED_MAP_SLOTS]; /* index in `groups` plus 1; 0: no owner */
    struct stored_map_mark *marks;
    unsigned marked;
    struct stored_map_leftover *leftovers; /* one for each shard that has some */
    unsigned left;
    struct stored_map_unsaved *unsaved;
    unsigned unsaved_count;
    char **forgotten; /* IDs of removed nodes, the newest last */
};

void stored_map_clear(struct stored_map *r);
void stored_map_copy(struct stored_map *to, const struct stored_map *from);
/* Are the maps equal, apart from their revisions? */
bool stored_map_is_same(const struct stored_map *a, const struct stored_map *b);

struct stored_node *stored_map_find(const struct stored_map *r, const char *id);
/* Adds the node, or replaces the one with its ID. */
void stored_map_put(struct stored_map *r, const struct stored_node *n);
/* Removes the node. If it was the last one of its shard, the slots become unassigned. */
void stored_map_remove(struct stored_map *r, const char *id);
/* Moves the node to another shard. */
void stored_map_move(struct stored_map *r, const char *id, const char *group);
/* Call this when a node has got a new address or shard. From now on that address in the shard's
 * record means this node, so no other node of the shard keeps it as its former_ip. */
void stored_map_claim_address(struct stored_map *r, const struct stored_node *by);
unsigned stored_map_shard_size(const struct stored_map *r, const char *group);
/* Adds the ID to the forgotten nodes, which rejoin only after a MEET. */
void stored_map_forget(struct stored_map *r, const char *id);

/* The shard that owns the slot; NULL: none. */
const char *stored_map_owner(const struct stored_map *r, int slot);
bool stored_map_is_owner(const struct stored_map *r, int slot, const char *group);
void stored_map_slots(const struct stored_map *r, const char *group, struct slot_set *slots);
/* Assigns the slot to the shard, or to none for NULL. Removes the slot's marks; that shard's keys
 * in the slot are no leftovers any more. Nor is any copy of an unsaved slot that goes to none. */
void stored_map_assign(struct stored_map *r, int slot, const char *group);
unsigned stored_map_count_slots(const struct stored_map *r, const char *group);
/* Has any slot an owner? */
bool stored_map_has_slots(const struct stored_map *r);
void stored_map_mark(
    struct stored_map *r, int slot, const char *group, const char *other, bool imports);
/* Marks the slot as MIGRATING at its owner, and as IMPORTING at `to`, unless that shard must delete
 * leftovers first. If `to` is the owner, this only removes the owner's mark. */
void stored_map_open_slot(struct stored_map *r, int slot, const char *to);
/* The shard no longer migrates or imports the slot. A shard that imported from it keeps its mark,
 * as it may have some keys. Slot -1 means all slots, and a NULL group all shards. */
void stored_map_unmark(struct stored_map *r, int slot, const char *group);
/* The shard's mark for the slot; NULL: none. */
const struct stored_map_mark *stored_map_find_mark(
    const struct stored_map *r, int slot, const char *group);
/* The shard to which the owner migrates the slot key by key; NULL: none. */
const char *stored_map_migrates_to(const struct stored_map *r, int slot);

/* NULL: the shard has none. */
const struct slot_set *stored_map_leftovers(const struct stored_map *r, const char *group);
bool stored_map_has_leftover(const struct stored_map *r, const char *group, int slot);
void stored_map_add_leftover(struct stored_map *r, const char *group, unsigned slot);
void stored_map_drop_leftover(struct stored_map *r, const char *group, unsigned slot);

void stored_map_add_unsaved(struct stored_map *r, const struct stored_map_unsaved *move);
bool stored_map_is_unsaved(const struct stored_map *r, unsigned slot);
/* Takes the move with this id off the list, if it is there. is_lost: no copy of its slots is a
 * leftover any more, so nobody deletes one. An earlier owner may have the only saved copy. */
void stored_map_end_unsaved(struct stored_map *r, const char *id, bool is_lost);

/* " 0-5460 5462", as files and CLUSTER NODES have them. */
void stored_map_write_slots(const struct stored_map *r, const char *group, struct buf *to);
/* "5462" or "0-5460". False: it is neither. */
bool stored_map_read_range(const char *word, int *first, int *last);

json_t *stored_map_json(const struct stored_map *r);
/* Reads a map from JSON. If it is invalid, returns false and leaves r unchanged. */
bool stored_map_parse(struct stored_map *r, const json_t *value, int64_t revision);

#endif
