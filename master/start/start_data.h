/* start_data.h - gets a start its data: inspects region and files, lets boot.h choose, and carries
 * the choice out.
 *
 *     start_data_choose    changes nothing, so that the start can still be refused
 *     start_data_take      backs up the unused data; then the region exists, and files are
 *                          loaded into it once there are processes (start_load.h)
 *
 * Process: master, which holds the data directory's lock. Locks: none. Crash: a region is removed
 * only when its data are in a file; the next start begins again. Fails: returned; the region that
 * was found stays unchanged.
 */
#ifndef KVSTASH_MASTER_START_DATA_H
#define KVSTASH_MASTER_START_DATA_H

#include "master/start/boot.h"
#include "master/start/damaged_region.h"
#include "master/start/region_open.h"
#include "master/start/restored.h"
#include "master/settings/settings.h"
#include "runtime/server/heritage.h"

struct start_data {
    /* set by the caller */
    struct settings *settings; /* shards and the like become those of the region that is found */
    struct heritage
        *heritage; /* gets its loaders; loses workers for which the region has no room */
    struct shm_region *region;
    const char *restore_from;  /* a file; NULL: the newest data count */
    const char *restore_until; /* NULL: all of that file counts */
    uint64_t argument;         /* checksum of the text of --restore-from, also in an upgrade */
    uint64_t receipt;          /* the same with that of --restore-until, for sentinels */
    bool awaits_backup;        /* a member has a new --restore-from (member_backup.h) */
    bool nameless;             /* the data directory is not writable, and no setting needs it */
    /* results */
    struct boot_choice choice;
    struct restored backup;       /* all 0, unless this start loads one */
    struct kept_file may_replace; /* the snapshot that the next save may replace */
    bool attached;                /* the region was found, not made */
    char why[BOOT_TEXT_MAX];      /* of a refusal */
    struct damaged_region kept;   /* the file with the keys of a region that is given up */
    /* private */
    bool is_only_damaged; /* the region is given up only because it counts as damaged */
    struct region_place place;
    struct boot_region found;
    struct survey files;
    struct survey_file named;
    struct restore_until until;
    uint64_t own_ticket; /* the data without a backup end here; UINT64_MAX: a region has them */
};

/* The region's parameters, from the settings. */
struct region_wish start_data_wish(const struct start_data *d);

bool start_data_choose(struct start_data *d);
/* Call it if the start attaches the region, and the settings have changed since that choice. */
void start_data_choose_kept(struct start_data *d);
bool start_data_take(struct start_data *d);
/* Call it if the start's load did not finish, after all children have exited. The next start would
 * undo the restore too, but not if it is of an older version. A failure is logged. */
void start_data_undo_restore(const struct start_data *d);
/* At a shutdown, after all children have exited: writes the readable keys of a damaged region into
 * a file of their own, and logs its name. False: d->why. */
bool start_data_salvage(struct start_data *d);

#endif
