/* server_state.h - reads a kv-stash server's state (KVSTASH STATE), and sends it role commands
 * (KVSTASH ROLE).
 *
 * Each role command carries a token, and its reply is the server's state, so the sentinel sees the
 * effect at once. A server that has promised a token rejects lower ones.
 *
 * Process: sentinel. Fails: callers repeat an unanswered command.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SERVER_STATE_H
#define KVSTASH_SENTINEL_GROUPS_SERVER_STATE_H

#include "lib/resp/resp_read.h"
#include "sentinel/peer.h"
#include "sentinel/sentinel.h"

/* Requests the server's state if the last one is older than `period` milliseconds. */
void server_state_poll(struct member *m, int64_t period);
/* Parses the reply to a KVSTASH command. False: it is an error, or the server is in another group
 * (is_foreign). */
bool server_state_parse(struct member *m, const struct resp_value *v);
/* The same as a callback for peer_ask. It ignores errors, since the next state shows the result.
 * arg: the member. */
void server_state_on_reply(void *arg, const struct resp_value *v);
/* The same; an error is logged. */
void server_state_on_reply_logged(void *arg, const struct resp_value *v);

/* role: HOLD, LEAD, ADOPT, FOLLOW or FREE. primary: the server to replicate with FOLLOW; else
 * NULL. */
void server_state_set_role(
    struct member *m, const char *role, const struct endpoint *primary, peer_answer *answer);
/* Makes the server promise this token, without counting that as a vote for this sentinel. */
void server_state_fence(struct member *m, uint64_t token);
/* Sends the record's in-sync list, unless neither side has or wants one. */
void server_state_set_in_sync(struct member *m, const struct record *r);

#endif
