/* region_list.h - lists the regions in shared memory: `kvstash --regions`.
 *
 * Process: master, which then exits. Locks: none. Fails: a region that this user may not read is
 * left out.
 */
#ifndef KVSTASH_MASTER_REGION_LIST_H
#define KVSTASH_MASTER_REGION_LIST_H

/* Prints one line for each region to standard output. beside: a region's file, in whose folder
 * there may be others; NULL: none. */
void region_list(const char *beside);

#endif
