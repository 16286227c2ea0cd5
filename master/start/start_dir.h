/* start_dir.h - resolves relative paths, and changes into the data directory.
 *
 * redis-server changes into `dir` when it reads that line, so the relative paths of a redis.conf
 * lie in the data directory: log, pid file, socket, certificates, users. With such a file this
 * server does the same, once it has read all settings. Paths on the command line stay relative to
 * where it was started, because a reload opens the configuration files again.
 *
 * Process: master. Fails: region_open.h reports a directory that cannot be entered.
 */
#ifndef KVSTASH_MASTER_START_DIR_H
#define KVSTASH_MASTER_START_DIR_H

#include <stdbool.h>
#include <stddef.h>

#include "master/settings/options.h"

/* Makes the name absolute, relative to where the server was started. It cuts a path that is too
 * long. */
void start_dir_path(char *to, size_t size, const char *name);
/* Changes into dir; make: creates it if it is missing. The paths in the options keep naming the
 * same files. */
void start_dir_leave(struct options *o, const char *dir, bool make);
/* Do two names, absolute or relative to where the server was started, mean the same directory? */
bool start_dir_is_same(const char *a, const char *b);

#endif
