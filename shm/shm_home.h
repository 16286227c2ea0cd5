/* shm_home.h - whose region it is: where its data directory was, as its server saw it.
 *
 * For starts of other servers, and for people (master/start/home.h). It lies in the second half of the
 * header's page, which is 0 in regions of older versions: they do not tell.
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
    /* of each directory on the way there, from "/" on: its inode, and a hash that tells it from others
     * with that number. 0: no more */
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
