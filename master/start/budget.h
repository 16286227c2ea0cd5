/* budget.h - divides the memory of a machine or container between the region and the processes.
 *
 * The reserve is the part that the region leaves, for heaps, log rings and clients' buffers.
 * Without huge pages each process also has page tables for all the data.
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
    unsigned page_order; /* a small page has 4 KiB << page_order */
};

/* A tenth of a large machine, and up to a quarter of a small one. */
uint64_t budget_reserve(const struct budget *b);
/* The most that the region may take. */
uint64_t budget_region(const struct budget *b);
/* The most that loaded data may take: they borrow half of the reserve (runtime/memory/borrow.h). */
uint64_t budget_load(const struct budget *b);
/* The page tables of all processes for a full region of this size; 0 with huge pages. */
uint64_t budget_page_tables(const struct budget *b, uint64_t region);

#endif
