/* ask.h - the agent of another node is asked about a slot, for the order under way (tasks.h).
 *
 * One question at a time. It is asked again as long as the answer is WAIT: at once, then less often. An answer to an earlier question
 * never counts: the connection is closed before the next one.
 *
 * Process: sentinel, as a cluster's node. Fails: returned.
 */
#ifndef KVSTASH_NODE_TASKS_AGENT_REQUEST_H
#define KVSTASH_NODE_TASKS_AGENT_REQUEST_H

#include "sentinel/node/stored_map.h"
#include "sentinel/peer.h"

/* How something goes that is called again and again until it does not wait. */
enum request_result {
    REQUEST_WAITS,
    REQUEST_DONE,
    REQUEST_REFUSED,
    REQUEST_LOST, /* nobody has answered */
};

struct agent_request {
    struct peer *peer;
    char id[SENTINEL_ID + 1]; /* the node to which it leads */
    const char *what;         /* the question; */
    int64_t begun_ms;         /* when it was first asked, */
    int64_t asked_ms;         /* and last; 0: the answer to that has come: */
    int64_t answered_ms;
    enum request_result result;
    char text[160];
};

/* SENTINEL NODE what slot more ... to that node. more: three words, or fewer, ended by NULL. text: what it has
 * answered, or why it has not. */
enum request_result agent_request_send(struct sentinel *s, const struct stored_node *to, const char *what, int slot,
    const char *const more[3], const char **text);
/* A new order begins. */
void agent_request_reset(struct sentinel *s);

#endif
