/* budget.c - see budget.h. */
#include "master/start/budget.h"

#include <sys/param.h>

#define LARGE_PART 10u
#define SMALL_PART 4u
/* With this much, no part of the server has to save memory. Measured with two workers: under fast
 * writes the log's rings take 21 MB and the persister 72 MB, and a script at its limit takes 96 MB. */
#define RESERVE_NEEDED (128ull << 20)
/* The small reserve. Processes, a snapshot's buffers and the kernel's margin take about 20 MB. */
#define LEAN_BYTES (40ull << 20)
#define LEAN_WORKER_BYTES (1ull << 20)
#define LEAN_UP_TO (512ull << 20)
#define LEAN_PART 8u     /* of the memory beyond that */
#define TABLE_PART 512u  /* 8 bytes for a page of 4 KiB */
#define OTHER_READERS 4u /* housekeeper, persister, replicator, an offload worker */

uint64_t
budget_reserve(const struct budget *b)
{
    return MAX(b->memory / LARGE_PART, MIN(RESERVE_NEEDED, b->memory / SMALL_PART));
}

static unsigned
table_owners(const struct budget *b)
{
    return b->small_pages ? b->workers + OTHER_READERS : 0;
}

uint64_t
budget_page_tables(const struct budget *b, uint64_t region)
{
    return region / TABLE_PART * table_owners(b);
}

/* Page tables may fill half of the reserve, so they cost a server with few workers no data. */
uint64_t
budget_least_region(const struct budget *b)
{
    const uint64_t reserve = budget_reserve(b), with_tables = b->memory - reserve / 2;
    return MIN(b->memory - reserve, with_tables / (TABLE_PART + table_owners(b)) * TABLE_PART);
}

uint64_t
budget_region(const struct budget *b)
{
    const uint64_t beyond = b->memory - MIN(b->memory, LEAN_UP_TO);
    const uint64_t lean = LEAN_BYTES + b->workers * LEAN_WORKER_BYTES + beyond / LEAN_PART +
        budget_page_tables(b, b->memory);
    return MAX(budget_least_region(b), b->memory - MIN(b->memory, lean));
}
