/* rdb_envelope.h - unpacks snapshots that Valkey 9.2 compresses as a whole (rdbcompression lz4 or
 * zstd).
 *
 *   "VCS" | version 1 | codec: 1 LZ4, 2 zstd | 0 | kind: 1 snapshot | one frame with the RDB file
 *
 * Readers need the whole image, and it may be larger than free memory. So it is unpacked into a
 * file without a name, which disappears with its mapping. Source: Valkey's design notes.
 *
 * Process: any that may open files. Locks: none. Crash: nothing stays. Fails: returned.
 */
#ifndef KVSTASH_FORMAT_RDB_ENVELOPE_H
#define KVSTASH_FORMAT_RDB_ENVELOPE_H

#include "lib/base/mapped_file.h"

#define RDB_ENVELOPE_WHY_MAX 192u

/* Does the file begin with such an envelope? */
bool rdb_envelope_is(const struct mapped_file *m);

/* If *m, the file at `path`, has an envelope, maps the RDB file in its place, with the same
 * on_error. That takes disk space in the file's directory, or else in the current one,
 * or else in /tmp. False: *m is closed, and `why` has a sentence with a remedy. errno is then
 * EBADMSG if the file's content is at fault. */
bool rdb_envelope_unpack(struct mapped_file *m, const char *path, char why[RDB_ENVELOPE_WHY_MAX]);

#endif
