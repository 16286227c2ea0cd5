/* shm_damage.h - records damage in the region: which shards are suspect, and the verdict.
 *
 * A crash in a shard, or a snapshot that finds something wrong, only makes the shard suspect. The
 * housekeeper then checks it (worker/housekeeper/suspect_shards.h), and switches it off if it is damaged.
 * Recovery switches off the shards that it cannot repair. A region with a shard that is off counts
 * as damaged until its keyspace is wiped: no snapshot is made of it, and the master has the data
 * loaded again (master/supervise/repair.h). The verdict may be wrong
 * (master/start/damaged_region.h).
 *
 * The words lie in the header's page and beside the locks, where older versions leave zeros.
 *
 * Process: any. Locks: none, unless a function says so. Crash: each word is one store.
 */
#ifndef KVSTASH_SHM_DAMAGE_H
#define KVSTASH_SHM_DAMAGE_H

#include "shm/shm_dir_location.h"
#include "shm/shm_region.h"

struct shm_damage_sh {
    _Atomic uint64_t verdict;  /* a mark : 32, the first cause : 16, its shard : 16; 0: none */
    _Atomic uint32_t repairs;  /* see shm_damage_repairs */
    _Atomic uint32_t rendered; /* shard + 1, see shm_damage_set_rendered; 0: none */
};
#define SHM_DAMAGE_AT 3568u
_Static_assert(SHM_DIR_LOCATION_AT + sizeof(struct shm_dir_location_sh) <= SHM_DAMAGE_AT,
    "it lies behind that");

#define SHM_DAMAGE_TEXT 80u

enum shm_damage_cause {
    SHM_DAMAGE_UNKNOWN,
    SHM_DAMAGE_CHECK,
    SHM_DAMAGE_JOURNAL,
    SHM_DAMAGE_CRASHES,
    SHM_DAMAGE_SNAPSHOTS, /* only at a shutdown, so that the master saves the keys in another way */
    SHM_DAMAGE_CAUSES,
};

enum shm_suspicion {
    SHM_SUSPECT_NOT,
    SHM_SUSPECT_CRASH,    /* a process has crashed in the shard: mostly a bug, not damage */
    SHM_SUSPECT_EVIDENCE, /* a process has seen a fault in it */
};

/* Raises the shard's suspicion. */
void shm_damage_suspect(struct shm_region *r, unsigned shard, enum shm_suspicion why);
enum shm_suspicion shm_damage_suspicion(const struct shm_region *r, unsigned shard);
/* Is there evidence against any shard? A verdict is stored before the suspicion ends. */
bool shm_damage_awaits_check(const struct shm_region *r);
/* Ends the suspicion. The caller has checked the shard, and still holds its lock. */
void shm_damage_checked(struct shm_region *r, unsigned shard);
/* Ends the suspicion without a check, unless there is evidence. */
void shm_damage_forget_crash(struct shm_region *r, unsigned shard);

/* Stores the verdict, but the shard keeps serving. Only SHM_DAMAGE_JOURNAL replaces an earlier
 * one. */
void shm_damage_declare(struct shm_region *r, unsigned shard, enum shm_damage_cause cause);
/* Stores the verdict, and switches the shard off. The caller holds its lock, or knows that its
 * holder is dead. */
void shm_damage_switch_off(struct shm_region *r, unsigned shard, enum shm_damage_cause cause);
/* Is the region damaged? Reads each shard's lock, so it is not for a hot path. */
bool shm_damage_is_known(const struct shm_region *r);
/* Has recovery given up a transaction? No check can see that in the data. */
bool shm_damage_has_half_change(const struct shm_region *r);
/* Names the first shard and its cause. Call it only for a damaged region. */
void shm_damage_reason(const struct shm_region *r, char text[SHM_DAMAGE_TEXT]);
/* Lets a process that is alone with the region read all shards. The region stays damaged. */
void shm_damage_open_shards(struct shm_region *r);

/* The keyspace is about to be wiped, which ends all damage and all suspicions. */
void shm_damage_forget(struct shm_region *r);
/* How often that has ended damage, since the region was made. */
uint64_t shm_damage_repairs(const struct shm_region *r);

/* The persister renders copies of this shard's values without its lock; SHM_DAMAGE_NO_SHARD: it
 * has finished. Recovery counts a crash in between against that shard. */
#define SHM_DAMAGE_NO_SHARD UINT32_MAX
void shm_damage_set_rendered(struct shm_region *r, unsigned shard);
unsigned shm_damage_rendered(const struct shm_region *r);

#endif
