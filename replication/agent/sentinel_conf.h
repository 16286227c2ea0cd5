/* node_file.h - the configuration of `kvstash-sentinel --node` or `--member`, made of the server's
 * parameters.
 *
 * It stands in the data directory, and only this user can read it, since it has passwords.
 *
 * Process: agent. Locks: CONFIG, to read texts. Fails: returned.
 */
#ifndef KVSTASH_AGENT_SENTINEL_CONF_H
#define KVSTASH_AGENT_SENTINEL_CONF_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* The text that parameters and role ask for. *fixed: so many bytes at its begin hold as long as the
 * program runs; when a line behind them changes, it reads those lines again. False: no private memory. */
bool sentinel_conf_make(struct engine *e, struct buf *text, size_t *fixed);
/* Does this server follow another one, and have no data yet? */
bool sentinel_conf_awaits_sync(const struct engine *e);
/* Has the group's primary given this server a list of members that does not name it? */
bool sentinel_conf_is_removed(struct engine *e);
/* Writes it; path gets its name. False, with errno. */
bool sentinel_conf_write(struct engine *e, const struct buf *text, char *path, size_t size);

#endif
