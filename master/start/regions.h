/* regions.h - reads the regions in this machine's shared memory, and decides to which data
 * directory each belongs.
 *
 * A region belongs to a data directory by identity: both carry the lineage of the data, and the
 * directory's kvstash.id names the region that had them last (identity.h). Neither the region's
 * path nor the directory's matters: several containers that share /dev/shm may each have a /data.
 * If the identities differ, the region's record of its directory (dir_location.h) shows whether a
 * server may still need it.
 *
 * Process: master. Locks: takes a region's for a moment, to see whether a server holds it. Fails: a
 * file that cannot be read is left out.
 */
#ifndef KVSTASH_MASTER_REGIONS_H
#define KVSTASH_MASTER_REGIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "master/start/boot.h"
#include "master/start/dir_location.h"
#include "master/start/identity.h"

struct region_file {
    char path[256];
    unsigned user;
    uint64_t bytes;  /* memory that it takes */
    int64_t made_ms; /* wall clock */
    bool served;     /* a server runs on it */
    /* as they were when it was read */
    struct shm_header_sh header;
    struct shm_dir_location_sh home;
};

/* False: there is no region at this path, or it cannot be read. */
bool regions_read(struct region_file *f, const char *path);
/* Calls visit for each region in /dev/shm and in hugetlbfs, and in the folder of the file `beside`,
 * unless that is NULL. */
typedef void regions_visit(void *arg, const struct region_file *f);
void regions_each(const char *beside, regions_visit *visit, void *arg);

/* Was the region created since the last boot? Otherwise it is useless, because its pages date from
 * different moments. */
bool regions_is_of_this_boot(const struct shm_header_sh *h);

/* ---- ownership ------------------------------------------------------------------------------- */

/* A data directory, as a start sees it. */
struct region_seeker {
    struct identity id;
    struct shm_dir_location_sh home;
    const char *place; /* where it would create a region */
    bool is_named;     /* a parameter names that path */
    bool nameless;     /* the directory can hold no identity */
};
/* Where the region's directory is, relative to the seeker's. Reads the disk. */
enum boot_home regions_home(const struct region_file *f, const struct region_seeker *s);
/* Applies the rules of boot.h, after reading both directories. */
enum boot_whose regions_whose(const struct region_file *f, const struct region_seeker *s);
/* Is the seeker's directory a copy of the region's, which is still there? */
bool regions_is_of_original(const struct region_file *f, const struct region_seeker *s);
/* Would any start remove it, once no server runs on it? */
bool regions_is_orphaned(const struct region_file *f);

#endif
