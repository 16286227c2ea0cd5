/* last_save.h - a data directory remembers which snapshot its server wrote last.
 *
 * So a start can tell that one from a file that somebody has put there, which no save may replace
 * (base/kept.h). The file kvstash.saved has a line for each enum last_save_line: inode, bytes and time
 * of the last change, each as 16 hexadecimal digits. Older versions know only the first line.
 *
 * Process: persister, master at its start. Locks: none. Crash: it is written before the snapshot takes
 * its name, so at worst a start keeps a file too much. Fails: likewise.
 */
#ifndef KVSTASH_PERSIST_LAST_SAVE_H
#define KVSTASH_PERSIST_LAST_SAVE_H

#include "lib/base/kept.h"
#include "runtime/server/persist.h"

enum last_save_line {
    LAST_SAVE_LATEST,
    LAST_SAVE_FORMER, /* the snapshot that the server left behind when dbfilename changed */
};

void last_save_write(int dir, enum last_save_line which, const struct kept_file *f);
/* All but the device, whose number may be another one since. False: the directory tells of none. */
bool last_save_read(int dir, enum last_save_line which, struct kept_file *f);

/* A backup of the directory brings its own kvstash.saved along, so the region remembers too: the
 * snapshot `name` has this ticket, and no later save has one below `floor`. */
void last_save_note(struct persist_known_sh *k, const char *name, uint64_t ticket, uint64_t floor);
/* The value of persist_known_sh.name for a dbfilename; never 0. */
uint64_t last_save_name(const char *name);

#endif
