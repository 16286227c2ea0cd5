/* aof_delete.h - deletes the append-only file of a data directory.
 *
 * The caller decides that this loses nothing (runtime/server/default_log.h). Files that the server
 * has not made stay, and so does their directory.
 *
 * Process: a file thread of the persister; the master when its children have exited. Locks: none.
 * Crash: the manifest is deleted first, so a start finds the whole log or none.
 */
#ifndef KVSTASH_PERSIST_AOF_DELETE_H
#define KVSTASH_PERSIST_AOF_DELETE_H

#include "runtime/server/persist.h"

/* The texts are the parameters dir, appenddirname and appendfilename. A log that somebody has put
 * in the place of the one with `manifest` stays. Waits for the disk. Returns 0, also if there is no
 * such log; or an errno, which it has logged. */
int aof_delete(const char *dir, const char *append_dir, const char *prefix,
    const struct persist_manifest_sh *manifest);

#endif
