/* slot_coverage.h - which slots of a cluster have certainly been scanned with all their keys?
 *
 * A key escapes a pass over the primaries if it moves to one that was scanned already. So the
 * primaries are asked before and after each pass what they serve. A slot is covered
 *
 *   - by one pass, if nothing changed in the whole cluster, and the slot was not open;
 *   - else by two passes in a row, between whose surveys its claims stayed the same. In an open
 *     slot keys move one way: the first pass empties the source, and the second one the target.
 *
 * Each slot is judged by itself, so the work ends even while other slots go on moving. When the
 * primaries change, all begins again: a new primary may lack the last deletions.
 *
 * Process: kvstash-cli. It does no input or output.
 */
#ifndef KVSTASH_CLI_SLOT_COVERAGE_H
#define KVSTASH_CLI_SLOT_COVERAGE_H

#include "lib/base/slot_set.h"

/* What all primaries say of themselves. Begin with zeros. */
struct slot_survey {
    uint64_t primaries, epochs;      /* checksums of their ids, and of their epochs */
    uint64_t claims[SLOT_SET_SLOTS]; /* checksum of who serves, gives or takes the slot */
    uint8_t owners[SLOT_SET_SLOTS];  /* how many serve it; 2 stands for more, too */
    struct slot_set open;            /* its keys move one by one */
};

/* What one primary says of itself. */
struct slot_claims {
    struct slot_set served, imported;
};

/* Adds a primary's own line of CLUSTER NODES, and fills `own`. False: it is no such line. */
bool slot_survey_add(struct slot_survey *s, const char *line, struct slot_claims *own);

/* Begin with zeros. */
struct slot_coverage {
    uint8_t passes[SLOT_SET_SLOTS]; /* that count for the slot */
};

/* Counts a whole pass. redirected: slots that a primary claimed before it, and did not serve in it.
 * True: all slots are covered. */
bool slot_coverage_add(struct slot_coverage *c, const struct slot_survey *before,
    const struct slot_survey *after, const struct slot_set *redirected);

#endif
