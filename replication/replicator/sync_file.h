/* copy_file.h - the file into which a full copy comes from the leader.
 *
 * Its length is told before, or it ends with a mark of 40 digits that was. The persister loads it
 * (persist/reread.h). INFO tells how much has come.
 *
 * Process: replicator. Locks: none. Crash: the successor begins with an empty file. Fails: returned.
 */
#ifndef KVSTASH_REPLICATOR_SYNC_FILE_H
#define KVSTASH_REPLICATOR_SYNC_FILE_H

#include "lib/base/buf.h"
#include "replication/replicator/replicator.h"

#define SYNC_FILE_MARK 40u

struct sync_file {
    int fd; /* -1: none */
    char mark[SYNC_FILE_MARK];
    bool marked;   /* it ends with the mark, and not after so many bytes: */
    uint64_t left; /* that are still to come */
    int error;     /* errno of a write, after which the bytes are only counted; 0: none */
};

/* length: as the leader announces it, behind the '$'. False, with a reason: none is open. */
bool sync_file_begin(
    struct sync_file *c, struct replicator *r, const char *length, char why[UPSTREAM_FAULT]);

enum sync_file_got {
    SYNC_FILE_MORE,  /* is to come */
    SYNC_FILE_WHOLE, /* the file is closed */
    SYNC_FILE_FAILS, /* errno: it cannot be written */
};
/* Takes what belongs to the copy out of what has come. */
enum sync_file_got sync_file_take(struct sync_file *c, struct replicator *r, struct buf *in);
/* Half a copy takes no room on the disk. Does nothing if there is none. */
void sync_file_drop(struct sync_file *c, struct replicator *r);

#endif
