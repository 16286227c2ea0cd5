/* health.h - is the server alive, and does it serve? For who starts it anew, and for who sends it
 * clients.
 *
 * Process: exporter. Locks: none.
 */
#ifndef KVSTASH_EXPORTER_HEALTH_H
#define KVSTASH_EXPORTER_HEALTH_H

#include <stdbool.h>

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Notes which workers and indexers go on with something long: to be called several times a second. */
void health_look(const struct engine *e);
/* False: no worker has shown life for so long that only a new start would help. Appends why, a
 * line for each reason, or "ok". */
bool health_is_live(const struct engine *e, struct buf *why);
/* False: clients would not be served now: data are loaded or their indexes built, the server ends,
 * no worker is up. A server of a group or a cluster must also lead with a lease, or follow with a
 * complete copy. A replica must have tried to save its last full sync. Likewise. */
bool health_is_ready(const struct engine *e, struct buf *why);

#endif
