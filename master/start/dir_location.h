/* dir_location.h - records where a region's data directory is, so that other servers can check
 * later whether it still exists.
 *
 * A path alone is not enough: containers that share /dev/shm each have a /data, a disk may not be
 * mounted now, and a directory may have been removed and created again. So a region records the
 * inode of every directory along the path, and a later check compares them one by one:
 *
 *     /  srv  redis        all are the same: it is there
 *     /  srv  -            removed, if nothing is mounted there and no sibling has its inode
 *     /  srv* redis        another disk or container is there: it cannot be seen from here
 *
 * Process: master. Locks: none. Fails: an unclear case is DIR_LOCATION_UNSEEN, and no region is
 * removed for that.
 */
#ifndef KVSTASH_MASTER_DIR_LOCATION_H
#define KVSTASH_MASTER_DIR_LOCATION_H

#include <stdbool.h>

#include "shm/shm_dir_location.h"

enum dir_location_state {
    DIR_LOCATION_UNSEEN,  /* unclear: renamed, not mounted, or not readable */
    DIR_LOCATION_COVERED, /* another file system covers the path, as in another container */
    DIR_LOCATION_THERE,   /* it is the same directory as then */
    DIR_LOCATION_GONE,    /* it was removed, and maybe another one made in its place */
};

/* Records the directories along the path. It leaves `h` empty for a path that is too long, so later
 * checks find the case unclear. */
void dir_location_record(struct shm_dir_location_sh *h, const char *dir, unsigned port);
/* Is the record well formed? Check this after reading one from a file. */
bool dir_location_is_sound(const struct shm_dir_location_sh *h);
/* Checks what has become of the recorded directory. */
enum dir_location_state dir_location_check(const struct shm_dir_location_sh *then);
/* The same without reading the disk: `now` describes the same path. */
enum dir_location_state dir_location_compare(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now, unsigned *step);
/* Do both records have the same path, or describe the same directory? */
bool dir_location_is_same(const struct shm_dir_location_sh *a, const struct shm_dir_location_sh *b);
/* Is the server of `now` the successor of the server of `then`? They have the same address and the
 * same path, so only one can run at a time, even in different containers. */
bool dir_location_is_successor(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now);
/* Is it the successor, and did the old directory vanish with its container, as in a pod? Only that
 * case is certain: a disk that is not mounted now, or the volume of another container in the host's
 * network, may come back. */
bool dir_location_went_with_container(
    const struct shm_dir_location_sh *then, const struct shm_dir_location_sh *now);

#endif
