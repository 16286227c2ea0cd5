/* kept_replaced.h - keeps and prunes snapshots of the data that a full sync has replaced (see
 * kept.h).
 *
 * Failovers make these files without an administrator, so the server deletes them too, by
 * kept_rule.h, and each with a warning in the log. A snapshot is superseded if the full sync
 * brought the same data, and lacked only the last writes, which the primary lost in a crash. Any
 * other may be the last copy of its data. The server deletes such a one, the smallest first, only
 * if the disk is full, and the server cannot work without its room.
 *
 * The file kvstash.superseded names the superseded snapshots, one on each line. If it is lost or
 * torn, they count as last copies.
 *
 * In all functions `dir` is the data directory, and `file` is dbfilename.
 *
 * Process: persister, main thread. Locks: none. Crash: one file too many stays. Fails: returned.
 */
#ifndef KVSTASH_BASE_KEPT_REPLACED_H
#define KVSTASH_BASE_KEPT_REPLACED_H

#include <stdbool.h>
#include <stdint.h>

enum kept_worth { KEPT_SUPERSEDED, KEPT_LAST_COPY };

/* Gives the snapshot that was just saved its second name, and logs that. Then deletes superseded
 * ones if there are too many, or the disk has no room for another snapshot. False with errno: it is
 * not kept, and nothing was deleted. */
bool kept_replaced_add(int dir, const char *file, enum kept_worth worth);

/* The same under a name without `.replaced`, which the server never deletes. */
bool kept_replaced_add_for_good(int dir, const char *file);

/* Deletes one snapshot of at most this worth, because the disk has no room for `purpose`, which the
 * log names. False: none can be deleted, or all of them would not make room for so many bytes. */
bool kept_replaced_make_room(
    int dir, const char *file, enum kept_worth most, uint64_t bytes, const char *purpose);

struct kept_replaced_usage {
    uint64_t files, bytes;
    uint64_t free_bytes; /* on their disk; UINT64_MAX: not known */
};
/* A file thread may call this one. */
struct kept_replaced_usage kept_replaced_measure(int dir, const char *file);

#endif
