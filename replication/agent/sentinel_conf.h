/* sentinel_conf.h - generates the configuration file of the built-in sentinel (`kvstash-sentinel
 * --node` or `--member`) from the server's parameters.
 *
 * The file is in the data directory. Only its owner can read it, because it contains passwords.
 *
 * Process: agent. Locks: CONFIG, to read string settings. Fails: returned.
 */
#ifndef KVSTASH_AGENT_SENTINEL_CONF_H
#define KVSTASH_AGENT_SENTINEL_CONF_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Builds the file's text from the parameters and the role. The sentinel reads the first *fixed
 * bytes only at its start; it reloads the lines after them when they change. False: no private
 * memory. */
bool sentinel_conf_make(struct engine *e, struct buf *text, size_t *fixed);
/* Is this server a replica that has no data yet? */
bool sentinel_conf_awaits_sync(const struct engine *e);
/* Must this server's clients log in? */
bool sentinel_conf_needs_login(struct engine *e);
/* Has the group's primary given this server a list of members that does not name it? */
bool sentinel_conf_is_removed(struct engine *e);
/* Writes the file, and stores its name in `path`. False: see errno. */
bool sentinel_conf_write(struct engine *e, const struct buf *text, char *path, size_t size);
/* The same for another file of the data directory that only its owner may read. */
bool sentinel_conf_write_file(
    struct engine *e, const char *name, const struct buf *text, char *path, size_t size);

#endif
