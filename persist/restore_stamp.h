/* restore_stamp.h - a snapshot states with which --restore-from its server was running.
 *
 * A nightly backup may overwrite the file that a forgotten --restore-from names. A member on a new
 * disk has no other way to learn that its group has used this argument already.
 *
 * Process: the master sets the stamp before it forks; the persister writes it. Locks: none.
 */
#ifndef KVSTASH_PERSIST_RESTORE_STAMP_H
#define KVSTASH_PERSIST_RESTORE_STAMP_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

#define RESTORE_STAMP_AUX "kvstash-restore-from"

struct restore_stamp {
    uint64_t argument; /* checksum of the argument's text; 0: the server had none */
    uint64_t backup;   /* checksum of the file that it restored; 0: it has not seen that file */
};

void restore_stamp_set(struct restore_stamp stamp);
/* Appends the AUX field to a snapshot's header, if the server has the argument. */
void restore_stamp_write(struct buf *out);
/* Parses the field's value of len bytes. All 0 if it is malformed. */
struct restore_stamp restore_stamp_read(const char *value, size_t len);

#endif
