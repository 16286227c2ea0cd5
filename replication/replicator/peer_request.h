/* peer_request.h - encodes the RESP requests that the replicator sends to other servers and to
 * sentinels.
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Fails: without memory the buffer is
 * marked as failed.
 */
#ifndef KVSTASH_REPLICATOR_PEER_REQUEST_H
#define KVSTASH_REPLICATOR_PEER_REQUEST_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Appends one command. `words` ends with NULL. */
void peer_request_add(struct buf *out, const char *const *words);
/* Appends AUTH with the login from config_read_login. False: there is no password, so it appends
 * nothing. */
bool peer_request_auth(struct engine *e, struct buf *out);
/* The port at which the others of its group reach this server. */
int64_t peer_request_own_port(const struct engine *e);

#endif
