/* save.h - writes what a sentinel knows into its configuration file, as redis-sentinel does.
 *
 * Lines that it owns (`sentinel ...`, `user ...`) are written anew in their places; new ones follow
 * at the end, and remarks and other lines stay. The new file takes the old one's place when it is
 * complete and on the disk. A redis-sentinel can read it.
 *
 * Process: sentinel. Fails: logged and returned; the old file stays.
 */
#ifndef KVSTASH_SENTINEL_FRONT_CONFIG_SAVE_H
#define KVSTASH_SENTINEL_FRONT_CONFIG_SAVE_H

#include "lib/base/buf.h"
#include "sentinel/sentinel.h"

bool config_save_file(struct sentinel *s);
/* A text as a whole file, with the old one's mode. */
bool config_save_text(const char *path, const struct buf *text);
/* A sentinel that a server with `group` has started saves only its id, into a file of its own in
 * the current directory. This reads it; "": there is none. */
void config_save_read_id(char id[SENTINEL_ID + 1]);

#endif
