/* roster.h - the nodes of a cluster, and which group of them owns which key slot.
 *
 * A group is a leader with its followers, and has the id of the node that founded it. So a slot keeps
 * its owner when another node leads. The engine has the roster as one key, in JSON; a node that knows
 * no other has it in memory and in a file (conf.h).
 *
 * Process: sentinel, as a cluster's node. Fails: without memory the process ends; what comes from
 * outside is checked.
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
    char former_ip[INET6_ADDRSTRLEN]; /* the one before it; "": none */
    char host[STORED_MAP_HOST];           /* a name that clients may be told; "": none */
    int port, tls_port, bus;          /* 0: none */
    bool no_failover, copies;         /* see facts.h */
};

/* A slot moves key by key: both sides are marked until one of them has it whole. Agents of an earlier version mark
 * only their own side. */
struct stored_map_mark {
    int slot;
    bool imports; /* else the group gives it away */
    char group[SENTINEL_ID + 1], other[SENTINEL_ID + 1];
};

/* Keys that a move has left at a group which does not serve their slots, or may leave there. */
struct stored_map_leftover {
    char group[SENTINEL_ID + 1];
    struct slot_set slots;
};

/* A finished move whose target has not saved the keys yet (slots/moves_saved.h). */
#define STORED_MAP_RECEIPT 96
struct stored_map_unsaved {
    char id[SENTINEL_ID + 1];     /* of the move */
    char receipt[STORED_MAP_RECEIPT]; /* of the target's server */
    struct slot_set slots;        /* never empty; a slot leaves it with its next owner */
};

struct stored_map {
    int64_t revision; /* of the engine's key; 0: there is none */
    int64_t fence;  /* raised to make transactions fail that others have begun */
    struct stored_node *nodes;
    unsigned count;
    char **groups;
    uint16_t owner[STORED_MAP_SLOTS]; /* place in `groups`, from 1 on; 0: nobody */
    struct stored_map_mark *marks;
    unsigned marked;
    struct stored_map_leftover *leftovers; /* one for each group that has some */
    unsigned left;
    struct stored_map_unsaved *unsaved;
    unsigned unsaved_count;
    char **forgotten; /* ids of nodes that were told to leave, the newest last */
};

void stored_map_clear(struct stored_map *r);
void stored_map_copy(struct stored_map *to, const struct stored_map *from);
/* The same but for the revision? */
bool stored_map_is_same(const struct stored_map *a, const struct stored_map *b);

struct stored_node *stored_map_find(const struct stored_map *r, const char *id);
/* Adds it, or changes the one with its id. */
void stored_map_put(struct stored_map *r, const struct stored_node *n);
/* Takes it out. The last one of its group leaves its slots to nobody. */
void stored_map_remove(struct stored_map *r, const char *id);
/* It becomes a member of another group, which there is. */
void stored_map_move(struct stored_map *r, const char *id, const char *group);
/* The node has come to its address or its group. From now on the group's record means this node by
 * that address, so no other member keeps it as its previous one. */
void stored_map_claim_address(struct stored_map *r, const struct stored_node *by);
unsigned stored_map_shard_size(const struct stored_map *r, const char *group);
/* It was told to leave; or it may come back. */
void stored_map_forget(struct stored_map *r, const char *id);

/* The group; NULL: nobody. */
const char *stored_map_owner(const struct stored_map *r, int slot);
bool stored_map_is_owner(const struct stored_map *r, int slot, const char *group);
void stored_map_slots(const struct stored_map *r, const char *group, struct slot_set *slots);
/* group: NULL: nobody. Marks of the slot go; what the group has there is no leftover any more. */
void stored_map_assign(struct stored_map *r, int slot, const char *group);
unsigned stored_map_count_slots(const struct stored_map *r, const char *group);
/* Has any slot an owner? */
bool stored_map_has_slots(const struct stored_map *r);
void stored_map_mark(struct stored_map *r, int slot, const char *group, const char *other, bool imports);
/* The slot begins to leave its owner for that group, which takes keys unless old copies are to be deleted there
 * first. If that group is the owner, the slot stays without a mark. */
void stored_map_open_slot(struct stored_map *r, int slot, const char *to);
/* The group neither gives nor takes keys of the slot any more. A group that took keys from it keeps
 * its mark, as it may have some. slot: -1: of any. group: NULL: nobody does. */
void stored_map_unmark(struct stored_map *r, int slot, const char *group);
/* NULL: none. */
const struct stored_map_mark *stored_map_find_mark(const struct stored_map *r, int slot, const char *group);
/* The group to which the slot leaves its owner key by key. NULL: it does not. */
const char *stored_map_migrates_to(const struct stored_map *r, int slot);

/* NULL: the group has none. */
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
/* False: it is no roster; r is as it was. */
bool stored_map_parse(struct stored_map *r, const json_t *value, int64_t revision);

#endif
