/* orders.h - what a kv-stash server says of its role (KVSTASH STATE), and what it is told (KVSTASH ROLE).
 *
 * Each order has a token, and each answer is the server's state, so a sentinel sees at once what its order has led
 * to. A server that has promised a higher token obeys no lower one.
 *
 * Process: sentinel. Fails: an order without an answer is given again.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SERVER_STATE_H
#define KVSTASH_SENTINEL_GROUPS_SERVER_STATE_H

#include "lib/resp/resp_read.h"
#include "sentinel/peer.h"
#include "sentinel/sentinel.h"

static inline bool
server_state_is_loading(const struct server_state *o)
{
    return o->data == SERVER_STATE_LOADING;
}

/* As far as the server has said: has it never led with a token, and no data of a leader that did? */
static inline bool
server_state_is_blank(const struct server_state *o)
{
    return !o->leads && !o->led && !o->data;
}

/* Asks for the server's state, if the last one is older than that. */
void server_state_poll(struct member *m, int64_t period);
/* A server has answered KVSTASH. False: with an error, or it is foreign (struct orders). */
bool server_state_parse(struct member *m, const struct resp_value *v);
/* The same, for peer_ask; an error needs no word, since the next state tells. arg: the member. */
void server_state_on_reply(void *arg, const struct resp_value *v);
/* The same; an error is logged. */
void server_state_on_reply_logged(void *arg, const struct resp_value *v);

/* role: HOLD, LEAD, ADOPT, FOLLOW or FREE. leader: whom to follow; else NULL. */
void server_state_set_role(
    struct member *m, const char *role, const struct endpoint *primary, peer_answer *answer);
/* Sends the record's list for write-quorum in-sync, unless neither side uses that option. */
void server_state_set_in_sync(struct member *m, const struct record *r);

#endif
