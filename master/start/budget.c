/* budget.c - see budget.h. */
#include "master/start/budget.h"

#include <sys/param.h>

#define LARGE_PART 10u
#define SMALL_PART 4u
/* Measured with two workers: under fast writes the log's rings take 21 MB and the persister 72 MB. A
 * script that reaches its memory limit takes 96 MB in its worker and an offload worker. */
#define RESERVE_NEEDED (128ull << 20)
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
    return region / (TABLE_PART << b->page_order) * table_owners(b);
}

/* Page tables may fill half of the reserve, so they cost a server with few workers no data. */
static uint64_t
region_beside(const struct budget *b, uint64_t reserve)
{
    const uint64_t with_tables = b->memory - reserve / 2;
    const unsigned part = TABLE_PART << b->page_order;
    return MIN(b->memory - reserve, with_tables / (part + table_owners(b)) * part);
}

uint64_t
budget_region(const struct budget *b)
{
    return region_beside(b, budget_reserve(b));
}

uint64_t
budget_load(const struct budget *b)
{
    return region_beside(b, budget_reserve(b) / 2);
}
