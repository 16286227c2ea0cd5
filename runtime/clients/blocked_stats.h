/* blocked_stats.h - records a blocking command in the slow log, LATENCY and the histograms, once it
 * is answered.
 *
 * As in Redis, its duration is the time to find nothing plus the time to serve it, without the wait
 * between. A command that times out is not recorded. The module keeps the arguments for the slow
 * log, and to check the user's rights again.
 *
 * Process: workers, for their own clients. Locks: the slow log's and the latency table's; the
 * caller holds none. Crash: private memory.
 */
#ifndef KVSTASH_CLIENTS_BLOCKED_STATS_H
#define KVSTASH_CLIENTS_BLOCKED_STATS_H

#include "runtime/call/cmd.h"

struct blocked_stats {
    const struct command_row *row;
    int argc;
    struct resp_arg argv[]; /* their bytes follow */
};

/* The command begins to wait. NULL: no private memory. Owned by the caller: blocked_stats_free. */
struct blocked_stats *blocked_stats_begin(const struct cmd *c);
/* The command is answered. Serving it took ns, and finding nothing took session->spent_ns. */
void blocked_stats_end(
    struct engine *e, const struct session *s, const struct blocked_stats *w, uint64_t ns);
void blocked_stats_free(struct blocked_stats *w);

#endif
