/* damaged_region.h - decides what happens to the data of a region that is marked as damaged
 * (shm/shm_damage.h).
 *
 * The mark may be wrong. So a shutdown, or the start after a kill, first writes all readable keys
 * into a file (persist/salvage.h). If that has all data, the server continues with it: it becomes
 * the snapshot, and the former one gets a second name. If not, the server goes back to its files,
 * which hold a state that once existed, and reports the loss (loss_note.h).
 *
 * Process: master, without children. Locks: none. Crash: the region stays until all this is done.
 * Fails: logged; the salvaged file stays, and the note names it.
 */
#ifndef KVSTASH_MASTER_DAMAGED_REGION_H
#define KVSTASH_MASTER_DAMAGED_REGION_H

#include "master/start/boot.h"
#include "persist/region_save.h"
#include "runtime/server/control.h"

/* The caller zeroes it first. */
struct damaged_region {
    char name[PARAM_TEXT_MAX]; /* the caller sets it: the salvaged file in the directory */
    struct region_saved saved; /* what that file contains */
    struct survey_file file;   /* that file, if a start loads it under this name */
    bool is_loaded;            /* this start loads its data, under any name */
};

/* Is the damage mark the only reason why this choice does not use the region? */
bool damaged_region_is_reason(const struct boot_choice *c, const struct boot_facts *f);
/* Call it at such a start. True: `c` now loads the salvaged data, and `files` is up to date. */
bool damaged_region_start(struct damaged_region *k, struct boot_choice *c, struct survey *files,
    const struct survey_names *names, bool appendonly, bool has_save_points);
/* Call it at a shutdown that should save the data. True: the salvaged file has become the
 * snapshot. */
bool damaged_region_stop(
    const struct damaged_region *k, const char *dir, const struct control_sh *control);

#endif
