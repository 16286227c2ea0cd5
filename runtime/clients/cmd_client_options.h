/* cmd_client_options.h - CLIENT SETINFO and NO-TOUCH, as Redis 7.2 has them, CAPA of Valkey 8, and
 * our own WRITE-QUORUM and ROLLBACK-ON-ERROR. Contract: call/cmd.h.
 */
#ifndef KVSTASH_CLIENTS_CMD_CLIENT_OPTIONS_H
#define KVSTASH_CLIENTS_CMD_CLIENT_OPTIONS_H

#include "runtime/call/command_row.h"

command_fn cmd_client_capa, cmd_client_no_touch, cmd_client_rollback_on_error, cmd_client_setinfo,
    cmd_client_write_quorum;

/* The flags that parameters give to a new connection's session, and to one after RESET. */
uint32_t cmd_client_options_initial_flags(const struct engine *e);

/* A value of session.quorum, above all numbers: this server and all its connected replicas. */
#define QUORUM_CONNECTED 255u
/* Likewise: also the replicas of its shard whose link is down (cluster/shard_acks.h). */
#define QUORUM_SHARD 254u
/* Sets QUORUM_SHARD, for a connection that brings keys from another shard by MIGRATE: that shard
 * deletes its copies when it gets the replies. */
void cmd_client_options_await_replicas(struct cmd *c);

/* Must a replica redirect the client to its primary (CLIENT CAPA redirect)? */
bool cmd_client_options_is_redirected(const struct session *s);

/* Writes requests that restore in a new session what this one has set with these commands, apart
 * from its flags. */
void cmd_client_options_save(const struct session *s, struct resp_out *out);
/* Writes these commands' fields of a CLIENT LIST line, from a session's saved requests
 * (saved_session.h). False: there are requests other than CLIENT's before MULTI, or no private
 * memory. */
bool cmd_client_options_describe_saved(const char *requests, size_t n, char *to, size_t room);

#endif
