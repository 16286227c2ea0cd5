/* say.h - what the replicator says to other servers, as RESP requests.
 *
 * Process: replicator. Locks: none. Fails: memory, as the buffer tells.
 */
#ifndef KVSTASH_REPLICATOR_PEER_REQUEST_H
#define KVSTASH_REPLICATOR_PEER_REQUEST_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* One command: its words, NULL at the end. */
void peer_request_add(struct buf *out, const char *const *words);
/* AUTH, as config_read_login has it. False: there is no password, and nothing is said. */
bool peer_request_auth(struct engine *e, struct buf *out);
/* The port at which the others of its group reach this server. */
int64_t peer_request_own_port(const struct engine *e);

#endif
