/* region_find.h - where the data directory's region is, and what becomes of regions that nobody wants.
 *
 * Whose a region is says regions.h. Among those of the directory its own one counts before an older
 * one, and that before one from before the directory was emptied. A region that a parameter names is
 * looked for there alone; but if the directory's data lie in another place, the start hears of it.
 *
 * Process: master, which has the directory's lock. Locks: none, but region_find_sweep takes that of a
 * region before it removes it. Fails: returned.
 */
#ifndef KVSTASH_MASTER_REGION_FIND_H
#define KVSTASH_MASTER_REGION_FIND_H

#include "master/start/regions.h"

struct region_wish;

struct region_place {
    char path[256]; /* of the region's file, whether there or to be made */
    bool there;
    enum boot_whose whose; /* there: OWN, OLDER, FORMER; OTHERS: it must not be touched */
    bool at_home;          /* there: by its note it is this directory's, not only by identity */
    enum boot_home home;   /* there: of the region's directory */
    char elsewhere
        [256]; /* not there, but the directory's data are in this region; "": they are not */
    char
        copy_of[1024]; /* elsewhere: because this directory is a copy of that one; "": it is none */
    char lost
        [256]; /* the last server did not end in order, and its region is not to be found; "": none is missing */
    bool ended; /* it did */
};

/* Looks and changes nothing. */
bool region_find(struct region_place *p, const struct region_wish *w, struct shm_error *e);
/* What there is to remember of whose the region is; the caller has its lock. */
void region_find_note(struct shm_header_sh *h, const struct region_wish *w);
/* Removes the regions of this user for which nobody can come back, and tells the log of each. */
void region_find_sweep(const struct region_wish *w);
/* The name of a new region: the n-th that its directory may give it, from 0 on. False: there is no further one. */
bool region_find_name(
    char path[256], const struct region_place *p, const struct region_wish *w, unsigned n);

#endif
