/* limits.h - what this machine gives: memory for the region, cores, descriptors for clients. */
#ifndef KVSTASH_MASTER_LIMITS_H
#define KVSTASH_MASTER_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

#include "master/settings/settings.h"
#include "shm/shm_region.h"

/* Containers have so much /dev/shm if nobody asks for more, and redis-server needs none. The region then lies elsewhere. */
#define LIMITS_UNASKED_SHM_BYTES (64ull << 20)

/* The least of the memory limit, region-size and the size of the region's file system. It does not depend on what is in use. */
uint64_t limits_expected_bytes(const struct settings *s);
/* The most workers whose page tables take no room from the data, in a container with a memory limit and without huge pages.
 * Elsewhere SHM_SLOTS_MAX. */
unsigned limits_page_table_workers(const struct settings *s);

/* These two give the facts of budget.h. The first precedes all questions about memory; until the second, pages count as huge. */
void limits_expect_processes(const struct settings *s);
void limits_expect_pages(const struct shm_region *r);
/* Logs a warning if huge pages would save much for so many bytes of data. */
void limits_warn_of_page_tables(uint64_t bytes);

/* Bytes: the least of RAM, the memory limits of the control groups up the chain (v1 and v2), and what is free in the
 * file system of `dir`, less the reserve of budget.h. A limit that cannot be read counts as none. A memory control
 * group answers what goes beyond it with SIGKILL, so it must be known before. */
uint64_t limits_region_bytes(const char *dir);
/* The same for a region that is there and takes memory already, and which of the limits is the least. */
struct limits_room {
    uint64_t bytes;
    enum { LIMITS_MACHINE, LIMITS_CONTROL_GROUP, LIMITS_FILE_SYSTEM, LIMITS_HUGE_PAGES } bound;
};
struct limits_room limits_room(const struct shm_region *r);
/* What the memory limit alone leaves it; UINT64_MAX if that limit does not count its pages. */
uint64_t limits_memory_room(const struct shm_region *r);
/* The extents that the memory limit and the pool of huge pages allow a load, which may borrow from the reserve. */
uint64_t limits_load_extents(const struct shm_region *r);
/* All memory that this machine has: a limit of today may be raised up to there. */
uint64_t limits_machine_bytes(void);
/* The same, or the control groups' memory limit if that is lower. */
uint64_t limits_memory_bytes(void);
/* Reads the memory limit again, and gives it to the processes (runtime/memory/reserve.h). */
struct control_sh;
void limits_publish(const struct shm_region *r, struct control_sh *c);
/* Does that within a second after a control group's limit was raised or removed, and within two after its hard limit was lowered. */
enum limits_change { LIMITS_SAME, LIMITS_RAISED, LIMITS_LOWERED };
enum limits_change limits_follow(const struct shm_region *r, struct control_sh *c);
/* Bytes of reserved huge pages that the pool and the hugetlb controller allow a region that `has` so many bytes of them. */
uint64_t limits_hugetlb_bytes(uint64_t has);

/* Cores that this process and its children may use: by their affinity, and by the time that control groups leave them. At least one. */
unsigned limits_cores(void);

/* May all workers have one table of descriptors (connections/descriptors.h)? Not if their own took more than half of those allowed. */
bool limits_let_share(const struct settings *s);
/* The most workers that may; perhaps 0. */
unsigned limits_sharing_workers(const struct settings *s);
/* Descriptors that a process needs beside its clients': listeners and wake-ups of all slots, channels, files. */
uint32_t limits_own_descriptors(const struct settings *s);
/* Raises the process's limit of descriptors; where fewer are allowed than its own and maxclients, lowers maxclients and says so.
 * Warns if maxclients-reserved then takes all places. */
void limits_fit_clients(struct settings *s, uint32_t own);
/* This number is in force. If somebody has set it, that ends the fallback. */
void limits_follow_clients(int64_t maxclients);

#endif
