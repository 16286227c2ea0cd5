/* health.h - checks whether the server is alive, for a supervisor that restarts it, and whether it
 * is ready, for a load balancer.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_HEALTH_H
#define KVSTASH_EXPORTER_HEALTH_H

#include <stdbool.h>

#include "command/metrics.h"
#include "lib/base/buf.h"
#include "runtime/server/engine.h"
#include "telemetry/exporter/verdict.h"

/* Notes which workers and indexers make progress with long work. Call it several times a second. */
void health_note_progress(const struct engine *e);
/* False: no worker has shown life for so long that only a restart would help. Appends why, a line
 * for each reason, or "ok". */
bool health_is_live(const struct engine *e, struct buf *why);
/* Fills *v, which the caller destroys: with what the checks refuse (probe.h), with what keeps all
 * clients waiting, and with what a rollout must wait for. For that, a server of a group or a cluster
 * must be a primary with a lease, or a replica with a complete copy; and a replica must have tried
 * to save its last full sync. */
void health_judge(struct engine *e, struct verdict *v);
/* Has this worker neither turned its loop nor made progress with a long command for some
 * seconds? */
bool health_is_silent(const struct engine *e, unsigned worker);
/* The taken share of the places that maxclients-reserved leaves; 0 if it reserves none. */
double health_ordinary_share(const struct metrics *r);

#endif
