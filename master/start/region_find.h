/* region_find.h - finds the data directory's region, and removes orphaned regions.
 *
 * regions.h decides to which directory a region belongs. Among the directory's regions, its current
 * one is preferred to an older one, and that to one from before the directory was emptied. If the
 * parameter `region` names a file, only that path counts; but the result shows if the directory's
 * data lie in another region.
 *
 * Process: master, which holds the directory's lock. Locks: none, but region_find_sweep takes that
 * of a region before it removes it. Fails: returned.
 */
#ifndef KVSTASH_MASTER_REGION_FIND_H
#define KVSTASH_MASTER_REGION_FIND_H

#include "master/start/regions.h"

struct region_wish;

struct region_place {
    char path[256]; /* of the region's file, which exists or is to be created */
    bool there;
    enum boot_whose whose; /* there: OWN, OLDER, FORMER; OTHERS: it must not be touched */
    bool at_home;          /* its recorded directory is this one, besides the identity */
    enum boot_home home;   /* there: of the region's directory */
    char elsewhere
        [256]; /* not there, but the directory's data are in this region; "": they are not */
    char
        copy_of[1024]; /* elsewhere: because this directory is a copy of that one; "": it is none */
    char lost[256]; /* the region that a crashed server left, if it is gone; "": none is missing */
    bool ended;     /* the last server shut down cleanly */
};

/* Only reads. */
bool region_find(struct region_place *p, const struct region_wish *w, struct shm_error *e);
/* Records the region's data directory in its header. The caller holds the region's lock. */
void region_find_note(struct shm_header_sh *h, const struct region_wish *w);
/* Removes this user's regions that no server can use again, and logs each. */
void region_find_sweep(const struct region_wish *w);
/* Gives the n-th candidate for a new region's name, counting from 0. False: there is no further
 * one. */
bool region_find_name(
    char path[256], const struct region_place *p, const struct region_wish *w, unsigned n);

#endif
