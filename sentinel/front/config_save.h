/* config_save.h - saves the sentinel's state in its configuration file, as redis-sentinel does.
 *
 * It rewrites the `sentinel ...` and `user ...` lines in place, appends new ones, and keeps
 * comments and all other lines. The new file replaces the old one once it is complete and on disk.
 * A redis-sentinel can read it.
 *
 * Process: sentinel. Fails: logged and returned; the old file stays.
 */
#ifndef KVSTASH_SENTINEL_FRONT_CONFIG_SAVE_H
#define KVSTASH_SENTINEL_FRONT_CONFIG_SAVE_H

#include "lib/base/buf.h"
#include "sentinel/sentinel.h"

bool config_save_file(struct sentinel *s);
/* Replaces a file atomically with this text, and keeps its mode. */
bool config_save_text(const char *path, const struct buf *text);
/* A sentinel that a server with `group` has started saves only its id, into a file of its own in
 * the current directory. This reads it; "": there is none. */
void config_save_read_id(char id[SENTINEL_ID + 1]);

#endif
