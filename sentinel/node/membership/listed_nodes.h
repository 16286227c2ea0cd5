/* listed_nodes.h - the nodes that cluster-members lists, and the state that each of them reports.
 *
 *     SENTINEL NODE WHO          discovery.h sends it to each listed address
 *         "id state bus host"    state: enum listed_state; bus and host: its own entry of the list
 *
 * A node finds its own entry by its settings, never through DNS, which may still return this node's
 * address for another node's name. For the same reason a reply counts for the entry that it names,
 * wherever it came from.
 *
 * Process: sentinel, as a cluster's node. Fails: a node that does not answer counts as silent.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_LISTED_NODES_H
#define KVSTASH_NODE_MEMBERSHIP_LISTED_NODES_H

#include "lib/resp/resp_read.h"
#include "lib/topology/formation.h"
#include "lib/topology/node_list.h"
#include "sentinel/node/node.h"

struct client;
struct request;

struct listed_answer {
    char id[SENTINEL_ID + 1]; /* "": it has never answered */
    enum listed_state state;
    struct endpoint at; /* where its agent answered */
    int64_t heard_ms;
};

struct listed_nodes {
    char *text; /* cluster-members */
    struct node_list list;
    struct listed_answer *answers; /* one for each node of the list */
    int self;                      /* this node's index in the list; -1: not listed */
    bool is_stale;                 /* a setting has changed on which `self` depends */
    int64_t sought_ms;             /* when `self` was last looked for */
    unsigned replicas;             /* cluster-replicas */
    enum listed_state keys;        /* is this node's server empty? Silent while it loads */
    int64_t counted_ms;            /* when the server was last asked for them */
    int64_t acted_ms;              /* bootstrap.c: when it took its last step */
    bool assigns_slots;            /* bootstrap.c: its transaction is in flight */
    bool succeeds;                 /* replacement.c: this node waits to replace another one */
    char logged[400];              /* the last line of listed_nodes_log */
    int64_t logged_ms;             /* when it was logged */
};

void listed_nodes_open(struct sentinel *s);
void listed_nodes_close(struct sentinel *s);
/* Takes the value of cluster-members. Returns false if it is invalid. */
bool listed_nodes_set(struct sentinel *s, const char *text);
/* Each turn: finds this node's entry, and asks its server whether it has keys. */
void listed_nodes_turn(struct sentinel *s);

/* The cluster port of the node at this index of the list. */
int listed_nodes_bus(const struct sentinel *s, unsigned place);
/* Does this entry of the list refer to that node? */
bool listed_nodes_match(const struct sentinel *s, unsigned place, const struct stored_node *n);
/* The current state of the node at this index, which may be this node. */
enum listed_state listed_nodes_state(const struct sentinel *s, unsigned place);
/* Logs what this node waits for: when that changes, and once a minute. */
void listed_nodes_log(struct sentinel *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* SENTINEL NODE WHO, and another node's answer to it. */
void listed_nodes_answer_who(struct client *c, const struct request *q);
void listed_nodes_take_answer(
    struct sentinel *s, const struct endpoint *at, const struct resp_value *v);

#endif
