/* dbfile_seen.h - remembers the fingerprints of the files that a server has seen under dbfilename.
 *
 * A start beside a region must know whether somebody has replaced that file. Its times and its
 * inode cannot say so, because chown, touch, gzip and a move to another disk change them. So the
 * region notes fingerprints (struct persist_seen_sh): of the server's own snapshot, and of any
 * other that the server finds there while it runs (dbfile_watch.h). Such a file is outdated as soon
 * as the data change after its arrival. The file's times only say when it arrived between two
 * checks.
 *
 * Process: persister; master at a start. Locks: none. Crash: the successor, or the next start,
 * repeats an interrupted check. Fails: the server identifies an unreadable file by its length.
 */
#ifndef KVSTASH_PERSIST_DBFILE_SEEN_H
#define KVSTASH_PERSIST_DBFILE_SEEN_H

#include "runtime/server/persist.h"

/* The result of one check of the file. */
struct dbfile_seen_file {
    uint64_t fingerprint;       /* 0: there is no file */
    int64_t put_ns, changed_ns; /* as in struct survey_file */
    uint64_t bytes, inode;
};

/* Hashes the length and both ends of a snapshot, which hold its time and its checksum. Blocks.
 * 0: it is no regular file, or cannot be read. */
uint64_t dbfile_seen_fingerprint(int dir, const char *name);

/* The remaining functions make no system call. now_ms is the wall clock; for a check of the file,
 * it is the time before the check began. */

/* Stands for the fingerprint of a file that cannot be read, such as an export by root. */
uint64_t dbfile_seen_of_length(uint64_t bytes);
/* If the server has seen this file while it could not read it, notes its fingerprint instead. */
void dbfile_seen_recognize(struct persist_seen_sh *s, const struct dbfile_seen_file *f);
/* A server starts with this dbfilename, beside files with these fingerprints. `inode` is the
 * snapshot's. */
void dbfile_seen_start(struct persist_seen_sh *s, const char *name, uint64_t snapshot,
    uint64_t inode, uint64_t log, int64_t now_ms);
/* The server has saved under s->name. */
void dbfile_seen_saved(
    struct persist_seen_sh *s, uint64_t fingerprint, uint64_t inode, int64_t now_ms);
void dbfile_seen_check(struct persist_seen_sh *s, const struct dbfile_seen_file *f, int64_t now_ms);
/* Does the region hold the data of this snapshot, or later ones? */
bool dbfile_seen_is_superseded(const struct persist_seen_sh *s, uint64_t fingerprint);

#endif
