/* orphan_sockets.h - finds sockets that a dead worker left without an owner: one that it had
 * accepted and not yet recorded, and one that it was about to close.
 *
 * Another worker may be accepting a socket without a record at this moment, and a descriptor that
 * was being closed may have been reused. So a candidate counts only after all concurrent accepts
 * are recorded, and if it is still the same socket. The kernel's number for it shows that
 * (SO_COOKIE, socket(7)).
 *
 * Process: worker. Locks: none. Crash: the next successor searches again.
 */
#ifndef KVSTASH_WORKER_ORPHAN_SOCKETS_H
#define KVSTASH_WORKER_ORPHAN_SOCKETS_H

#include <stdbool.h>
#include <stdint.h>

#include "shm/shm_layout.h"

#define ORPHAN_SOCKETS_MAX 64u /* candidates of one search */

struct orphan_sockets {
    unsigned n; /* 0: no search is under way */
    struct {
        int fd;
        uint64_t cookie;
    } one[ORPHAN_SOCKETS_MAX];
    uint32_t accepts[SHM_SLOTS_MAX + 1]; /* at the time of the search */
};

struct worker;
/* Lists the candidates that this worker's predecessor may have left. */
void orphan_sockets_find(struct worker *w);
/* Serves or closes the candidates once they are certain. Regular work, until none is left. */
void orphan_sockets_resolve(struct worker *w);

#endif
