/* home.h - where the data directory of a region is, as other servers can tell it later on.
 *
 * A path alone tells little: containers that share /dev/shm each have a /data, a disk may not be
 * mounted now, a directory may have been removed and made anew. So a region notes every directory on
 * the way to its own one, by inode, and who looks for it later compares them step by step:
 *
 *     /  srv  redis        the same all the way: it is there
 *     /  srv  -            removed, if nothing is mounted there and none beside it has its inode
 *     /  srv* redis        another disk or container is there: it cannot be seen from here
 *
 * Process: master. Locks: none. Fails: what cannot be told is HOME_UNSEEN, and no region is given up for
 * that.
 */
#ifndef KVSTASH_MASTER_HOME_H
#define KVSTASH_MASTER_HOME_H

#include <stdbool.h>

#include "shm/shm_home.h"

enum home_state {
    HOME_UNSEEN,  /* it cannot be told: renamed, not mounted, not for this user */
    HOME_COVERED, /* another file system is mounted on the way, as in another container */
    HOME_THERE,   /* it is the same directory as then */
    HOME_GONE,    /* it was removed, and maybe another one made in its place */
};

/* Looks at the way to the directory now. A path that is too long is left out: then nobody can tell. */
void home_describe(struct shm_home_sh *h, const char *dir, unsigned port);
/* May it be compared? Asked of what was read from a file. */
bool home_is_sound(const struct shm_home_sh *h);
/* What has become of the directory that was described then. */
enum home_state home_look(const struct shm_home_sh *then);
/* The same without a look at the disk: `now` describes the same path. */
enum home_state home_compare(
    const struct shm_home_sh *then, const struct shm_home_sh *now, unsigned *step);
/* Do both mean one directory, or one place of which the second has taken possession? */
bool home_is_same(const struct shm_home_sh *a, const struct shm_home_sh *b);
/* Would a server with the one home be the successor of the one with the other? They have the same
 * address and the same path, so only one can run at a time, though it be in another container. */
bool home_succeeds(const struct shm_home_sh *then, const struct shm_home_sh *now);
/* And did the first one's directory go with its container, as in a pod? Only there: a disk that is not
 * mounted now, or the volume of another container in the machine's network, may come back. */
bool home_went(const struct shm_home_sh *then, const struct shm_home_sh *now);

#endif
