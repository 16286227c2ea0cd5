/* node_list.h - reads the parameter cluster-members: the nodes that a cluster is to have.
 *
 *     kv-0.kv.svc                a node whose cluster port is the same as the reader's
 *     10.0.0.1:6379, [::1]:6379  its cluster port is 10000 above that port
 *     10.0.0.1:6379@7000         its cluster port is 7000, as CLUSTER NODES writes it
 *     10.0.0.1@7000              the same
 *     kv-{0..5}.kv.svc           six words; the range may stand anywhere in the word, once
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_NODE_LIST_H
#define KVSTASH_TOPOLOGY_NODE_LIST_H

#define NODE_LIST_MAX 1000u
#define NODE_LIST_HOST 254

struct listed_node {
    char host[NODE_LIST_HOST]; /* a name, or an address without brackets */
    int bus;                   /* the cluster port; 0: the same as the reader's */
};

struct node_list {
    struct listed_node *nodes; /* in the order of the text; the caller frees them */
    unsigned count;
};

/* Parses words separated by spaces. Returns NULL, or an error message; then the list is empty. */
const char *node_list_read(struct node_list *list, const char *text);

#endif
