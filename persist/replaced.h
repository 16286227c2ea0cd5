/* replaced.h - snapshots of the data that a full copy replaced (see reread.h), and their number.
 *
 * Such a file is called DBFILENAME.kept-DATE-TIME.replaced. Failovers make these files without an
 * administrator, so the server deletes them too: the oldest first, and each with a warning in the
 * log. It deletes no file of another name, such as those that a start has kept (base/kept.h).
 *
 * In all functions `dir` is the data directory, and `file` is dbfilename.
 *
 * Process: persister, main thread. Locks: none. Crash: a file too many stays until the next one is
 * kept. Fails: returned.
 */
#ifndef KVSTASH_PERSIST_REPLACED_H
#define KVSTASH_PERSIST_REPLACED_H

#include <stdbool.h>
#include <stdint.h>

/* Gives the snapshot that was just saved its second name, and logs that. Then deletes older ones
 * while there are too many, or the disk has no room for another snapshot. False with errno: it is
 * not kept, and nothing was deleted. */
bool replaced_keep(int dir, const char *file);

/* The same under a name without `.replaced`, which the server never deletes. */
bool replaced_keep_for_good(int dir, const char *file);

/* Deletes the oldest one, because the disk has no room for `purpose`, which the log names. False:
 * there is none that can be deleted, or all of them would not make room for so many bytes. */
bool replaced_make_room(int dir, const char *file, uint64_t bytes, const char *purpose);

struct replaced_usage {
    uint64_t files, bytes;
    uint64_t free_bytes; /* on their disk; UINT64_MAX: not known */
};
/* A file thread may call this one. */
struct replaced_usage replaced_measure(int dir, const char *file);

#endif
