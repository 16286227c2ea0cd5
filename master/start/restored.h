/* restored.h - reads and writes kvstash.restored, which names the backup that --restore-from last
 * loaded into this directory.
 *
 * A pod has the same arguments at every start. Without this file each start would go back to the
 * backup, and give up what was written since. Its first line has the numbers of struct restored, in
 * hexadecimal, and a third one that nobody reads. The other two lines are struct restored_argument;
 * files of versions up to 0.7.0 lack them.
 *
 * The master writes it when the backup is loaded, before any client is served, and so before any
 * file has the restored data. If the region is lost then, the restore must be repeated. So the
 * restore draws a log sequence number, which separates the files that were written after it from
 * the older ones. A member that votes writes it when its group has the argument's receipt
 * (member_restore.h).
 *
 * Process: master, which holds the directory's lock. Crash: a part of a line counts as no line.
 */
#ifndef KVSTASH_MASTER_RESTORED_H
#define KVSTASH_MASTER_RESTORED_H

#include "lib/topology/backup_rule.h"
#include "master/start/restore_until.h"
#include "persist/survey.h"

#define RESTORED_NAME "kvstash.restored"

/* A checksum of the file's bytes; for a log, of its manifest and of the size and end of its files.
 * 0: the file cannot be read. */
uint64_t restored_checksum(const struct survey_file *backup);
/* With --restore-until: a checksum of the two options, because the log may have grown or moved
 * since. */
uint64_t restored_checksum_until(const char *from, const struct restore_until *until);
/* A checksum of the text of --restore-from; 0 for NULL. */
uint64_t restored_checksum_argument(const char *from);
enum backup_kind restored_kind(enum loading_source source);
/* May the file be a backup of this directory's data, or of its group's? An export may be. */
bool restored_may_be_own(const struct survey_file *backup, const char *dir);
/* Logs a failure. */
struct restore_note restored_read(const char *dir);
/* Asks backup_decide, and reads the named file if that needs its checksum. */
struct backup_decision restored_decide(struct backup_start *start, const struct survey_file *named);
/* Writes the error message for BACKUP_NO_NOTE. */
void restored_explain(char *why, size_t room, const char *dir, const char *from, int error);
/* Creates KEPT_RESTORED_KEYS, which restored_note then makes durable. False: errno. */
bool restored_note_keys(const char *dir);
/* Removes the other lines. Durable when this returns. False: errno. */
bool restored_note(const char *dir, const struct restored *r);
/* Leaves the first line as it is. Durable when this returns. False: errno. */
bool restored_note_argument(const char *dir, const struct restored_argument *a);

#endif
