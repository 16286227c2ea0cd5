/* say.h - what the replicator says to other servers, as RESP requests.
 *
 * Process: replicator. Locks: none. Fails: memory, as the buffer tells.
 */
#ifndef KVSTASH_REPLICATOR_SAY_H
#define KVSTASH_REPLICATOR_SAY_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* One command: its words, NULL at the end. */
void say_command(struct buf *out, const char *const *words);
/* AUTH, as config_read_login has it. False: there is no password, and nothing is said. */
bool say_login(struct engine *e, struct buf *out);
/* The port at which the others of its group reach this server. */
int64_t say_own_port(const struct engine *e);

#endif
