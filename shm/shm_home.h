/* shm_home.h - the region's record of where its data directory was, as its server saw it.
 *
 * Starts of other servers and `kvstash --regions` read it (master/start/home.h). It lies in the
 * second half of the header's page, which older versions leave zero.
 *
 * Process: master, at a start. Locks: the region's own.
 */
#ifndef KVSTASH_SHM_SHM_HOME_H
#define KVSTASH_SHM_SHM_HOME_H

#include "shm/shm_layout.h"

#define SHM_HOME_AT 2048u
#define SHM_HOME_STEPS 32u

struct shm_home_sh {
    char dir[1024]; /* the data directory; "": not known */
    char host[65];
    uint8_t nameless; /* 1: the directory can hold no identity */
    uint32_t port;
    uint64_t network; /* the inode of its namespace, as in a container or pod; 0: the machine's */
    /* For each directory along the path, from "/" on: its inode, and a hash that distinguishes it
     * from others with that number. 0 ends the list. */
    uint64_t inode[SHM_HOME_STEPS];
    uint32_t mark[SHM_HOME_STEPS];
};
_Static_assert(
    sizeof(struct shm_header_sh) <= SHM_HOME_AT && SHM_HOME_AT + sizeof(struct shm_home_sh) <= 4096,
    "the header and this have a page together");

static inline struct shm_home_sh *
shm_home(struct shm_header_sh *h)
{
    return (struct shm_home_sh *)(void *)((char *)h + SHM_HOME_AT);
}

#endif
