/* sync_file.h - writes the snapshot that a replica receives in a full sync to a file.
 *
 * The primary first announces either the length or a 40-byte end mark. The persister loads the file
 * (persist/reread.h). INFO shows how much has arrived.
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Crash: the next replicator begins with an
 * empty file. Fails: returned.
 */
#ifndef KVSTASH_REPLICATOR_SYNC_FILE_H
#define KVSTASH_REPLICATOR_SYNC_FILE_H

#include "lib/base/buf.h"
#include "replication/replicator/replicator.h"

#define SYNC_FILE_MARK 40u

struct sync_file {
    int fd; /* -1: none */
    char mark[SYNC_FILE_MARK];
    bool marked;   /* the snapshot ends with `mark`, and its length is unknown */
    uint64_t left; /* otherwise: the bytes still to come */
    int error;     /* errno of a write, after which the bytes are only counted; 0: none */
};

/* Opens the file. length: as the primary announces it, after the '$'. False: no file is open; see
 * `why`. */
bool sync_file_begin(
    struct sync_file *c, struct replicator *r, const char *length, char why[UPSTREAM_FAULT]);

enum sync_file_got {
    SYNC_FILE_MORE,  /* more bytes must arrive */
    SYNC_FILE_WHOLE, /* the file is complete and closed */
    SYNC_FILE_FAILS, /* errno: it cannot be written */
};
/* Moves the snapshot's bytes from `in` to the file. */
enum sync_file_got sync_file_take(struct sync_file *c, struct replicator *r, struct buf *in);
/* Empties an incomplete file to free its disk space. Does nothing if none is open. */
void sync_file_drop(struct sync_file *c, struct replicator *r);

#endif
