/* loss_note.h - keeps the note kvstash.salvaged, which says that a file in the data directory has
 * writes that the server lacks.
 *
 * The note is one line: the number of keys in that file, the number that the damaged region
 * counted, and the file's name. The server shows it (runtime/server/data_loss.h) until the file is
 * gone, a start restores a backup, or the server has its primary's data. Older versions ignore it.
 *
 * Process: master. Locks: none. Crash: the note is written before the region is given up. Fails:
 * logged; no choice of data depends on the note.
 */
#ifndef KVSTASH_MASTER_LOSS_NOTE_H
#define KVSTASH_MASTER_LOSS_NOTE_H

#include "persist/region_save.h"
#include "runtime/server/control.h"

void loss_note_write(const char *dir, const char *name, const struct region_saved *saved);
/* Call it at each start, before the master has children. restores: the start loads a backup or the
 * salvaged file itself, and the note ends with that load, or with the base of a new log. */
void loss_note_open(const char *dir, bool restores);
/* Call it in each round of the master's loop, and when the children have exited. It reads the disk
 * once a second, and only while there is a note. */
void loss_note_turn(const struct control_sh *c);

#endif
