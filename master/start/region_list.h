/* region_list.h - shows people the regions in shared memory: `kvstash --regions`.
 *
 * Process: master, which then ends. Locks: none. Fails: a region that this user may not read is left out.
 */
#ifndef KVSTASH_MASTER_REGION_LIST_H
#define KVSTASH_MASTER_REGION_LIST_H

/* One line for each on standard output. beside: a region's file, in whose folder there may be others;
 * NULL: none. */
void region_list(const char *beside);

#endif
