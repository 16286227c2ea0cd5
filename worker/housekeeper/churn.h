/* churn.h - notices a load that takes and returns spans while its data stay the same size.
 *
 * The jobs of a queue need a span of several sizes in every shard, and leave them all empty. If the
 * pool returned that memory to the system, it would have to commit it again a moment later.
 *
 * The caller supplies all numbers. Process: housekeeper. Locks: none.
 */
#ifndef KVSTASH_HOUSEKEEPER_CHURN_H
#define KVSTASH_HOUSEKEEPER_CHURN_H

#include <stdbool.h>
#include <stdint.h>

/* Zero at first. */
struct churn {
    uint64_t bytes;   /* the size around which the data have stayed */
    uint64_t extreme; /* the fewest spans in use since they fell, or the most since they rose */
    bool has_fallen;
    unsigned rises;  /* that followed a fall, at this size of the data */
    int64_t rise_ns; /* the last one */
};

/* Notes the spans in use and the bytes of the data. True: the spans have fallen and risen again
 * twice while the data kept their size, most recently in the last ten seconds. */
bool churn_note(struct churn *c, uint64_t spans, uint64_t bytes, int64_t now_ns);

#endif
