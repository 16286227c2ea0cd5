/* worker_requests.h - carries out the workers' requests to the master (server/master_request.h):
 * CONFIG REWRITE, ACL SAVE, ACL LOAD, host lookups and the free disk space.
 *
 * Process: master. Locks: none. Fails: the worker gets an errno; the log has failures of the three
 * commands.
 */
#ifndef KVSTASH_MASTER_WORKER_REQUESTS_H
#define KVSTASH_MASTER_WORKER_REQUESTS_H

#include "lib/base/buf.h"
#include "master/settings/settings.h"
#include "runtime/server/control.h"

/* Appends a regular file's bytes. Returns 0 or an errno. */
int worker_requests_read_file(const char *path, struct buf *text);
/* Carries out all open requests. `asked`: the settings that files and options gave last. */
void worker_requests_serve(
    struct control_sh *control, const struct options *o, const struct settings *asked);

#endif
