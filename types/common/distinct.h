/* distinct.h - how many different members a command names, so that a new value can get its form and
 * its index at once (runtime/value/type_build.h).
 *
 * Process: all that run commands. Locks: none. Fails: never.
 */
#ifndef KVSTASH_TYPES_DISTINCT_H
#define KVSTASH_TYPES_DISTINCT_H

#include "runtime/call/cmd.h"

/* A lower bound of the different strings among argument `first` and every second one after it:
 * about 97 % of them, and 0 without private memory. */
uint64_t distinct_in_pairs(const struct cmd *c, int first);

#endif
