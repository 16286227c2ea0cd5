/* restored.h - kvstash.restored: the backup that --restore-from has loaded into this directory last.
 *
 * A pod has the same arguments at every start. Without this file each start would go back to the
 * backup, and give up what was written since. It has one line: a checksum of the backup.
 *
 * Process: master, which holds the directory's lock. Crash: the file is written when the backup is
 * loaded, before any client is served. A part of the line equals no checksum.
 */
#ifndef KVSTASH_MASTER_RESTORED_H
#define KVSTASH_MASTER_RESTORED_H

#include "persist/survey.h"

#define RESTORED_NAME "kvstash.restored"

/* Of the file's bytes; for a log, of its manifest and of the size and end of its files. 0: the file
 * cannot be read. */
uint64_t restored_checksum(const struct survey_file *backup);
/* Has the directory had the backup with this checksum last? */
bool restored_is_noted(const char *dir, uint64_t checksum);
/* It has from now on; durable when this returns. False: errno. */
bool restored_note(const char *dir, uint64_t checksum);

#endif
