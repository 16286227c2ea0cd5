/* roster.h - the nodes of a cluster, and which group of them owns which key slot.
 *
 * A group is a leader with its followers, and has the id of the node that founded it. So a slot keeps
 * its owner when another node leads. The engine has the roster as one key, in JSON; a node that knows
 * no other has it in memory and in a file (conf.h).
 *
 * Process: sentinel, as a cluster's node. Fails: without memory the process ends; what comes from
 * outside is checked.
 */
#ifndef KVSTASH_SENTINEL_ROSTER_H
#define KVSTASH_SENTINEL_ROSTER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/slot_set.h"
#include "sentinel/sentinel.h"

#define ROSTER_SLOTS 16384 /* SLOT_SET_SLOTS */
#define ROSTER_NODES_MAX 1000u
#define ROSTER_FORGOTTEN_MAX 100u
#define ROSTER_HOST 256 /* as long as cluster-announce-hostname may be */

struct roster_node {
    char id[SENTINEL_ID + 1], group[SENTINEL_ID + 1];
    char ip[INET6_ADDRSTRLEN];        /* "": not known */
    char former_ip[INET6_ADDRSTRLEN]; /* the one before it; "": none */
    char host[ROSTER_HOST];           /* a name that clients may be told; "": none */
    int port, tls_port, bus;          /* 0: none */
    bool no_failover, copies;         /* see facts.h */
};

/* A slot moves key by key: both sides are marked until one of them has it whole. Agents of an earlier version mark
 * only their own side. */
struct roster_mark {
    int slot;
    bool imports; /* else the group gives it away */
    char group[SENTINEL_ID + 1], other[SENTINEL_ID + 1];
};

/* Keys that a move has left at a group which does not serve their slots, or may leave there. */
struct roster_leftover {
    char group[SENTINEL_ID + 1];
    struct slot_set slots;
};

/* A finished move whose target has not saved the keys yet (slots/moves_saved.h). */
#define ROSTER_RECEIPT 96
struct roster_unsaved {
    char id[SENTINEL_ID + 1];     /* of the move */
    char receipt[ROSTER_RECEIPT]; /* of the target's server */
    struct slot_set slots;        /* never empty; a slot leaves it with its next owner */
};

struct roster {
    int64_t revision; /* of the engine's key; 0: there is none */
    int64_t strikes;  /* raised to make transactions fail that others have begun */
    struct roster_node *nodes;
    unsigned count;
    char **groups;
    uint16_t owner[ROSTER_SLOTS]; /* place in `groups`, from 1 on; 0: nobody */
    struct roster_mark *marks;
    unsigned marked;
    struct roster_leftover *leftovers; /* one for each group that has some */
    unsigned left;
    struct roster_unsaved *unsaved;
    unsigned unsaved_count;
    char **forgotten; /* ids of nodes that were told to leave, the newest last */
};

void roster_clear(struct roster *r);
void roster_copy(struct roster *to, const struct roster *from);
/* The same but for the revision? */
bool roster_is_same(const struct roster *a, const struct roster *b);

struct roster_node *roster_find(const struct roster *r, const char *id);
/* Adds it, or changes the one with its id. */
void roster_put(struct roster *r, const struct roster_node *n);
/* Takes it out. The last one of its group leaves its slots to nobody. */
void roster_remove(struct roster *r, const char *id);
/* It becomes a member of another group, which there is. */
void roster_move(struct roster *r, const char *id, const char *group);
/* The node has come to its address or its group. From now on the group's record means this node by
 * that address, so no other member keeps it as its previous one. */
void roster_claim_address(struct roster *r, const struct roster_node *by);
unsigned roster_members(const struct roster *r, const char *group);
/* It was told to leave; or it may come back. */
void roster_forget(struct roster *r, const char *id);

/* The group; NULL: nobody. */
const char *roster_owner(const struct roster *r, int slot);
bool roster_is_owner(const struct roster *r, int slot, const char *group);
void roster_slots(const struct roster *r, const char *group, struct slot_set *slots);
/* group: NULL: nobody. Marks of the slot go; what the group has there is no leftover any more. */
void roster_give(struct roster *r, int slot, const char *group);
unsigned roster_count_slots(const struct roster *r, const char *group);
/* Has any slot an owner? */
bool roster_has_slots(const struct roster *r);
void roster_mark(struct roster *r, int slot, const char *group, const char *other, bool imports);
/* The slot begins to leave its owner for that group, which takes keys unless old copies are to be deleted there
 * first. If that group is the owner, the slot stays without a mark. */
void roster_open(struct roster *r, int slot, const char *to);
/* The group neither gives nor takes keys of the slot any more. A group that took keys from it keeps
 * its mark, as it may have some. slot: -1: of any. group: NULL: nobody does. */
void roster_unmark(struct roster *r, int slot, const char *group);
/* NULL: none. */
const struct roster_mark *roster_marked(const struct roster *r, int slot, const char *group);
/* The group to which the slot leaves its owner key by key. NULL: it does not. */
const char *roster_leaves(const struct roster *r, int slot);

/* NULL: the group has none. */
const struct slot_set *roster_leftovers(const struct roster *r, const char *group);
bool roster_has_leftover(const struct roster *r, const char *group, int slot);
void roster_add_leftover(struct roster *r, const char *group, unsigned slot);
void roster_drop_leftover(struct roster *r, const char *group, unsigned slot);

void roster_add_unsaved(struct roster *r, const struct roster_unsaved *move);
bool roster_is_unsaved(const struct roster *r, unsigned slot);
/* Takes the move with this id off the list, if it is there. is_lost: no copy of its slots is a
 * leftover any more, so nobody deletes one. An earlier owner may have the only saved copy. */
void roster_end_unsaved(struct roster *r, const char *id, bool is_lost);

/* " 0-5460 5462", as files and CLUSTER NODES have them. */
void roster_write_slots(const struct roster *r, const char *group, struct buf *to);
/* "5462" or "0-5460". False: it is neither. */
bool roster_read_range(const char *word, int *first, int *last);

json_t *roster_json(const struct roster *r);
/* False: it is no roster; r is as it was. */
bool roster_take(struct roster *r, const json_t *value, int64_t revision);

#endif
