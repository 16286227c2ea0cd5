/* waited.h - what a command cost that waited for data: slow log, LATENCY and histograms, once it has its answer.
 *
 * As in Redis its time is what it took to find nothing and what it took to serve it, without the wait between; and one whose time
 * is over is told nowhere. Its words are kept for the slow log, and for a new check of its user's rights.
 *
 * Process: workers, for their own clients. Locks: the slow log's and the latency table's; the caller holds none. Crash: private memory.
 */
#ifndef KVSTASH_CLIENTS_WAITED_H
#define KVSTASH_CLIENTS_WAITED_H

#include "runtime/call/cmd.h"

struct waited {
    const struct command_row *row;
    int argc;
    struct resp_arg argv[]; /* their bytes follow */
};

/* The command begins to wait. NULL: no private memory. Owned by the caller: waited_free. */
struct waited *waited_begin(const struct cmd *c);
/* It is answered; to serve it took ns, to find nothing session->spent_ns. */
void waited_end(struct engine *e, const struct session *s, const struct waited *w, uint64_t ns);
void waited_free(struct waited *w);

#endif
