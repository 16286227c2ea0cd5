/* probe.h - checks whether the server would refuse an ordinary read or write now.
 *
 * The probe takes a GET and a SET of a client with all rights through the workers' table of checks
 * (runtime/server/tbl_checks.h), and runs neither. It has a row for each check of that table, so a
 * new check does not compile until somebody has said what the status page shows for it.
 *
 * Process: exporter. Locks: none. It evicts nothing, and counts no refusal.
 */
#ifndef KVSTASH_EXPORTER_PROBE_H
#define KVSTASH_EXPORTER_PROBE_H

#include "runtime/server/engine.h"
#include "telemetry/exporter/verdict.h"

/* In a cluster no check refuses for this reason, but the replies wait. */
extern const struct reason probe_without_lease;

/* Adds a reason for each check that refuses one of the two requests. */
void probe_checks(struct engine *e, struct verdict *v);

#endif
