/* agent_request.h - sends a request about a slot to another node's agent, for the current task
 * (tasks.h).
 *
 * One request runs at a time. The agent repeats it as long as the reply is WAIT: at once, then less
 * often. A reply to an earlier request never counts: if one is outstanding, the agent closes the
 * connection first.
 *
 * Process: sentinel, as a cluster's node. Fails: returned.
 */
#ifndef KVSTASH_NODE_TASKS_AGENT_REQUEST_H
#define KVSTASH_NODE_TASKS_AGENT_REQUEST_H

#include "sentinel/node/stored_map.h"
#include "sentinel/peer.h"

/* The result of a function that the caller repeats as long as it returns REQUEST_WAITS. */
enum request_result {
    REQUEST_WAITS,
    REQUEST_DONE,
    REQUEST_REFUSED,
    REQUEST_LOST, /* no reply came */
};

struct agent_request {
    struct peer *peer;
    char id[SENTINEL_ID + 1]; /* the node at the other end */
    const char *what;         /* the subcommand */
    int64_t begun_ms;         /* when it was first sent */
    int64_t asked_ms;         /* when it was last sent; 0: the reply has come */
    int64_t answered_ms;
    enum request_result result;
    char text[160];
};

/* Sends `SENTINEL NODE what slot more ...` to that node. more: three words, or fewer and then NULL.
 * *text gets the reply, or the reason why none came. */
enum request_result agent_request_send(struct sentinel *s, const struct stored_node *to,
    const char *what, int slot, const char *const more[3], const char **text);
/* Forgets the previous request, as when a new task begins. */
void agent_request_reset(struct sentinel *s);

#endif
