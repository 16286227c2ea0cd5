/* rewrite.h - CONFIG REWRITE: the file gets the values in force, and keeps its comments and order where it can.
 *
 * Only values that differ from what the file says are touched. The new text is read back and compared before it takes the old
 * one's place (written aside, synced, renamed); a text that cannot be edited is written anew, without comments.
 *
 * Process: master, for a worker that asked. Locks: none. Crash: the old file or the new one.
 */
#ifndef KVSTASH_MASTER_REWRITE_H
#define KVSTASH_MASTER_REWRITE_H

#include "lib/base/buf.h"
#include "master/settings/settings.h"
#include "runtime/server/control.h"

/* `asked`: what files and options said last; users: their lines, or nothing if they are as at the start; all: also parameters that are
 * as without a file get their lines. 0, or why not, as an errno: EMEDIUMTYPE for a file in YAML. A line that the file does not need is
 * removed from `users`. */
int rewrite_file(
    const struct options *o, const struct settings *asked, struct config_page_sh *page, struct buf *users, bool all);
/* Puts the text in a file's place: aside, synced, renamed. 0, or an errno. */
int rewrite_replace(const char *path, const struct buf *text);

#endif
