/* budget.h - divides the memory of a machine or container between the region and the processes.
 *
 * The reserve is the part that the region never takes, for heaps, log rings and clients' buffers.
 * Without huge pages each process also has page tables for all the data. A container of up to about
 * 1 GB has a small reserve while that is enough, and else the large one (runtime/memory/reserve.h).
 *
 * The region's size depends on no feature, so that its data fit at every start and on every replica.
 *
 * Process: master. These functions are pure, and all sizes are bytes.
 */
#ifndef KVSTASH_MASTER_BUDGET_H
#define KVSTASH_MASTER_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

struct budget {
    uint64_t memory;
    unsigned workers;
    bool small_pages;
};

/* The large reserve: a tenth of a large machine, and up to a quarter of a small one. */
uint64_t budget_reserve(const struct budget *b);
/* What the region may take beside the large reserve. */
uint64_t budget_least_region(const struct budget *b);
/* The most that it may take. */
uint64_t budget_region(const struct budget *b);
/* The page tables of all processes for a full region of this size; 0 with huge pages. */
uint64_t budget_page_tables(const struct budget *b, uint64_t region);

#endif
