/* last_save.h - notes in the data directory which snapshot the server wrote last.
 *
 * So a start can tell that one from a file that somebody has put there, which no save may replace
 * (base/kept.h). The file kvstash.saved has a line for each enum last_save_line: inode, bytes and time
 * of the last change, each as 16 hexadecimal digits.
 *
 * A third line says which snapshot the append-only file belongs to: two fingerprints
 * (dbfile_seen.h), and an enum last_save_log, in the same form. During a save they are those of the
 * old file and the new one. Afterwards they differ only if the save had another dbfilename, or
 * somebody had replaced the file. That line is synced, because a start after a power cut decides by
 * it.
 *
 * Process: persister, master at its start. Locks: none. Crash: it is written before the snapshot
 * takes its name, so at worst a start keeps one file too many. Fails: likewise.
 */
#ifndef KVSTASH_PERSIST_LAST_SAVE_H
#define KVSTASH_PERSIST_LAST_SAVE_H

#include "lib/base/kept.h"
#include "runtime/server/persist.h"

enum last_save_line {
    LAST_SAVE_LATEST,
    LAST_SAVE_FORMER, /* the snapshot that the server left behind when dbfilename changed */
};

/* The kind of the directory's append-only file. The numbers are stored. */
enum last_save_log {
    LAST_SAVE_NO_LOG,       /* there is none, or it was switched off */
    LAST_SAVE_REQUIRED_LOG, /* its server had `appendonly yes` */
    LAST_SAVE_DEFAULT_LOG,  /* `appendonly auto` */
};

struct last_save_log_note {
    uint64_t snapshots[2]; /* fingerprints; 0: there was no file */
    enum last_save_log log;
};

/* The next five functions wait for the disk, and several threads may call them. `dir` is the data
 * directory. They log a failure, after which a start with `appendonly auto` keeps the log and loads
 * the snapshot. */

/* All zero if the directory has no such note. */
struct last_save_log_note last_save_read_log(int dir);
/* A log begins or continues beside the snapshot with this fingerprint. */
void last_save_begin_log(int dir, enum last_save_log log, uint64_t snapshot);
void last_save_set_log(int dir, enum last_save_log log);
/* Before a save renames its file into place, and afterwards. */
void last_save_add_snapshot(int dir, uint64_t fingerprint);
void last_save_drop_snapshot(int dir, uint64_t replaced);

void last_save_write(int dir, enum last_save_line which, const struct kept_file *f);
/* Fills in all but the device, whose number may have changed. False: the directory has no such
 * line. */
bool last_save_read(int dir, enum last_save_line which, struct kept_file *f);

/* A backup of the directory contains its own kvstash.saved, so the region keeps a note too: the
 * snapshot `name` has this ticket, and no later save has one below `floor`. */
void last_save_note(struct persist_known_sh *k, const char *name, uint64_t ticket, uint64_t floor);
/* The value of persist_known_sh.name for a dbfilename; never 0. */
uint64_t last_save_name(const char *name);

#endif
