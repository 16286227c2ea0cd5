/* errands.h - what the master does for workers with the files of the configuration
 * (server/errand.h).
 *
 * Process: master. Locks: none. Fails: answered, and told in the log.
 */
#ifndef KVSTASH_MASTER_ERRANDS_H
#define KVSTASH_MASTER_ERRANDS_H

#include "lib/base/buf.h"
#include "master/settings/settings.h"
#include "runtime/server/control.h"

/* Adds a regular file's bytes. 0, or why not, as an errno. */
int errands_load(const char *path, struct buf *text);
/* Does what was asked for since the last time. `asked`: what files and options said last. */
void errands_do(struct control_sh *control, const struct options *o, const struct settings *asked);

#endif
