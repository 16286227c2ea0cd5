/* data_dir.h - creates the data directory if it is missing, and locks it against other servers.
 *
 * The lock file (flock, inherited by all children) keeps every second server out as long as one process
 * of the first lives. Process: master. Fails: returned, with what to do.
 */
#ifndef KVSTASH_MASTER_DATA_DIR_H
#define KVSTASH_MASTER_DATA_DIR_H

#include <stdbool.h>

#include "shm/shm_region.h"

/* Makes the directory if it is missing. False with errno: it is not there, and cannot be made. */
bool data_dir_make(const char *dir);
/* Did this start make one? A disk that is not mounted looks the same. */
bool data_dir_was_made(void);

struct data_dir_wish {
    const char *dir;
    const char *dbfilename;
    unsigned port;
    /* The server will write nothing there, so a read-only directory is good enough. Then there is
     * no lock file, and the region's own lock keeps other servers out. */
    bool may_lack;
    bool unnamed; /* no setting names it */
};
/* Makes the directory and takes its lock; *lock_fd stays open for life, -1: there is none. Waits a
 * little for a predecessor that is still dying. */
bool data_dir_take(const struct data_dir_wish *w, int *lock_fd, struct shm_error *e);

/* Did the last server use this directory although no setting named it? */
bool data_dir_is_unnamed(const char *dir);

/* Takes the lock of an open file that another server may hold: a directory's, or a region's. path:
 * for the log. False with errno; EWOULDBLOCK: that server still holds it after some seconds. */
bool data_dir_lock(int fd, const char *path);

#endif
