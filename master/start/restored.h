/* restored.h - kvstash.restored: the backup that --restore-from has loaded into this directory last.
 *
 * A pod has the same arguments at every start. Without this file each start would go back to the
 * backup, and give up what was written since. Its first line has the numbers of struct restored, in
 * hexadecimal, and a third one for version 0.5.0, which repeats last-flush for higher tickets. The
 * other two lines are struct restored_argument, which versions up to 0.7.0 neither read nor write.
 *
 * The master writes it when the backup is loaded, before any client is served, and so before any
 * file has the restored data. If the region is lost then, the restore must be repeated. So the
 * restore draws a ticket, which tells the files that were written after it from the older ones.
 * A member that votes writes it when its group has the argument's receipt (member_restore.h).
 *
 * Process: master, which holds the directory's lock. Crash: a part of a line counts as no line.
 */
#ifndef KVSTASH_MASTER_RESTORED_H
#define KVSTASH_MASTER_RESTORED_H

#include "master/start/restore_until.h"
#include "persist/survey.h"

#define RESTORED_NAME "kvstash.restored"

struct restored {
    uint64_t checksum; /* of the backup; 0: none */
    uint64_t ticket;   /* data with this ticket or a higher one come from the restore */
};

/* The --restore-from with which the server ran last. A later backup may overwrite that file. */
struct restored_argument {
    bool known;        /* false: no server has noted it */
    uint64_t checksum; /* of its text; 0: the server ran without one */
    bool replicated;   /* with this argument the server has had a replica or a primary */
    /* ---- of a member that votes; 0: none ---- */
    uint64_t receipt; /* the ID of the newest one that its data had (restore_receipts.h) */
    uint64_t file;    /* checksum of the file when the argument was last decided */
};

/* Of the file's bytes; for a log, of its manifest and of the size and end of its files. 0: the file
 * cannot be read. */
uint64_t restored_checksum(const struct survey_file *backup);
/* With --restore-until: of the two options, because the log may have grown or moved since. */
uint64_t restored_checksum_until(const char *from, const struct restore_until *until);
/* Of the text of --restore-from; 0 for NULL. */
uint64_t restored_checksum_argument(const char *from);
/* May the file be a backup of this directory's data, or of its group's? An export may be. */
bool restored_may_be_own(const struct survey_file *backup, const char *dir);
/* All 0: the directory has had no backup. */
struct restored restored_read(const char *dir);
/* The errno of a failed read of the note by this process, or 0. That read has returned zeros, so the
 * directory may have had a backup after all. */
int restored_read_error(void);
/* Creates KEPT_RESTORED_KEYS, which restored_note then makes durable. False: errno. */
bool restored_note_keys(const char *dir);
/* Removes the other lines. Durable when this returns. False: errno. */
bool restored_note(const char *dir, const struct restored *r);

struct restored_argument restored_read_argument(const char *dir);
/* Leaves the first line as it is. Durable when this returns. False: errno. */
bool restored_note_argument(const char *dir, const struct restored_argument *a);

#endif
