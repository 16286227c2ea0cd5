/* region_check.h - checks the region of a server that does not run: `kvstash --check-region`.
 *
 * Process: master, which then exits. Locks: the flock of the region's file. Fails: returned.
 */
#ifndef KVSTASH_MASTER_REGION_CHECK_H
#define KVSTASH_MASTER_REGION_CHECK_H

#include "master/start/start_data.h"

/* Attaches d->region, recovers and checks it, and prints one line with the result. *sound: it has
 * no fault. False: the region could not be checked, and `e` has the reason. */
bool region_check(const struct start_data *d, bool *sound, struct shm_error *e);

#endif
