/* slot_usage.h - counts the time, request bytes and reply bytes of each key slot of a cluster, for
 * CLUSTER SLOT-STATS.
 *
 * It counts only with cluster-slot-stats-enabled. Then each command is timed alone, and adds to
 * numbers that all workers share; else it costs nothing.
 *
 * Process: workers. Locks: none. Crash: a number may miss a command.
 */
#ifndef KVSTASH_OBSERVE_SLOT_USAGE_H
#define KVSTASH_OBSERVE_SLOT_USAGE_H

#include <stdatomic.h>

#include "runtime/call/cmd.h"
#include "runtime/server/control.h"

struct slot_usage_sh {
    _Atomic bool backed; /* the numbers have memory */
    struct slot_usage {
        _Atomic uint64_t ns, bytes_in, bytes_out;
    } slot[SHM_KEYSLOTS];
};

/* Is counting on? It is off too if there is no memory for the counters. */
bool slot_usage_is_on(struct engine *e);
/* A command with keys has taken ns; its request and its reply had so many bytes. */
void slot_usage_add(const struct cmd *c, uint64_t ns, size_t bytes_in, size_t bytes_out);
/* Only while it is on. */
const struct slot_usage *slot_usage_of(const struct engine *e, unsigned slot);
/* These reset one slot's counters, when it gets another owner; or all. */
void slot_usage_forget(struct engine *e, unsigned slot);
void slot_usage_reset(struct engine *e);

#endif
