/* aof_replaced.h - reads and formats the files that describe logs which rewrites have replaced.
 *
 * A replaced log keeps its base and increments under their names. The manifest lists them as
 * history, so Redis and older versions load the directory as always, and delete them in time. Two
 * small files, named after an increment, say what the manifest cannot:
 *
 *     PREFIX.7.replaced   the manifest of the replaced log whose last increment is number 7. A second
 *                         line "#TS:SECONDS" tells when the next base took over without a gap. The
 *                         file's time tells when the log was replaced.
 *     PREFIX.7.flushed    an empty file: increment 7 has a FLUSHALL or FLUSHDB. The file's time is
 *                         that of the last one.
 *
 * The first counts only while the manifest lists increment 7 as history.
 *
 * Process: any. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_FORMAT_AOF_REPLACED_H
#define KVSTASH_FORMAT_AOF_REPLACED_H

#include "lib/format/aof_manifest.h"

/* A manifest as it lies on the disk: the present one, or that of a replaced log. */
struct aof_log {
    struct aof_manifest files;
    int64_t followed_s; /* the next log begins in this second, with this one's data; 0: unknown */
    int64_t written_s;  /* the manifest's time */
};

/* False: the name would be longer than AOF_NAME_MAX. */
bool aof_replaced_name(char name[AOF_NAME_MAX + 1], const char *prefix, int64_t sequence);
bool aof_replaced_name_flushed(char name[AOF_NAME_MAX + 1], const char *prefix, int64_t sequence);
/* Is it an increment, or history that was one? */
bool aof_replaced_is_increment(const struct aof_file *f, const char *prefix);

/* Puts the text of PREFIX.N.replaced into an empty buffer, whose flag reports a lack of memory. */
void aof_replaced_format(const struct aof_log *log, struct buf *to);
/* Reads a manifest of either kind, by its name in `dir` or by its path with AT_FDCWD. Returns 0,
 * and the caller destroys log->files; or an errno, EBADMSG for damage. */
int aof_replaced_read(struct aof_log *log, int dir, const char *name);

#endif
