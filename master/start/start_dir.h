/* start_dir.h - where relative names lead.
 *
 * redis-server changes into `dir` when it reads that line, so what a redis.conf names relatively
 * lies in the data directory: log, pid file, socket, certificates, users. With such a file this
 * server does the same, once all is read. What was said where it was started goes on to mean that
 * place: the configuration files' names, which a reload opens again.
 *
 * Process: master. Fails: a directory that cannot be entered is left to who opens it (region_open.h).
 */
#ifndef KVSTASH_MASTER_START_DIR_H
#define KVSTASH_MASTER_START_DIR_H

#include <stdbool.h>
#include <stddef.h>

#include "master/settings/options.h"

/* The name as an absolute one, seen from where the server was started. Too long ones are cut. */
void start_dir_path(char *to, size_t size, const char *name);
/* Changes into dir; make: it may be missing. The files that options name stay those that they are. */
void start_dir_leave(struct options *o, const char *dir, bool make);
/* Do two names, absolute or relative to where the server was started, mean the same directory? */
bool start_dir_is_same(const char *a, const char *b);

#endif
