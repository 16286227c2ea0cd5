/* fail_sites.h - refuses an undo note or a block, once for each way by which code asks for one.
 *
 * Either fails only if it needs a new span, which few of them do in a small test. So the program is
 * linked with these calls wrapped. A way is the caller's address and the depth of its stack.
 */
#ifndef KVSTASH_TESTS_FAIL_SITES_H
#define KVSTASH_TESTS_FAIL_SITES_H

#include "shm/tx/shm_tx.h"

/* So many of the next calls that come by a new way fail with this want. */
void fail_sites_arm(enum shm_want want, unsigned calls);
/* Returns how many of them have not come. */
unsigned fail_sites_disarm(void);

#endif
