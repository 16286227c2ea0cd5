/* shm_dir_location.h - the region's record of where its data directory was, as its server saw it.
 *
 * Starts of other servers and `kvstash --regions` read it (master/start/dir_location.h). It lies in
 * the second half of the header's page, which older versions leave zero.
 *
 * Process: master, at a start. Locks: the region's own.
 */
#ifndef KVSTASH_SHM_SHM_DIR_LOCATION_H
#define KVSTASH_SHM_SHM_DIR_LOCATION_H

#include "shm/shm_layout.h"

#define SHM_DIR_LOCATION_AT 2048u
#define SHM_DIR_LOCATION_STEPS 32u

struct shm_dir_location_sh {
    char dir[1024]; /* the data directory; "": not known */
    char host[65];
    uint8_t nameless; /* 1: the directory can hold no identity */
    uint32_t port;
    uint64_t network; /* the inode of its namespace, as in a container or pod; 0: the machine's */
    /* For each directory along the path, from "/" on: its inode, and a hash that distinguishes it
     * from others with that number. 0 ends the list. */
    uint64_t inode[SHM_DIR_LOCATION_STEPS];
    uint32_t mark[SHM_DIR_LOCATION_STEPS];
};
_Static_assert(sizeof(struct shm_header_sh) <= SHM_DIR_LOCATION_AT &&
        SHM_DIR_LOCATION_AT + sizeof(struct shm_dir_location_sh) <= 4096,
    "the header and this have a page together");

static inline struct shm_dir_location_sh *
shm_dir_location(struct shm_header_sh *h)
{
    return (struct shm_dir_location_sh *)(void *)((char *)h + SHM_DIR_LOCATION_AT);
}

#endif
